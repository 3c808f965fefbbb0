package produce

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
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// The first errorBurst errors are printed at once. After them at most one error is printed each errorInterval, and
	// the others are counted. That count is printed after errorCountDelay, because a run may last for weeks and then be killed.
	errorBurst      = 5
	errorInterval   = time.Second
	errorCountDelay = 10 * time.Second
)

// errorPrinter prints errors with the record's place in the input. It limits their rate, so that they do not flood the
// terminal.
type errorPrinter struct {
	out    io.Writer
	origin func(tag uint64) input.RecordLocation
	words  cli.ErrorRewriter

	mu struct {
		sync.Mutex
		printed    int
		last       time.Time
		suppressed uint64
		count      *time.Timer // calls printHiddenCount; nil until an error is hidden
	}
}

// printRecordError prints the error of an accepted record. Producer callbacks call it, so it must be cheap when the error is not
// printed.
func (p *errorPrinter) printRecordError(err *omnibus.RecordError) {
	if p.allow(time.Now()) {
		p.printLine(fmt.Sprintf("%s: %v", p.origin(err.Tag), err))
	}
}

// print prints err, subject to the rate limit.
func (p *errorPrinter) print(err error) {
	if p.allow(time.Now()) {
		p.printLine(err.Error())
	}
}

// allow reports whether an error may be printed now. If not, it counts the error as hidden.
func (p *errorPrinter) allow(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.printed >= errorBurst && now.Sub(p.mu.last) < errorInterval {
		if p.mu.count == nil {
			p.printLine("further errors are counted, and at most one per second is shown")
		}
		if p.mu.suppressed++; p.mu.suppressed == 1 {
			p.mu.count = time.AfterFunc(errorCountDelay, p.printHiddenCount)
		}
		return false
	}
	p.mu.printed++
	p.mu.last = now
	return true
}

// printLine prints one line, without a rate limit.
func (p *errorPrinter) printLine(text string) { p.printTo(p.out, text) }

// printTo is printLine with another writer.
func (p *errorPrinter) printTo(out io.Writer, text string) {
	fmt.Fprintf(out, "omnibus: %s\n", p.words.Rewrite(text))
}

// printHiddenCount prints the number of errors that were hidden since its last call. It must be called at the end of a run.
func (p *errorPrinter) printHiddenCount() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.suppressed > 0 {
		p.mu.count.Stop()
		p.printLine(cli.FormatCount(p.mu.suppressed) + " more errors like these were not shown")
		p.mu.suppressed = 0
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
const ClassHelp = `The class of a dead letter is one word: bad_input, too_large, timeout, buffer_full, in_doubt, halted, interrupted,
given_up, closed, metadata, other, or the name of the broker's error, such as topic_authorization_failed.`

// errorClassOf returns the class of a record's error.
func errorClassOf(err error) string {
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
	if record, ok := errors.AsType[*omnibus.RecordError](err); ok && record.Where == omnibus.WhereMetadata {
		return classMetadata
	}
	return classOther
}

// unwrapRecordError returns err without the record's description.
func unwrapRecordError(err error) error {
	if record, ok := errors.AsType[*omnibus.RecordError](err); ok {
		return record.Err
	}
	return err
}

// asSkipped returns the error of a record that the producer did not accept, with the word that the summary has for such a record.
func asSkipped(err error) string {
	return strings.Replace(err.Error(), " was not written", " was skipped", 1)
}

// loginFailure returns the failed login in a record's error, without the steps that led to it, or nil.
func loginFailure(err error) error {
	if failed, ok := errors.AsType[*broker.ConnectError](err); ok && failed.Phase == broker.PhaseSASL {
		return fmt.Errorf("cannot log in to %s: %w", failed.Address, failed.Err)
	}
	return nil
}
