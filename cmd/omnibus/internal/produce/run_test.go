package produce

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

func TestAnInterruptEndsTheProcessWhateverHoldsItUp(t *testing.T) {
	for _, test := range []struct {
		name  string
		ends  time.Duration // when the command ends by itself, after the interrupt
		wants int           // exit code; -1 if the process must not exit
	}{
		{"in time", forceExitAfter - time.Second, -1},
		{"never", 10 * forceExitAfter, cli.ExitInterrupted},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var stderr bytes.Buffer
				code := -1
				j := idle(&stderr)
				j.run.factory = &cli.Factory{Exit: func(c int) { code = c }}
				ctx, interrupt := context.WithCancelCause(t.Context())
				ended := j.run.startExitDeadline(ctx)
				interrupt(cli.ErrInterrupted)
				<-time.After(test.ends)
				ended()
				synctest.Wait()
				if code != test.wants || (code >= 0) != strings.Contains(stderr.String(), "while blocked on") {
					t.Errorf("exit code %d, want %d; standard error %q", code, test.wants, &stderr)
				}
			})
		})
	}
}

func TestAnInterruptEndsTheProcessThoughStandardErrorTakesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck, unread := io.Pipe()
		defer stuck.Close() // so that no goroutine outlives the synctest bubble
		code := -1
		j := idle(nil)
		j.ledger.errors.out = unread
		j.run.factory = &cli.Factory{Exit: func(c int) { code = c }}
		ctx, interrupt := context.WithCancelCause(t.Context())
		ended := j.run.startExitDeadline(ctx)
		interrupt(cli.ErrInterrupted)
		<-time.After(forceExitAfter + lastMessageTimeout)
		synctest.Wait()
		if code != cli.ExitInterrupted {
			t.Errorf("exit code %d, want %d", code, cli.ExitInterrupted)
		}
		ended()
	})
}

func TestGivingUpNeedsTimeoutsAndASilenceOfAWholeDelivery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := idle(&bytes.Buffer{})
		j.stallTimeout = time.Minute
		reading, giveUp := context.WithCancelCause(t.Context())
		defer giveUp(nil)
		j.ledger.abort = giveUp
		w := &monitor{sink: j.producerSink, ackedAt: time.Now()}
		timeout := &omnibus.RecordError{Err: omnibus.ErrDeliveryTimeout}
		look := func(after time.Duration, want bool, what string) {
			t.Helper()
			<-time.After(after)
			w.abortIfStalled()
			if gaveUp := reading.Err() != nil; gaveUp != want {
				t.Errorf("%s: gave up: %v, want %v", what, gaveUp, want)
			}
		}
		look(2*time.Minute, false, "nothing to send")
		j.outcomes.addFailure(timeout)
		ackOne(j)
		look(time.Second, false, "a timeout and an acknowledgement")
		look(2*time.Minute, false, "a silence without a further timeout")
		ackOne(j)
		look(time.Second, false, "one more acknowledgement")
		j.outcomes.addFailure(timeout)
		look(30*time.Second, false, "a timeout after half a minute")
		look(30*time.Second, true, "a timeout and a minute without acknowledgements")
	})
}
