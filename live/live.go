// Package live shows a running producer on a web page: which records wait for what, which requests are under way to which
// broker, why batches are sent, and where the time is spent. Mount Handler like net/http/pprof:
//
//	http.Handle("/debug/omnibus/", live.Handler(producer))
//
// Without viewers, nothing runs. The page never contains keys, values, headers or credentials.
package live

import (
	"net/http"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/livepage"
)

// Option configures the handler that [Handler] returns.
type Option func(*handler)

// handler is the configuration of a handler.
type handler struct{ livepage.Config }

// Hosts allows requests for host names other than those of the loopback interface. names are the names by which users reach the
// application, without a port. Other names are rejected, so that no web site can read the page by making its own name resolve to
// this address.
func Hosts(names ...string) Option {
	return func(h *handler) { h.Hosts = append(h.Hosts, names...) }
}

// RewriteErrors passes the text of each error through rewrite before the page shows it. An application can thereby name its own
// settings in place of the fields of Config.
func RewriteErrors(rewrite func(text string) string) Option {
	return func(h *handler) { h.Rewrite = rewrite }
}

// Handler returns a handler that serves the live page of a producer. Mount it like pprof, at a path that ends with a slash. The
// page is read-only. It shows the names of topics and brokers to everyone who can reach it, so serve it on an address that only
// you can reach.
func Handler(p *omnibus.Producer, options ...Option) http.Handler {
	var h handler
	h.Producer = func() *omnibus.Producer { return p }
	for _, option := range options {
		option(&h)
	}
	return livepage.New(h.Config)
}
