package produce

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
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/resumable"
)

// forceExitAfter is how long after an interrupt the process exits in any case, for example when nobody reads its standard
// output.
const forceExitAfter = cli.DrainTimeout + finalOutcomesTimeout + 5*time.Second

// lastMessageTimeout limits the time for the last message before that exit.
const lastMessageTimeout = time.Second

// memoryOverhead is the memory that the program needs besides buffer.memory. Inputs of all kinds needed up to 20 MiB; the
// rest is reserve. It becomes part of the garbage collector's memory limit, so that the collector works harder before the
// process grows.
const memoryOverhead = 30 << 20

// journalGCPercent is the default of GOGC with a journal.
const journalGCPercent = 25

// options holds the arguments and flags of produce or replay. It lasts over all runs of the command: with --resume, another
// run may have to follow at once.
type options struct {
	// Topic is the topic of all records. Empty means that each record names its topic.
	Topic string
	// Files are the names of the inputs. "-" is standard input, which is also the input if Files is empty.
	Files []string
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
	// Input holds the flags for reading the input.
	Input input.Options
	// Schema holds the flags for the records' schemas.
	Schema schema.Flags
	// Flags holds the flags for sending.
	Flags Flags
	// Observe holds the flags for watching the producer from outside.
	Observe observe.Flags
	// Log holds the flags for the log.
	Log service.LogFlags
	// Repeat is how many times the files are sent.
	Repeat uint64
	// DryRun is --dry-run: make the records, but send none.
	DryRun bool
	// Resume is --resume: the path of the bookmark, or defaultBookmarkPath for the default path. Empty means that the flag was not
	// given.
	Resume   string
	resumeAt flagPosition
	// Journal is --journal: the directory in which lines are stored before they are sent. Empty means none.
	Journal string
	// Follow is --follow: continue with the file as it grows, and after its rotations.
	Follow bool
	// ExitAtEnd is --exit-at-end: with Follow, end when the complete lines that exist are sent.
	ExitAtEnd bool
	// Olddir is --olddir: another folder to which rotations move that file.
	Olddir string
	// Folder holds the flags for folders and patterns. inFolder means that the files go through a journal, and that Resume is the
	// folder of its journal.
	Folder   folderFlags
	inFolder bool
	// OnDoubt is --on-doubt: what to do if it is unknown how much of the files a partition has.
	OnDoubt string
	// Transaction is --transaction: all of the input in one transaction, or a number of records in each. It matters to
	// consumers that read only committed records.
	Transaction string
	// inputFlags has the given flags that affect how files become records.
	inputFlags map[string]string

	service  *service.Service   // nil unless the command runs as one
	observer *observe.Server    // nil unless Observe has an address
	doubts   []InDoubtPartition // settled in all runs
	missing  []follow.Loss      // lost logs of all runs
	created  cluster.Creations  // topics that the runs have created
}

// runAll connects to the cluster, sends every record, waits for all outcomes and prints the summary. The error carries the
// exit code.
func (w *options) runAll(ctx context.Context, f *cli.Factory) error {
	ctx = cluster.WithCreations(ctx, &w.created)
	for {
		err := w.runOnce(ctx, f)
		if errors.Is(err, cli.ErrInterrupted) { // before there was anything for a summary
			return cli.Exit(cli.ExitCodeIf(!w.runsUntilSignal(), cli.ExitInterrupted)) // a signal is the normal end of a followed input
		}
		if !w.needsAnotherRun(err) {
			return err
		}
		fmt.Fprintf(f.IO.Err, "omnibus: %v: continuing from the current state of the log\n", err)
	}
}

