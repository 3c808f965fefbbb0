package sender

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// addQuietly appends a record to a partition without waking the send loop.
func (r *running) addQuietly(partition int) (*accumulator.Partition, *recordbatch.Result) {
	e := &recordbatch.Entry{Timestamp: r.acc.Clock.Millis()}
	appended, err := r.acc.Append(r.t.Context(), r.topic, e, &accumulator.AppendOptions{
		Partition: r.topic.Partitions()[partition], Result: true, Waiter: true, Attended: true,
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return appended.Partition, appended.Result
}

func TestTheLoopTakesATurnThatACallerCannotTake(t *testing.T) {
	run(t, usual(), func(t *testing.T, r *running) {
		r.Send()
		synctest.Wait()
		part, result := r.addQuietly(0)
		r.turning.Lock()
		r.Attend(t.Context(), part)
		r.turning.Unlock()
		if synctest.Wait(); !result.Done(0) {
			t.Error("the record was not sent")
		}
	})
}

func TestNewsThatComesDuringACallersTurnIsNotLeftBehind(t *testing.T) {
	run(t, usual(), func(t *testing.T, r *running) {
		r.Send()
		synctest.Wait()
		<-r.broker.turn // no response wakes the loop
		defer func() { r.broker.turn <- struct{}{} }()
		left := 0
		r.around.Watch.Leaves = func(*accumulator.Partition, *core.Batch, recordbatch.Reason, int, time.Duration) {
			if left++; left == 1 {
				if !r.OnCaller() {
					t.Error("the loop has taken the caller's turn")
				}
				r.addQuietly(1) // as for a saturated leader
			}
		}
		part, _ := r.addQuietly(0)
		r.Attend(t.Context(), part)
		if synctest.Wait(); left != 2 {
			t.Errorf("%d batches have left, want 2", left)
		}
	})
}
