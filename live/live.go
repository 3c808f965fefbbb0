package live

import (
	"embed"
	"net/http"
	"path"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

//go:embed page/*.html page/*.css page/*.js page/*.svg
var pages embed.FS

// Option configures the handler that [Handler] returns.
type Option func(*handler)

// Hosts allows requests for host names other than those of the loopback interface. names are the names by which users reach the
// application, without a port. Other names are rejected, so that no web site can read the page by making its own name resolve to
// this address.
func Hosts(names ...string) Option {
	return func(h *handler) { h.hosts = append(h.hosts, names...) }
}

// RewriteErrors passes the text of each error through rewrite before the page shows it. An application can thereby name its own
// settings in place of the fields of Config.
func RewriteErrors(rewrite func(text string) string) Option {
	return func(h *handler) { h.observer.rewrite = rewrite }
}

type handler struct {
	observer      *stateObserver // of state
	hosts         []string
	state, advice *responseCache
}

// Handler returns a handler that serves the live page of a producer. Mount it like pprof, at a path that ends with a slash. The
// page is read-only. It shows the names of topics and brokers to everyone who can reach it, so serve it on an address that only
// you can reach.
func Handler(p *omnibus.Producer, options ...Option) http.Handler {
	h := &handler{observer: newStateObserver(p), advice: newAdviceCache(p)}
	h.state = newResponseCache(h.observer, pollInterval, stateIdleTimeout) // rates need two readings
	for _, option := range options {
		option(h)
	}
	return h
}

// ServeHTTP selects the response by the last part of the path, so that the handler can be mounted anywhere.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	if status, why := h.checkRequest(r); why != "" {
		if status == http.StatusMethodNotAllowed {
			w.Header().Set("Allow", "GET, HEAD")
		}
		http.Error(w, why, status)
		return
	}
	switch _, name := path.Split(r.URL.Path); name {
	case "":
		serveFile(w, "index.html")
	case "state":
		serveJSON(w, r, h.state, nil)
	case "partitions":
		serveJSON(w, r, h.state, func() any { return h.observer.monitor.findPartitions(r.URL.Query().Get("find")) })
	case "advice":
		serveJSON(w, r, h.advice, nil)
	default:
		serveFile(w, name)
	}
}

func serveFile(w http.ResponseWriter, name string) {
	data, err := pages.ReadFile("page/" + name)
	if err != nil {
		http.Error(w, "page not found; mount the handler at a path that ends in a slash, such as /debug/omnibus/", http.StatusNotFound)
		return
	}
	// The system's table of MIME types may differ, and browsers do not run a module with another type.
	types := map[string]string{".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
	w.Header().Set("Content-Type", types[path.Ext(name)]+"; charset=utf-8")
	_, _ = w.Write(data)
}

func serveJSON(w http.ResponseWriter, r *http.Request, from *responseCache, derive func() any) {
	extendWriteDeadline(w, r, from.warmup)
	data, err := from.get(r.Context(), derive)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(data)
}

// extendWriteDeadline extends the server's WriteTimeout for a response by the time for which the producer is observed first.
func extendWriteDeadline(w http.ResponseWriter, r *http.Request, warmup time.Duration) {
	if server, ok := r.Context().Value(http.ServerContextKey).(*http.Server); ok && server.WriteTimeout > 0 {
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(server.WriteTimeout + warmup))
	}
}
