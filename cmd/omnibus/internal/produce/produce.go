package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
)

// NewCmdProduce returns the command `omnibus produce`.
func NewCmdProduce(f *cli.Factory) *cobra.Command {
	w := &options{}
	cmd := &cobra.Command{
		Use:     "produce TOPIC [FILE…]",
		Short:   "Write files or standard input to a topic, one record per line",
		Long:    longHelp,
		Example: examples,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := w.parseArgs(args, cmd.Flags()); err != nil {
				return cli.UsageError(err)
			}
			w.inputFlags, w.Input.KeepPlainCRLF = givenInputFlags(cmd.Flags()), w.Connect.LikeKcat(f.Getenv)
			w.Connect.Keyless = !w.Input.PartitionsByKey() && !w.Folder.pathKey
			if w.DryRun {
				return w.runAll(cmd.Context(), f)
			}
			return w.produce(cmd.Context(), f)
		},
	}
	w.addTo(cmd.Flags())
	cli.EnableFlagSections(cmd)
	cli.ShortHelp(cmd, shortHelp, "brokers", "config", "set", "tls", "sasl-username", "embedded", "format", "key-separator", "key", "key-column", "value-json",
		"value-schema", "registry", "resume", "follow", "dlq")
	return cmd
}

// runsUntilSignal reports whether a signal is the normal end of the input.
func (w *options) runsUntilSignal() bool { return w.Follow && !w.ExitAtEnd }

// resendsInDoubt reports whether records in doubt are sent again: --on-doubt again.
func (w *options) resendsInDoubt() bool { return w.OnDoubt == onDoubtAgain }

// followConfig returns the files of --resume, as far as the flags define them.
func (w *options) followConfig() follow.Config {
	return follow.Config{
		Files: w.Files, Exclude: w.Folder.exclude, State: w.Resume, DeadLetters: w.Flags.DLQ, Follow: w.Follow, ExitAtEnd: w.ExitAtEnd,
		FromEnd: w.Folder.fromEnd, Olddir: w.Olddir, Topic: w.Topic, Input: &w.Input,
		OnLoss: func(l follow.Loss) { w.service.OnFileLost(l.File, l.From, l.Bytes) },
	}
}

func (w *options) addTo(flags *pflag.FlagSet) {
	flags.SortFlags = false
	flags.StringVarP(&w.Topic, "topic", "t", "", "`topic` to write to, instead of the first argument")
	w.Connect.AddTo(flags)
	w.Input.AddTo(flags)
	w.Schema.AddTo(flags)
	flags.Uint64Var(&w.Repeat, "repeat", 1, "send the files this many `times`")
	flags.BoolVar(&w.RenewTimestamps, "renew-timestamps", false, "with --format envelope: give each record the current time instead of its timestamp")
	flags.BoolVar(&w.DryRun, "dry-run", false, "read and encode all of the input and list its bad lines, but send, register and store nothing")
	flags.StringVar(&w.Resume, "resume", "", "continue where the last run ended, exactly once and even after kill -9; `FILE` stores the position (default: next to the first input)")
	w.makeResumeOptional(flags, defaultBookmarkPath)
	flags.BoolVar(&w.Follow, "follow", false, "with --resume: keep reading the file as it grows, across rotations, until a signal arrives")
	flags.BoolVar(&w.ExitAtEnd, "exit-at-end", false, "with --follow: send the lines that exist now, including those in rotated files, and exit")
	flags.Var((*olddirFlag)(&w.Olddir), "olddir", "with --follow or a pattern: the `folder` that rotated files are moved to, unless it is the file's own folder or a subfolder of it")
	flags.StringVar(&w.Journal, "journal", "", "store each line of standard input in this `directory` first, then send it exactly once, "+
		"even across outages; -o prints when the line is on disk")
	flags.StringVar(&w.OnDoubt, "on-doubt", onDoubtStop,
		"what --resume does if it is unknown which records a partition has, as after data loss: stop, or again to resend from the saved position")
	flags.StringVar(&w.Transaction, "transaction", "",
		"send in transactions, which read_committed consumers see completely or not at all: `size` is all, or the number of records per transaction")
	cli.BeginFlagSection(flags, "repeat", SectionSending)
	w.Flags.AddTo(flags)
	w.Folder.addTo(flags)
	w.Observe.AddTo(flags)
	w.Log.AddTo(flags)
}

// makeResumeOptional lets --resume stand without a value, which then means usual.
func (w *options) makeResumeOptional(flags *pflag.FlagSet, usual string) {
	resume := flags.Lookup("resume")
	w.resumeAt = flagPosition{Value: resume.Value, flags: flags}
	resume.NoOptDefVal = usual
	resume.Value = &w.resumeAt
}

