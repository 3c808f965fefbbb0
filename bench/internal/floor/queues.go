package floor

import "sync"

// batchPool has the memory of all batches. A caller waits if none is free. The batch that was returned last is reused first,
// because its bytes are the likeliest to be in a cache.
type batchPool struct {
	mu struct {
		sync.Mutex
		free []*batch
		left int    // batches that were not allocated yet
		life uint64 // of the next batch that is taken
	}
	returned   sync.Cond
	batchBytes int
}

func (s *batchPool) init(batches, batchBytes int) {
	s.returned.L = &s.mu
	s.mu.left, s.batchBytes = batches, batchBytes
}

func (s *batchPool) get() *batch {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.mu.free) == 0 && s.mu.left == 0 {
		s.returned.Wait()
	}
	s.mu.life++
	if n := len(s.mu.free); n > 0 {
		b := s.mu.free[n-1]
		s.mu.free = s.mu.free[:n-1]
		b.opening = s.mu.life
		return b
	}
	s.mu.left--
	return &batch{bytes: make([]byte, 0, s.batchBytes), opening: s.mu.life}
}

func (s *batchPool) put(batches []*batch) {
	s.mu.Lock()
	s.mu.free = append(s.mu.free, batches...)
	s.mu.Unlock()
	s.returned.Broadcast()
}

// openBatchQueue has the opened batches in order, so that the oldest can be found without visiting all partition buffers. A batch that
// became full before its linger was over is still listed. Its generation shows whether it is still the same batch.
type openBatchQueue struct {
	mu struct {
		sync.Mutex
		all []openBatchEntry
	}
	due []openBatchEntry
}

type openBatchEntry struct {
	buffer     *partitionBuffer
	generation uint64
	at         int64
}

func (o *openBatchQueue) add(b *batch) {
	o.mu.Lock()
	o.mu.all = append(o.mu.all, openBatchEntry{b.buffer, b.opening, b.base})
	o.mu.Unlock()
}

func (o *openBatchQueue) clear() {
	o.mu.Lock()
	o.mu.all = o.mu.all[:0]
	o.mu.Unlock()
}

// popOpenedBefore removes and returns the batches opened up to a moment. The result is valid until the next call.
func (o *openBatchQueue) popOpenedBefore(moment int64) []openBatchEntry {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := 0
	for n < len(o.mu.all) && o.mu.all[n].at <= moment {
		n++
	}
	o.due = append(o.due[:0], o.mu.all[:n]...)
	o.mu.all = append(o.mu.all[:0], o.mu.all[n:]...)
	return o.due
}

// readyQueue has the ready batches. Those of a partition are in order.
type readyQueue struct {
	wake chan struct{} // signalled when a request may be able to leave
	mu   struct {
		sync.Mutex
		batches []*batch
		bytes   int
		hurry   bool // the current batches must not wait any longer
	}
}

// put adds a batch. It wakes the sender if a request can leave.
func (q *readyQueue) put(p *Producer, b *batch) {
	q.mu.Lock()
	q.mu.batches = append(q.mu.batches, b)
	q.mu.bytes += len(b.bytes)
	enough := q.mu.bytes >= p.config.RequestBytesMax
	q.mu.Unlock()
	if enough || p.flying.Load() == 0 {
		q.signal()
	}
}

// flush makes the ready batches leave without waiting for more.
func (q *readyQueue) flush() {
	q.mu.Lock()
	q.mu.hurry = len(q.mu.batches) > 0
	q.mu.Unlock()
	q.signal()
}

func (q *readyQueue) signal() {
	select {
	case q.wake <- struct{}{}:
	default: // already signalled
	}
}

// drainInto fills a request with the ready batches up to its maximum size, one for each partition. While requests are in
// flight it returns none, unless they fill a request or hurry was called.
func (q *readyQueue) drainInto(p *Producer, into []*batch) []*batch {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.mu.batches) == 0 || q.mu.bytes < p.config.RequestBytesMax && !q.mu.hurry && p.flying.Load() > 0 {
		return into
	}
	bytes, stay := 0, q.mu.batches[:0]
	for i, b := range q.mu.batches {
		if bytes > 0 && bytes+len(b.bytes) > p.config.RequestBytesMax {
			stay = append(stay, q.mu.batches[i:]...)
			break
		}
		if b.buffer.aboard {
			stay = append(stay, b)
			continue
		}
		b.buffer.aboard = true
		bytes += len(b.bytes)
		into = append(into, b)
	}
	clear(q.mu.batches[len(stay):])
	q.mu.batches = stay
	q.mu.bytes -= bytes
	q.mu.hurry = q.mu.hurry && len(stay) > 0
	for _, b := range into {
		b.buffer.aboard = false
	}
	return into
}
