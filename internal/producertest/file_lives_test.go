package producertest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/sim/restartsim"
)

func TestASourceThatCanBeReadAgainArrivesOnceOverKills(t *testing.T) {
	overtaken := 0
	first, count := seedRange(t, livesVariable, 300)
	liveSeeds(t, first, count, func(w *livesWorld) livesSource {
		f := &fileWorld{livesWorld: w, overtaken: &overtaken, letters: make(map[int]bool)}
		f.original = &simFile{world: f, load: f.load, save: f.save}
		return f
	})
	t.Logf("%d runs were overtaken", overtaken)
	if first == 1 && count >= 100 && overtaken == 0 {
		t.Error("no request of a dead process came late")
	}
}

// fileWorld is a livesWorld whose source is a file that can be read again. The file grows by the records of each life, and
// each process sends the rest of it as `omnibus produce --resume` does. Lines can be deleted like the rows of an outbox. Only the
// marks are on the simulated disk.
type fileWorld struct {
	*livesWorld
	original *simFile

	mu        sync.Mutex   // for what callbacks and clones write: the following fields, records, faults and doubts
	letters   map[int]bool // the numbers of the dead-lettered records
	overtaken *int         // counts the runs that had to start again, because requests of another one had arrived
}

// simFile is a file with its marks: the original, or a clone.
type simFile struct {
	world   *fileWorld
	lines   []omnibus.Record // the Tag is the position, the record's number plus 1
	deleted []uint64         // sorted positions
	read    int              // how many lines a process has reached
	load    func() (checkpoint.Checkpoint, error)
	save    func(checkpoint.Checkpoint) error
}

// Backup copies the marks.
func (w *fileWorld) Backup() { w.copies.restore = w.disk.Backup() }

// Restore puts older marks back. Then any record of the file may be sent again, but none may be lost.
func (w *fileWorld) Restore() {
	if w.copies.restore == nil {
		return
	}
	w.copies.restore()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.copies.restored++
	w.mayDoubt = true
	w.mayRepeat()
}

// Edit deletes a third of the lines that the marks have not passed. The topics may have some of them.
func (w *fileWorld) Edit(seed uint64) {
	time.Sleep(time.Second) // people are slower than late requests
	marks, _ := w.load()
	dice, f := rand.New(rand.NewPCG(seed, 0)), w.original
	w.mu.Lock()
	defer w.mu.Unlock()
	f.lines = slices.DeleteFunc(f.lines, func(line omnibus.Record) bool {
		l := w.records[line.Tag-1]
		if l.Size != restartsim.Small || l.InRun || dice.IntN(3) > 0 {
			return false
		}
		for _, m := range marks.Topics[line.Topic].ByPartition {
			if line.Tag >= m.From {
				l.Stored, f.deleted = false, append(f.deleted, line.Tag)
				return true
			}
		}
		return false
	})
	slices.Sort(f.deleted)
	f.read = 0
}

// Clone copies the marks and the lines that were read, and continues them with other lines.
func (w *fileWorld) Clone(after time.Duration, records int) {
	if w.missing > 0 { // the clone would wait for a topic that a later life creates
		return
	}
	life := restartsim.Process{Settings: w.program.Lives[w.life-1].Settings, End: restartsim.ProcessExit{Kind: restartsim.Closed}}
	w.clones.Go(func() {
		time.Sleep(after)
		marks, err := w.load()
		if err != nil {
			return // the original is dead, and so is its disk
		}
		w.mu.Lock()
		original := w.original
		clone := &simFile{world: w, lines: slices.Clone(original.lines[:original.read]), deleted: original.deleted}
		clone.load = func() (checkpoint.Checkpoint, error) { return marks, nil }
		clone.save = func(m checkpoint.Checkpoint) error { marks = m; return nil }
		w.cloned, w.mayDoubt = true, true
		w.mayRepeat()
		for i := range records {
			clone.add(restartsim.Record{Topic: i % len(w.program.Topics)}, 1)
		}
		w.mu.Unlock()
		ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
		defer cancel()
		clone.process(ctx, cancel, &mortalWire{cluster: w.cluster}, &life, nil)
	})
}

// ExpireProducersOften takes the lock, because a clone may already run.
func (w *fileWorld) ExpireProducersOften(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.livesWorld.ExpireProducersOften(n)
}

// add appends a line. A clone is another writer.
func (f *simFile) add(r restartsim.Record, writer int) {
	if r.Partition == 1+restartsim.NoSuchPartition { // not supported: every run gives up at such a record
		r.Partition = 0
	}
	w := f.world
	l, record := w.newRecord(r)
	l.Stored, l.Writer = true, writer
	record.Tag++
	w.records, f.lines = append(w.records, l), append(f.lines, record)
}