const longHelp = `Write files, or standard input, to a topic: one record per line.

The LF or CR LF that ends a line is not part of the record. An empty line is a record with an empty value. A record has no key
(null) unless a flag gives it one. All other bytes are kept as they are. --format selects other formats.

A file's type is detected from its first bytes: gzip or zstd, or binary data such as a workbook, which is rejected. Text is UTF-8,
unless it has a byte order mark, or --encoding names another encoding, such as gb18030, shift_jis, euc-kr or windows-1251.
--format json reads multi-line JSON and arrays. With --format raw any file is one record, byte for byte.

With --resume, FILE may be a folder, or a quoted pattern such as '/var/log/app/**/*.log'. Files that match now or later are sent,
each line exactly once, through a journal in the folder given by --resume=DIR.

With --value-schema, JSON lines and table rows are encoded in Avro, Protobuf or JSON Schema for clients of a schema registry.

With csv and tsv, columns supply the key, value, headers and timestamp; with --value-json the whole row is the value. A table
written by omnibus consume --format csv becomes the same records again, without further flags.

A summary on standard error reports how many records were acknowledged, were not written, or may have been written.
--summary json also prints it on standard output, where read = accepted + skipped and accepted = acked + not_written + unknown.

` + FormatHelp + `

Settings come from flags, -X, the environment (OMNIBUS_LINGER_MS=20 is linger.ms=20), --config and defaults, in this order.
Unless a flag names the cluster, the environment and --config must name the same one.

` + cli.ExitHelp

const examples = `  omnibus produce orders orders.ndjson --embedded
  omnibus produce orders --brokers localhost:9092 < orders.ndjson
  omnibus produce users users.tsv --brokers k1:9092,k2:9092 --key-separator $'\t' --compression zstd
  omnibus produce prices prices.csv -b localhost:9092 --format csv --key-column sku --value-json --number-columns price
  omnibus produce orders orders.ndjson -b localhost:9092 --value-schema latest --registry http://localhost:8081
  omnibus produce logs '/var/log/app/*.log' -b localhost:9092 --resume=/var/lib/omnibus/app --follow --path-key
  omnibus produce orders orders.ndjson.gz -b localhost:9092 --key .customer --dlq failed.ndjson --summary json`

const shortHelp = `Examples:
  omnibus produce orders orders.ndjson --embedded
  omnibus produce orders -b localhost:9092 --key .customer < orders.ndjson
  omnibus produce users users.tsv -b localhost:9092 --key-separator '\t'
  omnibus produce prices prices.csv -b localhost:9092 --format csv --value-json

Exit codes: 0 all records were acknowledged, 1 wrong usage, 2 some were not
written, 3 none was written or the command gave up, 4 bad input, 5 unknown
for some, 130 interrupted. Standard error says which records, and why.`

// parseArgs sets the topic and the files from the arguments, and checks the flags.
func (w *options) parseArgs(args []string, flags *pflag.FlagSet) error {
	args, err := w.takeTopic(args, flags.Lookup("topic"))
	if err != nil {
		return err
	}
	given := flags.Changed
	var m cli.UsageErrors
	if w.Files, w.inFolder = args, w.needsFolderMode(args, given); !w.inFolder {
		files, err := expandGlobsOnWindows(args)
		w.Files = files
		m.Add(err)
	}
	m.AddIf(w.Topic == "", "the topic name is empty")
	m.AddIf(given("repeat") && w.Repeat == 0, "--repeat is 0, want 1 or more")
	switch {
	case w.Journal != "":
		m.Add(w.checkJournal(given))
	case w.inFolder:
		m.Add(w.checkFolder(given))
	case w.Resume != "":
		m.Add(w.checkResume(given("repeat")))
	case w.Follow:
		m.Addf("--follow requires --resume, which stores the position in the file")
	case given("on-doubt"):
		m.Addf("--on-doubt requires --resume")
	}
	for _, flag := range folderFlagNames {
		m.AddIf(given(flag) && !w.inFolder, "--%s requires --resume with files%s", flag, fixedFlagHints[flag])
	}
	m.AddIf(w.Olddir != "" && !w.Follow && !w.inFolder, "--olddir requires --follow, or --resume with a folder or a pattern in quotes")
	m.AddIf(w.DryRun && (w.Follow || w.inFolder), "--dry-run reads files once and keeps no state: name the files, without --resume, --follow and the flags for folders")
	w.renewsGiven = given("renew-timestamps")
	m.AddIf(w.renewsGiven && w.Input.Format != "envelope", "--renew-timestamps requires --format envelope")
	m.AddIf(w.ExitAtEnd && !w.Follow, "--exit-at-end requires --follow")
	if w.Schema.Value != "" {
		w.Input.EnableValueSchema()
	}
	return errors.Join(m.Err(), w.Input.Validate(), w.Schema.Validate())
}

