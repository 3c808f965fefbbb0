package omnibus

import (
	"context"
	"time"
)

// Interceptor sees every record before it is serialized, and its outcome before its callback runs. Several interceptors
// form a chain: Before runs in the order of Config.Interceptors, After in reverse order. Before runs on the caller's
// goroutine. After also runs there if the record is rejected, and otherwise on a callback worker. After a panic in
// Before, the record is rejected with ErrPanic. A panic in After is logged and counted.
type Interceptor interface {
	// Before may change the record's topic, partition, timestamp and headers, and replace key and value by others of
	// the same type. The state that it returns is passed to After. If it returns an error, the record is rejected: the
	// caller of Enqueue gets the error, and so does After of the interceptors that have already run.
	Before(ctx context.Context, r *Outgoing) (state any, err error)
	// After is called with the outcome, before the record's callback runs. It is also called for rejected records.
	After(state any, ack Ack, err error)
}

// SelectiveInterceptor is an Interceptor for only some records. All other records cost just a call of Select, which
// allocates nothing.
type SelectiveInterceptor interface {
	Interceptor
	// Select is called before Before, with the record's headers. If wanted is true, Before and After are called for the
	// record. Otherwise neither is, and the record continues with the headers in left: either the same slice, or a
	// changed copy. After a panic, the record is rejected with ErrPanic.
	Select(ctx context.Context, headers []Header) (left []Header, wanted bool)
}

// Outgoing is a record in the chain of interceptors, before serialization.
type Outgoing struct {
	// Topic, Partition, Timestamp and Headers are the same as in Record, and may be changed. The slice of Headers
	// belongs to the caller: copy it before appending.
	Topic     string
	Partition Partition
	Timestamp time.Time
	Headers   []Header
	// Key and Value are the caller's arguments: []byte for the methods of Producer, K and V for a TopicProducer[K, V].
	// An interceptor may replace them by values of the same type.
	Key, Value any
	// Tag and Opaque are those of the Record. If an interceptor changes them, the Ack and the error have the new values.
	Tag    uint64
	Opaque any
}
