package broker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// Phase is a step of connecting to a broker.
type Phase string

// The phases, in the order in which Connect goes through them, with the failures that belong to them.
const (
	PhaseDNS  Phase = "dns"  // the name has no address
	PhaseTCP  Phase = "tcp"  // no address accepts a connection
	PhaseTLS  Phase = "tls"  // only one side uses TLS, or one side does not trust the other
	PhaseSASL Phase = "sasl" // the broker refused to authenticate this client, or did not respond
	PhaseAPI  Phase = "api"  // the peer is not a broker, or not a supported one
)

// ConnectError is the reason why Connect failed. No request was sent except those of the handshake.
type ConnectError struct {
	// Address is the broker's "host:port" as it was passed to Connect.
	Address string
	// Phase is the phase that failed.
	Phase Phase
	// Err is the cause. Its text includes advice if there is any.
	Err error
}

// Error returns the address, the phase and the cause.
func (e *ConnectError) Error() string {
	return fmt.Sprintf("connect to %s: %s: %v", e.Address, e.Phase, e.Err)
}

// Unwrap returns the cause.
func (e *ConnectError) Unwrap() error { return e.Err }

// Permanent reports whether the next attempt would fail in the same way until somebody changes something, for instance because
// the credentials are wrong.
func (e *ConnectError) Permanent() bool { return LoginRefused(e.Err) }

// LostError is the reason why an established connection ended before its requests were answered.
type LostError struct {
	// Address is the broker's "host:port" as it was passed to Connect.
	Address string
	// Request is the oldest unanswered request when the connection was lost, such as "Produce v9". It is empty if there was none.
	Request string
	// Waited is how long that request had been waiting.
	Waited time.Duration
	// Err is the cause: ErrRequestTimeout, ErrProtocol, or the socket's error.
	Err error
}

// Error returns the address, the waiting request and the cause.
func (e *LostError) Error() string {
	if e.Request == "" {
		return fmt.Sprintf("connection to %s lost: %v", e.Address, e.Err)
	}
	return fmt.Sprintf("connection to %s lost while %s waited for %s: %v",
		e.Address, e.Request, e.Waited.Round(time.Millisecond), e.Err)
}

// Unwrap returns the cause.
func (e *LostError) Unwrap() error { return e.Err }

// The reasons for which a connection ends, for errors.Is.
var (
	// ErrRequestTimeout is wrapped by a LostError if the deadline of a request has passed, so that its connection was closed.
	ErrRequestTimeout error = requestTimeout{}
	// ErrIdle ends a connection that was not used for Config.Idle. It is not a failure.
	ErrIdle = errors.New("idle connection closed")
	// ErrPeerClosed ends a connection that the broker closed while it had no request to answer. Brokers do that after
	// connections.max.idle.ms and when they shut down. It is not a failure.
	ErrPeerClosed = errors.New("broker closed the idle connection")
	// ErrUnheard is wrapped by a LostError if the broker closed the connection soon after requests with acks=0. That is its only
	// way to refuse them.
	ErrUnheard = errors.New("the broker closed the connection soon after requests with acks=0, which is how it refuses " +
		"them: their records may be lost; its log says why, and so does a record sent with acks=1")
	// ErrClosed ends a connection after Close(nil). It is not a failure.
	ErrClosed = errors.New("connection closed")
	// ErrUnsupported is the error of a request for which the broker and this client have no common version. The connection stays
	// open.
	ErrUnsupported = errors.New("request not supported by the broker")
)

// Peaceful reports whether a connection ended without a failure: it was idle, or its owner closed it.
func Peaceful(err error) bool {
	return errors.Is(err, ErrIdle) || errors.Is(err, ErrPeerClosed) || errors.Is(err, ErrClosed)
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout()
}

func isDisconnect(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.ErrClosedPipe) || syserr.Reset(err)
}

// dialError returns the error of a failed Dial, with its phase and advice.
func dialError(address string, err error) *ConnectError {
	failure := &ConnectError{Address: address, Phase: PhaseTCP, Err: err}
	var dns *net.DNSError
	var syntax *net.AddrError
	switch {
	case errors.As(err, &syntax):
		failure.Phase = PhaseDNS
		failure.Err = advise(err, "a broker is given as host:port")
	case errors.As(err, &dns) && dns.IsNotFound:
		failure.Phase = PhaseDNS
		failure.Err = advise(err, "check the spelling; if the broker itself told this name, its advertised.listeners "+
			"names a host that only resolves elsewhere, such as inside its container")
	case errors.As(err, &dns):
		failure.Phase = PhaseDNS
		failure.Err = advise(err, "the name server gave no answer")
	case syserr.Refused(err):
		failure.Err = advise(err, "nothing listens there; check that the broker runs and that this is its listener's port")
	case errors.Is(err, context.Canceled):
	case isTimeout(err):
		failure.Err = advise(err, "no answer from that address; "+adviceUnreachable)
	}
	return failure
}

// silenceMin is how long a healthy broker may need for a phase. A shorter wait says nothing about the cause.
const silenceMin = 250 * time.Millisecond

// silentFor returns the advice for a peer that has not responded in a phase for the given time.
func silentFor(phase Phase, waited time.Duration) string {
	waited = waited.Round(time.Millisecond)
	switch phase {
	case PhaseDNS:
		return fmt.Sprintf("no answer for %v; check the host's name and the name server", waited)
	case PhaseTCP:
		return fmt.Sprintf("no answer for %v; %s", waited, adviceUnreachable)
	case PhaseTLS:
		return fmt.Sprintf("the port took the connection but did not answer the TLS handshake within %v; its listener may have no "+
			"TLS, or the broker may be overloaded or still starting", waited)
	case PhaseSASL:
		return fmt.Sprintf("authentication has not come to an end within %v; the broker may be overloaded, or whoever gives out "+
			"the tokens may not answer", waited)
	}
	return fmt.Sprintf("the port took the connection but did not answer within %v; it may not be Kafka's (web servers "+
		"wait like that), may want TLS, or the broker may be overloaded or still starting", waited)
}

const adviceUnreachable = "check the host, and firewalls on the way"

func advise(err error, advice string) error { return fmt.Errorf("%w: %s", err, advice) }

func protocolError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrProtocol, fmt.Sprintf(format, args...))
}

// requestTimeout is the type of ErrRequestTimeout.
type requestTimeout struct{}

func (requestTimeout) Error() string { return "request timeout" }

// Timeout marks the error as a timeout in the way of net.Error.
func (requestTimeout) Timeout() bool { return true }
