package test

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// goroutines returns the stacks of all goroutines except the caller's, by number.
func goroutines() map[string]string {
	dump := make([]byte, 1<<20)
	for {
		n := runtime.Stack(dump, true)
		if n < len(dump) {
			dump = dump[:n]
			break
		}
		dump = make([]byte, 2*len(dump))
	}
	all := make(map[string]string)
	for i, stack := range strings.Split(strings.TrimSpace(string(dump)), "\n\n") {
		if id, _, ok := strings.Cut(strings.TrimPrefix(stack, "goroutine "), " "); ok && i > 0 {
			all[id] = stack
		}
	}
	return all
}

// pause waits for d.
func pause(d time.Duration) { <-time.After(d) }

// within calls f. It fails the test with the stacks of all goroutines if f does not return within testutil.Timeout.
func within(t testing.TB, what string, f func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
	case <-time.After(testutil.Timeout):
		t.Fatalf("not within %v: %s\n%s", testutil.Timeout, what, allStacks())
	}
}

// allStacks returns the stacks of all goroutines.
func allStacks() string {
	var s strings.Builder
	for _, stack := range goroutines() {
		s.WriteString(stack + "\n\n")
	}
	return s.String()
}

// open opens a producer and closes it when the test ends. The test fails if the producer has found lost data by then. It
// logs nothing unless the configuration has a logger.
func open(t testing.TB, config omnibus.Config) *omnibus.Producer {
	t.Helper()
	if config.Logger == nil {
		config.Logger = quiet()
	}
	p, err := omnibus.Open(context.Background(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
		if n := p.Stats().DataLosses; n > 0 {
			t.Errorf("%d false alarms of lost data", n)
		}
	})
	return p
}

// quiet returns a logger that discards everything.
func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// outcomes records the outcome of each record, by a number that the caller chooses.
type outcomes struct {
	mu struct {
		sync.Mutex
		told   map[uint64]int
		failed map[uint64]error
	}
}

func newOutcomes() *outcomes {
	o := new(outcomes)
	o.mu.told, o.mu.failed = make(map[uint64]int), make(map[uint64]error)
	return o
}

// tell records an outcome of the record.
func (o *outcomes) tell(record uint64, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.told[record]++
	if err != nil {
		o.mu.failed[record] = err
	}
}

// count returns the number of outcomes.
func (o *outcomes) count() (told int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, n := range o.mu.told {
		told += n
	}
	return told
}

// complaints returns an error for each accepted record that does not have exactly one outcome, an acknowledgement.
func (o *outcomes) complaints(accepted []uint64) []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	var all []string
	for _, record := range accepted {
		if n := o.mu.told[record]; n != 1 {
			all = append(all, fmt.Sprintf("record %d was told %d outcomes", record, n))
		}
		if err := o.mu.failed[record]; err != nil {
			all = append(all, fmt.Sprintf("record %d failed: %v", record, err))
		}
	}
	if extra := len(o.mu.told) - len(accepted); extra > 0 {
		all = append(all, fmt.Sprintf("%d records that were never accepted were told outcomes", extra))
	}
	return all[:min(len(all), 20)]
}

// numbered returns a value with the given size that begins with the record's number. The number consists of the caller
// and the index of the record.
func numbered(caller, n, bytes int) (value []byte, record uint64) {
	record = uint64(caller)<<32 | uint64(n)
	value = make([]byte, bytes)
	binary.BigEndian.PutUint64(value, record)
	return value, record
}

// expectInLog fails the test unless each accepted record is in the topic exactly once, and no other record is there.
// Within each partition the records of each caller must be in the order in which they were accepted.
func expectInLog(t *testing.T, cluster *kafkatest.Cluster, topic string, accepted []uint64) {
	t.Helper()
	times := make(map[uint64]int)
	for partition, records := range cluster.Records(topic) {
		last := make(map[uint64]uint64) // the latest record of each caller
		for _, r := range records {
			record := binary.BigEndian.Uint64(r.Value)
			times[record]++
			if caller := record >> 32; record < last[caller] {
				t.Errorf("partition %d: record %d of caller %d stands behind its record %d", partition, uint32(record), caller, uint32(last[caller]))
			} else {
				last[caller] = record
			}
		}
	}
	wrong := 0
	for _, record := range accepted {
		if times[record] != 1 && wrong < 20 {
			t.Errorf("record %d of caller %d is in the log %d times", uint32(record), record>>32, times[record])
			wrong++
		}
		delete(times, record)
	}
	for record := range times {
		if wrong++; wrong < 20 {
			t.Errorf("record %d of caller %d is in the log and was not accepted", uint32(record), record>>32)
		}
	}
}

// producerGoroutines returns the stacks of the goroutines of all producers in this process.
func producerGoroutines() (stacks []string) {
	for _, stack := range goroutines() {
		if strings.Contains(stack, "omnibus-kafka/omnibus.") || strings.Contains(stack, "omnibus/internal/") {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}
