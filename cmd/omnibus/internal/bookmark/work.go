package bookmark

import (
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// Work describes the work that a bookmark is for.
type Work struct {
	Topic string
	Files []string
	// Options are the settings that make records of the files, by the names that users give them.
	Options map[string]string
	// Delimiter ends a record. Empty means a newline.
	Delimiter []byte
	// Follow, if not nil, follows the only file over its rotations.
	Follow *Following
	// Whole reports whether each file is one record, and AsIs whether compressed files stay compressed.
	Whole, AsIs bool
	// Unlined reports whether the format says where records end. A record is then never sent before it is complete.
	Unlined bool
	// Letters is the path of the dead-letter file, or empty.
	Letters string
	// Again continues although a file has changed or is missing, so that lines may be sent twice.
	Again bool
	// Tell is called with warnings for the user.
	Tell func(string)
	// OwnTimestamps reports whether records have other timestamps than the time of sending.
	OwnTimestamps bool
}

func (w *Work) delimiter() []byte {
	if len(w.Delimiter) == 0 {
		return []byte{'\n'}
	}
	return w.Delimiter
}

// rebind changes the work of a bookmark of followed files if nothing was sent yet. The list of files stays, because they
// may have been rotated since.
func (f *File) rebind() {
	s := &f.state
	if s.Topic == f.work.Topic && maps.Equal(s.Options, f.work.Options) || s.Lettered && f.compare() == nil {
		return
	}
	s.Topic, s.Options, s.Marks = f.work.Topic, f.work.Options, make(map[int32]checkpoint.PartitionCheckpoint)
	s.TopicID, s.Partitions, s.Rule, s.Schemas, s.Sent = checkpoint.TopicID{}, 0, "", nil, 0
	s.Preambles, s.Lettered = nil, false
	s.LettersFrom = f.work.lettersBytes()
	for i := range s.Inputs {
		s.Inputs[i].First, s.Inputs[i].Next, s.Inputs[i].Skip = 0, 0, 0
	}
}

// compare returns an error if the topic or the options differ from those that the work was begun with.
func (f *File) compare() error {
	s := &f.state
	if s.Topic != f.work.Topic {
		return fmt.Errorf("this input is being sent to topic %s, not %s", s.Topic, f.work.Topic)
	}
	if s.Followed && f.work.Follow == nil {
		return fmt.Errorf("%s was followed over its rotations: go on with --follow", s.Inputs[0].Name)
	}
	for _, name := range slices.Sorted(maps.Keys(union(s.Options, f.work.Options))) {
		before, now := s.Options[name], f.work.Options[name]
		switch {
		case before == now || name == partitionerClass || name == RequestSize && !s.Settled:
		case name == RequestSize:
			s.Options[name] = now
		default:
			return fmt.Errorf("%s was %q when this began, and is %q", name, before, now)
		}
	}
	return nil
}

func union(a, b map[string]string) map[string]string {
	all := make(map[string]string)
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}

const (
	// partitionerClass is an option that may change, because the input keeps the partitioner with which it was begun.
	partitionerClass = "partitioner.class"
	// RequestSize is another option that may change. But a run that finds records with unknown outcomes keeps the previous
	// size, because lines that are too long get no numbers.
	RequestSize = "max.request.size"
)

// Option returns the value of an option for this run.
func (f *File) Option(name string) string { return f.state.Options[name] }

// Buffer returns the buffer.memory for this run: the one asked for, or more while records of an earlier run have no outcome. If
// this run refused such a record, the request of the earlier run could still write it, and the records behind it once more.
func (f *File) Buffer(asked, requestBytes int64) (int64, error) {
	f.writing.Lock()
	defer f.writing.Unlock()
	s, before := &f.state, f.state.BufferBytesMin
	if !s.Settled {
		asked = max(asked, before)
	}
	if s.BufferBytesMin = min(asked, requestBytes); f.begun && !s.Settled && s.BufferBytesMin > before {
		return asked, f.write() // this run may send before it saves
	}
	return asked, nil
}

// Partitioner returns the partitioning rule of the input, and the partitioner with which the input was begun. The rule is
// "" if the bookmark is from an older version.
func (f *File) Partitioner() (rule, class string) {
	return f.state.Rule, f.state.Options[partitionerClass]
}

// ConfirmRule sets the rule of a bookmark from an older version, once no record in the log is left to contradict it.
func (f *File) ConfirmRule(rule string) {
	f.writing.Lock()
	defer f.writing.Unlock()
	f.state.Rule = rule
}
