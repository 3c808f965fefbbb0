package broker

import "time"

// TopicPartition identifies a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// ProduceCall is a Produce request. From Produce to Handler.Done, it and everything that it refers to belong to the connection.
// Before and after that, they belong to the caller, who may reuse the ProduceCall.
type ProduceCall struct {
	// Wire is the request. The connection sets its Version, CorrelationID and ClientID.
	Wire ProduceRequest
	// TopicIDs means that every topic in Wire has its id. Produce version 13 needs that, because it has no topic names. Without
	// ids, version 12 is the newest that is used.
	TopicIDs bool
	// Unverified means that the partitions have been added to the transaction by the client. Then only versions below 12 are
	// used, because from version 12 on leaders add the partitions themselves (KIP-890).
	Unverified bool
	// OneWay means that the records have acks=0, even if Wire asks for a response. They are not sent again if it is lost.
	OneWay bool
	// Tag is for the caller. The connection does not use it.
	Tag any
	// Deadline is when the connection is closed if this request is still unanswered. If it is zero, Produce sets it to
	// Config.RequestTimeout from now, so it must be reset before the ProduceCall is reused.
	Deadline time.Time
	// QueuedAt is when Produce accepted the request. RespondedAt is when its response had been read. It is zero if there was no
	// response, and for acks=0. The connection sets both.
	QueuedAt, RespondedAt time.Time
}

// Handler handles the events of a connection. Its methods are called on the connection's loops, and a slow method delays
// everything else on the connection. So they should pass the event on and return. They may call Produce and Close of the same
// connection, but not Do.
type Handler interface {
	// BeforeWrite is called right before the request is encoded: by the write loop, or for a tiny request by Produce. It is the
	// place for work that should be done late and not on the sender's goroutine, such as computing CRCs. It is not called if the
	// connection ends before the request is written.
	BeforeWrite(r *ProduceCall)
	// Done is called exactly once for each request that Produce accepted, in the order of Produce, and never concurrently. If err
	// is nil, resp is the broker's response, which is valid only during the call. For acks=0, resp is nil and the request has
	// been written. resp has partitions of the request in the request's order, each at most once, but some may be missing. If err
	// is not nil, written reports whether any byte of the request may have reached the broker. If it is false, the broker cannot
	// have acted on the request.
	Done(r *ProduceCall, resp *ProduceResponse, written bool, err error)
	// Closed is called once, after the last Done, when both loops have ended and the socket is closed. err is the reason: a
	// *ConnLostError, ErrIdle, ErrPeerClosed, or the argument of Close.
	Closed(c *Conn, err error)
}

// partitionCount returns the number of partitions in the request.
func (r *ProduceCall) partitionCount() (n int) {
	for i := range r.Wire.Topics {
		n += len(r.Wire.Topics[i].Partitions)
	}
	return n
}

const (
	acksNone = 0
	// A partition takes about 50 bytes in a response, and more if the broker explains why it rejects records: for instance 120
	// bytes for each timestamp out of range (KIP-467). The limit has room for 65,000 of these, which is as many as are kept. The
	// limits of other responses are in response_schemas.go.
	produceResponseBytesMax = 8 << 20
)
