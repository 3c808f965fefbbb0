package sender

import (
	"fmt"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// compressionResult is the result of compressing a batch.
type compressionResult struct {
	spare         *bufferpool.Slab // memory that the compressed records do not need
	before, after int              // size of the records in bytes
	err           error            // why the records were not compressed
}

// workerBytes is the amount of work that is worth another worker. Less is compressed in about the time that a thread takes to wake up.
const workerBytes = 32 << 10

// compressionPool compresses batches on worker goroutines, so that neither the send loop nor a connection waits for compression. A worker
// ends when no batch is left. Its compressors are kept for the next worker, until trim finds them unused.
type compressionPool struct {
	workersMax int
	done       func(r *core.Request, e compressionResult) // called on the worker
	wake       func()                                     // called after done, unless the worker goes on with the same request
	custom     func(recordbatch.Codec, recordbatch.Level) *recordbatch.Compressor
	workers    sync.WaitGroup

	mu struct {
		sync.Mutex
		jobs    []compressionJob
		bytes   int // of the batches in jobs and on workers
		running int
		idle    []*compressionWorker
		unused  int // number of encoders at the front of idle that were not used since the last trim
	}
}

// compressionJob is a batch to compress.
type compressionJob struct {
	request     *core.Request
	batch       *recordbatch.Batch
	bytes       int // before compression
	compression compressorKey
}

// compressorKey identifies a compressor of a worker.
type compressorKey struct {
	codec recordbatch.Codec
	level recordbatch.Level
}

// submit queues a batch. It never blocks.
func (e *compressionPool) submit(r *core.Request, b *recordbatch.Batch, t core.TopicConfig) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mu.jobs = append(e.mu.jobs, compressionJob{r, b, b.Bytes(), compressorKey{t.Codec, t.Level}})
	e.mu.bytes += b.Bytes()
	if e.mu.running == e.workersMax || e.mu.bytes < e.mu.running*workerBytes {
		return
	}
	e.mu.running++
	var worker *compressionWorker
	if last := len(e.mu.idle) - 1; last >= 0 {
		worker = e.mu.idle[last]
		e.mu.idle = slices.Delete(e.mu.idle, last, last+1)
		e.mu.unused = min(e.mu.unused, last)
	} else {
		worker = &compressionWorker{custom: e.custom, compressors: make(map[compressorKey]*recordbatch.Compressor)}
		worker.work = func() { e.runWorker(worker) }
	}
	e.workers.Go(worker.work)
}

// trim frees the encoders that were not used since the last trim.
func (e *compressionPool) trim() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mu.idle = slices.Delete(e.mu.idle, 0, e.mu.unused)
	e.mu.unused = len(e.mu.idle)
}

// runWorker compresses batches until none is left. If the application's compressor panics or ends the goroutine, the batch is sent
// uncompressed and a new goroutine continues.
func (e *compressionPool) runWorker(worker *compressionWorker) {
	job, busy := e.nextJob(worker)
	defer func() {
		if busy {
			delete(worker.compressors, job.compression)
			e.done(job.request, compressionResult{before: job.bytes, after: job.bytes, err: fmt.Errorf("the compressor did not return: %v", recover())})
			e.wake()
			e.workers.Go(worker.work)
		}
	}()
	for busy {
		request := job.request
		e.done(request, worker.compress(job.batch, job.compression))
		if job, busy = e.nextJob(worker); !busy || job.request != request {
			e.wake()
		}
	}
}

// nextJob ends the worker's last job. It returns the next one, or false if there is none. The worker must then end.
func (e *compressionPool) nextJob(worker *compressionWorker) (job compressionJob, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mu.bytes -= worker.jobBytes
	worker.jobBytes = 0
	if len(e.mu.jobs) == 0 {
		e.mu.running--
		e.mu.idle = append(e.mu.idle, worker)
		return compressionJob{}, false
	}
	job, e.mu.jobs[0] = e.mu.jobs[0], compressionJob{}
	worker.jobBytes = job.bytes
	if len(e.mu.jobs) == 1 {
		e.mu.jobs = e.mu.jobs[:0] // the usual case, in which nothing is allocated for the next job
	} else {
		e.mu.jobs = e.mu.jobs[1:]
	}
	return job, true
}

// compressionWorker has the compressors and the scratch memory of a worker.
type compressionWorker struct {
	work        func()                                    // runs until no job is left
	compressors map[compressorKey]*recordbatch.Compressor // made at first use
	jobBytes    int                                       // of its current job
	scratch     recordbatch.CompressScratch
	custom      func(recordbatch.Codec, recordbatch.Level) *recordbatch.Compressor
}

func (e *compressionWorker) compress(b *recordbatch.Batch, how compressorKey) (out compressionResult) {
	out.before = b.Bytes()
	c := e.compressors[how]
	if c == nil && e.custom != nil {
		c = e.custom(how.codec, how.level)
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
