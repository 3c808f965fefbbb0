package omnibus

import (
	"context"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// crowdPause is the interval at which the journal is checked while memory is short.
const crowdPause = 5 * time.Millisecond

// spilling reports whether records are written to disk only if they have to wait.
func (j *journaled) spilling() bool { return j.log != nil && j.log.SpillAfter() > 0 }

// spill writes records to disk that have waited for longer than SpillAfter, or for up to twice as long. When records
// use too much memory, callers wait for Kafka, or for the disk if it has earlier records that must be sent first.
func (j *journaled) spill() {
	seen, since := uint64(0), time.Now()
	writing := make(chan struct{}, 1)
	for {
		pause, crowd := j.log.SpillAfter(), j.log.Crowd()
		if j.log.Crowded() {
			pause, crowd = crowdPause, nil
		}
		select {
		case <-time.After(pause):
		case <-crowd:
		case <-j.ended:
			return
		}
		if j.log.Synced() == j.log.Readable() {
			continue
		}
		ledger, late := j.ledger.Load(), false
		marks := ledger.Marks()
		j.release(&marks)
		if time.Since(since) >= j.log.SpillAfter() {
			late = j.log.Synced() < seen
			seen, since = j.log.Readable(), time.Now()
		}
		if late || j.log.Crowded() && j.log.Spilled() {
			select {
			case writing <- struct{}{}:
				go func() { // in the background, because a full disk may block the marks while Kafka makes room in memory
					ledger.Sync() // does nothing if the ledger has ended
					j.log.Write()
					<-writing
				}()
			default:
			}
		}
	}
}

// release frees the records that are not needed by a process that has these marks. It returns the first position that
// is still needed.
func (j *journaled) release(marks *resume.Marks) (begin uint64) {
	begin = j.sent.Load().begin(marks)
	if !j.spilling() {
		return begin
	}
	j.released.Lock()
	defer j.released.Unlock()
	switch {
	case begin > j.released.begin:
		j.released.begin, j.released.at = begin, marks.At
	case !marks.At.Before(j.released.at): // a partition without open records counts from its last record again
		begin = j.released.begin
	}
	if j.log.Release(begin) {
		j.room.make()
	}
	return begin
}

// storedOrSent does the work of Stored for a journal that spills.
func (d Delivery) storedOrSent(ctx context.Context, r *storedRecord) error {
	either, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		if _, err := d.Wait(either); err == nil {
			stop()
		}
	}()
	err := r.journal.log.WaitSynced(either, r.position)
	if err != nil && d.Done() {
		if _, failure := d.outcome(); failure == nil {
			return nil
		}
	}
	return err
}

// forgetLost removes refused records from the marks that are not in the queue. They were never written to disk, so they
// can no longer be stored.
func (j *journaled) forgetLost(marks *resume.Marks) {
	for _, topic := range marks.Topics {
		for partition, m := range topic.Of {
			m.Refused = slices.DeleteFunc(m.Refused, func(position uint64) bool { return !j.queue.Has(position) })
			topic.Of[partition] = m
		}
	}
}
