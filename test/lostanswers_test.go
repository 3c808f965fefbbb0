package test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// lostAnswers is how many batches are in the log without the producer's knowledge. A running broker recognizes that many,
// a restarted one only one.
const lostAnswers = 5

// lostAnswersScenario appends five batches of each entrant and drops the responses, while another producer writes to the
// same partitions. Then the test injects its fault.
type lostAnswersScenario struct {
	k        *kafkatest.Kafka
	leader   int32 // of all partitions
	by       *bystander
	entrants []entrant
}

// entrant is a contender with its topic, which has one partition.
type entrant struct {
	*contender
	topic string
	ours  *ours // nil for the others
	// allow, if set, restores the right to read the topic, which nobody has before.
	allow func()
}

// run runs the scenario and compares the logs with the expected ones.
func (s *lostAnswersScenario) run(t *testing.T, fault func()) {
	t.Helper()
	for _, e := range s.entrants {
		e.send(line{topic: e.topic, value: "w0"})
		e.mustFlush(t)
	}
	s.k.Proxy(s.leader).SwallowResponses(true)
	want := []string{"w0"}
	for i := 1; i <= lostAnswers; i++ {
		value, other := fmt.Sprint("r", i), fmt.Sprint("x", i)
		for _, e := range s.entrants {
			e.send(line{topic: e.topic, value: value})
		}
		for _, e := range s.entrants {
			s.by.waitEnd(e.topic, 0, int64(2*i))
			s.by.write(line{topic: e.topic, value: other})
		}
		want = append(want, value, other)
	}
	for _, e := range s.entrants {
		e.isInDoubt(t, s.by, want)
	}
	fault()
	s.k.Proxy(s.leader).CutAll()
	s.k.Proxy(s.leader).SwallowResponses(false)
	for _, e := range s.entrants {
		e.mustFlush(t)
	}
	for _, e := range s.entrants {
		e.judge(t, s.by, want)
	}
}

// mustFlush waits until the entrant's records have their outcomes.
func (e *entrant) mustFlush(t *testing.T) {
	t.Helper()
	if failed := e.flush(); len(failed) > 0 {
		if t.Logf("%s: %v", e.name, failed); e.ours != nil {
			t.Errorf("%s: %d records failed", e.name, len(failed))
		}
	}
}

// isInDoubt checks the state before the fault: all batches are in the log, and no response has arrived.
func (e *entrant) isInDoubt(t *testing.T, by *bystander, want []string) {
	t.Helper()
	if e.allow == nil { // otherwise the end offset has been checked
		if got := by.values(e.topic)[0]; !slices.Equal(got, want) {
			t.Fatalf("%s: before the fault the log has %v", e.name, got)
		}
	}
	if e.ours != nil && e.ours.Stats().RequestsInFlight != lostAnswers {
		t.Fatalf("%s: %d requests in flight, want %d", e.name, e.ours.Stats().RequestsInFlight, lostAnswers)
	}
}

// judge compares a log with the expected one, and with the reported outcomes. For the other clients it only logs the result.
func (e *entrant) judge(t *testing.T, by *bystander, want []string) {
	t.Helper()
	if e.allow != nil {
		e.allow()
	}
	got := by.values(e.topic)[0]
	t.Logf("%-19s %d of %d records twice: %v", e.name, twice(got), lostAnswers, got)
	if e.ours == nil {
		return
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: the log has\n%v, want\n%v", e.name, got, want)
	}
	for value, result := range e.ours.outcomes {
		offset := result.Ack.Offset
		if result.Err == nil && offset >= 0 && (offset >= int64(len(got)) || got[offset] != value) {
			t.Errorf("%s: %s is said to be at offset %d", e.name, value, offset)
		}
		// Without the right to read, the producer learns only the offset of the batch that the broker recognizes. It
		// knows that the earlier ones were written, but not their offsets.
		if known := e.allow == nil || value == "w0" || value == "r5"; known != (offset >= 0) {
			t.Errorf("%s: %s is said to be at offset %d", e.name, value, offset)
		}
	}
	s := e.ours.Stats()
	if s.DataLosses > 0 {
		t.Errorf("%s: %d false alarms of lost data", e.name, s.DataLosses)
	}
	t.Logf("%-19s %+v", e.name, s.RequestStats)
}

// createLed creates a topic with three replicas, whose partitions have the given leaders.
func (b *bystander) createLed(topic string, leaders ...int32) {
	b.t.Helper()
	b.k.CreateTopic(topic, len(leaders), nil)
	for partition, leader := range leaders {
		preferLeader(b.t, b.client, topic, int32(partition), leader)
		testutil.Eventually(b.t, fmt.Sprintf("broker %d leads partition %d of %s", leader, partition, topic), func() bool {
			return b.k.Leader(topic, int32(partition)) == leader
		})
	}
	b.k.WaitInSync(topic)
}
