package broker

import "time"

// call is a request in a connection's queue.
type call struct {
	produce *ProduceCall // nil for a control request
	control *controlCall // nil for a Produce request

	key, version  int16
	id            int32 // correlation id; set when its write begins
	responseLimit int   // bytes
	expectsAnswer bool  // false for Produce with acks=0
	touched       bool  // some of its bytes may have been sent
	renewal       bool  // part of renewing the authentication; sent before all other calls
	bytes         int64 // size on the wire; set when its write begins
	end           int64 // position after its last byte among all bytes written to the connection
	queuedAt      time.Time
	deadline      time.Time
}

// queue has the calls of a connection in their order. Its counters only grow:
//
//	head <= written <= begun <= tail
//
// Calls before head are settled. Calls before written have been sent completely. Calls before begun are being sent. The others
// wait. The connection's lock guards the queue.
type queue struct {
	slots                      []call // the length is a power of two
	head, written, begun, tail uint64
}

const queueSlotsMin = 8

func (q *queue) at(seq uint64) *call { return &q.slots[seq&uint64(len(q.slots)-1)] }

func (q *queue) empty() bool { return q.head == q.tail }

func (q *queue) push(c call) {
	if int(q.tail-q.head) == len(q.slots) {
		q.grow()
	}
	*q.at(q.tail) = c
	q.tail++
}

// insert puts a call before the calls that have not begun. There are few of these.
func (q *queue) insert(c call) {
	q.push(c)
	for seq := q.tail - 1; seq > q.begun; seq-- {
		*q.at(seq) = *q.at(seq - 1)
	}
	*q.at(q.begun) = c
}

func (q *queue) grow() {
	old := *q
	q.slots = make([]call, max(queueSlotsMin, 2*len(old.slots)))
	for seq := old.head; seq < old.tail; seq++ {
		*q.at(seq) = *old.at(seq)
	}
}

// pop removes and returns the head, whatever its state is.
func (q *queue) pop() call {
	slot := q.at(q.head)
	c := *slot
	*slot = call{} // drop the references to the request's bytes
	q.head++
	q.written = max(q.written, q.head)
	q.begun = max(q.begun, q.head)
	return c
}

// oldestAsked returns the call that the next response must belong to.
func (q *queue) oldestAsked() (seq uint64, ok bool) {
	for seq := q.head; seq < q.begun; seq++ {
		if q.at(seq).expectsAnswer {
			return seq, true
		}
	}
	return 0, false
}

// earliest returns the call with the earliest deadline. It searches the whole queue, which is short, and is needed only when a
// deadline fires.
func (q *queue) earliest() *call {
	var first *call
	for seq := q.head; seq < q.tail; seq++ {
		if c := q.at(seq); first == nil || c.deadline.Before(first.deadline) {
			first = c
		}
	}
	return first
}

// largest returns the size of the largest call that was begun and has no response.
func (q *queue) largest() (bytes int64) {
	for seq := q.head; seq < q.begun; seq++ {
		bytes = max(bytes, q.at(seq).bytes)
	}
	return bytes
}

// acksNoneIsDone reports whether the head is an acks=0 request that has been written. Such a request gets no response.
func (q *queue) acksNoneIsDone() bool {
	return q.head < q.written && !q.at(q.head).expectsAnswer
}

// writesAcksNone reports whether an acks=0 request is being written.
func (q *queue) writesAcksNone() bool {
	return q.written < q.begun && !q.at(q.written).expectsAnswer
}

// Pending is an unanswered Produce request.
type Pending struct {
	Call *ProduceCall
	// Age is the time since the request was queued. Written reports whether it has been sent completely.
	Age     time.Duration
	Written bool
}

// Pending returns the unanswered Produce requests, oldest first. Done has not been called for them yet.
func (c *Conn) Pending() (pending []Pending) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := &c.mu.calls
	for seq := q.head; seq < q.tail; seq++ {
		if call := q.at(seq); call.produce != nil {
			pending = append(pending, Pending{Call: call.produce, Age: time.Since(call.queuedAt), Written: seq < q.written})
		}
	}
	return pending
}
