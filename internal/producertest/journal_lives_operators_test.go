package producertest

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
	"github.com/omnibus-kafka/omnibus/internal/sim/model"
	"github.com/omnibus-kafka/omnibus/internal/sim/restartsim"
)

// livesCopies has the copies of a source.
type livesCopies struct {
	restore  func()   // nil if there is no backup
	before   int      // number of records when the backup was made
	restored int      // how often older state was restored
	marks    [][]byte // of a journal, after each of its processes
}

// Backup copies the journal's directory.
func (w *livesWorld) Backup() { w.copies.restore, w.copies.before = w.disk.Backup(), len(w.records) }

// Restore replaces the directory by its copy. Records that only the newer one had are lost with it, and their last requests may
// arrive at any time.
func (w *livesWorld) Restore() {
	c := &w.copies
	if c.restore == nil {
		return
	}
	c.restore()
	c.restore, c.marks = nil, nil
	there := make(map[int]bool)
	w.eachRecord(func(topic string, partition int32, offset int64, number int) {
		w.cluster.WithModel(func(_ time.Time, m *model.Cluster) { // an election may still truncate what is not replicated
			at := model.TopicPartition{Topic: topic, Partition: partition}
			if leader := m.Leader(at); leader >= 0 {
				high, _ := m.Watermark(at, leader)
				there[number] = there[number] || offset < high
			}
		})
	})
	journal, err := w.kept("journal")
	refused, refusedErr := w.kept(filepath.Join("journal", "refused"))
	if err := errors.Join(err, refusedErr); err != nil {
		w.faultf("the copy: %v", err)
	}
	for number, r := range w.records {
		r.Stored = r.Stored && (there[number] || journal[number] || refused[number])
		r.Late = r.Late || number >= c.before
		r.Twice = r.Twice || journal[number]
	}
	c.restored++
	w.mayDoubt = true
}

// marksPath returns the path of the journal's checkpoints, as the journal names it.
func marksPath() string {
	path, _ := filepath.Abs(filepath.Join("journal", "marks"))
	return path
}

// Edit gives the journal the marks of an earlier moment, as a copy does that is made file by file.
func (w *livesWorld) Edit(seed uint64) {
	if len(w.copies.marks) == 0 {
		return
	}
	older := w.copies.marks[seed%uint64(len(w.copies.marks))]
	file, err := w.disk.Open(marksPath(), os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
	if err == nil {
		_, err = file.WriteAt(older, 0)
		err = errors.Join(err, file.Sync(), file.Close())
	}
	if err != nil {
		w.faultf("older marks: %v", err)
	}
	w.copies.restored++
	w.mayDoubt = true
	w.mayRepeat()
}

// afterProcess notes what a journal's process has left.
func (w *livesWorld) afterProcess() {
	if marks := w.readFile(marksPath()); marks != nil {
		w.copies.marks = append(w.copies.marks, marks)
	}
	if doubts := strings.Count(w.log.String(), "resending records from the last saved position"); doubts > w.doubts {
		w.doubts = doubts
		w.mayRepeat()
	}
}

// Clone runs a process with a copy of the disk, and lets it add records.
func (w *livesWorld) Clone(after time.Duration, count int) {
	if w.missing > 0 { // the clone would wait for a topic that a later life creates
		return
	}
	life := w.program.Lives[w.life-1]
	config := w.config(&mortalWire{cluster: w.cluster}, &life)
	var own []*lived
	var records []omnibus.Record
	for i := range count {
		l, record := w.newRecord(restartsim.Record{Topic: i % len(w.program.Topics)})
		l.Writer, l.life = 1, 0
		w.records, own, records = append(w.records, l), append(own, l), append(records, record)
	}
	w.copies.restored++
	w.cloned, w.mayDoubt = true, true
	copied := disk.New(rand.New(rand.NewPCG(w.program.Seed, 4)))
	if after == 0 {
		w.disk.CopyTo(copied)
	}
	w.clones.Go(func() {
		if after > 0 {
			time.Sleep(after)
			w.disk.CopyTo(copied)
		}
		config.Journal = &livesJournal{copied, &life, true}
		ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
		defer cancel()
		p, err := omnibus.Open(ctx, config)
		if err != nil {
			w.cloneErr = err
			return
		}
		for i := 0; i < len(records) && err == nil; i++ {
			_, err = p.Enqueue(ctx, records[i])
			time.Sleep(time.Millisecond)
		}
		w.cloneErr = errors.Join(err, p.Shutdown(ctx))
	})
	w.cloneRecords = own
}

// awaitClone waits for the clone of the current process, if there is one.
func (w *livesWorld) awaitClone() {
	if w.clones.Wait(); w.cloneRecords == nil {
		return
	}
	if w.cloneErr != nil {
		w.faultf("the clone: %v", w.cloneErr)
	}
	for _, l := range w.cloneRecords {
		l.Stored = true
	}
	w.cloneRecords = nil
	w.mayRepeat()
}

// mayRepeat allows duplicates of all records so far.
func (w *livesWorld) mayRepeat() {
	for _, r := range w.records {
		r.Twice = true
	}
}

// ExpireProducersOften excuses duplicates and disorder, which only a broker that remembers the producer prevents, but no loss.
func (w *livesWorld) ExpireProducersOften(n int) {
	w.expiresEvery.Store(int64(n))
	w.expired, w.mayDoubt = true, true
}

// RemoveLogs excuses a doubt only if the last process left records without an outcome.
func (w *livesWorld) RemoveLogs() {
	time.Sleep(time.Second) // until no request is in flight
	w.mayDoubt = w.mayDoubt || !w.settled
	removed := make(map[model.TopicPartition][]*sim.Batch)
	for _, topic := range w.program.Topics {
		for partition := range int32(w.cluster.Partitions(topic.Name)) {
			at := model.TopicPartition{Topic: topic.Name, Partition: partition}
			removed[at] = w.history(at)
			w.cluster.AppendFromOtherProducer(topic.Name, partition, 3, nil)
		}
	}
	time.Sleep(time.Second) // until the replicas have them
	w.cluster.WithModel(func(now time.Time, m *model.Cluster) {
		for at := range removed {
			m.DeleteRecords(now, at, math.MaxInt64)
		}
	})
	w.removed = removed
}

// history returns the batches that were ever in a partition.
func (w *livesWorld) history(at model.TopicPartition) []*sim.Batch {
	all := slices.Clone(w.removed[at])
	for _, b := range w.cluster.Log(at.Topic, at.Partition) {
		if len(b.Records[0].Value) > 0 && !slices.Contains(w.removed[at], b) { // those of the other producer are empty
			all = append(all, b)
		}
	}
	return all
}
