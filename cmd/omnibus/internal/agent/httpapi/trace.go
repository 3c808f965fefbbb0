package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

// The headers of W3C's Trace Context, as records have them.
const (
	traceparent = "traceparent"
	tracestate  = "tracestate"
)

// traceHeaders returns the trace context of a request as the headers of a record, or nil.
func traceHeaders(request http.Header) []omnibus.Header {
	parents := request["Traceparent"]
	if len(parents) != 1 || parents[0] == "" {
		return nil
	}
	headers := []omnibus.Header{{Key: traceparent, Value: []byte(parents[0])}}
	if state := strings.Join(request["Tracestate"], ","); state != "" {
		headers = append(headers, omnibus.Header{Key: tracestate, Value: []byte(state)})
	}
	return headers
}

// addTrace adds a trace context to each record that has none of its own.
func addTrace(w *intake.DecodeWorkspace, trace []omnibus.Header) {
	if trace == nil {
		return
	}
	for i := range w.Records {
		r, first := &w.Records[i], len(w.Headers)
		if len(r.Headers) == 0 {
			r.Headers = trace
		} else if !slices.ContainsFunc(r.Headers, func(h omnibus.Header) bool { return h.Key == traceparent }) {
			w.Headers = append(append(w.Headers, r.Headers...), trace...)
			r.Headers = w.Headers[first:]
		}
	}
}
