package sqloutbox

import (
	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// relayTracer is the interceptor of package telemetry. This package does not import that one, so that programs without
// OpenTelemetry do not link it.
type relayTracer interface {
	// TraceRelay returns the callback for a row that is sent now, or nil.
	TraceRelay(r *omnibus.Outgoing) func(omnibus.Ack, error)
}

func findRelayTracer(interceptors []omnibus.Interceptor) relayTracer {
	for _, i := range interceptors {
		if tracer, ok := i.(relayTracer); ok {
			return tracer
		}
	}
	return nil
}

// Callback implements journal.ExternalQueue.
func (q *queue) Callback(r *journal.Record) any {
	if q.tracer == nil || len(r.Headers) == 0 {
		return nil
	}
	out := &omnibus.Outgoing{Topic: r.Topic, Key: r.Key, Value: r.Value, Headers: make([]omnibus.Header, len(r.Headers))}
	for i, h := range r.Headers {
		out.Headers[i] = omnibus.Header(h)
	}
	if callback := q.tracer.TraceRelay(out); callback != nil {
		return callback
	}
	return nil // not a nil function, which would be called
}
