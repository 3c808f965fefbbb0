package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Requester is a connection to a broker that is ready for requests: it is authenticated and knows the broker's versions.
type Requester interface {
	// Do sends a request in the highest version that both sides support, and waits for its response until ctx ends. It is safe
	// for concurrent use. After an error the connection cannot be used any more, unless ctx ended or the error is
	// broker.ErrUnsupported.
	Do(ctx context.Context, request kmsg.Request) (kmsg.Response, error)
	// SupportsAPI reports whether the broker knows a request. It does not block.
	SupportsAPI(key kmsg.Key) bool
	// Close closes the connection and does not wait. Requests in flight fail with the reason.
	Close(reason error)
}

// Connect opens a connection to host:port. Its errors name the phase that failed: dns, tcp, tls, sasl or api. It tries all
// addresses of the host and has its own timeout. dialing tracks its progress.
type Connect func(ctx context.Context, address string, dialing *broker.DialState) (Requester, error)

// ClientConfig is the configuration of a Client. Durations have no defaults.
type ClientConfig struct {
	// Bootstrap are the host:port addresses for the first requests.
	Bootstrap []string
	// Discover, if set, returns addresses to try beside Bootstrap. It must not block.
	Discover func() []string
	// Connect opens a connection.
	Connect Connect
	// Resolve, if set, is called for each bootstrap address before it is used, and returns the addresses to use instead, such as
	// the canonical names behind an alias (client.dns.lookup=resolve_canonical_bootstrap_servers_only). Ordinary names do not
	// need it, because Connect tries all of their addresses.
	Resolve func(ctx context.Context, address string) ([]string, error)
	// RequestTimeout limits the wait for a response (request.timeout.ms).
	RequestTimeout time.Duration
	// Reconnect is the backoff before a failed address is dialed again (reconnect.backoff.ms, reconnect.backoff.max.ms).
	Reconnect broker.Backoff
	// KeepBrokers disables the return to the bootstrap list (metadata.recovery.strategy=none). Once brokers are known, only these
	// are asked.
	KeepBrokers bool
	// Random is used for the jitter of backoffs and for the order of brokers.
	Random *broker.Random
	// Logger logs returns to the bootstrap list. nil means no logging.
	Logger *slog.Logger
}

// Client sends control requests to any broker or to a certain one, over connections that carry no records. These are requests for
// metadata, for the producer id, and about batches whose response was lost. It knows addresses, not topics: the Manager sets the
// brokers' addresses ([Client.SetBrokers]). Requests must be safe to repeat, because a request is sent again if its connection
// turns out to be dead. Methods are safe for concurrent use. The Client starts no goroutine; dialing happens on the caller's.
//
// For each request, the brokers are tried in this order, each at most once: connected ones, the others at random, and those that
// failed lately. If all have failed, the bootstrap addresses are tried, and then the former brokers once more, in case the
// bootstrap list is outdated.
//
// Invariants:
//
//  1. Every wait ends with the caller's context. A context that ends never counts as a failure of a broker.
//  2. An address that failed is dialed again only after a backoff (reconnect.backoff.ms), whatever the request is.
//  3. One dead or suspended broker delays a request by a few seconds, not by a whole timeout, as long as there are others to try.
//     Dialing and requests have shorter timeouts then.
//  4. A connection with requests in flight is closed only by Close or because it turned out to be dead. A connection that is
//     merely not wanted any more is closed when its last request is done.
//
// Rejected: always using the bootstrap connection. Behind a load balancer or a host that was removed from the cluster, it may go
// on responding with an outdated snapshot.
type Client struct {
	config       ClientConfig
	rebootstraps atomic.Uint64

	mu struct {
		sync.Mutex
		conns map[string]*controlConn
		// known are the addresses of the brokers in the last response, by id. It is empty before the first response and after a
		// rebootstrap.
		known map[int32]string
		// former are the addresses of brokers that could not be reached when they were dropped.
		former []string
		closed bool
		// toClose has functions that close connections which were given up under the lock. unlockAndCloseConns calls them without the lock,
		// because closing may block.
		toClose []func()
	}
}

