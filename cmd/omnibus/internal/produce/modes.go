package produce

import (
	"context"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// newRun checks the flags, and chooses the source, the sink and the layout of the summary. Nothing else asks for the mode.
func newRun(w *options, f *cli.Factory) (*run, error) {
	b, err := newBuilder(w, f)
	if err != nil {
		return nil, err
	}
	transactionSize, err := parseTransaction(w.Transaction, &w.Flags, w.Resume != "")
	if err != nil {
		return nil, err
	}

	switch {
	case w.Copy != nil && w.DryRun:
		return b.checkTopic(), nil
	case w.Copy != nil && w.Resume != "":
		return b.storeTopic(), nil
	case w.Copy != nil:
		return b.sendTopic(), nil
	case w.DryRun:
		return b.checkStream(), nil
	case w.inFolder:
		return b.storeFolder(), nil
	case w.Journal != "":
		return b.storeStream(), nil
	case w.Resume != "":
		return b.sendFromBookmark(), nil
	case w.Transaction != "":
		return b.sendStream(&transactionSink{producerSink: b.newProducerSink(), size: transactionSize, id: transactionalID(w.Topic, w.Files)}), nil
	default:
		return b.sendStream(b.newProducerSink()), nil
	}
}

// builder gives each source and sink what it needs of the flags.
type builder struct {
	options *options
	factory *cli.Factory

	to      *destination
	ledger  *ledger
	display *display
	limiter *rateLimiter // nil without --rate
}

// newBuilder checks the flags that every run has, and makes the parts that every run has.
func newBuilder(w *options, f *cli.Factory) (*builder, error) {
	var m cli.UsageErrors
	if w.Topic != "" {
		m.Add(admin.CheckTopic(w.Topic))
	}
	m.Add(w.Flags.check())

	settings, err := w.Flags.settings()
	m.Add(err)
	limiter, err := parseRate(w.Flags.Rate)
	m.Add(err)
	acks, err := parseFormat(w.Flags.Output, f.IO)
	m.Add(err)

	b := &builder{options: w, factory: f, limiter: limiter}
	b.to = &destination{topic: w.Topic, factory: f, flags: &w.Connect, settings: settings, created: &w.created}
	if w.DryRun {
		b.ledger = newLedger(f.IO.Err, onBadSkip, dlqPlace{})
	} else {
		b.ledger = newLedger(f.IO.Err, w.Flags.OnBadInput, dlqPlace{path: w.Flags.DLQ, bookmark: w.Resume, inputs: w.Files, stdin: f.IO.In})
	}
	b.display = &display{
		factory: f, flags: &w.Flags, ledger: b.ledger, topic: w.Topic, isEndless: w.runsUntilSignal(), acks: acks, service: w.service,
	}
	return b, m.Err()
}

func (b *builder) assemble(from source, to sink, as layout) *run {
	b.ledger.input = from
	return &run{
		factory: b.factory, flags: &b.options.Flags, isEndless: b.options.runsUntilSignal(), created: &b.options.created,
		source: from, sink: to, layout: as, to: b.to, ledger: b.ledger,
	}
}

// sendStream sends files or standard input from memory.
func (b *builder) sendStream(to recordSink) *run {
	from := b.newStreamSource(to)
	from.restore = b.newRestore()
	return b.assemble(from, to, sentLayout)
}

// sendFromBookmark sends the lines of files that earlier runs have not sent.
func (b *builder) sendFromBookmark() *run {
	w := b.options
	to := newBookmarkSink(b.newProducerSink(), bookmarkConfig{
		files: w.followConfig(), inputFlags: w.inputFlags, again: w.resendsInDoubt(), isQuiet: w.Flags.Quiet, history: &w.history,
	})

	from := &bookmarkSource{lineSource: b.newLineSource(to), holder: to}
	from.needsWholeFiles = true
	from.restore = b.newRestore()
	return b.assemble(from, to, sentLayout)
}

// storeStream sends standard input through a journal.
func (b *builder) storeStream() *run {
	to := b.newJournalSink(b.options.Journal)
	from := b.newStreamSource(to)
	from.warnsOfCutLine = true
	from.restore = b.newRestore()
	return b.assemble(from, to, storedLayout)
}

// storeFolder sends the files of folders and patterns through a journal.
func (b *builder) storeFolder() *run {
	to := newPositionSink(b.newJournalSink(b.options.Resume))
	to.stallWarning = folderStallWarning

	from := &folderSource{
		config: b.options.folderConfig(), journal: to, to: b.to, ledger: b.ledger, display: b.display,
		openSchemas: b.openSchemasForSending, restore: b.newRestore(),
	}
	from.config.GroupMax = b.limiter.maxBurstRecords()
	return b.assemble(from, to, folderLayout)
}

// checkStream makes the records of files or standard input, and sends none.
func (b *builder) checkStream() *run {
	w := b.options
	w.Schema.InstallEncoders(b.factory, &w.Connect, &w.Input)

	to := newCheckSink(b.to, b.ledger, b.display)
	from := b.newStreamSource(to)
	from.sources.Repeat = 1
	from.openSchemas = b.openSchemasForDryRun
	return b.assemble(from, to, checkedLayout)
}

// sendTopic copies a topic from memory.
func (b *builder) sendTopic() *run {
	to := b.newProducerSink()
	return b.assemble(b.newTopicSource(&unsavedCopy{to: to, ledger: b.ledger}), to, sentLayout.withCopy())
}

// storeTopic copies a topic through a journal.
func (b *builder) storeTopic() *run {
	to := newPositionSink(b.newJournalSink(b.options.Resume))
	to.stallWarning = copyStallWarning
	to.showsProgress = true

	output := &savedCopy{to: to, hasManyTopics: len(b.options.Copy.config.Topics) > 0}
	b.display.stuckTopics = output.readAhead.stuckTopics
	return b.assemble(b.newTopicSource(output), to, storedLayout.withCopy())
}

// checkTopic reads a topic and looks at the target, but changes nothing.
func (b *builder) checkTopic() *run {
	to := newCheckSink(b.to, b.ledger, b.display)
	to.needsCluster = true
	return b.assemble(b.newTopicSource(&unsavedCopy{to: to, ledger: b.ledger, stateDir: b.options.Resume}), to, checkedLayout.withCopy())
}

func (b *builder) newProducerSink() *producerSink {
	s := newProducerSink(b.to, b.ledger, b.display, b.limiter, b.options.Flags.Sync)
	s.followsInput = b.options.Follow
	return s
}

func (b *builder) newJournalSink(dir string) *journalSink {
	j := &journalSink{to: b.to, ledger: b.ledger, display: b.display, limiter: b.limiter, waitsForTopic: true, unsynced: make(chan unsyncedGroup, unsyncedMax)}
	j.queue.Dir = dir
	j.queue.Again = b.options.resendsInDoubt()
	return j
}

func (b *builder) newLineSource(to recordSink) *lineSource {
	w := b.options
	return &lineSource{
		sink: to, ledger: b.ledger, topic: w.Topic, topics: make(map[string]bool), openSchemas: b.openSchemasForSending,
		follows: w.Follow, isPaced: b.limiter != nil || w.Flags.Sync, printsAcks: b.display.acks != nil,
	}
}

func (b *builder) newStreamSource(to recordSink) *streamSource {
	w := b.options
	return &streamSource{
		lineSource: b.newLineSource(to), to: b.to, format: &w.Input,
		sources: input.Sources{Files: w.Files, Stdin: b.factory.IO.In, Repeat: w.Repeat, SignalDelay: signalDelay},
	}
}

func (b *builder) newTopicSource(output copyOutput) *topicSource {
	w := b.options
	config := w.Copy.config
	config.StateDir = w.Resume
	config.Follow = w.Follow
	config.Again = w.resendsInDoubt()
	config.DryRun = w.DryRun
	config.IsBackup = w.Connect.Embedded
	config.LoadState = output.loadState
	config.GroupMax = output.groupMax()

	b.to.sourceMemory = fetchMemory
	if config.IsBackup {
		b.to.factory = forBackup(b.factory)
	}
	return &topicSource{config: config, origin: &w.Copy.from, output: output, to: b.to, ledger: b.ledger, display: b.display}
}

// newRestore returns the checks for envelopes, or nil for other input.
func (b *builder) newRestore() *restore {
	w := b.options
	if w.Input.Format != "envelope" || w.Input.DLQ != nil {
		return nil
	}

	// A pipe or a log has no end, and has to be read also while the cluster is away.
	hasEnd := !w.Follow && w.Journal == ""
	return &restore{
		to: b.to, format: &w.Input, keepsPartitions: w.Input.KeepPartition && hasEnd,
		renewsTimestamps: w.RenewTimestamps, keepsOldTimestamps: w.renewsGiven || !hasEnd,
	}
}

func (b *builder) openSchemasForSending(ctx context.Context) error {
	w := b.options
	return w.Schema.Open(ctx, b.factory, &w.Connect, w.Topic, &w.Input)
}

func (b *builder) openSchemasForDryRun(ctx context.Context) error {
	w := b.options
	if !w.Schema.HasSchema() {
		return nil
	}
	return w.Schema.OpenForDryRun(ctx, b.factory, &w.Connect, w.Topic, &w.Input)
}
