package transfer

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

const (
	// The first errorsAtOnce errors are printed at once. After them at most one error is printed each errorInterval, and
	// the others are counted.
	errorsAtOnce  = 5
	errorInterval = time.Second
)

// errorPrinter prints errors with the record's place in the input. It limits their rate, so that they do not flood the
// terminal.
type errorPrinter struct {
	out    io.Writer
	origin func(tag uint64) input.Origin
	words  cli.Words

	mu struct {
		sync.Mutex
		printed int
		last    time.Time
		hidden  uint64
	}
}

// outcome prints the error of an accepted record. Producer callbacks call it, so it must be cheap when the error is not
// printed.
func (p *errorPrinter) outcome(err *omnibus.RecordError) {
	if p.due(time.Now()) {
		p.always(fmt.Sprintf("%s: %v", p.origin(err.Tag), err))
	}
}

// print prints err, subject to the rate limit.
func (p *errorPrinter) print(err error) {
	if p.due(time.Now()) {
		p.always(err.Error())
	}
}

// due reports whether an error may be printed now. If not, it counts the error as hidden.
func (p *errorPrinter) due(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.printed >= errorsAtOnce && now.Sub(p.mu.last) < errorInterval {
		p.mu.hidden++
		return false
	}
	p.mu.printed++
	p.mu.last = now
	return true
}

// always prints one line, without a rate limit.
func (p *errorPrinter) always(text string) { fmt.Fprintf(p.out, "omnibus: %s\n", p.words.Of(text)) }

// close prints the number of hidden errors.
func (p *errorPrinter) close() {
	p.mu.Lock()
	hidden := p.mu.hidden
	p.mu.Unlock()
	if hidden > 0 {
		p.always(cli.Count(hidden) + " more errors like these were not shown")
	}
}

// These are the classes of failures other than broker errors, as written to dead-letter files. Like the exit codes, they
// are part of the command's interface.
const (
	classBadInput    = "bad_input"
	classTooLarge    = "too_large"
	classTimeout     = "timeout"
	classBufferFull  = "buffer_full"
	classInDoubt     = "in_doubt"
	classHalted      = "halted"
	classInterrupted = "interrupted"
	classGivenUp     = "given_up"
	classClosed      = "closed"
	classMetadata    = "metadata"
	classOther       = "other"
)

// ClassHelp is the help text about the classes.
const ClassHelp = `The class of a letter is one word: bad_input, too_large, timeout, buffer_full, in_doubt, halted, interrupted,
given_up, closed, metadata, other, or the broker's own name for what it refused, such as topic_authorization_failed.`

// classOf returns the class of a record's error.
func classOf(err error) string {
	if broker, ok := errors.AsType[*omnibus.BrokerError](err); ok {
		if known := kerr.TypedErrorForCode(broker.Code); known != nil && known.Code == broker.Code {
			return strings.ToLower(known.Message)
		}
		return fmt.Sprintf("broker_error_%d", broker.Code)
	}
	for _, known := range []struct {
		err   error
		class string
	}{
		{omnibus.ErrInvalidRecord, classBadInput},
		{omnibus.ErrRecordTooLarge, classTooLarge},
		{omnibus.ErrDeliveryTimeout, classTimeout},
		{omnibus.ErrBufferFull, classBufferFull},
		{omnibus.ErrInDoubt, classInDoubt},
		{omnibus.ErrHalted, classHalted},
		{omnibus.ErrClosed, classClosed},
	} {
		if errors.Is(err, known.err) {
			return known.class
		}
	}
	if record, ok := errors.AsType[*omnibus.RecordError](err); ok && record.Where == "metadata" {
		return classMetadata
	}
	return classOther
}

// cause returns err without the record's description.
func cause(err error) error {
	if record, ok := errors.AsType[*omnibus.RecordError](err); ok {
		return record.Err
	}
	return err
}