// NewClient returns a Client. It does not dial.
func NewClient(config ClientConfig) *Client {
	config.Logger = cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	c := &Client{config: config}
	c.mu.conns = make(map[string]*controlConn)
	return c
}

// unlockAndCloseConns releases mu and closes the connections that were given up.
func (c *Client) unlockAndCloseConns() {
	ended := c.mu.toClose
	c.mu.toClose = nil
	c.mu.Unlock()
	for _, hangUp := range ended {
		hangUp()
	}
}

// Request sends a request to any broker. It returns when a broker has responded, when each known address has failed once (with an
// *UnreachableError), or when ctx ends.
func (c *Client) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	response, _, err := c.RequestAny(ctx, request)
	return response, err
}

// RequestTo sends a request to one broker, after the backoff of its last failure. It returns when ctx ends at the latest.
func (c *Client) RequestTo(ctx context.Context, brokerID int32, request kmsg.Request) (kmsg.Response, error) {
	c.mu.Lock()
	address, ok := c.mu.known[brokerID]
	c.mu.Unlock()
	if !ok {
		return nil, fmt.Errorf("unknown broker %d: %w", brokerID, ErrUnknownBroker)
	}
	response, err := c.tryAddress(ctx, address, request, true)
	if err != nil {
		return nil, fmt.Errorf("broker %d at %s: %w", brokerID, address, err)
	}
	return response, nil
}

// AddressSupporting returns the address of a connected broker that knows a request, or "". It does not dial.
func (c *Client) AddressSupporting(key kmsg.Key) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	for address, l := range c.mu.conns {
		if l.conn != nil && l.conn.SupportsAPI(key) {
			return address
		}
	}
	return ""
}

// Close closes all connections. Requests in flight and later ones fail with ErrClientClosed.
func (c *Client) Close() {
	c.mu.Lock()
	defer c.unlockAndCloseConns()
	c.mu.closed = true
	for _, l := range c.mu.conns {
		c.disconnectLocked(l, nil)
	}
}

// CloseConn closes the connection to an address, if there is one, because another connection to it was dead. Its requests are sent
// again.
func (c *Client) CloseConn(address string) {
	c.mu.Lock()
	defer c.unlockAndCloseConns()
	if l := c.mu.conns[address]; l != nil {
		c.disconnectLocked(l, broker.ErrDeadConn)
	}
}

// RequestAny is Request, but also returns the address that responded.
func (c *Client) RequestAny(ctx context.Context, request kmsg.Request) (kmsg.Response, string, error) {
	failed := &UnreachableError{}
	tried := make(map[string]bool)
	for {
		addresses, known := c.candidateAddresses(ctx, failed)
		order := c.sortAddresses(addresses, tried)
		for i, address := range order {
			tried[address] = true
			response, err := c.tryAddress(ctx, address, request, i == len(order)-1)
			if err == nil || errors.Is(err, ErrClientClosed) {
				return response, address, err
			}
			failed.Attempts = append(failed.Attempts, FailedAttempt{Address: address, Err: err})
			if ctx.Err() != nil {
				break
			}
		}
		switch {
		case ctx.Err() != nil || !known || c.config.KeepBrokers:
			return nil, "", failed
		case errors.Is(failed, kerr.RebootstrapRequired):
			c.Rebootstrap("a broker requested it")
		default:
			c.forgetBrokers(fmt.Sprintf("none of %d known brokers can be reached", len(addresses)), addresses)
		}
	}
}

// candidateAddresses returns the addresses to try, and whether they are those of known brokers. Names that cannot be resolved are added
// to failed.
func (c *Client) candidateAddresses(ctx context.Context, failed *UnreachableError) (addresses []string, known bool) {
	c.mu.Lock()
	addresses = slices.Collect(maps.Values(c.mu.known))
	former := c.mu.former
	c.mu.Unlock()
	if len(addresses) > 0 {
		return addresses, true
	}
	if c.config.Discover != nil {
		former = slices.Concat(former, c.config.Discover())
	}
	if c.config.Resolve == nil {
		return slices.Concat(c.config.Bootstrap, former), false
	}
	for _, name := range c.config.Bootstrap {
		resolved, err := c.config.Resolve(ctx, name)
		if err != nil {
			failed.Attempts = append(failed.Attempts, FailedAttempt{Address: name, Err: err})
		}
		addresses = append(addresses, resolved...)
	}
	return append(addresses, former...), false
}

