package livepage

import (
	"embed"
	"encoding/json"
	"net/http"
	"path"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

//go:embed page/*.html page/*.css page/*.js page/*.svg
var pages embed.FS

// Config defines a page.
type Config struct {
	// Producer returns the producer of the moment, or nil if there is none.
	Producer func() *omnibus.Producer
	// Report returns the health of a service. If it is nil, the page watches the producer's health itself.
	Report func() health.Report
	// Hosts are the host names that are served beside those of the loopback interface.
	Hosts []string
	// Rewrite, if not nil, is applied to the text of each error.
	Rewrite func(text string) string
}

type handler struct {
	Config

	mu      sync.Mutex
	current *producerPage // nil before the first producer
}

// producerPage has the responses about one producer.
type producerPage struct {
	observer      *stateObserver // of state
	state, advice *responseCache
}

// New returns the handler of a page.
func New(c Config) http.Handler {
	if c.Rewrite == nil {
		c.Rewrite = func(text string) string { return text }
	}
	return &handler{Config: c}
}

// page returns the responses about the current producer, or nil if there is none.
func (h *handler) page() *producerPage {
	p := h.Producer()
	if p == nil {
		return nil
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if h.current == nil || h.current.observer.producer != p {
		observer := newStateObserver(p, &h.Config)
		state := newResponseCache(observer, pollInterval, stateIdleTimeout) // rates need two readings
		h.current = &producerPage{observer: observer, state: state, advice: newAdviceCache(p)}
	}
	return h.current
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
	case "state", "partitions", "advice":
		if page := h.page(); page != nil {
			page.serve(w, r, name)
		} else {
			h.serveWithoutProducer(w, name)
		}
	default:
		serveFile(w, name)
	}
}

func (p *producerPage) serve(w http.ResponseWriter, r *http.Request, name string) {
	switch name {
	case "state":
		serveJSON(w, r, p.state, nil)
	case "partitions":
		serveJSON(w, r, p.state, func() any { return p.observer.monitor.findPartitions(r.URL.Query().Get("find")) })
	case "advice":
		serveJSON(w, r, p.advice, nil)
	}
}

func (h *handler) serveWithoutProducer(w http.ResponseWriter, name string) {
	if name != "state" {
		http.Error(w, "Nothing has been sent yet, or another relay is active.", http.StatusServiceUnavailable)
		return
	}

	report := health.Report{Summary: health.Summary{Status: health.OK}}
	if h.Report != nil {
		report = h.Report()
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(stateWithoutProducer(report))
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
