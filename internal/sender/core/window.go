package core

import (
	"cmp"
	"math"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// FarAway is the response time from which on larger requests are worthwhile. A nearer broker has answered the first request by
// the time that the last of the requests in flight is filled.
const FarAway = broker.FarAway

// window limits the size of requests to one broker. It starts at Config.RequestBytes. While the number of requests in flight is
// what limits the throughput, it doubles with each round trip, as TCP's window does, up to Config.RequestBytesMax. If a
// slow broker is behind a wide line, and more full batches wait than there are requests, it leaps with flight's limit.
//
// A request must be answered within RequestTimeout, which includes its time in the queue behind other requests. So the window
// stops growing when requests take an eighth of that time, and shrinks when they take a quarter. Below Config.RequestBytes,
// flight sets the limit.
//
// Some brokers and services close the connection without an error when they get a request that others accept. A size that was
// answered once is safe. If two connections in a row end while a larger request is in flight, the window stays within the sizes
// that were answered.
type window struct {
	bytes int // current size; requestBytes raises it to requestBytesMin
	taken int // size of the largest request that was answered
	most  int // maximum of bytes; 0 for Config.RequestBytesMax

	took     time.Duration // time until the last response
	answered time.Duration // when the last response came

	overreached bool // a request larger than taken was lost with this connection
	ended       int  // connections lost like that since the last response to a larger request
	lost        int  // size of the largest request lost with them
}

// requestBytes returns the maximum size of a request to the node now.
func (c *Core) requestBytes(n *Node) int {
	return min(max(n.window.bytes, c.requestBytesMin()), c.Config.RequestBytesMax)
}

// wide reports whether the node's window has grown.
func (c *Core) wide(n *Node) bool { return c.requestBytes(n) > c.requestBytesMin() }

// requestBytesMin returns the size that a request to any broker may always have.
func (c *Core) requestBytesMin() int {
	if c.Config.RequestBytes == 0 {
		return c.Config.RequestBytesMax
	}
	return min(c.Config.RequestBytes, c.Config.RequestBytesMax)
}

// A line may be so slow that a request of the usual size takes longer than its timeout, and requests in flight cannot be taken
// back when the producer closes. So the bytes in flight are limited to what was answered within flightTime, judging by the last
// response; see flight.learn.
const (
	flightTime = time.Second
	// flightFirst is the maximum size of a request before the first response. It takes a second and a half at 50 kB/s.
	flightFirst = 64 << 10
	flightMin   = 16 << 10
)

// flight limits the bytes in flight to a broker, by how long the last response took. Bytes are counted before compression.
type flight struct {
	most   int           // maximum in flight; 0 before the first response
	behind int           // bytes in flight, its own included, when the request that was answered last was sent
	took   time.Duration // time until its response
	least  time.Duration // estimated time until a response with hardly any bytes in flight
}

// learn updates the limit after a response. The round trip time says nothing about the bandwidth, and a broker may take long for
// its own reasons. How long that is follows from two responses with different amounts in flight. The new limit is what is
// answered within twice that time, or within flightTime if that is longer.
func (f *flight) learn(behind int, took, way, patience time.Duration) {
	took = max(took-way, took/16, time.Microsecond)
	if behind <= f.behind/8*7 {
		each := float64(f.took-took) / float64(f.behind-behind)
		f.least = min(max(took-time.Duration(each*float64(behind)), 0), took)
	}
	f.least = min(f.least, took)
	f.behind, f.took = behind, took
	span := min(max(flightTime, 2*f.least), max(patience/4, flightTime))
	carried := int(min(float64(behind)*float64(span)/float64(took), math.MaxInt32))
	if took <= span { // more bytes might have arrived in this time, had they been in flight
		carried = max(carried, cmp.Or(f.most, 2*flightFirst))
	}
	f.most = max(carried, flightMin)
}

// leap raises the limit at once if the broker is slow but the line is not, where learn would take a round trip for each factor of
// four. It needs two witnesses: more bytes took hardly longer than those of the last response, which might be chance; and the
// system measured the line's width, which might be that of the way to a proxy. took is without the round trip. leap must be
// called before learn, and reports whether it had both witnesses.
func (f *flight) leap(behind int, took time.Duration, width int) bool {
	longer := max((took-f.took).Abs()-time.Millisecond, took/1024)   // the broker's timers may be a millisecond late
	more := behind >= f.behind/2*3 && behind-f.behind >= flightMin/2 // fewer bytes would be lost in the jitter of any line
	if width == 0 || took < FarAway || took >= flightTime || !more || longer > took/16 {
		return false
	}
	bytesPerSecond := min(float64(behind-f.behind)/longer.Seconds(), float64(width))
	f.most = max(f.most, int(bytesPerSecond*(flightTime-took).Seconds()))
	return true
}

// full reports whether the line is known to be slow: the last response took more than half of flightTime.
func (f *flight) full() bool { return f.took > flightTime/2 }

// batchMost returns the maximum size of a request to the node, unless it is a single record. It is half of what may be in flight,
// so that the line is in use while the previous response is on its way.
func (n *Node) batchMost() int {
	if n.flight.most == 0 {
		return flightFirst
	}
	if n.reserved() {
		return n.commitMax / 2
	}
	return n.flight.most / 2
}

// room returns the maximum size of the node's next request.
func (c *Core) room(n *Node) int { return min(c.requestBytes(n), n.batchMost()) }

// cramped reports whether the limit of the node's bytes in flight keeps its requests far below the usual size.
func (c *Core) cramped(n *Node) bool { return n.batchMost() < c.requestBytesMin()/8 }

// laden reports whether the node must answer a request before it gets another one.
func (c *Core) laden(n *Node) bool { return n.bytes+c.room(n) > 2*n.batchMost() }

// pace adjusts the node's window after a request.
func (c *Core) pace(r *Request, err error) {
	w, bytes := &r.Node.window, r.sentBytes()
	if err != nil {
		if bytes > w.taken && bytes > c.requestBytesMin() {
			w.overreached = true
			w.lost = max(w.lost, bytes)
		}
		return
	}
	r.Node.opening.answered(r)
	if r.acks == 0 {
		return // there was no response
	}
	c.carried(r, bytes)
	w.took, w.answered = c.now-r.departed, c.now
	patience := time.Duration(c.Config.ProduceTimeoutMillis) * time.Millisecond
	took := cmp.Or(r.Latency(), c.now-r.handed) // the connection's clock leaves out the send loop's own work
	leapt := r.Node.flight.leap(r.behind, took-r.Node.Way, r.Width)
	r.Node.flight.learn(r.behind, took, r.Node.Way, patience)
	if w.taken = max(w.taken, bytes); w.taken >= w.lost {
		w.lost, w.ended = 0, 0 // the size was not the reason
	}
	most := cmp.Or(w.most, c.Config.RequestBytesMax)
	switch share := r.Node.flight.most / c.Config.InFlightMax; {
	case leapt && w.took <= patience/8 && share > c.requestBytes(r.Node) && r.backlog() >= c.Config.InFlightMax:
		w.bytes = min(share, most)
	case r.window != c.requestBytes(r.Node): // the request left before the last change of the window
	case w.took > patience/4:
		w.bytes = r.window / 2
	case r.last && w.took >= FarAway && w.took <= patience/8:
		w.bytes = min(2*r.window, most)
	}
}

// backlog returns how many partitions of the node have a full batch to send once the request is answered.
func (r *Request) backlog() int {
	count := r.Node.grown
	for _, sent := range r.Batches {
		if p := sent.Partition; !p.grown && len(p.batches) > p.InFlight+1 {
			count++
		}
	}
	return count
}

// lostWindow resets the window after the connection has ended.
func (c *Core) lostWindow(w *window) {
	least := c.requestBytesMin()
	if w.overreached {
		if w.ended++; w.ended > 1 {
			w.most = max(w.taken, least)
		}
	}
	w.bytes, w.overreached = 0, false
}