// sortAddresses removes duplicates and addresses that were tried already, and sorts the others by how soon they are likely to respond.
func (c *Client) sortAddresses(addresses []string, tried map[string]bool) []string {
	addresses = slices.DeleteFunc(slices.Sorted(slices.Values(addresses)), func(a string) bool { return tried[a] })
	addresses = slices.Compact(addresses)
	c.config.Random.Shuffle(len(addresses), func(i, j int) { addresses[i], addresses[j] = addresses[j], addresses[i] })
	c.mu.Lock()
	defer c.mu.Unlock()
	never := new(controlConn) // for addresses that have not been used yet
	slices.SortStableFunc(addresses, func(a, b string) int {
		one, other := cmp.Or(c.mu.conns[a], never), cmp.Or(c.mu.conns[b], never)
		return cmp.Or(cmp.Compare(one.loadRankLocked(), other.loadRankLocked()), one.retryAt.Compare(other.retryAt))
	})
	return addresses
}

// SetBrokers sets the known brokers, as addresses by id. The map must not change afterwards. Connections to other addresses are
// closed when they are idle, because the request for the producer id may be in flight on the first connection.
func (c *Client) SetBrokers(brokers map[int32]string) {
	c.mu.Lock()
	defer c.unlockAndCloseConns()
	if maps.Equal(brokers, c.mu.known) {
		return
	}
	c.mu.known, c.mu.former = brokers, nil
	live := make(map[string]bool, len(brokers))
	for _, address := range brokers {
		live[address] = true
	}
	for address, l := range c.mu.conns {
		if !live[address] {
			c.removeConnLocked(l)
		}
	}
}

// Rebootstrap drops the known brokers, so that the next request starts from the bootstrap list over new connections. Requests in
// flight are not affected. Rebootstrap does nothing if no brokers are known or ClientConfig.KeepBrokers is set.
func (c *Client) Rebootstrap(reason string) { c.forgetBrokers(reason, nil) }

// forgetBrokers is Rebootstrap, except that it leaves connections alone if there are former brokers to try once more. It logs the 1st,
// 2nd, 4th, 8th time and so on, because if brokers advertise unreachable addresses, every refresh leads back to the bootstrap
// list.
func (c *Client) forgetBrokers(reason string, former []string) {
	c.mu.Lock()
	if len(c.mu.known) == 0 || c.config.KeepBrokers {
		c.mu.Unlock()
		return
	}
	c.mu.known, c.mu.former = nil, former
	if former == nil {
		for _, l := range c.mu.conns {
			c.removeConnLocked(l)
		}
	}
	c.unlockAndCloseConns()
	if n := c.rebootstraps.Add(1); n&(n-1) == 0 {
		c.config.Logger.Warn("falling back to the bootstrap brokers", "reason", reason, "bootstrap", c.config.Bootstrap, "times", n)
	}
}

// DelayReason returns the reason why requests get no response now, before they have failed: the state of a dial, how long a broker
// has not responded, and the last failure of other addresses. It is an *UnreachableError, or nil if nothing is in progress and
// nothing has failed.
func (c *Client) DelayReason() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	lastErr := &UnreachableError{}
	for _, address := range slices.Sorted(maps.Keys(c.mu.conns)) {
		if err := c.mu.conns[address].lastErrorLocked(); err != nil {
			lastErr.Attempts = append(lastErr.Attempts, FailedAttempt{Address: address, Err: err})
		}
	}
	if len(lastErr.Attempts) == 0 {
		return nil
	}
	return lastErr
}

// RebootstrapCount returns the number of returns to the bootstrap list.
func (c *Client) RebootstrapCount() uint64 { return c.rebootstraps.Load() }
