package produce

import (
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

// display shows a run to those who watch it, at a terminal or as a service.
type display struct {
	factory *cli.Factory
	flags   *Flags
	ledger  *ledger
	topic   string
	// isEndless is set if a signal is the normal end of the run.
	isEndless bool

	acks    *ackPrinter      // nil without -o
	service *service.Service // nil if nobody can watch

	sourceState     func() service.State // may be nil
	hasProducer     atomic.Bool          // the service has been given one
	stuckTopics     func() []string      // whose reading is paused; may be nil
	warningsPrinted int                  // of the source; one goroutine at a time prints them
}

// printNewWarnings prints the source's warnings while the user can still stop the run.
func (d *display) printNewWarnings() {
	for _, warning := range d.ledger.input.Warnings()[d.warningsPrinted:] {
		d.ledger.errors.printLine(warning.Text)
		d.warningsPrinted++
	}
}

// inform prints a line that is no warning.
func (d *display) inform(text string) { d.ledger.errors.printTo(d.factory.IO.Notes(), text) }

// watchSource makes a service report the state of its source, also before there is a producer.
func (d *display) watchSource(state func() service.State) {
	d.sourceState = state
	d.service.Watch(state)
}

// watchFiles makes a service report on followed files. The result is follow.Config.OnProgress, or nil if nobody can watch.
func (d *display) watchFiles() func(follow.Progress) {
	if d.service == nil {
		return nil
	}

	var latest atomic.Pointer[follow.Progress]
	d.watchSource(func() service.State {
		files := latest.Load()
		if files == nil {
			return service.State{}
		}
		return service.State{Behind: &files.UnreadBytes, BehindUnit: health.Bytes, UnsentFiles: files.Failed}
	})
	return func(files follow.Progress) { latest.Store(&files) }
}

// watch shows the run's producer to those who observe it. rejected returns the number of records that Kafka has rejected, and
// refusal why no record is accepted.
func (d *display) watch(producer *omnibus.Producer, rejected func() int64, refusal func() error) {
	if d.service == nil {
		return
	}

	d.hasProducer.Store(true)
	d.service.SetProducer(producer)
	d.service.Watch(func() service.State {
		var state service.State
		if d.sourceState != nil {
			state = d.sourceState()
		}

		state.Producer = producer
		state.Rejected = rejected()
		state.RejectedInput = d.ledger.badInputs.Load()
		state.JournalErr = refusal()
		return state
	})
}
