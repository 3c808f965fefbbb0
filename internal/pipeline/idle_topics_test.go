package pipeline

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// Records are appended to a topic while it is dropped, again and again. Each record must get an outcome, and the partition must
// never have two owners.
func TestRecordsThatBoardATopicBeingGivenUpAreNotLost(t *testing.T) {
	onCluster(t, func(t *testing.T, cluster *sim.Cluster, p *Pipeline, outcomes chan recordbatch.Outcome) {
		cluster.AddTopic("u", 1, sim.TopicOptions{})
		known, err := p.Metadata.WaitForTopic(t.Context(), "t", -1)
		if err != nil {
			t.Fatal(err)
		}
		unheard := *known
		unheard.Name, unheard.ID = "u", [16]byte{} // metadata does not know the topic, or has dropped it
		const writers, records = 4, 500
		var writing sync.WaitGroup
		for writer := range uint64(writers) {
			random := rand.New(rand.NewPCG(testutil.Seed(t), writer))
			writing.Go(func() {
				for range records {
					time.Sleep(time.Duration(random.IntN(20)) * time.Millisecond) // sometimes both at the same time
					if err := appendTo(p, &unheard); err != nil {
						t.Error(err)
					}
					if o := <-outcomes; o.Failure != nil {
						t.Errorf("%+v", o.Failure)
					}
				}
			})
		}
		done := make(chan struct{})
		go func() { writing.Wait(); close(done) }()
		given := 0
		for {
			select {
			case <-done:
				if given == 0 {
					t.Error("the topic was never given up")
				}
				if n := p.AcceptedRecords(); n != writers*records {
					t.Errorf("%d records accepted", n)
				}
				return
			case <-time.After(time.Millisecond):
			}
			if r := p.CachedRoute("u"); r != nil {
				taken := make(chan bool, 1)
				p.Sender.RemoveTopic(r.sender, false, func() bool {
					p.mu.Lock()
					defer p.mu.Unlock()
					ok := p.removeRouteLocked(r)
					taken <- ok
					return ok
				})
				select {
				case ok := <-taken:
					if ok {
						given++
					}
				case <-time.After(time.Millisecond):
				}
			}
		}
	})
}

// appendTo appends a record. If the topic was dropped, it makes a new route.
func appendTo(p *Pipeline, known *cluster.Topic) error {
	for {
		r, err := p.addRoute(known)
		if err != nil {
			return err
		}
		entry := recordbatch.Entry{Timestamp: time.Now().UnixMilli()}
		entry.Record.Value = []byte("v")
		how := accumulator.AppendOptions{Partition: r.Topic.Partitions()[0], Wait: time.Second, Waiter: true}
		if _, err = p.Accumulator.Append(context.Background(), r.Topic, &entry, &how); !errors.Is(err, accumulator.ErrRetired) {
			return err
		}
	}
}
