package produce

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// copyOptions holds the arguments and flags that only copy has.
type copyOptions struct {
	// Topic is the source.
	Topic string
	// From holds the flags for the source's cluster and registry.
	From originFlags
	// Since and Until limit the records by their timestamps.
	Since, Until timeFlag
	// RenewTimestamps gives each record the current time.
	RenewTimestamps bool
	// Translate holds the flags for schema ids.
	Translate translate.Options

	renewsGiven bool                  // --renew-timestamps was given, perhaps as false
	translator  *translate.Translator // nil if ids stay as they are
}

// defaultJournalPath is the value of --resume without a folder.
const defaultJournalPath = "in the user's data directory"

// NewCmdCopy returns the command `omnibus copy`.
func NewCmdCopy(f *cli.Factory) *cobra.Command {
	w := &options{Copy: new(copyOptions)}
	cmd := &cobra.Command{
		Use:     "copy SOURCE [TARGET]",
		Short:   "Copy the records of a topic to another topic or cluster",
		Long:    copyHelp,
		Example: copyExamples,
		Args:    cobra.RangeArgs(1, 2),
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

Key, value, headers and timestamp stay as they are. A record keeps its partition if both topics have equally many, and otherwise
goes by its key. A missing target is created with the source's partitions and cleanup policy. If the two sides have different schema
registries, schema ids are translated.

Records that retention deletes before they are read are lost, and the exit code is 4.

` + FormatHelp + `
In a copy, %f is the source's topic and partition, and %n its offset.

` + cli.ExitHelp

const copyExamples = `  omnibus copy orders --from-brokers old:9092 --brokers new:9092 --resume
  omnibus copy orders orders-replay --brokers localhost:9092 --since 2h --until 1h
  omnibus copy orders --from-config prod.properties --config staging.properties --register --rate 10MB/s
  omnibus copy orders --from-brokers old:9092 --brokers new:9092 --resume=/var/lib/omnibus/orders --follow`

func (w *options) addCopyFlags(flags *pflag.FlagSet) {
	c := w.Copy
	flags.SortFlags = false
	flags.Var(&c.Since, "since", "begin at the first record from this `time` on: 2026-11-22T19:00:00Z, a date, milliseconds since 1970, or an age such as 90m or 2d")
	flags.Var(&c.Until, "until", "end before the first record from this `time` on")
	flags.BoolVar(&c.RenewTimestamps, "renew-timestamps", false, "give each record the current time instead of its timestamp")
	flags.StringVar(&w.Resume, "resume", "", "continue where the last run ended, exactly once and even after kill -9; the folder `DIR` stores the position "+
		"and the records under way (default: "+defaultJournalPath+")")
	w.makeResumeOptional(flags, defaultJournalPath)
	flags.BoolVar(&w.Follow, "follow", false, "with --resume: keep copying new records until a signal arrives")
	flags.StringVar(&w.OnDoubt, "on-doubt", onDoubtStop,
		"what --resume does if a topic was recreated, has lost records or is on another cluster: stop, or again to continue at the risk of duplicates")
	flags.BoolVar(&w.DryRun, "dry-run", false, "read and check the records, but create, register, send and store nothing")

	c.From.addTo(flags)
	cli.BeginFlagSection(flags, "from-brokers", "Source")

	w.Connect.AddTo(flags)
	w.Schema.Registry.AddTo(flags)
	c.Translate.AddTo(flags)
	cli.BeginFlagSection(flags, "brokers", "Target")

	w.Flags.AddTo(flags)
	w.Observe.AddTo(flags)
	w.Log.AddTo(flags)
}

// parseCopyArgs sets the topics from the arguments, and checks the flags.
func (w *options) parseCopyArgs(args []string, flags *pflag.FlagSet, f *cli.Factory) error {
	c := w.Copy
	c.Topic = args[0]
	w.Topic = args[len(args)-1]
	c.renewsGiven = flags.Changed("renew-timestamps")

	var m cli.UsageErrors
	if last := args[len(args)-1]; w.Resume == defaultJournalPath && len(args) == 2 && w.resumeAt.argumentsAfter() == 1 {
		return fmt.Errorf("%s follows --resume, and would be the target topic: write --resume=%[1]s, or put it beside the source", last)
	}
	if c.Topic != w.Topic || c.Topic == "" { // the target is checked by the run
		m.Add(admin.CheckTopic(c.Topic))
	}
	m.AddIf(w.Topic == "", "the name of the target is empty")
	m.AddIf(c.Since.isSet() && c.Until.isSet() && !c.Since.at.Before(c.Until.at), "--since is %s, which is not before --until %s", &c.Since, &c.Until)
	m.AddIf(w.Follow && c.Until.isSet(), "--follow and --until cannot be used together: a followed copy has no end")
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
	w.Resume = filepath.Join(filepath.Dir(brokerDir), "copies", w.Copy.Topic, w.Topic)
	return nil
}

// copy sends the records of the source. The error carries the exit code.
func (w *options) copy(ctx context.Context, f *cli.Factory) error {
	stop, err := w.startObserving(f)
	if err != nil {
		return cli.UsageError(err)
	}
	defer stop()

	if err := w.openTranslator(f); err != nil {
		return err
	}
	return w.runAll(ctx, f)
}

// openTranslator finds the registries of both sides. It does not connect. The error carries the exit code.
func (w *options) openTranslator(f *cli.Factory) error {
	c := w.Copy
	target, err := w.Schema.Registry.OpenIfNamed(f, &w.Connect)
	if err != nil {
		return err
	}
	source, err := c.From.openRegistry(f)
	if err != nil {
		return err
	}
	if source == nil && !c.From.namesCluster(f) {
		source = target
	}

	c.Translate.DryRun = w.DryRun
	c.translator, err = translate.New(translate.Side{Registry: source, Topic: c.Topic}, translate.Side{Registry: target, Topic: w.Topic}, c.Translate)
	if err != nil {
		return cli.UsageError(err)
	}
	return nil
}

// translation returns the value of --translate if ids are translated, and else "".
func (c *copyOptions) translation() string {
	if c.translator == nil {
		return ""
	}
	return c.Translate.Parts.String()
}

// checkContinues returns an error if the flags contradict the last run. A flag may change what the records become, as the copy's own
// messages advise, but the omission of a flag or a variable must not.
func (c *copyOptions) checkContinues(last *fetch.State) error {
	var m cli.UsageErrors
	m.AddIf(c.Since.isSet() && c.Since.text != last.Since, "it has begun without --since %s: omit that flag", &c.Since)
	m.AddIf(last.RenewsTimestamps && !c.renewsGiven, "it has renewed the timestamps so far: add --renew-timestamps, or --renew-timestamps=false to keep them")

	dropsTranslation := last.Translate != "" && c.Translate.Parts == translate.Auto && c.translation() != last.Translate
	switch {
	case !dropsTranslation:
	case c.translator == nil:
		m.Addf("it has translated schema ids so far: name both registries with --from-registry and --registry, or keep the ids with --translate none")
	default:
		m.Addf("it has used --translate %s so far: add that flag", last.Translate)
	}
	return m.Err()
}

// timeFlag is a time, or an age.
type timeFlag struct {
	text string
	at   time.Time
}

func (t *timeFlag) isSet() bool { return t.text != "" }

// Set implements pflag.Value, like String and Type.
func (t *timeFlag) Set(text string) (err error) {
	t.text = text
	if age, ok := parseAge(text); ok {
		t.at = time.Now().Add(-age)
		return nil
	}
	if t.at, err = timestamp.Parse(text, time.Local); err != nil {
		return errors.New("want a time such as 2026-11-22T19:00:00Z, a date, milliseconds since 1970, or an age such as 90m or 2d")
	}
	return nil
}

func (t *timeFlag) String() string { return t.text }
func (*timeFlag) Type() string     { return "time" }

// parseAge parses a duration with a unit, which may also be d for days.
func parseAge(text string) (age time.Duration, ok bool) {
	if number, inDays := strings.CutSuffix(text, "d"); inDays {
		days, err := strconv.ParseUint(number, 10, 16)
		return time.Duration(days) * 24 * time.Hour, err == nil
	}
	age, err := time.ParseDuration(text)
	return age, err == nil && age >= 0 && text != "0"
}
