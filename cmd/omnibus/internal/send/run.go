package send

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// leaveAfter is how long after an interrupt the process exits in any case, for example when nobody reads its standard
// output.
const leaveAfter = cli.ArrivalTime + lastOutcomes + 5*time.Second

// farewellTime limits the time for the last message before that exit.
const farewellTime = time.Second

// besideBuffer is the memory that the program needs besides buffer.memory. Inputs of all kinds needed up to 20 MiB; the
// rest is reserve. It becomes part of the garbage collector's memory limit, so that the collector works harder before the
// process grows.
const besideBuffer = 30 << 20

// Work describes a run.
type Work struct {
	// Topic is the topic of all records. Empty means that each record names its topic.
	Topic string
	// Connect holds the flags for the connection to the cluster.
	Connect *connect.Flags
	// Flags holds the flags for sending.
	Flags *Flags
	// Open opens the source. No record may have more than recordBytesMax bytes (max.request.size). Errors of Open are usage
	// errors.
	Open func(recordBytesMax int) (Source, error)
	// Ready, if not nil, is called after all flags and files were checked, and before the first record is read. Its errors
	// carry the exit code.
	Ready func(context.Context) error
	// Opened, if not nil, is called with each new producer, before the producer gets any record.
	Opened func(*omnibus.Producer)
	// Resume, if not nil, makes the run continue where the last run ended. The source's records must have one topic and
	// rising tags.
	Resume *Resume
	// Transaction is --transaction: all, or the number of records in each transaction. Empty means no transactions.
	Transaction string
	// TransactionalID is the transactional id if the user sets none. If it is empty too, the id is random.
	TransactionalID string
	// Reads reports whether the dead-letter file is also an input. Reading it would never end then.
	Reads func(*letterFile) bool
}

// Run connects to the cluster, sends every record, waits for all outcomes and prints the summary. The error carries the
// exit code.
func (w *Work) Run(ctx context.Context, f *cli.Factory) error {
	for {
		err := w.run(ctx, f)
		if errors.Is(err, cli.ErrInterrupted) { // before there was anything for a summary
			if w.Resume != nil && w.Resume.Work.Follow != nil { // a signal is the normal end of a followed input
				return nil
			}
			return cli.Exit(cli.ExitInterrupted)
		}
		if w.Resume == nil || !w.Resume.goesOn(err) {
			return err
		}
		fmt.Fprintf(f.IO.Err, "omnibus: %v: going on from what the log has now\n", err)
	}
}

func (w *Work) run(ctx context.Context, f *cli.Factory) (err error) {
	j := &job{flags: w.Flags, topic: w.Topic, factory: f}
	if w.Topic != "" {
		if err := admin.CheckTopic(w.Topic); err != nil {
			return cli.Usage(err)
		}
	}
	settings, err := j.configure()
	if err != nil {
		return cli.Usage(err)
	}
	if w.Resume != nil { // records must not time out in an outage: they would be left to the next run
		settings = append(settings, connect.Setting{Name: "delivery.timeout.ms", Value: strconv.Itoa(math.MaxInt32), Origin: "--resume"})
	}
	if j.transactions, err = parseTransaction(w.Transaction, w.Flags, w.Resume != nil); err != nil {
		return cli.Usage(err)
	}
	open := w.Connect.OpenSending
	if j.transactions != nil {
		w.Connect.Sends, open = true, w.Connect.Open
	}
	target, err := open(ctx, f, settings...)
	if err != nil {
		return err
	}
	j.transactions.complete(&target.Config, w.TransactionalID)
	defer func() { err = Closing(f, err, target.Close()) }()
	target.Log(f.Logger())
	if f.LimitMemory != nil && !w.Connect.Embedded {
		f.LimitMemory(int64(javaNumber(target.Config, "buffer.memory")) + besideBuffer)
	}
	j.tally.sentOnly = target.Config.Acks == omnibus.AcksNone
	j.patience = time.Duration(javaNumber(target.Config, "delivery.timeout.ms")) * time.Millisecond
	if err := j.openInput(ctx, w, &target.Config); err != nil {
		return cli.Usage(err)
	}
	defer j.closeInput()
	if w.Ready != nil {
		if err := w.Ready(ctx); err != nil {
			return err
		}
	}
	j.silence, j.cluster = &silence{Handler: target.Config.Logger.Handler()}, target.Cluster
	target.Config.Logger = slog.New(j.silence)
	j.config = target.Config
	if j.producer, err = omnibus.Open(j.resumption.with(ctx), target.Config); err != nil {
		return cli.Usage(err)
	}
	if w.Opened != nil {
		w.Opened(j.producer)
	}
	if j.transactions != nil {
		j.transactions.producer = j.producer
	}
	if j.resumption != nil {
		if err := j.goOn(ctx, w.Resume); err != nil {
			j.producer.Close()
			return err
		}
	}
	j.errors = &errorPrinter{out: f.IO.Err, origin: j.source.Origin}
	defer j.boundEnd(ctx)()
	if j.source.Typed() {
		j.errors.always("a record for each line you type; Ctrl-D at the beginning of a line ends the input")
	}
	return j.report(w, target.Cluster, j.run(ctx))
}

