package resume

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// saveEvery is how often marks are saved if no caller waits for them. The first saves come sooner, starting with an interval of
// saveFirst, so that a process that always dies early still makes progress.
const (
	saveFirst = 50 * time.Millisecond
	saveEvery = time.Second
)

var (
	// ErrRefused means that the leader refused a record. The partition's next records are not sent before the caller has
	// decided what to do about it: see [Ledger.EndAtRefusal].
	ErrRefused = errors.New("a record was refused")

	errEnded = errors.New("the ledger was closed")
)

// Ledger keeps the marks of a running producer.
type Ledger struct {
	save func(Marks) error

	mu struct {
		sync.Mutex
		topics  map[string]*Topic
		changed bool
		waiting []func()            // called after the next save
		keeping map[uint64]struct{} // positions of refused records that are not kept elsewhere yet
		err     error               // why recording ended
		onStop  []func(error)
		// unconfirmed is the number of acknowledged records that wait to be read back. confirmed is closed when none is left.
		unconfirmed int64
		confirmed   chan struct{}
	}
	cluster       Cluster
	rule          partitioner.Stored
	ruleFrom      uint64
	endsAtRefusal bool
	stopsAt       func(rejection error) bool
	began         time.Time // when the marks of the earlier process were saved
	ownTimestamps bool
	done          uint64 // see Marks.Done
	stopped       chan struct{}
	wake          chan struct{}
	ended         chan struct{}
	closing       chan struct{}

	// life ends with the recording. It bounds the goroutines in confirming.
	life       context.Context
	endLife    context.CancelFunc
	confirming sync.WaitGroup

	closeOnce sync.Once
}

// NewLedger continues the given marks. save makes marks durable; only one goroutine at a time calls it.
func NewLedger(marks Marks, save func(Marks) error) *Ledger {
	l := &Ledger{
		save: save, began: marks.At, ownTimestamps: marks.OwnTimestamps, done: marks.Done, stopped: make(chan struct{}), wake: make(chan struct{}, 1),
		ended: make(chan struct{}), closing: make(chan struct{}),
	}
	l.life, l.endLife = context.WithCancel(context.Background())
	l.mu.topics, l.mu.keeping = make(map[string]*Topic), make(map[uint64]struct{})
	for name, marks := range marks.Topics {
		l.mu.topics[name] = l.newTopic(name, marks)
	}
	go l.run()
	return l
}

// run saves the marks whenever a caller waits for that, and otherwise at intervals.
func (l *Ledger) run() {
	defer close(l.ended)
	pause := saveFirst
	ticker := time.NewTicker(pause)
	defer ticker.Stop()
	for {
		select {
		case <-l.wake:
		case <-ticker.C:
			if pause < saveEvery {
				pause = min(2*pause, saveEvery)
				ticker.Reset(pause)
			}
		case <-l.closing:
			l.saveNow()
			return
		}
		l.saveNow()
	}
}

// saveNow saves changed marks, then calls the waiting functions.
func (l *Ledger) saveNow() {
	l.mu.Lock()
	if !l.mu.changed {
		l.mu.Unlock()
		return
	}
	marks, waiting := l.copyLocked(), l.mu.waiting
	l.mu.changed, l.mu.waiting = false, nil
	l.mu.Unlock()
	if err := l.save(marks); err != nil {
		l.Stop(fmt.Errorf("the position in the input could not be saved: %w", err))
		return
	}
	for _, done := range waiting {
		done()
	}
}

// Marks returns the current marks.
func (l *Ledger) Marks() Marks {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.copyLocked()
}

func (l *Ledger) copyLocked() Marks {
	marks := Marks{Topics: make(map[string]TopicMarks, len(l.mu.topics)), At: time.Now(), OwnTimestamps: l.ownTimestamps}
	switch {
	case l.ownTimestamps: // the next process reads the logs whatever the age of the marks
	case errors.Is(l.mu.err, recovery.ErrOvertaken): // leaders remembered less than their logs have: the logs must be read
		if marks.At = marks.At.Add(-2 * forgetful); !l.began.IsZero() && l.began.Before(marks.At) {
			marks.At = l.began
		}
	case l.behindLocked() && !l.began.IsZero(): // the records that the earlier process sent are as old as before
		marks.At = l.began
	}
	for name, t := range l.mu.topics {
		marks.Topics[name] = t.copyLocked()
	}
	return marks
}