// defaultBookmarkPath is the value of --resume without a file.
const defaultBookmarkPath = "beside the first input"

// These are the values of --on-doubt.
const (
	onDoubtStop  = "stop"
	onDoubtAgain = "again"
)

func (w *options) checkResume(repeatGiven bool) error {
	switch {
	case len(w.Files) == 0 || slices.Contains(w.Files, "-"):
		return errors.New("--resume needs files: standard input cannot be read again; --journal DIR stores it")
	case w.Follow && w.Input.Format == "raw":
		return errors.New("--follow cannot be used with --format raw: it sends lines as they arrive, not whole files")
	case w.Follow && w.Input.CheckFollow() != nil:
		return w.Input.CheckFollow()
	case repeatGiven:
		return errors.New("--resume and --repeat cannot be used together")
	case w.OnDoubt != onDoubtStop && w.OnDoubt != onDoubtAgain:
		return fmt.Errorf("--on-doubt is %q, want %s or %s", w.OnDoubt, onDoubtStop, onDoubtAgain)
	}
	return w.Input.CheckDeterministicKey()
}

// checkFiles returns an error with the correct spelling if the word after --resume was meant as its file. A followed file may
// not exist yet.
func (w *options) checkFiles(ctx context.Context, f *cli.Factory) error {
	if err := w.checkLiteralNames(f); err != nil {
		return err
	}
	if w.inFolder {
		if err := w.prepareFolder(ctx); err != nil {
			return err
		}
		w.reportSubfolders(f.IO.Err)
		return nil
	}
	if w.Resume != defaultBookmarkPath || w.Follow {
		return nil
	}
	for _, name := range w.Files {
		if !exists(name) {
			return fmt.Errorf("the file %s does not exist; to choose where --resume stores its position, write --resume=FILE, with an equals sign", name)
		}
	}
	return nil
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// givenInputFlags returns the given flags that affect how files become records.
func givenInputFlags(flags *pflag.FlagSet) map[string]string {
	shaping := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(input.Options).AddTo(shaping)
	schema.AddEncodingFlags(shaping)
	shape := make(map[string]string)
	flags.Visit(func(f *pflag.Flag) {
		if shaping.Lookup(f.Name) != nil && f.Value.String() != f.DefValue {
			shape["--"+f.Name] = f.Value.String()
		}
	})
	return shape
}

// jqPath matches a fixed key that was probably meant as a jq path.
var jqPath = regexp.MustCompile(`^\.[A-Za-z_"\[]`)

// produce sends the input. The error carries the exit code.
func (w *options) produce(ctx context.Context, f *cli.Factory) (err error) {
	if w.Resume != "" {
		stderr := &checkedStderr{Writer: f.IO.Err, interrupted: ctx.Done(), exit: f.ExitNow}
		stderr.waits.Store(w.runsUntilSignal())
		defer stderr.waits.Store(false)
		f.IO.Err = stderr
		defer func() { err = cmp.Or(err, stderr.err()) }()
	}
	stop, err := w.startObserving(f)
	if err != nil {
		return cli.UsageError(err)
	}
	defer stop()
	if path := string(w.Input.Key); jqPath.MatchString(path) {
		fmt.Fprintf(f.IO.Err, "omnibus: every record gets the same key, %q; use --key to take it from each record's JSON\n", path)
	}
	if w.topicLooksLikeFile() {
		fmt.Fprintf(f.IO.Err, "omnibus: %[1]s is used as the topic name, and standard input is read; to send the file: omnibus produce TOPIC %[1]s\n", w.Topic)
	}
	if err := w.checkFiles(ctx, f); err != nil {
		return cli.UsageError(err)
	}
	if w.Resume == defaultBookmarkPath {
		if w.Resume, err = follow.Locate(ctx, w.followConfig()); err != nil {
			return cli.UsageError(err)
		}
	}
	w.Schema.InstallEncoders(f, &w.Connect, &w.Input)
	return w.runAll(ctx, f)
}

// fixedFlagHints name the replacements of flags without --resume, as when corrected lines are sent.
var fixedFlagHints = map[string]string{
	"path-key":    "; otherwise use --fixed-key PATH",
	"path-header": "; otherwise use --fixed-header NAME=PATH",
}

// olddirFlag rejects a second folder, which would replace the first without a message.
type olddirFlag string

// Set implements pflag.Value, like String and Type.
func (f *olddirFlag) Set(folder string) error {
	if *f != "" && string(*f) != folder {
		return fmt.Errorf("it is already %s: use a separate command for the logs of each folder", string(*f))
	}
	*f = olddirFlag(folder)
	return nil
}

func (f *olddirFlag) String() string { return string(*f) }
func (*olddirFlag) Type() string     { return "string" }