func (w *fileWorld) process(ctx context.Context, cancel func(), wire *mortalWire, life *restartsim.Process, over <-chan struct{}) {
	w.mu.Lock()
	for _, r := range life.Records {
		w.original.add(r, 0)
	}
	w.mu.Unlock()
	w.settled = w.original.process(ctx, cancel, wire, life, over)
	w.clones.Wait()
}

// process sends the rest of the file, and reports whether it got to the end.
func (f *simFile) process(ctx context.Context, cancel func(), wire *mortalWire, life *restartsim.Process, over <-chan struct{}) bool {
	w := f.world
	for {
		err := f.run(ctx, cancel, wire, life, over)
		if err == nil || ctx.Err() != nil || errors.Is(err, syscall.ENOSPC) {
			return err == nil && life.End.Kind == restartsim.Closed
		}
		w.mu.Lock()
		*w.overtaken++
		// A clone can also end a run by beginning a later epoch, and an expired producer id by leaving a batch in doubt.
		// A rejected batch stays in doubt if an earlier attempt went to a former leader.
		again := errors.Is(err, idempotence.ErrLateRequests) || w.cloned || w.expired || w.stoppedBroker && idempotence.IsRecordError(err)
		if !again {
			w.faultf("process %d gave up: %v", w.life, err)
		}
		if w.mu.Unlock(); !again {
			return false
		}
	}
}

// run opens a producer with the saved marks, and sends the rest of the file. It returns why it stopped early.
func (f *simFile) run(ctx context.Context, cancel func(), wire *mortalWire, life *restartsim.Process, over <-chan struct{}) error {
	w := f.world
	marks, err := f.load()
	if err != nil {
		return err
	}
	checkpointer := checkpoint.NewCheckpointer(marks, f.save)
	defer checkpointer.Close()
	config := w.config(wire, life)
	config.DeliveryTimeout, config.MaxBlock = time.Hour, time.Hour
	// Limits that change between runs are not supported: a dead-lettered record could be sent later. The command saves them.
	config.MaxRequestBytes, config.BufferBytes = w.config(wire, &w.program.Lives[0]).MaxRequestBytes, max(config.BufferBytes, 4096)
	config.OnFailure = func(e *omnibus.RecordError) {
		if checkpointer.Err() == nil { // otherwise the record is left to the next run
			w.deadLetter(wire, checkpointer, e.Tag)
		}
	}
	p, err := openResumable(ctx, config, checkpointer)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	checkpointer.OnStop(stop)
	if life.Watched > 0 {
		go takeSnapshots(ctx, p, life.Watched)
	}
	r := &fileRun{simFile: f, producer: p, checkpointer: checkpointer, wire: wire, cursors: make(map[string]*checkpoint.Cursor)}
	if err := r.send(ctx, life, over); err != nil {
		stop(err)
	} else if life.End.Kind == restartsim.Closed && r.drain(ctx) == nil {
		for _, left := range r.cursors {
			left.MarkNothingSent()
		}
		checkpointer.MarkFinished()
		checkpointer.Sync()
	}
	err = w.shutdown(ctx, cancel, wire, p, life.End)
	return cmp.Or(context.Cause(ctx), err)
}

// fileRun is one producer of a file.
type fileRun struct {
	*simFile
	producer     *omnibus.Producer
	checkpointer *checkpoint.Checkpointer
	wire         *mortalWire
	cursors      map[string]*checkpoint.Cursor
}

func (r *fileRun) drain(ctx context.Context) error {
	if err := r.producer.Flush(ctx); err != nil {
		return err
	}
	return r.checkpointer.WaitConfirmed(ctx)
}

