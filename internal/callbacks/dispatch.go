package callbacks

import (
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

const (
	workersMax        = 256
	heldMax           = 10 * time.Millisecond // a job that takes longer is counted in Stats.Held
	defaultPendingMax = 1 << 16
	backlogMin        = 1 << 10
)

// Job runs the callbacks of one batch.
type Job interface {
	// Run calls all callbacks of the batch, in the order of their records. It should handle their panics. A panic or
	// runtime.Goexit that gets through ends only this job. Run is called once.
	Run()
	// Records returns the number of records in the batch. It is called once, by Submit.
	Records() int
	// Bytes returns the memory that the callbacks hold. It is called once, by Submit.
	Bytes() int
}

// Queue is the queue of a partition's jobs. The zero value is an empty queue. A queue belongs to one Dispatcher and must not be
// copied.
type Queue struct {
	pending atomic.Int64 // number of records whose jobs have not finished; written under Dispatcher.mu

	// Guarded by Dispatcher.mu.
	first, last *task  // the first task stays here while it runs; without tasks, the queue is not in the line
	next        *Queue // the next queue in the line
	own         task   // memory for one task, so that a queue with a single job allocates nothing
}

// task is a submitted job.
type task struct {
	job            Job
	records, bytes int32
	next           *task
}

// Pending returns the number of records that have an outcome and whose callbacks have not run yet.
func (q *Queue) Pending() int { return int(q.pending.Load()) }

// Config is the configuration of a Dispatcher.
type Config struct {
	// QueuePendingMax is the number of records in a queue from which on Admit blocks. The default is 65,536.
	QueuePendingMax int
	// PendingBytesMax is the memory of all jobs from which on Admit blocks for queues of backlogMin records. 0 is no limit.
	PendingBytesMax int64
	// OnPanic, if set, is called with the value and the stack of a panic that a job let through. All panics are counted.
	OnPanic func(value any, stack []byte)
}

// Dispatcher runs the jobs of any number of queues. Its methods may be called from any goroutine, including callbacks.
type Dispatcher struct {
	config Config
	panics atomic.Uint64
	bytes  atomic.Int64 // of all jobs; written under mu
	work   sync.Cond    // wakes an idle worker
	room   sync.Cond    // wakes Admit when a queue has room again or d is closed

	mu struct {
		sync.Mutex
		first, last *Queue // the line: queues with jobs that no worker is running
		pending     int64  // records in all queues
		free        *task  // unused tasks
		held        uint64
		closed      bool

		workers map[uint64]*worker // by goroutine number
		began   uintptr            // the entry of the function that the workers' goroutines began with
		idle    int                // number of workers that wait to be woken
		waking  bool               // a worker is on its way to the line
		trims   int                // number of Trim calls; each one ends the idle workers

		flushing int                // number of workers whose callback waits in Flush
		awaited  map[*task][]*flush // the flushes that wait for a task
	}
}

// worker is a goroutine that runs jobs.
type worker struct {
	queue    *Queue // the queue whose first job it is running, or nil
	since    time.Time
	flushing bool // its callback is waiting in Flush
}

// New returns a Dispatcher without goroutines. The first worker starts with the first job.
func New(config Config) *Dispatcher {
	if config.QueuePendingMax <= 0 {
		config.QueuePendingMax = defaultPendingMax
	}
	d := &Dispatcher{config: config}
	d.work.L, d.room.L = &d.mu, &d.mu
	d.mu.workers, d.mu.awaited = make(map[uint64]*worker), make(map[*task][]*flush)
	return d
}

// Submit adds j to the queue. It never blocks, and may be called after Close.
func (d *Dispatcher) Submit(q *Queue, j Job) {
	records, bytes := int64(j.Records()), int32(j.Bytes())
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.pending += records
	q.pending.Add(records)
	d.bytes.Add(int64(bytes))
	t := &q.own
	if t.job != nil {
		if t = d.mu.free; t == nil {
			t = new(task)
		}
		d.mu.free = t.next
	}
	*t = task{job: j, records: int32(records), bytes: bytes}
	if q.first != nil {
		q.last.next, q.last = t, t
		return
	}
	q.first, q.last = t, t
	d.lineUpLocked(q)
	d.wakeWorkerLocked()
}

// lineUpLocked adds q to the end of the line.
func (d *Dispatcher) lineUpLocked(q *Queue) {
	if d.mu.first == nil {
		d.mu.first = q
	} else {
		d.mu.last.next = q
	}
	d.mu.last = q
}

// wakeWorkerLocked wakes or starts a worker if there is a queue in the line and no worker is on its way.
func (d *Dispatcher) wakeWorkerLocked() {
	switch {
	case d.mu.first == nil || d.mu.waking:
		return
	case d.mu.idle > 0:
		d.work.Signal()
	case len(d.mu.workers)-d.mu.flushing < workersMax:
		go d.serve()
	default:
		return
	}
	d.mu.waking = true
}

// serve runs on a worker's goroutine. The goroutine is recognized by this function (calling.go).
//
//go:noinline
func (d *Dispatcher) serve() {
	w := new(worker)
	goroutine := d.register(w)
	defer d.leave(w, goroutine) // also runs if a callback ends the goroutine, as testing.T.FailNow does
	for j := d.next(w); j != nil; j = d.next(w) {
		d.run(j)
	}
}

// next finishes the worker's last job and returns the next one. It waits for a job, and returns nil if the worker must end.
func (d *Dispatcher) next(w *worker) Job {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.finishLocked(w)
	for trims := d.mu.trims; d.mu.first == nil; {
		if d.mu.closed || d.mu.trims != trims {
			return nil
		}
		d.mu.idle++
		d.work.Wait()
		d.mu.idle--
		d.mu.waking = false
	}
	q := d.mu.first
	d.mu.first, q.next = q.next, nil
	d.wakeWorkerLocked()
	w.queue, w.since = q, time.Now()
	return q.first.job
}

// finishLocked removes the job that w has run, if any. If its queue has more jobs, it goes back into the line.
func (d *Dispatcher) finishLocked(w *worker) {
	q := w.queue
	if q == nil {
		return
	}
	w.queue = nil
	if time.Since(w.since) > heldMax {
		d.mu.held++
	}
	t := q.first
	q.first = t.next
	if q.first != nil {
		d.lineUpLocked(q)
	}
	full, overBytes := !d.hasRoom(q), d.overBytes()
	d.mu.pending -= int64(t.records)
	q.pending.Add(-int64(t.records))
	d.bytes.Add(-int64(t.bytes))
	if full && d.hasRoom(q) || overBytes && !d.overBytes() {
		d.room.Broadcast()
	}
	if len(d.mu.awaited) > 0 {
		d.arriveLocked(t)
	}
	*t = task{}
	if t != &q.own {
		t.next, d.mu.free = d.mu.free, t
	}
}

// leave removes w, and the job that ended its goroutine, if one did.
func (d *Dispatcher) leave(w *worker, goroutine uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.finishLocked(w)
	delete(d.mu.workers, goroutine)
	d.wakeWorkerLocked()
}

// run runs a job and recovers from its panic, and from a panic of Config.OnPanic.
func (d *Dispatcher) run(j Job) {
	defer d.survive(nil)
	defer d.survive(d.config.OnPanic)
	j.Run()
}

// survive recovers from a panic and reports it to tell. It must be deferred.
func (d *Dispatcher) survive(tell func(value any, stack []byte)) {
	if value := recover(); value != nil {
		d.panics.Add(1)
		if tell != nil {
			tell(value, debug.Stack())
		}
	}
}

// Trim ends the idle workers and releases memory. If it is called regularly, an idle producer has no workers.
func (d *Dispatcher) Trim() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.trims++
	d.mu.free = nil
	d.work.Broadcast()
}

// Close ends the workers once there are no jobs, and the blocked calls of Admit. It does not wait for jobs; Drain does.
func (d *Dispatcher) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.closed = true
	d.work.Broadcast()
	d.room.Broadcast()
}

// Stats is the state of a Dispatcher.
type Stats struct {
	PendingRecords int    // records whose callbacks have not run yet
	Held           uint64 // number of jobs that took longer than 10 ms
	Panics         uint64 // number of panics that a job or Config.OnPanic let through
}

// Stats returns the state of d.
func (d *Dispatcher) Stats() Stats {
	d.mu.Lock()
	defer d.mu.Unlock()
	return Stats{PendingRecords: int(d.mu.pending), Held: d.mu.held, Panics: d.panics.Load()}
}