// runOnce is one run, with its own producer.
func (w *options) runOnce(ctx context.Context, f *cli.Factory) (err error) {
	j := newJob(w, f)
	j.errors = &errorPrinter{out: f.IO.Err, origin: func(tag uint64) input.RecordLocation { return j.source.LocationOf(tag) }}
	if w.Topic != "" {
		if err := admin.CheckTopic(w.Topic); err != nil {
			return cli.UsageError(err)
		}
	}
	settings, err := j.configure()
	if err != nil {
		return cli.UsageError(err)
	}
	if w.Resume != "" && !w.inFolder { // records must not time out in an outage: they would be left to the next run
		settings = append(settings, connect.Setting{Name: "delivery.timeout.ms", Value: strconv.Itoa(math.MaxInt32), Origin: "--resume"})
	}
	if j.transactions, err = parseTransaction(w.Transaction, &w.Flags, w.Resume != ""); err != nil {
		return cli.UsageError(err)
	}
	open := w.Connect.OpenForProduce
	if j.transactions != nil {
		w.Connect.Sends, open = true, w.Connect.Open
	}
	target, err := open(ctx, f, settings...)
	if err != nil {
		return err
	}
	if j.transactions != nil {
		configureTransactions(&target.Config, transactionalID(w.Topic, w.Files))
	}
	defer func() { err = JoinCloseError(f, err, target.Close()) }()
	target.LogNotes(f.Logger())
	j.limitMemory(target.Config)
	j.outcomes.sentOnly = target.Config.Acks == omnibus.AcksNone
	j.stallTimeout = time.Duration(admin.IntSetting(target.Config, "delivery.timeout.ms")) * time.Millisecond
	defer j.closeInput()
	if !w.inFolder {
		if err := j.openInput(ctx, &target.Config); err != nil {
			return cli.UsageError(err)
		}
	}
	if err := w.Schema.Open(ctx, f, &w.Connect, w.Topic, &w.Input); err != nil { // last, because it may register schemas
		return err
	}
	if w.inFolder {
		return j.runFolder(ctx, target)
	}
	if w.Journal != "" {
		return j.runWithJournal(ctx, target)
	}
	if err := j.openProducer(ctx, target); err != nil {
		return err
	}
	defer j.startExitDeadline(ctx)()
	j.finishDelays = j.checkDelays()
	defer j.finishDelays()
	if j.source.IsTerminal() {
		j.errors.printLine("each line you type is a record; Ctrl-D at the beginning of a line ends the input")
	}
	summary := j.run(ctx)
	j.printSizeLimit(ctx)
	return j.report(summary)
}

// openInput opens the bookmark, the input and the dead-letter file. Its errors are usage errors.
func (j *job) openInput(ctx context.Context, config *omnibus.Config) (err error) {
	if j.Resume == "" {
		j.reader, err = j.Input.Open(input.Sources{
			Files: j.Files, Stdin: j.factory.IO.In, Repeat: j.Repeat, SignalDelay: 100 * time.Millisecond,
			RecordBytesMax: int(admin.IntSetting(*config, "max.request.size")),
		})
		if j.source = j.reader; err != nil {
			return err
		}
		return j.openDLQ()
	}
	if err := j.openResume(ctx, config); err != nil {
		return err
	}
	if err := j.restoreFixedHeaders(); err != nil {
		return err
	}
	if err := j.openDLQ(); err != nil {
		return err
	}
	j.resume.Watch(ctx)
	return nil
}

// openDLQ opens the dead-letter file, if there is one.
func (j *job) openDLQ() (err error) {
	if j.Flags.DLQ == "" {
		return nil
	}
	if j.Resume != "" && isSamePath(j.Flags.DLQ, j.Resume) {
		return fmt.Errorf("--dlq is %s, which is also the bookmark: choose another file", j.Flags.DLQ)
	}
	if j.dlq, err = openDLQFile(j.Flags.DLQ); err != nil {
		return fmt.Errorf("--dlq: %w: choose a file in an existing, writable folder", err)
	}
	if j.dlq.IsInput(j.Files, j.factory.IO.In) { // reading it would never end
		return fmt.Errorf("--dlq is %s, which is also an input: choose another file", j.Flags.DLQ)
	}
	return nil
}

// closeInput closes everything that openInput opened.
func (j *job) closeInput() {
	if j.reader != nil {
		j.reader.Close()
	}
	if j.resume != nil {
		j.resume.close()
	}
	j.dlq.Close()
}

// From bulkBytes of input files on, batches are full at bulkBatchBytes. A broker that responds quickly would otherwise get a
// request for every 16 KiB, which costs a third of the command's CPU time. Smaller files still spread over the partitions.
const bulkBytes, bulkBatchBytes = 64 << 20, 256 << 10

// tuneForLargeFiles sets batch.size for large files. It does not if batch.size, its maximum, max.request.size or buffer.memory is set, nor
// with acks=0, where a topic rejects a large batch silently.
func tuneForLargeFiles(config *omnibus.Config) {
	sized := config.BatchBytes != 0 || config.BatchBytesMax != 0 || config.MaxRequestBytes != 0 || config.BufferBytes != 0
	if !sized && config.Acks != omnibus.AcksNone {
		config.BatchBytes = bulkBatchBytes
	}
}

