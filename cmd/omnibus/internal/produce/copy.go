package produce

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/topiccopy"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
)

// copyOptions holds the arguments and flags that only copy has.
type copyOptions struct {
	// config is as complete as the flags make it.
	config topiccopy.Config
	// from holds the flags for the source's cluster and registry.
	from originFlags
}

// defaultJournalPath is the value of --resume without a folder.
const defaultJournalPath = "in the user's data directory"

// NewCmdCopy returns the command `omnibus copy`.
func NewCmdCopy(f *cli.Factory) *cobra.Command {
	w := &options{Copy: new(copyOptions)}
	cmd := &cobra.Command{
		Use:     "copy {SOURCE [TARGET] | --topics NAMES}",
		Short:   "Copy topics to other topics or another cluster, with their consumer groups",
		Long:    copyHelp,
		Example: copyExamples,
		Args:    cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := w.parseCopyArgs(args, cmd.Flags(), f); err != nil {
				return cli.UsageError(err)
			}
			return w.copy(cmd.Context(), f)
		},
	}
	w.addCopyFlags(cmd.Flags())
	cli.EnableFlagSections(cmd)
	return cmd
}

const copyHelp = `Copy the committed records of the topic SOURCE to the topic TARGET, which has the same name by default.

The usual flags and variables name the target's cluster. The source's have the same names with from: --from-brokers,
OMNIBUS_FROM_SASL_PASSWORD. Without any of these, both topics are on one cluster.

The copy ends at the end that the source has at its start. With --resume it is exactly once, even after kill -9, and a later run
copies the records that were added since.

Key, value, headers and timestamp stay as they are. Schema ids are translated between the registries of the two sides. A record
keeps its partition, unless its key or the number of partitions changes: then it goes where producers will put its key.

A missing target is created with the source's partitions and settings. An existing one must be empty, unless --append is given.

--topics copies many topics under their names. --verify compares both sides, and exits with 2 if they differ. --groups gives consumer
groups the positions from which they read exactly what they have not read.

Records that retention deletes before they are read are lost, and the exit code is 4.

` + FormatHelp + `
In a copy, %f is the source's topic and partition, and %n its offset.

` + cli.ExitHelp

const copyExamples = `  omnibus copy orders --from-brokers old:9092 --brokers new:9092 --resume
  omnibus copy orders orders-replay --brokers localhost:9092 --since 2h --until 1h
  omnibus copy orders --from-config prod.properties --config staging.properties --register --rate 10MB/s
  omnibus copy orders --from-brokers old:9092 --brokers new:9092 --resume=/var/lib/omnibus/orders --follow
  omnibus copy --topics 'shop.*,audit' --from-brokers old:9092 --brokers new:9092 --groups billing`

func (w *options) addCopyFlags(flags *pflag.FlagSet) {
	c := w.Copy
	flags.SortFlags = false
	c.config.Flags.AddTo(flags)
	flags.StringVar(&w.Resume, "resume", "", "continue where the last run ended, exactly once and even after kill -9; the folder `DIR` stores the position "+
		"and the records under way (default: "+defaultJournalPath+")")
	w.makeResumeOptional(flags, defaultJournalPath)
	flags.BoolVar(&w.Follow, "follow", false, "with --resume: keep copying new records until a signal arrives")
	flags.StringVar(&w.OnDoubt, "on-doubt", onDoubtStop,
		"what --resume does if a topic was recreated, has lost records or tombstones, or is on another cluster: stop, or again to continue all the same")
	flags.BoolVar(&w.DryRun, "dry-run", false, "read and check the records, but create, register, send and store nothing")

	c.from.addTo(flags)
	cli.BeginFlagSection(flags, "from-brokers", "Source")

	w.Connect.AddTo(flags)
	w.Schema.Registry.AddTo(flags)
	c.config.Translate.AddTo(flags)
	cli.BeginFlagSection(flags, "brokers", "Target")

	w.Flags.AddTo(flags)
	w.Observe.AddTo(flags)
	w.Log.AddTo(flags)
}

