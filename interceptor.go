package omnibus

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
)

// Interceptor sees every record before it is serialized, and its outcome before its callback runs. Several interceptors
// form a chain: Before runs in the order of Config.Interceptors, After in reverse order. Before runs on the caller's
// goroutine. After also runs there if the record is rejected, and otherwise on a callback worker. After a panic in
// Before, the record is rejected with ErrPanic. A panic in After is logged and counted.
type Interceptor interface {
	// Before may change the record's topic, partition, timestamp and headers, and replace key and value by others of
	// the same type. The state that it returns is passed to After. If it returns an error, the record is rejected: the
	// caller of Enqueue gets the error, and so does After of the interceptors that have already run.
	// Before must not keep r, except in the state that it returns.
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

// interceptorChain runs the interceptors for one record, and keeps their states until the outcome.
type interceptorChain struct {
	producer *Producer
	states   []interceptorState  // the interceptors whose Before has run, in order
	hasState bool                // one of the states is not nil
	inline   [1]interceptorState // the memory of states for one interceptor
	callback func(Ack, error)    // the record's own, or nil
	report   func(Ack, error)    // reportOutcome; kept because a method value is an allocation
}

// interceptorChains and outgoingRecords have the memory of earlier records.
var (
	interceptorChains = sync.Pool{New: func() any { return new(interceptorChain) }}
	outgoingRecords   = sync.Pool{New: func() any { return new(Outgoing) }}
)

// newInterceptorChain returns a chain for one record.
func (p *Producer) newInterceptorChain() *interceptorChain {
	c := interceptorChains.Get().(*interceptorChain)
	if c.producer = p; c.report == nil {
		c.states, c.report = c.inline[:0], c.reportOutcome
	}
	return c
}

// interceptorBytes is what a record is charged in the buffer for each interceptor that waits for its outcome: the chain, and a
// small state.
const interceptorBytes = 128

// interceptorState has the index of an interceptor whose Before has run, and the state that Before returned.
type interceptorState struct {
	index int
	state any
}

// runBefore runs Before of the interceptors in order, starting with next, which wants the record, until one returns an
// error. It changes r, also then, and returns the key and the value that the interceptors have left.
func (c *interceptorChain) runBefore(ctx context.Context, next int, r *Record, key, value any) (_, _ any, err error) {
	p, all := c.producer, c.producer.settings.Interceptors
	out := outgoingRecords.Get().(*Outgoing)
	*out = Outgoing{
		Topic: r.Topic, Partition: r.Partition, Timestamp: r.Timestamp, Headers: r.Headers, Tag: r.Tag, Opaque: r.Opaque,
		Key: key, Value: value,
	}
	for next < len(all) && err == nil {
		var state any
		if state, err = p.callInterceptorBefore(ctx, all[next], out); err != nil {
			err = interceptorError(next, all[next], err)
			break
		}
		c.states, c.hasState = append(c.states, interceptorState{next, state}), c.hasState || state != nil
		next, out.Headers, err = p.nextInterceptor(ctx, next+1, out.Headers)
	}
	*r = Record{Topic: out.Topic, Partition: out.Partition, Timestamp: out.Timestamp, Headers: out.Headers, Tag: out.Tag, Opaque: out.Opaque}
	key, value = out.Key, out.Value
	if !c.hasState {
		*out = Outgoing{}
		outgoingRecords.Put(out)
	}
	return key, value, err
}

// interceptKeyValue is runBefore for a key and a value of known types. It fails if an interceptor changed a type.
func interceptKeyValue[K, V any](ctx context.Context, c *interceptorChain, next int, r *Record, key *K, value *V, tombstone bool) error {
	var given any
	if !tombstone {
		given = *value
	}
	k, v, err := c.runBefore(ctx, next, r, *key, given)
	if err == nil {
		err = assignWithTypeCheck(key, k, "key")
	}
	if err == nil {
		err = assignWithTypeCheck(value, v, "value")
	}
	return err
}

// nextInterceptor returns the index of the first interceptor, from next on, that wants the record, or the number of
// interceptors if none does. It also returns the headers as changed by the interceptors that it asked before.
func (p *Producer) nextInterceptor(ctx context.Context, next int, headers []Header) (int, []Header, error) {
	for ; next < len(p.settings.Interceptors); next++ {
		selective, ok := p.settings.Interceptors[next].(SelectiveInterceptor)
		if !ok {
			break
		}
		left, wanted, err := p.callInterceptorSelect(ctx, selective, headers)
		if err != nil {
			return next, headers, interceptorError(next, selective, err)
		}
		if wanted {
			break
		}
		headers = left
	}
	return next, headers, nil
}

func interceptorError(index int, i Interceptor, err error) error {
	return fmt.Errorf("interceptor %d (%T): %w", index, i, err)
}

// callInterceptorSelect calls Select of one interceptor. A panic becomes the error of the record.
func (p *Producer) callInterceptorSelect(
	ctx context.Context, i SelectiveInterceptor, headers []Header,
) (left []Header, wanted bool, err error) {
	defer p.recoverAsError("SelectiveInterceptor.Select", &err)
	left, wanted = i.Select(ctx, headers)
	return left, wanted, nil
}

// callInterceptorBefore calls Before of one interceptor. A panic becomes the error of the record.
func (p *Producer) callInterceptorBefore(ctx context.Context, i Interceptor, out *Outgoing) (state any, err error) {
	defer p.recoverAsError("Interceptor.Before", &err)
	return i.Before(ctx, out)
}

// runAfter runs After of the interceptors whose Before has run.
func (c *interceptorChain) runAfter(ack Ack, err error) {
	c.producer.runAfter(len(c.states), c.states, ack, err)
}

// runAfter runs After for the first n states in reverse order, or without states for the first n interceptors. If one ends the
// goroutine, the deferred function calls the remaining ones.
func (p *Producer) runAfter(n int, states []interceptorState, ack Ack, err error) {
	defer func() {
		if n > 0 {
			p.runAfter(n, states, ack, err)
		}
	}()
	for n > 0 {
		n--
		last := interceptorState{index: n}
		if states != nil {
			last = states[n]
		}
		p.callWithRecover("Interceptor.After", func() { p.settings.Interceptors[last.index].After(last.state, ack, err) })
	}
}

// runInterceptors passes a record through the interceptors. It is for the methods of Producer, whose keys and values are
// bytes.
func (p *Producer) runInterceptors(
	ctx context.Context, r *Record, callback func(Ack, error), opts *accumulator.AppendOptions,
) (Delivery, error) {
	next, headers, err := p.nextInterceptor(ctx, 0, r.Headers)
	if r.Headers = headers; err != nil {
		return Delivery{}, p.rejectRecord(r, opts, WhereInterceptor, err)
	}
	if next == len(p.settings.Interceptors) {
		return p.enqueue(ctx, r, callback, opts)
	}
	return p.enqueueIntercepted(ctx, r, callback, opts, func(c *interceptorChain) (string, error) {
		return WhereInterceptor, interceptKeyValue(ctx, c, next, r, &r.Key, &r.Value, false)
	})
}

// enqueueIntercepted enqueues the record that prepare has passed through a chain, or rejects it. In both cases the interceptors get
// the outcome, also if a function of the application ends the goroutine.
func (p *Producer) enqueueIntercepted(
	ctx context.Context, r *Record, callback func(Ack, error), opts *accumulator.AppendOptions,
	prepare func(*interceptorChain) (stage string, err error),
) (d Delivery, err error) {
	c, returned := p.newInterceptorChain(), false
	defer func() {
		if !returned {
			err = p.rejectRecord(r, opts, WhereInterceptor, errGoexit)
		}
		if err != nil {
			c.runAfter(Ack{Topic: r.Topic, Partition: -1, Offset: -1, Tag: r.Tag, Opaque: r.Opaque}, err)
		}
	}()
	stage, err := prepare(c)
	switch {
	case err != nil:
		err = p.rejectRecord(r, opts, stage, err)
	case !c.hasState && len(c.states) == len(p.settings.Interceptors) && p.journal == nil:
		opts.Callback = statelessCallback(callback)
		if d, err = p.enqueue(ctx, r, nil, opts); err == nil {
			c.release()
		}
	default:
		opts.KeptBytes = int32(len(c.states)) * interceptorBytes
		d, err = p.enqueue(ctx, r, c.wrapCallback(callback), opts)
	}
	returned = true
	return d, err
}

// wrapCallback returns a callback that reports the outcome to the interceptors and then calls the record's own callback,
// which may be nil. Once a record was accepted with it, the chain belongs to that callback.
func (c *interceptorChain) wrapCallback(callback func(Ack, error)) func(Ack, error) {
	if len(c.states) == 0 {
		return callback
	}
	c.callback = callback
	return c.report
}

func (c *interceptorChain) reportOutcome(ack Ack, err error) {
	c.producer.reportIntercepted(len(c.states), c.states, c.callback, ack, err)
	c.release()
}

// reportIntercepted calls runAfter, and then the record's own callback, which may be nil.
func (p *Producer) reportIntercepted(n int, states []interceptorState, callback func(Ack, error), ack Ack, err error) {
	if callback != nil {
		defer callback(ack, err) // deferred, so that it is called even if an interceptor ends the goroutine
	}
	p.runAfter(n, states, ack, err)
}

func (c *interceptorChain) release() {
	clear(c.states)
	clear(c.inline[:])
	c.producer, c.states, c.hasState, c.callback = nil, c.states[:0], false, nil
	interceptorChains.Put(c)
}

// statelessCallback is the callback, possibly nil, of a record for which all interceptors have returned a nil state. Such a record
// needs no chain until its outcome, which would cost more than the rest of its way.
type statelessCallback func(Ack, error)

// callbackOf returns the function to call for the AppendOptions.Callback of a record, or nil.
func (p *Producer) callbackOf(stored any) func(Ack, error) {
	if own, ok := stored.(statelessCallback); ok {
		return func(ack Ack, err error) { p.reportIntercepted(len(p.settings.Interceptors), nil, own, ack, err) }
	}
	callback, _ := stored.(func(Ack, error))
	return callback
}

func assignWithTypeCheck[T any](dst *T, value any, what string) error {
	v, ok := value.(T)
	if !ok && value != nil {
		return fmt.Errorf("%w: an interceptor changed the type of the %s to %T from %T; the type must not change", ErrInvalidRecord, what, value, *dst)
	}
	*dst = v
	return nil
}
