package produce

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// inFile returns the Origin function of a source with one file, whose tags are line numbers.
func inFile(name string) func(uint64) input.RecordLocation {
	return func(tag uint64) input.RecordLocation { return input.RecordLocation{File: name, Line: tag} }
}

func TestErrorsAreNamedByLineAndRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stderr bytes.Buffer
		printer := &errorPrinter{out: &stderr, origin: inFile("orders.txt")}
		for tag := range uint64(1000) {
			printer.printRecordError(&omnibus.RecordError{Tag: tag + 1, Topic: "orders", Err: errors.New("lost")})
			<-time.After(3 * time.Millisecond)
		}
		printer.printHiddenCount()
		lines := strings.Count(stderr.String(), "\n")
		if lines < errorBurst+2 || lines > errorBurst+5 {
			t.Errorf("1000 errors within 3 s made %d lines:\n%s", lines, &stderr)
		}
		for _, want := range []string{"orders.txt:1: record for topic", "more errors like these"} {
			if !strings.Contains(stderr.String(), want) {
				t.Errorf("%q is missing:\n%s", want, &stderr)
			}
		}
	})
}

func TestHiddenErrorsAreReportedBeforeTheRunEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stderr bytes.Buffer
		printer := &errorPrinter{out: &stderr}
		printed := func(text string) int {
			printer.mu.Lock() // the timer writes with it
			defer printer.mu.Unlock()
			return strings.Count(stderr.String(), text)
		}
		for _, want := range []string{" 25 more errors", " 29 more errors"} {
			for range 30 {
				printer.print(errors.New("bad"))
			}
			if printed("further errors are counted") != 1 {
				t.Fatalf("a kill now would hide errors:\n%s", &stderr)
			}
			if time.Sleep(errorCountDelay + time.Second); printed(want) != 1 {
				t.Fatalf("%q is missing:\n%s", want, &stderr)
			}
		}
		if printer.printHiddenCount(); printed("more errors") != 2 {
			t.Errorf("errors were counted twice:\n%s", &stderr)
		}
	})
}

func TestEveryFailureHasAClass(t *testing.T) {
	for _, test := range []struct {
		err  error
		want string
	}{
		{omnibus.ErrInvalidRecord, "bad_input"},
		{omnibus.ErrRecordTooLarge, "too_large"},
		{omnibus.ErrDeliveryTimeout, "timeout"},
		{omnibus.ErrBufferFull, "buffer_full"},
		{omnibus.ErrInDoubt, "in_doubt"},
		{omnibus.ErrHalted, "halted"},
		{omnibus.ErrClosed, "closed"},
		{&omnibus.BrokerError{Code: 29}, "topic_authorization_failed"},
		{&omnibus.BrokerError{Code: 9999}, "broker_error_9999"},
		{fmt.Errorf("%w: %w", omnibus.ErrDeliveryTimeout, &omnibus.BrokerError{Code: 19}), "not_enough_replicas"},
		{&omnibus.RecordError{Where: "metadata", Err: errors.New("nobody answers")}, "metadata"},
		{errors.New("something else"), "other"},
	} {
		if got := errorClassOf(&omnibus.RecordError{Where: "in flight", Err: test.err}); got != test.want && errorClassOf(test.err) != test.want {
			t.Errorf("%v: class %q, want %q", test.err, got, test.want)
		}
	}
}
