package journalsource

import "time"

// countPause is the least time between two counts, so that each of them has several writes to read.
const countPause = 20 * time.Millisecond

// countLoop keeps the journal's counts of its topics up to date, until the forwarder has ended.
func (s *Source) countLoop() {
	for {
		select {
		case <-s.log.CountsWanted():
		case <-s.forwarder.Done():
			return
		}

		counted, _ := s.log.CountTopics() // the forwarder reads the same records, and reports the error
		if !counted {
			continue
		}
		s.sharesCounted.broadcast()

		select {
		case <-time.After(countPause):
		case <-s.forwarder.Done():
			return
		}
	}
}

// RejectStuckTopicsAtOnce makes Append fail without a wait if the journal has no room for a topic whose records cannot leave. It must
// be called before Start. It is for callers that would keep others from appending while they wait.
func (s *Source) RejectStuckTopicsAtOnce() { s.rejectsStuck = true }

// FullTopics returns the topics whose records cannot leave and have used up their room, each with the error that an Append would get.
// A topic whose records leave only has to wait for room. It may be called after Start.
func (s *Source) FullTopics() map[string]error {
	topics := make(map[string]error)
	for _, full := range s.log.FullTopics() {
		if s.forwarder.WaitReason(full.Topic) != nil {
			topics[full.Topic] = s.fullError(s.timeout, full)
		}
	}
	return topics
}
