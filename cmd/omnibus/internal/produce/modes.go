package produce

import (
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// newRun checks the flags, and chooses the source, the sink and the layout of the summary. Nothing else asks for the mode.
func newRun(w *options, f *cli.Factory) (*run, error) {
	r := &run{options: w, factory: f}
	r.errors = &errorPrinter{out: f.IO.Err, origin: r.locationOf}
	if err := r.parseFlags(); err != nil {
		return nil, err
	}
	transactionSize, err := parseTransaction(w.Transaction, &w.Flags, w.Resume != "")
	if err != nil {
		return nil, err
	}

	switch {
	case w.Copy != nil && w.DryRun:
		r.checkTopic()
	case w.Copy != nil && w.Resume != "":
		r.storeTopic()
	case w.Copy != nil:
		r.sendTopic()
	case w.DryRun:
		r.checkStream()
	case w.inFolder:
		r.storeFolder()
	case w.Journal != "":
		r.storeStream()
	case w.Resume != "":
		r.sendFromBookmark()
	case w.Transaction != "":
		r.sendStream(&transactionSink{producerSink: newProducerSink(r), size: transactionSize})
	default:
		r.sendStream(newProducerSink(r))
	}
	return r, nil
}

// sendStream sends files or standard input from memory.
func (r *run) sendStream(to sink) {
	r.source = newStreamSource(r)
	r.sink = to
	r.layout = sentLayout
}

// sendFromBookmark sends the lines of files that earlier runs have not sent.
func (r *run) sendFromBookmark() {
	to := newBookmarkSink(r)
	r.source = newBookmarkSource(to)
	r.sink = to
	r.layout = sentLayout
}

// storeStream sends standard input through a journal.
func (r *run) storeStream() {
	from := newStreamSource(r)
	from.warnsOfCutLine = true
	r.source = from
	r.sink = newJournalSink(r, r.Journal)
	r.layout = storedLayout
}

// storeFolder sends the files of folders and patterns through a journal.
func (r *run) storeFolder() {
	to := newJournalSink(r, r.Resume)
	to.sourceRereads = true
	to.stallWarning = folderStallWarning
	r.source = &folderSource{run: r, journal: to}
	r.sink = to
	r.layout = folderLayout
}

// checkStream makes the records of files or standard input, and sends none.
func (r *run) checkStream() {
	from := newStreamSource(r)
	from.openSchemas = r.openSchemasForDryRun
	r.Schema.InstallEncoders(r.factory, &r.Connect, &r.Input)
	r.source = from
	r.sink = newCheckSink(r)
	r.layout = checkedLayout
}

// sendTopic copies a topic from memory.
func (r *run) sendTopic() {
	r.source = newTopicSource(r)
	r.sink = newProducerSink(r)
	r.layout = sentLayout.withCopy()
}

// storeTopic copies a topic through a journal.
func (r *run) storeTopic() {
	to := newCopySink(r)
	from := newTopicSource(r)
	from.positions = to
	from.waitsForClusters = true
	r.source = from
	r.sink = to
	r.layout = storedLayout.withCopy()
}

// checkTopic reads a topic and looks at the target, but changes nothing.
func (r *run) checkTopic() {
	from := newTopicSource(r)
	from.createsTarget = false
	to := newCheckSink(r)
	to.needsCluster = true
	r.source = from
	r.sink = to
	r.layout = checkedLayout.withCopy()
}
