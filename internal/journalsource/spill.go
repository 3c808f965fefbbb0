package journalsource

import (
	"time"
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
	seen, since := uint64(0), time.Now()
	writing := make(chan struct{}, 1)
	for {
		pause, crowd := s.log.SpillAfter(), s.log.MemoryPressure()
		if s.log.NearMemoryLimit() {
			pause, crowd = memoryCheckInterval, nil
		}
		requested := false
		select {
		case <-time.After(pause):
		case <-crowd:
		case <-s.spillRequested:
			requested = true
		case <-s.forwarder.Done():
			return
		}
		if s.log.SyncedPosition() == s.log.ReadablePosition() {
			continue
		}
		checkpointer, late := s.forwarder.Checkpointer(), false
		cp := checkpointer.Checkpoint()
		s.release(s.forwarder.Progress().FirstNeededPosition(&cp), cp.At)
		if time.Since(since) >= s.log.SpillAfter() {
			late = s.log.SyncedPosition() < seen
			seen, since = s.log.ReadablePosition(), time.Now()
		}
		if late || requested || s.log.NearMemoryLimit() && s.log.HasSpilledRecords() {
			select {
			case writing <- struct{}{}:
				go func() { // in the background, because a full disk may block the checkpoints while Kafka makes room in memory
					checkpointer.Sync() // does nothing if the checkpointer has ended
					s.log.StartSpill()
					<-writing
				}()
			default:
			}
		}
	}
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
		s.released.begin, s.released.at = begin, at
	case !at.Before(s.released.at): // a partition without open records counts from its last record again
		begin = s.released.begin
	}
	if s.log.ReleaseBefore(begin) {
		s.spaceFreed.broadcast()
	}
	return begin
}
