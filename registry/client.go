package registry

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

const (
	backoffMin            = 100 * time.Millisecond // pause before all addresses are tried again
	backoffMax            = 2 * time.Second
	concurrentRequestsMax = 4        // number of concurrent requests, including those that wait to be retried
	responseBytesMax      = 16 << 20 // size of a response
	redirectsMax          = 10       // as in net/http
)

// Client sends requests to a schema registry and caches the responses. It is safe for concurrent use, and need not be closed.
//
// Its errors match ErrNotFound, ErrRefused or ErrUnreachable. A call returns at the latest when the caller's context ends.
type Client struct {
	config    Config
	servers   []*sr.Client
	semaphore chan struct{} // has an element for each request under way
	preferred atomic.Int32  // index of the server that responded last
	readCache schemaCache

	mu       sync.Mutex
	cache    map[string]*cacheEntry
	lastErr  error     // the error of the last request, or nil if it got a response
	failures int       // number of failures since the last response
	retryAt  time.Time // no request is sent before then
}

// New returns a client. It does not connect to the registry yet.
func New(config Config) (*Client, error) {
	servers, err := config.validate()
	if err != nil {
		return nil, err
	}
	c := &Client{config: config, semaphore: make(chan struct{}, concurrentRequestsMax), cache: make(map[string]*cacheEntry)}
	// Every address is tried within the timeout of one lookup.
	turn := config.Timeout / time.Duration(len(servers)+1)
	own := make(map[string]bool)
	for _, s := range servers {
		own[s.host] = true
	}
	transport := limitedTransport{config.transport(), config.Header, own}
	for _, s := range servers {
		requests := &http.Client{Transport: transport, Timeout: turn}
		if s.secure && config.sendsSecrets(s) {
			requests.CheckRedirect = requireTLS
		}
		with := []sr.ClientOpt{sr.HTTPClient(requests), sr.URLs(s.url), sr.UserAgent("omnibus")}
		if s.username != "" {
			with = append(with, sr.BasicAuth(s.username, s.password))
		}
		if config.Token != "" {
			with = append(with, sr.BearerToken(config.Token))
		}
		server, err := sr.NewClient(with...)
		if err != nil {
			return nil, fmt.Errorf("registry: %w", err)
		}
		c.servers = append(c.servers, server)
	}
	return c, nil
}

// requireTLS is an http.Client's CheckRedirect. net/http would send the credentials to the same host without TLS.
func requireTLS(next *http.Request, earlier []*http.Request) error {
	if next.URL.Scheme != "https" {
		return errors.New("the registry redirects to an address without TLS, which would reveal the credentials")
	}
	if len(earlier) >= redirectsMax {
		return fmt.Errorf("stopped after %d redirects", redirectsMax)
	}
	return nil
}

// transport returns Config.Transport, or the default transport of net/http, which a program may have replaced.
func (c *Config) transport() http.RoundTripper {
	if c.Transport != nil {
		return c.Transport
	}
	if c.TLS == nil {
		return http.DefaultTransport
	}
	standard, ok := http.DefaultTransport.(*http.Transport)
	if !ok {
		return &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: c.TLS}
	}
	standard = standard.Clone()
	standard.TLSClientConfig = c.TLS
	return standard
}

// limitedTransport bounds the size of responses, and sends the configured header only to the registry's own hosts.
type limitedTransport struct {
	http.RoundTripper
	header http.Header
	hosts  map[string]bool // the hosts in Config.URLs; a redirect may lead to another host
}

func (l limitedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if len(l.header) > 0 && l.hosts[request.URL.Hostname()] {
		request = request.Clone(request.Context())
		maps.Copy(request.Header, l.header)
	}
	response, err := l.RoundTripper.RoundTrip(request)
	if err == nil {
		response.Body = struct {
			io.Reader
			io.Closer
		}{&limitedReader{response.Body, responseBytesMax}, response.Body}
	}
	return response, err
}

// limitedReader is like io.LimitedReader, but returns an error at the limit.
type limitedReader struct {
	from      io.Reader
	remaining int
}

