package forwarder

import (
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"weak"

	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

var noDelivery weak.Pointer[recordbatch.Result]

// The model is a map. Callbacks are numbers here, so that they can be compared.
func TestPendingRecords_KeepsTheWaiterOfEachOpenRecord(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		o, want, next := newPendingRecords(), make(map[uint64]Waiter), random.Uint64N(1000)
		var w Waiter
		var step uint64
		for range 3000 {
			switch position := next - min(next, random.Uint64N(300)); random.IntN(20) {
			case 0, 1, 2, 3, 4, 5:
				if got := o.take(position); got != want[position] {
					t.Fatalf("seed %d: took %v at %d, want %v", seed, got, position, want[position])
				}
				delete(want, position)
			case 6:
				o.open.sweep()
			case 7:
				next += random.Uint64N(2) * random.Uint64N(2000)
			case 8, 9:
				w = Waiter{[]any{nil, 1, 2}[random.IntN(3)], []string{"a", "b"}[random.IntN(2)], recordbatch.Labels{Tag: random.Uint64N(3)}}
				w.Labels.Opaque, step = []any{nil, nil, "opaque"}[random.IntN(3)], random.Uint64N(4)-1
			default:
				next, w.Labels.Tag = next+1, w.Labels.Tag+step
				o.addLocked(next, w, noDelivery)
				if want[next] = w; w.Callback == nil && w.Labels.Opaque == nil {
					want[next] = Waiter{}
				} else if w.Callback == nil {
					want[next] = Waiter{Labels: w.Labels}
				}
			}
		}
		var open []uint64
		for s := range o.open.unsubmitted() {
			open = append(open, s.position())
			if got := o.take(s.position()); got != want[s.position()] {
				t.Fatalf("seed %d: %d has %v, want %v", seed, s.position(), got, want[s.position()])
			}
		}
		if !slices.Equal(open, slices.Sorted(maps.Keys(want))) || len(o.open.chunks) != 0 || o.open.runs != 0 {
			t.Fatalf("seed %d: %d records were open, want %d; %d chunks and %d runs are left", seed, len(open), len(want), len(o.open.chunks), o.open.runs)
		}
	}
}

func TestPendingRecords_TakesNoMemoryForRecordsWithoutTheirOwnWaiter(t *testing.T) {
	const records = 1_000_000
	callback := any(func() {})
	for name, add := range map[string]func(o *pendingRecords, position uint64){
		"nobody waits": func(o *pendingRecords, position uint64) {
			o.addLocked(position, Waiter{Labels: recordbatch.Labels{Tag: position * position}}, noDelivery)
		},
		"one callback": func(o *pendingRecords, position uint64) {
			o.addLocked(position, Waiter{callback, "t", recordbatch.Labels{Tag: position}}, noDelivery)
		},
		"dropped deliveries": func(o *pendingRecords, position uint64) {
			if o.addLocked(position, Waiter{}, weak.Make(new(recordbatch.Result))); position%(sweepRunsMin/2) == 0 {
				runtime.GC()
			}
		},
		"one in a thousand stays": func(o *pendingRecords, position uint64) {
			if o.addLocked(position, Waiter{callback, "t", recordbatch.Labels{Tag: position * position}}, noDelivery); position%1000 != 0 {
				o.take(position)
			}
		},
	} {
		o := newPendingRecords()
		before := liveBytes()
		for position := range uint64(records) {
			add(o, position+1)
		}
		if bytes := liveBytes() - before; bytes > 5*records {
			t.Errorf("%s: %d bytes for %d records", name, bytes, records)
		}
		runtime.KeepAlive(o)
	}
}

func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestPendingRecords_CompletesADeliveryThatSurvivedASweep(t *testing.T) {
	o, result := newPendingRecords(), new(recordbatch.Result)
	o.addLocked(7, Waiter{}, weak.Make(result))
	runtime.GC()
	o.open.sweep()
	if o.complete(7, 3, nil); !result.Done(0) || result.Partition != 3 {
		t.Errorf("done %v, partition %d", result.Done(0), result.Partition)
	}
}

// A full disk can hold up the first caller until the producer is closed. The checkpoint must not say meanwhile that the rejected
// record is stored.
func TestClaimRejection_IsReportedOnlyOnceItIsStored(t *testing.T) {
	o := newPendingRecords()
	expect := func(when string, wantClaimed, wantReported bool) {
		t.Helper()
		if claimed, reported := o.claimRejection(7); claimed != wantClaimed || reported != wantReported {
			t.Errorf("%s: claimed %v, reported %v; want %v, %v", when, claimed, reported, wantClaimed, wantReported)
		}
	}
	expect("at first", true, false)
	expect("while it is being stored", false, false)
	o.deferRejection(7, Report{})
	expect("after storing has failed", true, false)
	o.markDeadLettered(7, false)
	expect("after it was stored", false, true)
}

// A broker acknowledges a batch as the duplicate of a copy's batch. The record is sent again, and then rejected.
func TestClaimRejection_ClaimsARecordThatWasAcknowledgedBefore(t *testing.T) {
	o := newPendingRecords()
	o.addLocked(7, Waiter{}, noDelivery)
	o.complete(7, 0, nil)
	if claimed, _ := o.claimRejection(7); !claimed {
		t.Fatal("nobody stores the rejected record")
	}
	o.markDeadLettered(7, false)
	if claimed, reported := o.claimRejection(7); claimed || !reported {
		t.Errorf("after it was stored: claimed %v, reported %v", claimed, reported)
	}
}
