package omnibus

import (
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
)

// Watch attaches a trace to a running producer, in addition to Config.Trace, until stop is called. Calls that have
// begun may still finish after stop has returned. Without a trace, this feature costs nothing.
func (p *Producer) Watch(t *Trace) (stop func()) { return p.traces.attach(t) }

// traces are the traces that are attached to a producer.
type traces struct {
	attaching sync.Mutex
	attached  atomic.Pointer[[]*Trace] // replaced as a whole, so that the send loop can read it without a lock
}

// all returns the attached traces. The slice must not be modified.
func (t *traces) all() []*Trace {
	if list := t.attached.Load(); list != nil {
		return *list
	}
	return nil
}

func (t *traces) attach(trace *Trace) (detach func()) {
	if trace == nil {
		return func() {}
	}
	own := new(*trace) // a copy, so that a trace that was attached twice can be detached once
	t.replace(func(list []*Trace) []*Trace { return append(list, own) })
	return func() {
		t.replace(func(list []*Trace) []*Trace {
			return slices.DeleteFunc(list, func(other *Trace) bool { return other == own })
		})
	}
}

func (t *traces) replace(change func([]*Trace) []*Trace) {
	t.attaching.Lock()
	defer t.attaching.Unlock()
	t.attached.Store(new(change(slices.Clone(t.all()))))
}

// tell calls one function of each trace that has it. of returns this function of a trace, name is used in error
// messages, and about creates the argument, only if a trace has the function. tell must be called on the send loop.
func tell[T any](p *Producer, name string, of func(*Trace) func(T), about func() T) {
	list := p.traces.all()
	if len(list) == 0 {
		p.tracing.clear()
		return
	}
	tellBy(p, p.tracing.run, name, list, of, about)
}

// tellBy is like tell, but for any goroutine. by runs the calls to the traces' functions: it is aside or coroutine.run.
func tellBy[T any](p *Producer, by func(func()), name string, list []*Trace, of func(*Trace) func(T), about func() T) {
	if !slices.ContainsFunc(list, func(t *Trace) bool { return of(t) != nil }) {
		return
	}
	told, next := about(), 0
	tellRest := func() {
		for next < len(list) {
			f := of(list[next])
			next++
			if f != nil {
				tellOne(p, name, f, told)
			}
		}
	}
	for next < len(list) { // usually once; again after a function has ended its goroutine
		by(tellRest)
	}
}

// tellOne calls f and recovers from a panic, like guard, but does not allocate a closure.
func tellOne[T any](p *Producer, name string, f func(T), told T) {
	defer func() {
		if v := recover(); v != nil {
			p.panicked(fmt.Sprintf("Trace.%s: %v", name, v), debug.Stack())
		}
	}()
	f(told)
}