func (b *limitedReader) Read(p []byte) (int, error) {
	if b.remaining <= 0 {
		return 0, fmt.Errorf("its response is larger than %d MB", responseBytesMax>>20)
	}
	n, err := b.from.Read(p[:min(len(p), b.remaining)])
	b.remaining -= n
	return n, err
}

// doWithRetry sends a request to each address in turn, and retries after a pause until there is a response.
func (c *Client) doWithRetry(ctx context.Context, method, path string, in, out any) error {
	select {
	case c.semaphore <- struct{}{}:
		defer func() { <-c.semaphore }()
	case <-ctx.Done():
		return c.unreachableError(ctx.Err())
	}
	for {
		if err := c.waitBackoff(ctx); err != nil {
			return c.unreachableError(err)
		}
		response, err := c.tryServers(ctx, method, path, in, out)
		if response || err == nil {
			return err
		}
		if ctx.Err() != nil {
			return c.unreachableError(err)
		}
	}
}

// waitBackoff waits until the registry may be asked again after a failure. The pause grows with each failure, and applies to all
// lookups.
func (c *Client) waitBackoff(ctx context.Context) error {
	c.mu.Lock()
	wait := time.Until(c.retryAt)
	c.mu.Unlock()
	if wait <= 0 {
		return nil
	}
	over := time.NewTimer(wait)
	defer over.Stop()
	select {
	case <-over.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// recordResult records whether a request got a response.
func (c *Client) recordResult(failure error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if failure == nil {
		c.lastErr, c.failures = nil, 0
		return
	}
	c.lastErr = failure
	if now := time.Now(); !now.Before(c.retryAt) { // otherwise another lookup failed at the same time
		c.retryAt = now.Add(min(backoffMin<<c.failures, backoffMax))
		c.failures = min(c.failures+1, 10)
	}
}

// tryServers asks one server after another, beginning with the one that responded last.
func (c *Client) tryServers(ctx context.Context, method, path string, in, out any) (final bool, err error) {
	first, untrusted := int(c.preferred.Load()), 0
	for i := range c.servers {
		at := (first + i) % len(c.servers)
		err = c.servers[at].Do(ctx, method, path, in, out)
		said := classifyResponseError(err)
		if err == nil || said != nil {
			c.preferred.Store(int32(at))
			c.recordResult(nil)
			return true, said
		}
		err = trimRequestError(err)
		if ctx.Err() != nil {
			break
		}
		if wrong := new(tls.CertificateVerificationError); errors.As(err, &wrong) {
			untrusted++
		}
	}
	if untrusted == len(c.servers) { // a retry would not help
		return true, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	c.recordResult(err)
	return false, err
}

// trimRequestError removes from a request's error the parts that net/http and franz-go repeat.
func trimRequestError(err error) error {
	if request := new(url.Error); errors.As(err, &request) {
		return fmt.Errorf("%s: %w", request.URL, request.Err)
	}
	return err
}

// unreachableError returns the error for a lookup without a response. It has the last failure if there is one, which is more
// helpful than why.
func (c *Client) unreachableError(why error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lastErr != nil {
		why = c.lastErr
	}
	if why == nil {
		return ErrUnreachable
	}
	return fmt.Errorf("%w: %w", ErrUnreachable, why)
}

// canceledError returns the error for a caller whose context ended.
func (c *Client) canceledError(what string, cause error) error {
	return fmt.Errorf("%s: %w: %w", displayKey(what), cause, c.unreachableError(nil))
}

// apiSchema is a schema in the JSON form of the registry's API.
type apiSchema struct {
	Subject    string          `json:"subject,omitempty"`
	Version    int             `json:"version,omitempty"`
	ID         int             `json:"id,omitempty"`
	GUID       string          `json:"guid,omitempty"`
	Schema     string          `json:"schema,omitempty"`
	SchemaType Type            `json:"schemaType,omitempty"`
	References []apiReference  `json:"references,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	RuleSet    json.RawMessage `json:"ruleSet,omitempty"`
}

type apiReference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// subjectPath returns the API path of a subject.
func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }
