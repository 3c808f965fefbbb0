package journalsource

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
)

// memoryCheckInterval is the interval at which the queue is checked while memory is short.
const memoryCheckInterval = 5 * time.Millisecond

// Spills reports whether records are written to disk only if they have to wait.
func (s *Source) Spills() bool { return s.log.SpillAfter() > 0 }

// requestSpill has the records in memory written to disk now.
func (s *Source) requestSpill() {
	select {
	case s.spillRequested <- struct{}{}:
	default:
	}
}

// spillLoop writes records to disk that have waited for longer than SpillAfter, or for up to twice as long. When records
// use too much memory, callers wait for Kafka, or for the disk if it has earlier records that must be sent first.
func (s *Source) spillLoop() {
	var seen uint64 // the last position that was readable at the time since
	since := time.Now()
	writing := make(chan struct{}, 1)
	for {
		requested, ended := s.awaitSpillCheck()
		if ended {
			return
		}
		if s.log.SyncedPosition() == s.log.ReadablePosition() {
			continue
		}

		checkpointer := s.forwarder.Checkpointer()
		cp := checkpointer.Checkpoint()
		firstNeeded := s.forwarder.Progress().FirstNeededPosition(&cp)
		s.release(firstNeeded, cp.At)

		late := false
		if time.Since(since) >= s.log.SpillAfter() {
			late = s.log.SyncedPosition() < seen
			seen = s.log.ReadablePosition()
			since = time.Now()
		}
		if late || requested || s.mustWaitForDisk() {
			s.startSpill(checkpointer, writing)
		}
	}
}

// awaitSpillCheck waits until spillLoop should look at the records again. It reports whether a spill was requested, and whether the
// forwarder has ended.
func (s *Source) awaitSpillCheck() (requested, ended bool) {
	pause := s.log.SpillAfter()
	pressure := s.log.MemoryPressure()
	if s.log.NearMemoryLimit() {
		pause = memoryCheckInterval
		pressure = nil
	}

	select {
	case <-time.After(pause):
	case <-pressure:
	case <-s.spillRequested:
		requested = true
	case <-s.forwarder.Done():
		ended = true
	}
	return requested, ended
}

// mustWaitForDisk reports whether memory is short, and the disk has earlier records that must be sent first.
func (s *Source) mustWaitForDisk() bool {
	return s.log.NearMemoryLimit() && s.log.HasSpilledRecords()
}

// startSpill saves the checkpoints and then has the records written, unless an earlier call is still doing so and holds writing.
func (s *Source) startSpill(checkpointer *checkpoint.Checkpointer, writing chan struct{}) {
	select {
	case writing <- struct{}{}:
	default:
		return
	}

	go func() { // in the background, because a full disk may block the checkpoints while Kafka makes room in memory
		checkpointer.Sync() // does nothing if the checkpointer has ended
		s.log.StartSpill()
		<-writing
	}()
}

// release frees the records before begin, which a process with the checkpoint from a time does not need. It returns the first position that
// is still needed.
func (s *Source) release(begin uint64, at time.Time) uint64 {
	if !s.Spills() {
		return begin
	}
	s.released.Lock()
	defer s.released.Unlock()
	switch {
	case begin > s.released.begin:
		s.released.begin = begin
		s.released.at = at
	case !at.Before(s.released.at): // a partition without open records counts from its last record again
		begin = s.released.begin
	}
	if freed := s.log.ReleaseBefore(begin); freed {
		s.spaceFreed.broadcast()
	}
	return begin
}
