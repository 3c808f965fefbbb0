package producertest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
)

// smallDisk is a journal on a simulated disk.
type smallDisk struct {
	*disk.Disk
	options stored.Options
}

func newSmallDisk(spill bool) smallDisk {
	d := smallDisk{Disk: disk.New(rand.New(rand.NewPCG(1, 1)))}
	d.options = stored.Options{SegmentBytes: 4000, ReserveBytes: 4000, Generations: true, Files: d.Disk, Lock: d.Lock}
	if spill {
		d.options.SpillAfter = 100 * time.Millisecond
	}
	return d
}

func (d smallDisk) Validate() error { return nil }

func (d smallDisk) Open() (journalsource.Handle, error) {
	return journalsource.Open("journal", d.options)
}

// TestAJournalGoesOnWhenItsDiskHasRoomAgain runs with a disk that becomes full after each possible number of
// operations.
func TestAJournalGoesOnWhenItsDiskHasRoomAgain(t *testing.T) {
	for _, spill := range []bool{false, true} {
		for _, away := range []bool{false, true} {
			for ops := 1; ops <= 60; ops++ {
				t.Run(fmt.Sprint("spill ", spill, " away ", away, " from operation ", ops), func(t *testing.T) {
					fullForAWhile(t, newSmallDisk(spill), away, ops)
				})
			}
		}
	}
}

func fullForAWhile(t *testing.T, d smallDisk, away bool, ops int) {
	inBubble(t, 1, omnibus.Config{Journal: d, MaxBlock: 100 * time.Millisecond}, func(r *rig) {
		if away {
			r.cluster.StopNode(1)
		}
		d.FillAfter(ops)
		var want []string
		write := func(count int) {
			for range count {
				value := fmt.Sprintf("%0400d", len(want))
				_, err := r.producer.Enqueue(r.Context(), record(value))
				switch {
				case err == nil:
					want = append(want, value)
				case !errors.Is(err, omnibus.ErrBufferFull) || !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "free some space"):
					r.Errorf("got %v, want the cause and what to do", err)
				}
				time.Sleep(20 * time.Millisecond)
			}
		}
		write(40)
		if d.FillAfter(0); away {
			if err := r.cluster.StartNode(1); err != nil {
				r.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		d.SetCapacity(-1)
		time.Sleep(time.Second)
		before := len(want)
		write(20)
		if len(want) != before+20 {
			r.Errorf("%d of 20 records were taken when there was room again", len(want)-before)
		}
		if err := r.producer.Close(); err != nil {
			r.Error(err)
		}
		r.holds(0, want...)
	})
}

func TestAJournalThatFilledItsDiskMakesRoomByItself(t *testing.T) {
	for _, spill := range []bool{false, true} {
		d, failures := newSmallDisk(spill), new(refusals)
		d.options.TailBytes = 10_000
		d.SetCapacity(60_000)
		config := omnibus.Config{Journal: d, MaxBlock: 5 * time.Second, OnFailure: failures.note}
		inBubble(t, 1, config, func(r *rig) {
			r.cluster.StopNode(1)
			r.enqueue(tagged(7, 0)) // rejected, because this partition does not exist
			var want []string
			for err := error(nil); err == nil; {
				value := fmt.Sprintf("%0400d", len(want))
				if _, err = r.producer.Enqueue(r.Context(), record(value)); err == nil {
					want = append(want, value)
				}
			}
			if err := r.cluster.StartNode(1); err != nil {
				r.Fatal(err)
			}
			time.Sleep(time.Minute)
			for range 300 {
				want = append(want, fmt.Sprintf("%0400d", len(want)))
				if _, err := r.producer.Enqueue(r.Context(), record(want[len(want)-1])); err != nil {
					r.Fatalf("spill %v: record %d: %v; %d bytes used, %+v", spill, len(want), err, d.UsedBytes(), r.producer.Stats().JournalStats)
				}
			}
			if err := r.producer.Close(); err != nil {
				r.Error(err)
			}
			if r.holds(0, want...); len(failures.all()) != 1 {
				r.Errorf("refused: %v", failures.all())
			}
		})
	}
}

// TestNoRecordIsKeptThatTheDiskDidNotTake closes a producer whose journal's disk is full while Kafka is away. The next
// producer must send exactly the records that were reported as kept, and those that Kafka had.
func TestNoRecordIsKeptThatTheDiskDidNotTake(t *testing.T) {
	for _, spill := range []bool{false, true} {
		t.Run(fmt.Sprint("spill ", spill), func(t *testing.T) {
			d := newSmallDisk(spill)
			d.options.TailBytes = 10_000
			d.SetCapacity(60_000)
			inBubble(t, 1, omnibus.Config{Journal: d, MaxBlock: time.Second, CloseTimeout: time.Second}, func(r *rig) {
				r.cluster.StopNode(1)
				var deliveries []omnibus.Delivery
				for err := error(nil); err == nil && len(deliveries) < 1000; {
					var delivery omnibus.Delivery
					if delivery, err = r.producer.Enqueue(r.Context(), record(fmt.Sprintf("%0400d", len(deliveries)))); err == nil {
						deliveries = append(deliveries, delivery)
					}
				}
				r.producer.Close()
				var want []string
				for i, delivery := range deliveries {
					_, err := delivery.Wait(r.Context())
					switch {
					case errors.Is(err, omnibus.ErrKept):
						want = append(want, fmt.Sprintf("%0400d", i))
					case !errors.Is(err, syscall.ENOSPC):
						r.Fatalf("record %d: got %v, want the disk's error", i, err)
					}
				}
				if len(want) == 0 || len(want) == len(deliveries) {
					r.Errorf("%d of %d records are kept", len(want), len(deliveries))
				}
				if err := r.cluster.StartNode(1); err != nil {
					r.Fatal(err)
				}
				d.SetCapacity(-1)
				if err := r.open(omnibus.Config{Journal: d}).Close(); err != nil {
					r.Error(err)
				}
				r.holds(0, want...)
			})
		})
	}
}
