//go:build unix

package copy

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const (
	sourcePartitions = 12
	keys             = 10_000
)

// recordWriter writes keyed records. The first header of each has a number of its own.
type recordWriter struct {
	t       *testing.T
	cluster cluster
	topics  []string
	random  *rand.Rand
	adjust  func(*kgo.Record) // may be nil
	written uint64            // including aborted records, and those that compaction has removed
}

// sourceTopic is the source of a copy of one topic.
type sourceTopic struct {
	*recordWriter
	name string
}

// newSourceTopic creates a topic that begins with gaps from compaction. It is compacted no further: that would change what the
// copy must have, and in the target it would hide duplicates.
func newSourceTopic(t *testing.T, c cluster, name string, random *rand.Rand) *sourceTopic {
	c.CreateTopic(name, sourcePartitions, map[string]string{"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"})
	s := &sourceTopic{recordWriter: &recordWriter{t: t, cluster: c, topics: []string{name}, random: random}, name: name}

	s.add(3 * keys)
	testutil.Eventually(t, "compaction has removed a third of the records", func() bool {
		s.add(100) // only closed segments are compacted
		left := 0
		kafkatest.EachRecord(t, c.Brokers(), name, func(*kgo.Record) { left++ })
		return left < int(s.written)*2/3
	})

	changes := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("delete")}, {Op: kadm.DeleteConfig, Name: "segment.ms"}}
	responses, err := c.admin.AlterTopicConfigs(t.Context(), changes, name)
	must(t, err)
	must(t, responses[0].Err)
	return s
}

// add commits records. Two producers write at the same time, and take turns to abort. So the batches of aborted transactions
// lie between the others, and partitions end with offsets that no consumer gets.
func (s *recordWriter) add(records int) {
	a, b := s.newProducer("a"), s.newProducer("b")
	defer a.Close()
	defer b.Close()

	s.transact(a, b, records/2)
	s.transact(b, a, records-records/2)
	testutil.Eventually(s.t, "all transactions have ended", s.isStable)
}

func (s *recordWriter) newProducer(name string) *kgo.Client {
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(s.cluster.Brokers()...),
		kgo.TransactionalID(s.topics[0]+"-"+name),
		kgo.ProducerBatchCompression(codecs[s.random.IntN(len(codecs))]),
		kgo.TransactionTimeout(testutil.Timeout),
		kgo.RetryTimeout(testutil.Timeout),
		kgo.RequestRetries(1000))
	must(s.t, err)
	return client
}

func (s *recordWriter) transact(committing, aborting *kgo.Client, records int) {
	must(s.t, committing.BeginTransaction())
	must(s.t, aborting.BeginTransaction())

	for _, n := range []int{records / 2, records - records/2} {
		s.send(committing, n)
		s.send(aborting, n/10)
	}

	must(s.t, committing.EndTransaction(s.t.Context(), kgo.TryCommit))
	must(s.t, aborting.EndTransaction(s.t.Context(), kgo.TryAbort))
}

func (s *recordWriter) send(client *kgo.Client, n int) {
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = s.next()
	}
	must(s.t, client.ProduceSync(s.t.Context(), records...).FirstErr())
}

func (s *recordWriter) isStable() bool {
	end, hasEnd := s.cluster.size(s.t.Context(), s.topics...)
	stable, hasStable := sumOffsets(s.cluster.admin.ListCommittedOffsets(s.t.Context(), s.topics...))
	return hasEnd && hasStable && stable == end
}

func (s *recordWriter) next() *kgo.Record {
	r := &kgo.Record{
		Topic:     s.topics[s.random.IntN(len(s.topics))],
		Key:       fmt.Appendf(nil, "key-%d", s.random.IntN(keys)),
		Value:     fmt.Appendf(nil, "%0*d", s.random.IntN(200), s.written),
		Headers:   []kgo.RecordHeader{{Key: "number", Value: binary.BigEndian.AppendUint64(nil, s.written)}},
		Timestamp: time.Now(),
	}
	s.written++

	switch s.random.IntN(50) {
	case 0:
		r.Value = nil
	case 1:
		r.Value = []byte{}
	case 2:
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "twice"}, kgo.RecordHeader{Key: "twice", Value: []byte{}})
	case 3:
		r.Timestamp = r.Timestamp.Add(-time.Hour)
	}

	if s.adjust != nil {
		s.adjust(r)
	}
	return r
}

func numberOf(r *kgo.Record) uint64 { return binary.BigEndian.Uint64(r.Headers[0].Value) }
