package omnisarama

import (
	"errors"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// partition configures the partitioner, so that messages go to the same partitions as with sarama. For sarama's own
// partitioners, omnibus's implementation is used if there is one. Messages without a key, or all messages of
// sarama.NewRandomPartitioner, then stay with one partition for a while, which makes fewer and fuller batches.
func (s *sender) partition(config *omnibus.Config) {
	switch constructor := reflect.ValueOf(s.config.Producer.Partitioner).Pointer(); constructor {
	case reflect.ValueOf(sarama.NewHashPartitioner).Pointer():
		config.Partitioner = omnibus.SaramaHash()
	case reflect.ValueOf(sarama.NewReferenceHashPartitioner).Pointer():
		config.Partitioner = omnibus.SaramaReferenceHash()
	case reflect.ValueOf(sarama.NewMurmur2Partitioner).Pointer():
	case reflect.ValueOf(sarama.NewRandomPartitioner).Pointer():
		config.IgnoreKeys = true
	default:
		config.Partitioner, s.asks = omnibus.PartitionerFunc(s.choose), true
	}
}

// topic is the state of a sender for one topic.
type topic struct {
	known atomic.Bool // a message was accepted, so the next one does not have to wait for metadata

	choosing    sync.Mutex // because sarama calls a partitioner from one goroutine
	partitioner sarama.Partitioner

	// behind has the messages of an async producer that wait for the topic's metadata. waiting is their number.
	behind  chan *sarama.ProducerMessage
	waiting atomic.Int64
}

func (s *sender) topic(name string) *topic {
	if t, ok := s.topics.Load(name); ok {
		return t.(*topic)
	}
	t := new(topic)
	if s.asks {
		t.partitioner = s.config.Producer.Partitioner(name)
	}
	kept, _ := s.topics.LoadOrStore(name, t)
	return kept.(*topic)
}

// choose calls the application's partitioner.
func (s *sender) choose(r omnibus.Record, p omnibus.Partitions) (int32, error) {
	m, ours := r.Opaque.(*sarama.ProducerMessage)
	if !ours {
		return 0, errors.New("omnisarama: Producer is for metrics and health checks: send with sarama's methods")
	}
	t := s.topic(r.Topic)
	t.choosing.Lock()
	defer t.choosing.Unlock()
	all := t.partitioner.RequiresConsistency()
	if d, ok := t.partitioner.(sarama.DynamicConsistencyPartitioner); ok {
		all = d.MessageRequiresConsistency(m)
	}
	count := p.Count()
	if !all {
		count = len(p.Available())
	}
	if count == 0 {
		return 0, sarama.ErrLeaderNotAvailable
	}
	n, err := t.partitioner.Partition(m, int32(count))
	switch {
	case err != nil:
		return 0, err
	case n < 0 || int(n) >= count:
		return 0, sarama.ErrInvalidPartition
	case all:
		return n, nil
	}
	return p.Available()[n], nil
}
