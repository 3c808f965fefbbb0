package observe

import (
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/livepage"
	"github.com/omnibus-kafka/omnibus/metrics"
)

const (
	metricsPath = "/metrics"
	// closeTimeout is how long Close waits for a running scrape.
	closeTimeout = 300 * time.Millisecond
	// These limit the size and time of a request's header, and the number of concurrent scrapes.
	readHeaderTimeout = 5 * time.Second
	headerBytesMax    = 16 << 10
	scrapesMax        = 8
)

// Server serves the addresses of Flags.
type Server struct {
	registry *prometheus.Registry
	health   atomic.Pointer[http.Handler]
	servers  []*http.Server
	running  sync.WaitGroup
	end      context.CancelFunc // cancels all requests
	measured atomic.Pointer[omnibus.Producer]
	current  atomic.Pointer[func() *omnibus.Producer] // of the live page

	counted struct {
		sync.Mutex
		producer             *omnibus.Producer
		prometheus.Collector // of producer; it knows which topics have series
	}
}

// serve starts serving on both listeners. They may be the same, or nil. host is the user's name for the host of the live
// page, or "".
func serve(forMetrics, forLive net.Listener, host string, page livepage.Config) *Server {
	s := &Server{registry: prometheus.NewRegistry()}
	s.registry.MustRegister(producerCollector{s}, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	ctx, end := context.WithCancel(context.Background())
	s.end = end
	page.Producer = s.producer
	if forLive != nil {
		page.Hosts = allowedHosts(forLive.Addr())
		if host != "" {
			page.Hosts = append(page.Hosts, host)
		}
	}
	metricsPages, livePages := http.NewServeMux(), http.NewServeMux()
	if forMetrics == forLive {
		livePages = metricsPages
	} else {
		metricsPages.Handle("/{$}", http.RedirectHandler(metricsPath, http.StatusFound))
	}
	options := promhttp.HandlerOpts{MaxRequestsInFlight: scrapesMax, DisableCompression: true} // as metrics.Handler
	metricsPages.Handle(metricsPath, promhttp.HandlerFor(s.registry, options))
	metricsPages.HandleFunc("GET /health", s.serveHealth)
	livePages.Handle("/", livepage.New(page))
	s.start(ctx, forMetrics, metricsPages)
	if forLive != forMetrics {
		s.start(ctx, forLive, livePages)
	}
	return s
}

// start serves the pages on a listener until ctx ends. It does nothing if the listener is nil.
func (s *Server) start(ctx context.Context, at net.Listener, pages http.Handler) {
	if at == nil {
		return
	}
	server := &http.Server{
		Handler: pages, ReadHeaderTimeout: readHeaderTimeout, MaxHeaderBytes: headerBytesMax,
		ErrorLog:    log.New(io.Discard, "", 0),
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
	s.servers = append(s.servers, server)
	s.running.Go(func() { server.Serve(at) })
}

// allowedHosts returns the host names under which a page at this address may be requested, in addition to the loopback's.
func allowedHosts(at net.Addr) (names []string) {
	tcp, ok := at.(*net.TCPAddr)
	if !ok || tcp.IP.IsLoopback() {
		return nil
	}
	if !tcp.IP.IsUnspecified() {
		return []string{tcp.IP.String()}
	}
	if name, err := os.Hostname(); err == nil {
		names = append(names, name)
	}
	addresses, _ := net.InterfaceAddrs()
	for _, each := range addresses {
		if network, ok := each.(*net.IPNet); ok {
			names = append(names, network.IP.String())
		}
	}
	return names
}

// SetProducer makes the pages show this producer.
func (s *Server) SetProducer(p *omnibus.Producer) {
	if s != nil {
		s.measured.Store(p)
	}
	s.SetLiveProducer(func() *omnibus.Producer { return p })
}

// SetLiveProducer makes the live page show the producer that current returns at each request. Nil means that there is none.
func (s *Server) SetLiveProducer(current func() *omnibus.Producer) {
	if s != nil {
		s.current.Store(&current)
	}
}

// Register adds further metrics.
func (s *Server) Register(c prometheus.Collector) {
	if s != nil {
		s.registry.MustRegister(c)
	}
}

// SetHealth sets the handler of /health at the address of --metrics. Until then, the status is 503.
func (s *Server) SetHealth(handler http.Handler) {
	if s != nil {
		s.health.Store(&handler)
	}
}

func (s *Server) serveHealth(w http.ResponseWriter, r *http.Request) {
	if handler := s.health.Load(); handler != nil {
		(*handler).ServeHTTP(w, r)
		return
	}
	http.Error(w, "The command is still starting, or has no /health.", http.StatusServiceUnavailable)
}

// Close ends all requests. It waits a moment for a running scrape.
func (s *Server) Close() {
	if s == nil {
		return
	}
	s.end()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	for _, server := range s.servers {
		if server.Shutdown(ctx) != nil {
			server.Close()
		}
	}
	s.running.Wait()
}

// producer returns the live page's producer, or nil.
func (s *Server) producer() *omnibus.Producer {
	if current := s.current.Load(); current != nil {
		return (*current)()
	}
	return nil
}

// producerCollector collects the metrics of the current producer.
type producerCollector struct{ *Server }

// Describe sends nothing, because there may be no producer yet.
func (producerCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c producerCollector) Collect(out chan<- prometheus.Metric) {
	p := c.measured.Load()
	if p == nil {
		return
	}
	c.counted.Lock()
	if c.counted.producer != p {
		c.counted.producer, c.counted.Collector = p, metrics.NewCollector(p)
	}
	collector := c.counted.Collector
	c.counted.Unlock()
	collector.Collect(out)
}
