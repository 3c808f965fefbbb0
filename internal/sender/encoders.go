package sender

import (
	"fmt"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// encoding is the result of compressing a batch.
type encoding struct {
	spare         *bufferpool.Slab // memory that the compressed records do not need
	before, after int              // size of the records in bytes
	err           error            // why the records were not compressed
}

// encoders compress batches on worker goroutines, so that neither the send loop nor a connection waits for compression. A worker
// ends when no batch is left. Its compressors are kept for the next worker, until trim finds them unused.
type encoders struct {
	workersMax int
	done       func(r *core.Request, e encoding) // called on the worker
	foreign    func(recordbatch.Codec, recordbatch.Level) *recordbatch.Compressor
	workers    sync.WaitGroup

	mu struct {
		sync.Mutex
		jobs    []encodeJob
		running int
		idle    []*encoder
		unused  int // number of encoders at the front of idle that were not used since the last trim
	}
}

// encodeJob is a batch to compress.
type encodeJob struct {
	request *core.Request
	batch   *recordbatch.Batch
	how     compression
}

// compression identifies a compressor of a worker.
type compression struct {
	codec recordbatch.Codec
	level recordbatch.Level
}

// encode queues a batch. It never blocks.
func (e *encoders) encode(r *core.Request, b *recordbatch.Batch, t core.TopicConfig) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mu.jobs = append(e.mu.jobs, encodeJob{r, b, compression{t.Codec, t.Level}})
	if e.mu.running == e.workersMax {
		return
	}
	e.mu.running++
	var worker *encoder
	if last := len(e.mu.idle) - 1; last >= 0 {
		worker = e.mu.idle[last]
		e.mu.idle = slices.Delete(e.mu.idle, last, last+1)
		e.mu.unused = min(e.mu.unused, last)
	} else {
		worker = &encoder{foreign: e.foreign, compressors: make(map[compression]*recordbatch.Compressor)}
		worker.work = func() { e.work(worker) }
	}
	e.workers.Go(worker.work)
}

// trim frees the encoders that were not used since the last trim.
func (e *encoders) trim() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mu.idle = slices.Delete(e.mu.idle, 0, e.mu.unused)
	e.mu.unused = len(e.mu.idle)
}

// work compresses batches until none is left. If the application's compressor panics or ends the goroutine, the batch is sent
// uncompressed and a new goroutine continues.
func (e *encoders) work(worker *encoder) {
	job, busy := e.next(worker)
	defer func() {
		if busy {
			delete(worker.compressors, job.how)
			size := job.batch.Bytes()
			e.done(job.request, encoding{before: size, after: size, err: fmt.Errorf("the compressor did not return: %v", recover())})
			e.workers.Go(worker.work)
		}
	}()
	for ; busy; job, busy = e.next(worker) {
		e.done(job.request, worker.compress(job.batch, job.how))
	}
}

// next returns the worker's next batch, or false if there is none. The worker must then end.
func (e *encoders) next(worker *encoder) (job encodeJob, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.mu.jobs) == 0 {
		e.mu.running--
		e.mu.idle = append(e.mu.idle, worker)
		return encodeJob{}, false
	}
	job, e.mu.jobs[0] = e.mu.jobs[0], encodeJob{}
	if len(e.mu.jobs) == 1 {
		e.mu.jobs = e.mu.jobs[:0] // the usual case, in which nothing is allocated for the next job
	} else {
		e.mu.jobs = e.mu.jobs[1:]
	}
	return job, true
}

// encoder has the compressors and the scratch memory of a worker.
type encoder struct {
	work        func()                                  // runs until no job is left
	compressors map[compression]*recordbatch.Compressor // made at first use
	scratch     recordbatch.Scratch
	foreign     func(recordbatch.Codec, recordbatch.Level) *recordbatch.Compressor
}

func (e *encoder) compress(b *recordbatch.Batch, how compression) (out encoding) {
	out.before = b.Bytes()
	c := e.compressors[how]
	if c == nil && e.foreign != nil {
		c = e.foreign(how.codec, how.level)
	}
	if c == nil {
		c, out.err = recordbatch.NewCompressor(how.codec, how.level)
	}
	if out.err == nil {
		e.compressors[how] = c
		out.spare, out.err = b.Compress(c, &e.scratch)
	}
	out.after = b.Bytes()
	b.Seal()
	return out
}