// openProducer opens the producer. With --resume it also finds the records that are left to send. The error carries the
// exit code.
func (j *job) openProducer(ctx context.Context, target *connect.Target) (err error) {
	j.config, j.cluster = target.Config, target.Cluster
	j.startupLog = &startupLogFilter{Handler: j.config.Logger.Handler()}
	j.config.Logger = slog.New(j.startupLog)
	j.config.OnFailure = j.onFailure
	j.config.Trace = &omnibus.Trace{DataLost: j.service.OnDataLost, BatchDone: func(b omnibus.BatchOutcome) {
		if b.Err == nil {
			j.delays.Add(b.Topic, b.Age)
		}
		j.outcomes.addBatch(b)
	}}
	if _, total := j.source.Progress(); total >= bulkBytes && !j.Follow && j.limiter == nil {
		tuneForLargeFiles(&j.config)
	}
	if j.Topic != "" {
		j.config.Topics = map[string]omnibus.TopicConfig{j.Topic: {}} // checks the topic and fetches its metadata first
	}
	var checkpointer *checkpoint.Checkpointer
	if j.resume != nil {
		if err := schema.UseStore(&j.Input, j.resume); err != nil {
			return cli.Fatal(err)
		}
		checkpointer = j.resume.checkpointer
	}
	if j.producer, err = resumable.Open(pipeline.WithoutHolding(pipeline.WithWaitingInput(ctx)), j.config, checkpointer); err != nil {
		return cli.UsageError(err)
	}
	j.watch(func() int64 { return j.producer.Stats().NotWritten }, func() error { return nil })
	if j.resume == nil {
		return nil
	}
	if err = j.skipAlreadySent(ctx); err != nil {
		j.producer.Close()
	}
	return err
}

// report adds the final counts to the summary and prints it.
func (j *job) report(summary *Summary) error {
	if err := j.dlq.Close(); err != nil {
		j.errors.printLine(err.Error())
	}
	summary.status.deadLetters, summary.status.lost = j.dlq.Counts()
	if j.resume != nil {
		if err := j.finishResume(summary); err != nil {
			return err
		}
	}
	j.finishDelays()
	j.errors.printHiddenCount()
	j.printExpiredCounts()
	return summary.report(j.factory.IO, &j.Flags)
}

// configure checks the flags and converts them to settings and to fields of the job.
func (j *job) configure() ([]connect.Setting, error) {
	settings, err := j.Flags.settings()
	m := cli.UsageErrors{j.Flags.check(), err}
	j.limiter, err = parseRate(j.Flags.Rate)
	m.Add(err)
	j.acks, err = parseFormat(j.Flags.Output, j.factory.IO)
	m.Add(err)
	if j.acks != nil {
		j.callback = func(ack omnibus.Ack, err error) { j.printAck(&ack, nil, err) }
	}
	return settings, m.Err()
}

// startExitDeadline limits the time that the process may take to exit after an interrupt. The caller must call the returned function
// when the run has ended by itself.
func (j *job) startExitDeadline(ctx context.Context) (ended func()) {
	return j.factory.ExitAfterInterrupt(ctx, forceExitAfter, func() {
		j.printFinalMessage("interrupted while blocked on an output that is not being read: exiting without a summary")
	})
}

// printFinalMessage prints a last message. It gives up after lastMessageTimeout, in case standard error is blocked.
func (j *job) printFinalMessage(text string) {
	told := make(chan struct{})
	go func() {
		defer close(told)
		j.errors.printLine(text)
	}()
	select {
	case <-told:
	case <-time.After(lastMessageTimeout):
	}
}

// JoinCloseError joins the error of a command with the error of closing its cluster. The first may be only an exit code.
func JoinCloseError(f *cli.Factory, err, closed error) error {
	if closed == nil {
		return err
	}
	if err != nil && err.Error() != "" {
		fmt.Fprintf(f.IO.Err, "omnibus: %v\n", err)
	}
	return &cli.ExitError{Code: cli.MostSevere(cli.ExitCodeOf(err), cli.ExitFatal), Err: closed}
}

// limitMemory tunes the garbage collector. A journal's backlog takes memory beyond buffer.memory, and a limit below what is in use would
// keep the collector running.
func (j *job) limitMemory(config omnibus.Config) {
	switch {
	case j.factory.LimitMemory == nil || j.Connect.Embedded:
	case j.inFolder || j.Journal != "":
		j.factory.SetGCDefault(journalGCPercent)
	default:
		j.factory.LimitMemory(admin.IntSetting(config, "buffer.memory") + memoryOverhead)
	}
}