// send enqueues the records that no earlier run finished.
func (r *fileRun) send(ctx context.Context, life *restartsim.Process, over <-chan struct{}) error {
	w := r.world
	own := len(r.lines) - len(life.Records) // the first record of this life
	for i, record := range r.lines {
		w.mu.Lock()
		l, position := w.records[record.Tag-1], record.Tag
		// As in a followed file, a line may be known to be new. Only some lives know that.
		line := checkpoint.Record{Position: position, Key: record.Key, Value: record.Value, New: i >= max(own, r.read) && len(life.Records)%2 == 1}
		r.read = max(r.read, i+1)
		w.mu.Unlock()
		left, err := r.cursor(ctx, record.Topic)
		if err != nil {
			return err
		}
		partition, explicit := record.Partition.Explicit()
		if !explicit {
			partition = left.Partition(record.Key, position)
			record.Partition = omnibus.At(partition)
		}
		if send, err := r.decide(ctx, left, partition, &line); err != nil {
			return err
		} else if !send {
			continue
		}
		var how restartsim.Record
		if i >= own {
			how = life.Records[i-own]
		}
		err = r.producer.EnqueueFunc(ctx, record, func(ack omnibus.Ack, err error) {
			if how.Blocks {
				block(over)
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			if err == nil && !w.cloned { // a clone's batch may have been acknowledged in its place
				l.Acked, l.Offset = true, ack.Offset
			}
		})
		if errors.Is(err, omnibus.ErrRecordTooLarge) {
			if err = r.drain(ctx); err == nil && left.MarkRejected(partition, position, true, false) {
				w.deadLetter(r.wire, r.checkpointer, position)
				err = r.checkpointer.Sync() // before the partition's next record takes the sequence of this one
			}
		}
		if err != nil {
			return err
		}
		time.Sleep(how.Pause)
	}
	return nil
}

// decide reports whether a line is to be sent.
func (r *fileRun) decide(ctx context.Context, left *checkpoint.Cursor, partition int32, line *checkpoint.Record) (send bool, err error) {
	drain := func() bool {
		err = r.drain(ctx)
		return err == nil
	}
	action, _ := left.Decide(partition, line, drain, func(doubt *checkpoint.InDoubtError) bool {
		if !r.world.sendsAgain() {
			err = doubt
		}
		return err == nil
	})
	if action == checkpoint.Renew && err == nil {
		return r.decide(ctx, left, partition, line)
	}
	if action == checkpoint.DeadLetter {
		r.world.deadLetter(r.wire, r.checkpointer, line.Position)
	}
	return action == checkpoint.Send, err
}

// cursor asks how far a topic has got, once.
func (r *fileRun) cursor(ctx context.Context, name string) (*checkpoint.Cursor, error) {
	if r.cursors[name] == nil {
		left, err := r.checkpointer.Topic(name).RecoverOrResend(ctx, func(*checkpoint.InDoubtError) bool { return r.world.sendsAgain() })
		if err != nil {
			return nil, err
		}
		r.cursors[name], left.Vanished = left, func(from, to uint64) int {
			first, _ := slices.BinarySearch(r.deleted, from)
			end, _ := slices.BinarySearch(r.deleted, to)
			return end - first
		}
	}
	return r.cursors[name], nil
}

// sendsAgain reports whether a doubt has a reason. Then the operator has the records sent again.
func (w *fileWorld) sendsAgain() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mayDoubt {
		w.mayRepeat()
	}
	return w.mayDoubt
}

// deadLetter takes a while, so that a process often dies between the rejection of a record and its dead letter.
func (w *fileWorld) deadLetter(wire *mortalWire, checkpointer *checkpoint.Checkpointer, position uint64) {
	if time.Sleep(5 * time.Millisecond); wire.dead.Load() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.letters[int(position-1)] = true
	checkpointer.MarkDeadLettered(position)
}

// save replaces the marks on the disk, atomically.
func (w *fileWorld) save(marks checkpoint.Checkpoint) error {
	time.Sleep(time.Millisecond)
	text, err := json.Marshal(marks)
	if err != nil {
		return err
	}
	file, err := w.disk.Open("marks.new", os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.WriteAt(text, 0)
	if err := cmp.Or(err, file.Sync()); err != nil {
		return err
	}
	return cmp.Or(w.disk.Rename("marks.new", "marks"), w.disk.SyncDir("."))
}

func (w *fileWorld) load() (marks checkpoint.Checkpoint, err error) {
	if text := w.readFile("marks"); text != nil {
		err = json.Unmarshal(text, &marks)
		w.disk.SyncDir(".") // as the command does: the last process may have died before that
	}
	return marks, err
}

// judge compares the log and the dead letters with the file. A key never changes its partition, unless the marks were copied.
func (w *fileWorld) judge() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.expired {
		w.mayRepeat()
	}
	wrote := make([]restartsim.WrittenRecord, len(w.records))
	for number, r := range w.records {
		wrote[number] = r.WrittenRecord
	}
	j := restartsim.NewVerifier(wrote)
	w.eachRecord(j.CheckRecord)
	keyMoves := func(string) int { return 0 }
	if w.copies.restored > 0 || w.cloned {
		keyMoves = nil
	}
	return append(w.faults, j.Finish(w.letters, keyMoves)...)
}