// report adds the final counts to the summary and prints it.
func (j *job) report(w *Work, cluster string, summary *Summary) error {
	if err := j.letters.Close(); err != nil {
		j.errors.always(err.Error())
	}
	summary.trouble.letters, summary.trouble.lost = j.letters.Counts()
	if j.resumption != nil {
		if j.follows() {
			w.Resume.missing = append(w.Resume.missing, j.resumption.mark.Follower().Losses()...)
			summary.Missing = w.Resume.missing
		}
		if err := j.resumption.end(summary); err != nil {
			return err
		}
		summary.Doubts = w.Resume.doubts
	}
	j.errors.close()
	summary.Cluster = cluster
	j.aging.tell(j.factory.IO.Err)
	return summary.report(j.factory.IO, j.flags)
}

// openInput opens the source, the bookmark and the dead-letter file. Its errors are usage errors.
func (j *job) openInput(ctx context.Context, w *Work, config *omnibus.Config) (err error) {
	defer func() {
		if err != nil {
			j.closeInput()
		}
	}()
	if w.Resume != nil {
		if j.resumption, err = openResumption(ctx, w.Resume, config, w.Flags.DLQ); err != nil {
			return err
		}
		if j.follows() {
			var looking context.Context
			looking, j.resumption.endLooks = context.WithCancel(ctx)
			go j.look(looking)
		}
	}
	source, err := w.Open(javaNumber(*config, "max.request.size"))
	if err != nil {
		return err
	}
	j.aging = &agingSource{Source: source, cluster: *config, topic: w.Topic, topics: make(map[string]*retention)}
	j.source = j.aging
	if err := j.openLetters(w); err != nil || w.Topic == "" {
		return err
	}
	config.Topics = map[string]omnibus.TopicConfig{w.Topic: {}} // checks the topic and fetches its metadata first
	if j.acks == nil && !w.Flags.Sync {
		j.tallyOf(w.Topic).countBatches(config)
		if reader, ok := source.(*input.Reader); ok && reader.Plain() && j.pace == nil && j.transactions == nil {
			j.atHand = reader.AtHand
		}
	}
	return nil
}

// closeInput closes everything that openInput opened.
func (j *job) closeInput() {
	j.letters.Close()
	if j.source != nil {
		j.source.Close()
	}
	if j.resumption != nil {
		j.resumption.close()
	}
}

// configure checks the flags and converts them to settings and to fields of the job.
func (j *job) configure() ([]connect.Setting, error) {
	settings, err := j.flags.settings()
	errs := []error{j.flags.check(), err}
	j.pace, err = parseRate(j.flags.Rate)
	errs = append(errs, err)
	j.acks, err = parseFormat(j.flags.Output, j.factory.IO)
	errs = append(errs, err)
	j.tally = &tally{}
	if j.flags.Sync {
		j.tally.single = make(chan struct{}, 1)
	}
	j.own.topics = make(map[string]*topicTally)
	return settings, errors.Join(errs...)
}

// openLetters opens the dead-letter file if --dlq is given.
func (j *job) openLetters(w *Work) error {
	if j.flags.DLQ == "" {
		return nil
	}
	letters, err := openLetterFile(j.flags.DLQ)
	if err != nil {
		return fmt.Errorf("--dlq: %w", err)
	}
	if w.Reads != nil && w.Reads(letters) {
		return errors.Join(fmt.Errorf("--dlq is %s, which is being read: name another file", j.flags.DLQ), letters.Close())
	}
	j.letters = letters
	return nil
}

// boundEnd limits the time that the process may take to exit after an interrupt. The caller must call the returned function
// when the run has ended by itself.
func (j *job) boundEnd(ctx context.Context) (ended func()) {
	return j.factory.EndWithin(ctx, leaveAfter, func() {
		j.farewell("interrupted, and held up by an output that takes nothing: left without a summary")
	})
}

// farewell prints a last message. It gives up after farewellTime, in case standard error is blocked.
func (j *job) farewell(text string) {
	told := make(chan struct{})
	go func() {
		defer close(told)
		j.errors.always(text)
	}()
	select {
	case <-told:
	case <-time.After(farewellTime):
	}
}

// Closing joins the error of a command with the error of closing its cluster. The first may be only an exit code.
func Closing(f *cli.Factory, err, closed error) error {
	if closed == nil {
		return err
	}
	if err != nil && err.Error() != "" {
		fmt.Fprintf(f.IO.Err, "omnibus: %v\n", err)
	}
	return &cli.ExitError{Code: cli.Gravest(cli.CodeOf(err), cli.ExitFatal), Err: closed}
}

// javaNumber returns the value of a numeric Java setting, with defaults applied.
func javaNumber(config omnibus.Config, name string) int {
	for _, property := range config.Properties() {
		if property.Name == name {
			n, _ := strconv.Atoi(property.Value) // invariant: the configuration is valid
			return n
		}
	}
	return 0
}
