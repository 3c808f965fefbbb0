// Package produce implements the command `omnibus produce`. It turns files or standard input into records, and reports and
// counts the outcome of each record. Package input reads the records, package transfer sends them.
package produce

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/dlq"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/transfer"
)

// Options holds the command's arguments and flags.
type Options struct {
	// Topic is the topic to write to.
	Topic string
	// Files are the names of the inputs. "-" is standard input, which is also the input if Files is empty.
	Files []string
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// Input holds the flags for reading the input.
	Input input.Options
	// Schema holds the flags for the records' schemas.
	Schema schema.Flags
	// Transfer holds the flags for sending.
	Transfer transfer.Flags
	// Observe holds the flags for watching the producer from outside.
	Observe observe.Flags
	// Repeat is how many times the files are sent.
	Repeat uint64
	// Resume is --resume: the path of the bookmark, or besideInput for the default path. Empty means that the flag was not
	// given.
	Resume string
	// Follow is --follow: continue with the file as it grows, and after its rotations.
	Follow bool
	// Olddir is --olddir: another folder to which rotations move that file.
	Olddir string
	// OnDoubt is --on-doubt: what to do if it is unknown how much of the files a partition has.
	OnDoubt string
	// Transaction is --transaction: all of the input in one transaction, or a number of records in each. It matters to
	// consumers that read only committed records.
	Transaction string
	// shape has the given flags that affect how files become records.
	shape map[string]string
}

