package bookmark

import (
	"fmt"
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// Job describes what a bookmark is for.
type Job struct {
	Topic string
	Files []string
	// Options are the settings that make records of the files, by the names that users give them.
	Options map[string]string
	// Delimiter ends a record. Empty means a newline.
	Delimiter []byte
	// Follow, if not nil, follows the only file over its rotations.
	Follow *FollowOptions
	// Whole reports whether each file is one record, and AsIs whether compressed files stay compressed.
	Whole, AsIs bool
	// SelfDelimited reports whether the format says where records end. A record is then never sent before it is complete.
	SelfDelimited bool
	// DeadLetterPath is the path of the dead-letter file, or empty.
	DeadLetterPath string
	// Resend continues although a file has changed or is missing, so that lines may be sent twice.
	Resend bool
	// Notify is called with warnings for the user.
	Notify func(string)
	// OwnTimestamps reports whether records have other timestamps than the time of sending.
	OwnTimestamps bool
}

func (w *Job) delimiter() []byte {
	if len(w.Delimiter) == 0 {
		return []byte{'\n'}
	}
	return w.Delimiter
}

// updateJobIfUnsent changes the job of a bookmark of followed files if nothing was sent yet. The list of files stays, because they
// may have been rotated since.
func (f *File) updateJobIfUnsent() {
	s := &f.state
	if s.Topic == f.work.Topic && maps.Equal(s.Options, f.work.Options) || s.Lettered && f.checkSameJob() == nil {
		return
	}
	s.Topic, s.Options, s.Marks = f.work.Topic, f.work.Options, make(map[int32]checkpoint.PartitionCheckpoint)
	s.TopicID, s.Partitions, s.Rule, s.Schemas, s.Sent = checkpoint.TopicID{}, 0, "", nil, 0
	s.Preambles, s.Lettered = nil, false
	s.LettersFrom = f.work.deadLetterFileSize()
	for i := range s.Inputs {
		s.Inputs[i].First, s.Inputs[i].Next, s.Inputs[i].Skip = 0, 0, 0
	}
}

// checkSameJob returns an error if the topic or the options differ from those that the job was begun with.
func (f *File) checkSameJob() error {
	s := &f.state
	if s.Topic != f.work.Topic {
		return fmt.Errorf("this input is being sent to topic %s, not %s", s.Topic, f.work.Topic)
	}
	if s.Followed && f.work.Follow == nil {
		return fmt.Errorf("%s was followed across rotations: continue with --follow", s.Inputs[0].Name)
	}
	for _, name := range slices.Sorted(maps.Keys(mergeMaps(s.Options, f.work.Options))) {
		before, now := s.Options[name], f.work.Options[name]
		switch {
		case before == now || name == partitionerClass || name == CRLFEndsLines || name == RequestSize && !s.Settled:
		case name == RequestSize:
			s.Options[name] = now
		default:
			return fmt.Errorf("%s was %q in the earlier run, but is now %q", name, before, now)
		}
	}
	return nil
}

func mergeMaps(a, b map[string]string) map[string]string {
	all := make(map[string]string)
	maps.Copy(all, a)
	maps.Copy(all, b)
	return all
}

const (
	// partitionerClass is an option that may change, because the input keeps the partitioner with which it was begun.
	partitionerClass = "partitioner.class"
	// CRLFEndsLines is kept in the same way. A bookmark of 2f40dac4 or earlier lacks it, which means false.
	CRLFEndsLines = "crlf_ends_lines"
	// RequestSize is another option that may change. But a run that finds records with unknown outcomes keeps the previous
	// size, because lines that are too long get no numbers.
	RequestSize = "max.request.size"
)

// Option returns the value of an option for this run.
func (f *File) Option(name string) string { return f.state.Options[name] }

// BufferMemory returns the buffer.memory for this run: the one asked for, or more while records of an earlier run have no outcome. If
// this run rejected such a record, the request of the earlier run could still write it, and the records after it once more.
func (f *File) BufferMemory(asked, requestBytes int64) (int64, error) {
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

// ConfirmPartitioner sets the rule of a bookmark from an older version, once no record in the log is left to contradict it.
func (f *File) ConfirmPartitioner(rule string) {
	f.writing.Lock()
	defer f.writing.Unlock()
	f.state.Rule = rule
}