// parseCopyArgs sets the topics from the arguments, and checks the flags.
func (w *options) parseCopyArgs(args []string, flags *pflag.FlagSet, f *cli.Factory) error {
	c := &w.Copy.config
	endsWithBareResume := w.Resume == defaultJournalPath && w.resumeAt.argumentsAfter() == 1
	if endsWithBareResume && (len(args) == 2 || len(c.Topics) > 0) {
		return fmt.Errorf("%s follows --resume, and would be taken for a topic: write --resume=%[1]s, or put it beside the source", args[len(args)-1])
	}

	var m cli.UsageErrors
	if flags.Changed("topics") {
		w.Resume = cmp.Or(w.Resume, defaultJournalPath)
		m.AddIf(len(args) > 0, "--topics and the argument %s cannot be used together: separate the names by commas, and put patterns in quotes", strings.Join(args, " "))
		m.AddIf(!w.Copy.from.namesCluster(f), "--topics keeps the names of the topics, so it needs the source's cluster: add --from-brokers")
	} else {
		m.Add(w.takeCopyTopics(args))
	}

	m.Add(c.Flags.Check(flags, w.Follow))
	m.AddIf(w.Follow && w.Resume == "", "--follow requires --resume, which stores the position in the source")
	m.AddIf(flags.Changed("on-doubt") && w.Resume == "", "--on-doubt requires --resume")
	m.AddIf(w.DryRun && w.Follow, "--dry-run reads the source once: omit --follow")
	if w.Resume != "" {
		m.AddIf(w.Flags.Sync, "--sync cannot be used with --resume, because the records go through a journal")
		m.AddIf(strings.HasPrefix(w.Resume, "~/"), "--resume is %q, because a shell does not expand ~ after =: use $HOME", w.Resume)
		m.Add(w.checkJournalLimits("--resume"))
		m.Add(stored.CheckNotRefusedDir(w.Resume))
	}
	if err := m.Err(); err != nil {
		return err
	}
	return w.locateCopyJournal(f)
}

// takeCopyTopics sets the source and the target of a copy of one topic. The run checks the target's name.
func (w *options) takeCopyTopics(args []string) error {
	if len(args) == 0 {
		return errors.New("SOURCE is missing: name a topic, or several with --topics")
	}

	c := &w.Copy.config
	c.SourceTopic = args[0]
	c.TargetTopic = args[len(args)-1]
	w.Topic = c.TargetTopic

	if c.TargetTopic == "" {
		return errors.New("the name of the target is empty")
	}
	if c.SourceTopic != c.TargetTopic {
		return admin.CheckTopic(c.SourceTopic)
	}
	return nil
}

// locateCopyJournal chooses the folder of a --resume that names none. It does not depend on the working directory, because a run
// that missed it would copy everything again.
func (w *options) locateCopyJournal(f *cli.Factory) error {
	if w.Resume != defaultJournalPath {
		return nil
	}
	brokerDir, err := connect.DataDir("", f.Getenv, runtime.GOOS)
	if err != nil {
		return errors.New("no home directory is set in the environment: write --resume=DIR to choose where the position is stored")
	}

	c := &w.Copy.config
	name := filepath.Join(c.SourceTopic, c.TargetTopic)
	if len(c.Topics) > 0 { // no topic has such a name, and a list may be longer than a file's name
		sum := sha256.Sum256([]byte(strings.Join(slices.Sorted(slices.Values(c.Topics)), ",")))
		name = fmt.Sprintf("topics+%x", sum[:6])
	}
	w.Resume = filepath.Join(filepath.Dir(brokerDir), "copies", name)
	return nil
}

// copy sends the records of the source. The error carries the exit code.
func (w *options) copy(ctx context.Context, f *cli.Factory) error {
	stop, err := w.startObserving(f)
	if err != nil {
		return cli.UsageError(err)
	}
	defer stop()

	if err := w.openRegistries(f); err != nil {
		return err
	}
	if w.Copy.config.Verify {
		return w.verify(ctx, f)
	}
	return w.runAll(ctx, f)
}

// openRegistries finds the registries of both sides. It does not connect. The error carries the exit code.
func (w *options) openRegistries(f *cli.Factory) (err error) {
	source, target := &w.Copy.config.Source, &w.Copy.config.Target
	if target.Registry, err = w.Schema.Registry.OpenIfNamed(f, &w.Connect); err != nil {
		return err
	}
	if source.Registry, err = w.Copy.from.openRegistry(f); err != nil {
		return err
	}

	if source.Registry == nil && !w.Copy.from.namesCluster(f) {
		source.Registry = target.Registry
	}
	return nil
}

// backupLogFilter drops the embedded broker's warning of a setting that has no effect there. A backup keeps it for the restore.
type backupLogFilter struct{ slog.Handler }

// forBackup returns a factory whose log has that filter.
func forBackup(f *cli.Factory) *cli.Factory {
	filtered := *f
	filtered.Log = slog.New(backupLogFilter{f.Logger().Handler()})
	return &filtered
}

// Handle implements slog.Handler.
func (b backupLogFilter) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == "embedded broker: this setting is stored but has no effect here" {
		return nil
	}
	return b.Handler.Handle(ctx, r)
}
