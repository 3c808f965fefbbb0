package broker

import (
	"math/rand/v2"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// Kafka's brokers send the partitions of a response in the order of a hash table.
func TestAnAnswerIsBroughtIntoTheOrderOfItsRequest(t *testing.T) {
	r, resp := new(ProduceCall), new(ProduceResponse)
	for _, name := range []string{"b", "a"} {
		topic := ProduceTopic{Name: name}
		for n := range int32(500) {
			topic.Partitions = append(topic.Partitions, ProducePartition{Index: n})
			if n%10 > 0 { // the others are missing in the response
				resp.Partitions = append(resp.Partitions, ProduceResult{Topic: []byte(name), Partition: n, BaseOffset: int64(n)})
			}
		}
		r.Wire.Topics = append(r.Wire.Topics, topic)
	}
	want := append([]ProduceResult(nil), resp.Partitions...)
	rand.New(rand.NewPCG(testutil.Seed(t), 0)).Shuffle(len(want), func(i, j int) { resp.Partitions[i], resp.Partitions[j] = resp.Partitions[j], resp.Partitions[i] })
	if err := r.validateResponse(9, resp); err != nil {
		t.Fatal(err)
	}
	for i := range want {
		if got := &resp.Partitions[i]; string(got.Topic) != string(want[i].Topic) || got.Partition != want[i].Partition || got.BaseOffset != want[i].BaseOffset {
			t.Fatalf("at %d is %s-%d, want %s-%d", i, got.Topic, got.Partition, want[i].Topic, want[i].Partition)
		}
	}
}
