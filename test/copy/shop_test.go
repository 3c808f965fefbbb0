//go:build unix

package copy

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
)

const (
	shopPartitions = 10
	// Further topics of events have one replica. Three nodes with thousands of replicas would leave a small machine no time for the copy.
	replicatedTopicsMax = 20
	brokersDefault      = -1
)

// The patterns of the topics that the two groups read.
const (
	eventTopics     = `audit|shop\.(orders|typed).*`
	compactedTopics = `shop\.state.*`
)

// shop is the source of a move. A tenth of its topics is compacted, and a quarter has schemas.
type shop struct {
	*recordWriter
	registry *embedded.Registry
	// events and compacted are the topics of each kind.
	events, compacted []string
	schemaIDs         map[string]uint32
}

func newShop(t *testing.T, c cluster, topics int, random *rand.Rand) *shop {
	s := &shop{registry: startRegistry(t), schemaIDs: make(map[string]uint32)}
	for i := range topics {
		switch {
		case i == 0:
			s.events = append(s.events, "audit")
		case i%10 == 2:
			s.compacted = append(s.compacted, fmt.Sprint("shop.state", i))
		case i%4 == 1:
			name := fmt.Sprint("shop.typed", i)
			s.events = append(s.events, name)
			s.schemaIDs[name] = registerString(t, s.registry, name)
		default:
			s.events = append(s.events, fmt.Sprint("shop.orders", i))
		}
	}

	replicated := min(len(s.events), replicatedTopicsMax)
	c.createTopics(t, brokersDefault, nil, s.events[:replicated]...)
	c.createTopics(t, 1, nil, s.events[replicated:]...)
	c.createTopics(t, brokersDefault, map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("2000"), "min.cleanable.dirty.ratio": new("0")}, s.compacted...)

	s.recordWriter = &recordWriter{t: t, cluster: c, topics: s.allTopics(), random: random, adjust: s.adjust}
	return s
}

func (s *shop) allTopics() []string { return slices.Concat(s.events, s.compacted) }

// addToSome writes to audit and a few other topics. A transaction over thousands of partitions would take most of the test's time.
func (s *shop) addToSome(records int) {
	const othersMax = 19

	s.topics = s.allTopics()
	others := s.topics[1:]
	s.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	s.topics = s.topics[:1+min(len(others), othersMax)]

	s.add(records)
}

func (c cluster) createTopics(t *testing.T, replicas int16, settings map[string]*string, topics ...string) {
	if len(topics) == 0 {
		return
	}

	created, err := c.admin.CreateTopics(t.Context(), shopPartitions, replicas, settings, topics...)
	must(t, err)
	must(t, created.Error())

	for _, topic := range topics {
		c.WaitInSync(topic)
	}
}

func startRegistry(t *testing.T) *embedded.Registry {
	r, err := embedded.Open(embedded.Config{Dir: t.TempDir()})
	must(t, err)
	t.Cleanup(func() { r.Close() })
	return r
}

// registerString gives a topic's values a schema of their own, and returns its id.
func registerString(t *testing.T, r *embedded.Registry, topic string) uint32 {
	client, err := registry.New(registry.Config{URLs: []string{r.URL()}})
	must(t, err)

	text := fmt.Sprintf(`{"type":"record","name":%q,"fields":[{"name":"text","type":"string"}]}`, topic)
	schema, err := client.Register(t.Context(), topic+"-value", &registry.Schema{Text: text})
	must(t, err)
	return uint32(schema.ID)
}

// adjust gives a record what its topic needs.
func (s *shop) adjust(r *kgo.Record) {
	if id, hasSchema := s.schemaIDs[r.Topic]; hasSchema && r.Value != nil {
		framed := binary.BigEndian.AppendUint32([]byte{0}, id)
		framed = binary.AppendVarint(framed, int64(len(r.Value)))
		r.Value = append(framed, r.Value...)
	}

	if slices.Contains(s.compacted, r.Topic) {
		r.Key = r.Key[:min(len(r.Key), len("key-00"))] // few keys, so that compaction has work
	}
}

// committedNumbers counts each record of these topics, by its number.
func (s *shop) committedNumbers(topics []string) []int8 {
	counts := make([]int8, s.written)
	for _, topic := range topics {
		kafkatest.EachRecord(s.t, s.cluster.Brokers(), topic, func(r *kgo.Record) { counts[numberOf(r)]++ }, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	return counts
}
