package embedded

import (
	"errors"
	"io/fs"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/embedded/internal/logdir"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// entrySyncer makes directory entries durable before an answer is sent. kfake syncs the files that it writes, but never the
// directories in which it creates them. So a power failure could remove a whole segment with acknowledged records.
//
// The answer itself contains the partitions. So no state is needed between a request and its answer, and no answer of another
// connection can interfere.
type entrySyncer struct {
	dir    string
	topics *topicNames

	mu struct {
		sync.Mutex
		newest map[partitionKey]int64 // by partition, the newest segment whose entry is durable
	}
}

type partitionKey struct {
	topic     string
	partition int32
}

func newEntrySyncer(dir string, topics *topicNames) *entrySyncer {
	s := &entrySyncer{dir: dir, topics: topics}
	s.mu.newest = make(map[partitionKey]int64)
	return s
}

// finish does what is needed before the answer to the request is sent. The answer begins after its correlation id.
func (s *entrySyncer) finish(request outstanding, answer []byte) error {
	switch request.key {
	case keyProduce:
		return s.finishProduce(request.version, answer)
	case keyDeleteTopics:
		s.forget() // a topic with the same name may be created again, with new directories
	}
	if writesState(kmsg.Key(request.key)) {
		return sysfile.SyncDir(s.dir)
	}
	return nil
}

// writesState reports whether kfake may create or replace a file in its own directory for such a request: the table of topics,
// or the log of groups or producers.
func writesState(key kmsg.Key) bool {
	switch key {
	case kmsg.OffsetCommit, kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.InitProducerID, kmsg.EndTxn, kmsg.TxnOffsetCommit,
		kmsg.AlterConfigs, kmsg.CreatePartitions, kmsg.DeleteGroups, kmsg.IncrementalAlterConfigs, kmsg.OffsetDelete:
		return true
	}
	return false
}

func (s *entrySyncer) finishProduce(version int16, answer []byte) error {
	response, _, err := parseProduced(version, answer)
	if err != nil {
		return err
	}
	var errs []error
	for i := range response.Topics {
		topic := &response.Topics[i]
		name := s.topics.nameOf(topic.Topic, topic.TopicID)
		for j := range topic.Partitions {
			if topic.Partitions[j].ErrorCode == 0 {
				errs = append(errs, s.sync(partitionKey{name, topic.Partitions[j].Partition}))
			}
		}
	}
	return errors.Join(errs...)
}

// sync makes the entries of the partition's segments durable, and at the first call also those of the parent directories.
func (s *entrySyncer) sync(partition partitionKey) error {
	path := logdir.PartitionDir(s.dir, partition.topic, partition.partition)
	newest, err := logdir.NewestBase(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the partition was deleted since
	}
	if err != nil {
		return err
	}
	done, seen := s.done(partition)
	if seen && newest <= done {
		return nil
	}
	paths := []string{path}
	if !seen {
		paths = append(paths, logdir.PartitionsDir(s.dir), s.dir)
	}
	for _, path := range paths {
		if err := sysfile.SyncDir(path); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.newest[partition] = newest
	return nil
}

func (s *entrySyncer) done(partition partitionKey) (newest int64, seen bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	newest, seen = s.mu.newest[partition]
	return newest, seen
}

func (s *entrySyncer) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.mu.newest)
}