// behindLocked reports whether a log may have records of an earlier process that the marks do not cover yet.
func (l *Ledger) behindLocked() bool {
	for _, t := range l.mu.topics {
		if len(t.behind)+len(t.unconfirmed) > 0 {
			return true
		}
	}
	return false
}

func (l *Ledger) wakeUp() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Sync blocks until the current marks are durable, or until recording ends.
func (l *Ledger) Sync() error {
	done := make(chan struct{})
	l.mu.Lock()
	l.mu.changed = true
	l.mu.waiting = append(l.mu.waiting, func() { close(done) })
	l.wakeUp()
	l.mu.Unlock()
	select {
	case <-done:
		return nil
	case <-l.stopped:
		return l.Err()
	case <-l.ended:
		return errEnded
	}
}

// SaveSoon has the marks saved at the next interval, even if they have not changed.
func (l *Ledger) SaveSoon() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.changed = true
}

// Fence notes that the earlier process may have sent records that the source lacks. The source has no record of that process
// from position before on. Fence is called before the first Recover.
func (l *Ledger) Fence(before uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.mu.topics {
		for partition, m := range t.marks.Of {
			if m.Numbered() && !m.Closed && m.From < before {
				m.Fence = fenceWanted
				t.marks.Of[partition] = m
			}
		}
	}
	l.mu.changed = true
}

// Kept notes that a refused record needs no further handling.
func (l *Ledger) Kept(position uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.mu.keeping, position)
	l.mu.changed = true
}

// EndAtRefusal makes recording end with [ErrRefused] when a leader refuses a record for good. The partition's next records are
// not written then: they would need new sequences, and a mark for these must be saved first. EndAtRefusal is called before the
// producer opens.
func (l *Ledger) EndAtRefusal() { l.endsAtRefusal = true }

// StopAt makes recording end with a *[RejectedError] if a leader rejects a record and stops returns true for the reason. The
// record stays unfinished, so that the next run sends it again. StopAt is called before the producer opens. stops must not block.
func (l *Ledger) StopAt(stops func(rejection error) bool) { l.stopsAt = stops }

// RejectedError is why recording ended at a record: see [Ledger.StopAt].
type RejectedError struct {
	Position uint64
	Err      error
}

// Error returns the broker's reason.
func (e *RejectedError) Error() string { return e.Err.Error() }

// Unwrap returns the broker's reason.
func (e *RejectedError) Unwrap() error { return e.Err }

// Finish notes that every record that was handed over has its outcome, and that no other will follow. The next process then
// knows that nothing was in flight, whatever the logs and their leaders have lost by then.
func (l *Ledger) Finish() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.mu.topics {
		for partition := range t.marks.Of {
			if t.begun[partition] {
				t.closeLocked(partition)
			}
		}
	}
}

// Stop ends recording. Records that have no outcome yet are left to the next run.
func (l *Ledger) Stop(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopLocked(err)
}

func (l *Ledger) stopLocked(err error) {
	if l.mu.err != nil {
		return
	}
	l.mu.err = err
	l.mu.changed = l.mu.changed || errors.Is(err, recovery.ErrOvertaken) // see copyLocked
	close(l.stopped)
	l.endLife()
	for _, tell := range l.mu.onStop {
		tell(err)
	}
}

// OnStop registers a function that is called when recording ends, or at once if it has ended. The function must not block.
func (l *Ledger) OnStop(tell func(error)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.err != nil {
		tell(l.mu.err)
		return
	}
	l.mu.onStop = append(l.mu.onStop, tell)
}

// Err returns why recording ended, or nil.
func (l *Ledger) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.err
}

// Close saves the last marks. The producer must be closed by then. Further calls do nothing.
func (l *Ledger) Close() {
	l.closeOnce.Do(func() {
		l.endLife()
		l.confirming.Wait()
		close(l.closing)
	})
	<-l.ended
}

// ledgerKey is the context key of WithLedger.
type ledgerKey struct{}

// WithLedger returns a context that gives the ledger to the producer opened with it.
func WithLedger(ctx context.Context, l *Ledger) context.Context {
	return context.WithValue(ctx, ledgerKey{}, l)
}

// LedgerFrom returns the ledger that WithLedger added, or nil.
func LedgerFrom(ctx context.Context) *Ledger {
	l, _ := ctx.Value(ledgerKey{}).(*Ledger)
	return l
}
