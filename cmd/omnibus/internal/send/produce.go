package send

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
)

// NewCmdProduce returns the command `omnibus produce`.
func NewCmdProduce(f *cli.Factory) *cobra.Command {
	w := &work{}
	cmd := &cobra.Command{
		Use:   "produce TOPIC [FILE…]",
		Short: "Write files or standard input to a topic, a record for each line",
		Long: `Write files, or standard input, to a topic: one record for each line.

The newline that ends a line belongs to no record. An empty line is a record with an empty value. A record has no key
(null) unless a flag gives it one. All other bytes are kept as they are, carriage returns too. --format has other forms.

What a file is, is seen from its first bytes: UTF-8 or UTF-16, gzip or zstd, or no text at all, such as a workbook, which is
refused. Of text that begins with a byte order mark, as Windows saves it, neither the mark nor the carriage returns that end lines
are kept. Other encodings, such as gb18030, shift_jis, euc-kr and windows-1251, need --encoding.
--format json reads JSON over several lines, and arrays. With --format raw any file is one record, byte for byte.

With --value-schema, lines of JSON and rows become records in Avro, Protobuf or JSON Schema, as clients of a schema registry read them.

Of csv and tsv, columns are key and value, headers and timestamp, or with --value-json the whole row is the value. A table that
omnibus consume --format csv wrote becomes the same records again, without more flags.

A summary on standard error tells how many records were acknowledged, were not written, or may have been written.
--summary json prints it on standard output, too: read is accepted and skipped, accepted is acked, not_written and unknown.

` + FormatHelp + `

Settings come from flags, -X, the environment (OMNIBUS_LINGER_MS=20 is linger.ms=20), --config and defaults, in this order.

` + cli.ExitHelp,
		Example: `  omnibus produce orders orders.ndjson --embedded
  omnibus produce orders --brokers localhost:9092 < orders.ndjson
  omnibus produce users users.tsv --brokers k1:9092,k2:9092 --key-separator $'\t' --compression zstd
  omnibus produce prices prices.csv -b localhost:9092 --format csv --key-column sku --value-json --number-columns price
  omnibus produce orders orders.ndjson -b localhost:9092 --value-schema latest --registry http://localhost:8081
  omnibus produce orders orders.ndjson.gz -b localhost:9092 --key .customer --dlq failed.ndjson --summary json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := w.take(args, cmd.Flags().Changed); err != nil {
				return cli.Usage(err)
			}
			w.shape = given(cmd.Flags())
			return w.produce(cmd.Context(), f)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&w.Topic, "topic", "t", "", "`topic` to write to, in place of the first argument")
	w.Connect.AddTo(flags)
	w.Input.AddTo(flags)
	w.Schema.AddTo(flags)
	flags.Uint64Var(&w.Repeat, "repeat", 1, "send the files so many `times`, one round after the other")
	flags.StringVar(&w.Resume, "resume", "", "go on where the last run ended, over kill -9 and exactly once; `FILE`, by default one beside the first input, keeps how far that was")
	flags.Lookup("resume").NoOptDefVal = besideInput
	flags.BoolVar(&w.Follow, "follow", false, "with --resume: go on with the file as it grows, also when it is rotated, until a signal ends it")
	flags.BoolVar(&w.ExitAtEnd, "exit-at-end", false, "with --follow: send the complete lines that are there, also in rotated files, and exit")
	flags.StringVar(&w.Olddir, "olddir", "", "with --follow: the `folder` to which the file is moved when it is rotated, if that is not its own or one within it")
	flags.StringVar(&w.Journal, "journal", "", "store each line of standard input in this `directory` before it is sent, exactly once and over outages; "+
		"-o is printed when the disk has the line")
	flags.StringVar(&w.OnDoubt, "on-doubt", onDoubtStop,
		"where nobody can tell what a partition has, such as after records were lost, --resume is to stop, or to send again from the saved position")
	flags.StringVar(&w.Transaction, "transaction", "",
		"have consumers with isolation.level=read_committed see all of the input or nothing: `size` is all, or how many records at a time")
	cli.Section(flags, "repeat", SectionSending)
	w.Flags.AddTo(flags)
	w.Observe.AddTo(flags)
	cli.UseSections(cmd)
	cli.ShortHelp(cmd, shortHelp, "brokers", "config", "tls", "sasl-username", "embedded", "format", "key-separator", "key", "key-column", "value-json", "value-schema",
		"compression", "resume", "dlq", "output", "quiet")
	return cmd
}

const shortHelp = `Examples:
  omnibus produce orders orders.ndjson --embedded
  omnibus produce orders -b localhost:9092 --key .customer < orders.ndjson
  omnibus produce users users.tsv -b localhost:9092 --key-separator '\t'
  omnibus produce prices prices.csv -b localhost:9092 --format csv --value-json

Exit codes: 0 all records were acknowledged, 1 wrong usage, 2 some were not
written, 3 none was written or the work was given up, 4 bad input, 5 unknown
for some, 130 interrupted. Standard error says which records, and why.`

// take sets the topic and the files from the arguments, and checks the flags.
func (w *work) take(args []string, given func(flag string) bool) error {
	if !given("topic") {
		if len(args) == 0 {
			return errors.New("no topic: name it as the first argument, or with -t")
		}
		w.Topic, args = args[0], args[1:]
	}
	files, err := input.Expand(args)
	w.Files = files
	w.Input.FormatGiven = given("format")
	var m cli.Mistakes
	m.Add(err)
	m.If(w.Topic == "", "the topic is empty, want its name")
	m.If(given("repeat") && w.Repeat == 0, "--repeat is 0, want 1 or more")
	switch {
	case w.Journal != "":
		m.Add(w.checkJournal(given))
	case w.Resume != "":
		m.Add(w.checkResume(given("repeat")))
	case w.Follow:
		m.Addf("--follow needs --resume, which keeps how far the file was sent: add that")
	case given("on-doubt"):
		m.Addf("--on-doubt is for --resume, which knows what was sent: add that")
	}
	m.If(w.Olddir != "" && !w.Follow, "--olddir is for --follow, which reads rotated files: add that")
	m.If(w.ExitAtEnd && !w.Follow, "--exit-at-end is for --follow, which otherwise waits for more lines: add that")
	if w.Schema.Value != "" {
		w.Input.TakeSchema()
	}
	return errors.Join(m.Err(), w.Input.Validate(), w.Schema.Validate())
}

// besideInput is the value of --resume without a file.
const besideInput = "beside the first input"

// These are the values of --on-doubt.
const (
	onDoubtStop  = "stop"
	onDoubtAgain = "again"
)

func (w *work) checkResume(repeatGiven bool) error {
	switch {
	case len(w.Files) == 0 || slices.Contains(w.Files, "-"):
		return errors.New("--resume needs files: standard input cannot be read again; --journal DIR stores it")
	case w.Follow && len(w.Files) > 1:
		return errors.New("--follow follows one file: start a command for each")
	case w.Follow && w.Input.Format == "raw":
		return errors.New("--follow sends lines as they come, and --format raw whole files: leave out one of them")
	case w.Follow && w.Input.CheckFollow() != nil:
		return w.Input.CheckFollow()
	case repeatGiven:
		return errors.New("--resume and --repeat exclude each other")
	case w.OnDoubt != onDoubtStop && w.OnDoubt != onDoubtAgain:
		return fmt.Errorf("--on-doubt is %q, want %s or %s", w.OnDoubt, onDoubtStop, onDoubtAgain)
	}
	return w.Input.CheckRepeatable()
}

// checkFiles returns an error with the correct spelling if the word after --resume was meant as its file. A followed file may
// not exist yet, but its name must not be a pattern.
func (w *work) checkFiles() error {
	if w.Follow {
		if matches, _ := filepath.Glob(w.Files[0]); len(matches) > 0 && strings.ContainsAny(w.Files[0], "*?[") && !exists(w.Files[0]) {
			return fmt.Errorf("--follow follows one file, and %s is a pattern that matches %s: start a command for each file, "+
				"or send them all from time to time with --resume alone", w.Files[0], matches[0])
		}
	}
	if w.Resume != besideInput || w.Follow {
		return nil
	}
	for _, name := range w.Files {
		if !exists(name) {
			return fmt.Errorf("there is no file %s; to choose the file in which --resume keeps how far it was, write --resume=FILE, with an equals sign", name)
		}
	}
	return nil
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// topicIsFile reports whether the user probably forgot the topic, so that the only file's name was taken for it.
func (w *work) topicIsFile() bool {
	if len(w.Files) > 0 || !strings.Contains(w.Topic, ".") {
		return false
	}
	info, err := os.Stat(w.Topic)
	return err == nil && info.Mode().IsRegular()
}

// given returns the given flags that affect how files become records.
func given(flags *pflag.FlagSet) map[string]string {
	shaping := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(input.Options).AddTo(shaping)
	schema.AddShaping(shaping)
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
func (w *work) produce(ctx context.Context, f *cli.Factory) (err error) {
	if w.watchers, err = w.Observe.Listen(f.IO.Err); err != nil {
		return cli.Usage(err)
	}
	defer w.watchers.Close()
	if path := string(w.Input.Key); jqPath.MatchString(path) {
		fmt.Fprintf(f.IO.Err, "omnibus: every record gets the same key, %q; --key takes it out of each record's JSON\n", path)
	}
	if w.topicIsFile() {
		fmt.Fprintf(f.IO.Err, "omnibus: %[1]s is taken for the topic, and standard input is read; to send the file: omnibus produce TOPIC %[1]s\n", w.Topic)
	}
	if err := w.checkFiles(); err != nil {
		return cli.Usage(err)
	}
	if w.Resume == besideInput {
		if w.Resume, err = bookmark.Locate(w.bookmarkWork(f)); err != nil {
			return cli.Usage(err)
		}
	}
	w.Schema.Prepare(f, &w.Connect, &w.Input)
	return w.send(ctx, f)
}