// NewCmdProduce returns the command. runF replaces Run in tests of the flags. Nil means Run.
func NewCmdProduce(f *cli.Factory, runF func(context.Context, *Options) error) *cobra.Command {
	o := &Options{}
	if runF == nil {
		runF = func(ctx context.Context, o *Options) error { return Run(ctx, f, o) }
	}
	cmd := &cobra.Command{
		Use:   "produce TOPIC [FILE…]",
		Short: "Write files or standard input to a topic, a record for each line",
		Long: `Write files, or standard input, to a topic: one record for each line.

The newline that ends a line belongs to no record. An empty line is a record with an empty value. A record has no key
(null) unless a flag gives it one. All other bytes are kept as they are, carriage returns too. --format has other forms.

What a file is, is seen from its first bytes: UTF-8 or UTF-16, gzip or zstd, or no text at all, such as a workbook, which is
refused. Of text that begins with a byte order mark, as Windows saves it, neither the mark nor the carriage returns that end lines
are kept. Older text of Windows needs --encoding. With --format raw any file is one record, byte for byte.

With --value-schema, lines of JSON and rows become records in Avro, Protobuf or JSON Schema, as clients of a schema registry read them.

Of csv and tsv, columns are key and value, headers and timestamp, or with --value-json the whole row is the value. A table that
omnibus consume --format csv wrote becomes the same records again, without more flags.

A summary on standard error tells how many records were acknowledged, were not written, or may have been written.
--summary json prints it on standard output, too: read is accepted and skipped, accepted is acked, not_written and unknown.

` + transfer.FormatHelp + `

Settings come from flags, -X, the environment (OMNIBUS_LINGER_MS=20 is linger.ms=20), --config and defaults, in this order.

` + cli.ExitHelp,
		Example: `  omnibus produce orders orders.ndjson --embedded
  omnibus produce orders --brokers localhost:9092 < orders.ndjson
  omnibus produce users users.tsv --brokers k1:9092,k2:9092 --key-separator $'\t' --compression zstd
  omnibus produce prices prices.csv -b localhost:9092 --format csv --key-column sku --value-json --number-columns price
  omnibus produce orders orders.ndjson -b localhost:9092 --value-schema latest --registry http://localhost:8081
  omnibus produce orders orders.ndjson.gz -b localhost:9092 --key .customer --dlq failed.ndjson --summary json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.take(args, cmd.Flags().Changed); err != nil {
				return cli.Usage(err)
			}
			o.shape = given(cmd.Flags())
			return runF(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVarP(&o.Topic, "topic", "t", "", "`topic` to write to, in place of the first argument")
	o.Connect.AddTo(flags)
	o.Input.AddTo(flags)
	o.Schema.AddTo(flags)
	flags.Uint64Var(&o.Repeat, "repeat", 1, "send the files so many `times`, one round after the other")
	flags.StringVar(&o.Resume, "resume", "", "go on where the last run ended, over kill -9 and exactly once; `FILE`, by default one beside the first input, keeps how far that was")
	flags.Lookup("resume").NoOptDefVal = besideInput
	flags.BoolVar(&o.Follow, "follow", false, "with --resume: go on with the file as it grows, also when it is rotated, until a signal ends it")
	flags.StringVar(&o.Olddir, "olddir", "", "with --follow: the `folder` to which the file is moved when it is rotated, if that is not its own or one within it")
	flags.StringVar(&o.OnDoubt, "on-doubt", onDoubtStop,
		"where nobody can tell what a partition has, such as after records were lost, --resume is to stop, or to send again from the saved position")
	flags.StringVar(&o.Transaction, "transaction", "",
		"have consumers with isolation.level=read_committed see all of the input or nothing: `size` is all, or how many records at a time")
	cli.Section(flags, "repeat", transfer.SectionSending)
	o.Transfer.AddTo(flags)
	o.Observe.AddTo(flags)
	cli.UseSections(cmd)
	cli.ShortHelp(cmd, shortHelp, "brokers", "config", "embedded", "format", "key-separator", "key", "key-column", "value-json", "value-schema",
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
func (o *Options) take(args []string, given func(flag string) bool) error {
	if !given("topic") {
		if len(args) == 0 {
			return errors.New("no topic: name it as the first argument, or with -t")
		}
		o.Topic, args = args[0], args[1:]
	}
	o.Files = args
	o.Input.FormatGiven = given("format")
	var errs []error
	if o.Topic == "" {
		errs = append(errs, errors.New("the topic is empty, want its name"))
	}
	if given("repeat") && o.Repeat == 0 {
		errs = append(errs, fmt.Errorf("--repeat is 0, want 1 or more"))
	}
	switch {
	case o.Resume != "":
		errs = append(errs, o.checkResume(given("repeat")))
	case o.Follow:
		errs = append(errs, errors.New("--follow needs --resume, which keeps how far the file was sent: add that"))
	case given("on-doubt"):
		errs = append(errs, errors.New("--on-doubt is for --resume, which knows what was sent: add that"))
	}
	if o.Olddir != "" && !o.Follow {
		errs = append(errs, errors.New("--olddir is for --follow, which reads rotated files: add that"))
	}
	if o.Schema.Value != "" {
		o.Input.TakeSchema()
	}
	return errors.Join(append(errs, o.Input.Validate(), o.Schema.Validate())...)
}

// besideInput is the value of --resume without a file.
const besideInput = "beside the first input"

// These are the values of --on-doubt.
const (
	onDoubtStop  = "stop"
	onDoubtAgain = "again"
)

func (o *Options) checkResume(repeatGiven bool) error {
	switch {
	case len(o.Files) == 0 || slices.Contains(o.Files, "-"):
		return errors.New("--resume needs files: standard input cannot be read again")
	case o.Follow && len(o.Files) > 1:
		return errors.New("--follow follows one file: start a command for each")
	case o.Follow && o.Input.Format == "raw":
		return errors.New("--follow sends lines as they come, and --format raw whole files: leave out one of them")
	case repeatGiven:
		return errors.New("--resume and --repeat exclude each other")
	case o.OnDoubt != onDoubtStop && o.OnDoubt != onDoubtAgain:
		return fmt.Errorf("--on-doubt is %q, want %s or %s", o.OnDoubt, onDoubtStop, onDoubtAgain)
	}
	return nil
}

// checkFiles returns an error with the correct spelling if the word after --resume was meant as its file. With --follow it
// does nothing, because a followed file may not exist yet.
func (o *Options) checkFiles() error {
	if o.Resume != besideInput || o.Follow {
		return nil
	}
	for _, name := range o.Files {
		if _, err := os.Stat(name); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("there is no file %s; to choose the file in which --resume keeps how far it was, write --resume=FILE, with an equals sign", name)
		}
	}
	return nil
}

// topicIsFile reports whether the user probably forgot the topic, so that the only file's name was taken for it.
func (o *Options) topicIsFile() bool {
	if len(o.Files) > 0 || !strings.Contains(o.Topic, ".") {
		return false
	}
	info, err := os.Stat(o.Topic)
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

// Run sends the input. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) error {
	watchers, err := o.Observe.Listen(f.IO.Err)
	if err != nil {
		return cli.Usage(err)
	}
	defer watchers.Close()
	if path := string(o.Input.Key); jqPath.MatchString(path) {
		fmt.Fprintf(f.IO.Err, "omnibus: every record gets the same key, %q; --key takes it out of each record's JSON\n", path)
	}
	if o.topicIsFile() {
		fmt.Fprintf(f.IO.Err, "omnibus: %[1]s is taken for the topic, and standard input is read; to send the file: omnibus produce TOPIC %[1]s\n", o.Topic)
	}
	if err := o.checkFiles(); err != nil {
		return cli.Usage(err)
	}
	o.Schema.Place(f, &o.Connect, &o.Input)
	sources := input.Sources{Files: o.Files, Stdin: f.IO.In, Repeat: o.Repeat}
	var resume *transfer.Resume
	if o.Resume != "" {
		resume = o.resume(f.IO)
		sources.Seen = resume.Seen
	}
	work := &transfer.Work{
		Topic: o.Topic, Connect: &o.Connect, Flags: &o.Transfer,
		Open: func(recordBytesMax int) (transfer.Source, error) {
			sources.RecordBytesMax = recordBytesMax
			if resume == nil {
				return o.Input.Open(sources)
			}
			sources.First, sources.Follow = resume.First(), resume.Follower()
			reader, err := o.Input.Open(sources)
			if err == nil {
				resume.Number(reader)
			}
			return reader, err
		},
		Ready: func(ctx context.Context) error {
			if err := o.Schema.Open(ctx, f, &o.Connect, o.Topic, &o.Input); err != nil || resume == nil {
				return err
			}
			schema.Remember(&o.Input, resume)
			return nil
		},
		Opened: watchers.Watch,
		Resume: resume, Transaction: o.Transaction, TransactionalID: transactionalID(o.Topic, o.Files),
		Reads: func(letters *dlq.File) bool { return letters.Feeds(o.Files, f.IO.In) },
	}
	return work.Run(ctx, f)
}

// resume returns the path of the bookmark and the work that it is for.
func (o *Options) resume(io *cli.IO) *transfer.Resume {
	path := o.Resume
	if path == besideInput {
		path = bookmark.PathOf(o.Files)
	}
	_, stamped := o.shape["--timestamp"]
	work := bookmark.Work{
		Topic: o.Topic, Files: o.Files, Options: o.shape, Delimiter: o.Input.Delimiter, OwnTimestamps: stamped || o.Input.Format != "lines",
	}
	again := o.OnDoubt == onDoubtAgain
	if o.Follow {
		work.Follow = &bookmark.Following{
			Again: again, NULs: o.Input.NULs(), Olddir: o.Olddir, Tell: func(text string) { fmt.Fprintf(io.Err, "omnibus: %s\n", text) },
		}
	}
	return &transfer.Resume{Path: path, Again: again, Encoded: o.shape["--value-schema"] != "" || o.shape["--key-schema"] != "", Work: work}
}
