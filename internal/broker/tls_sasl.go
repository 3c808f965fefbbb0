package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// startTLS does the TLS handshake on the transport and makes the connection use TLS.
func (c *Conn) startTLS() error {
	host, _, err := net.SplitHostPort(c.address)
	if err != nil {
		return err
	}
	config := c.cfg.TLS()
	c.ownCertificate = len(config.Certificates) > 0 || config.GetClientCertificate != nil
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName = host
	}
	below := &corkedConn{Conn: c.transport}
	secured := tls.Client(below, config)
	if err := secured.Handshake(); err != nil {
		return err
	}
	c.socket, c.gather = secured, true
	c.tlsWriter = &tlsWriter{secured: secured, below: below}
	if chain := secured.ConnectionState().PeerCertificates; len(chain) > 0 && CertificateExpiresSoon(chain[0], time.Now()) {
		c.logger.Warn("the broker's certificate expires soon: renew it", "ends", chain[0].NotAfter, "subject", chain[0].Subject.String())
	}
	return nil
}

// authenticate authenticates this client to the broker, on a new connection.
func (c *Conn) authenticate(ctx context.Context) error {
	c.mechanism = c.cfg.SASL.Name()
	attempt, err := BeginLogin(ctx, c.cfg.SASL, c.address)
	if err != nil {
		return err
	}
	c.session, err = login(attempt, c.roundTripBeforeStart)
	return err
}

// roundTripBeforeStart is the Roundtrip for a connection whose loops have not started.
func (c *Conn) roundTripBeforeStart(request kmsg.Request) (kmsg.Response, error) {
	version, err := c.commonVersion(request)
	if err != nil {
		return nil, err
	}
	request.SetVersion(version)
	body, err := c.handshakeRoundTrip(request)
	if err != nil {
		return nil, err
	}
	response := request.ResponseKind()
	if err := decode(response, body); err != nil {
		return nil, protocolError("response to %s v%d: %v", kmsg.NameForKey(request.Key()), version, err)
	}
	return response, nil
}

// handshakeError returns the error of a failed handshake, with its phase and advice. With TLS 1.3 the broker's alert about this
// side's certificate comes after its part of the handshake, in place of its first response.
func (c *Conn) handshakeError(phase ConnectPhase, waited time.Duration, err error) *ConnectError {
	failure := &ConnectError{Address: c.address, Phase: phase, Err: err}
	if c.cfg.TLS != nil {
		if explained := ExplainTLS(err, c.address, c.ownCertificate, phase == PhaseTLS); explained != nil {
			failure.Phase, failure.Err = PhaseTLS, explained
			return failure
		}
	}
	foreign, isForeign := errors.AsType[*InvalidFrameError](err)
	switch {
	case isForeign && foreign.IsTLS():
		failure.Phase = PhaseTLS
	case errors.Is(err, context.Canceled):
	case isTimeout(err) && waited < min(phaseWaitMin, c.cfg.SetupTimeout(0)/2): // the caller's context was short
	case isTimeout(err):
		failure.Err = withAdvice(err, timeoutAdvice(phase, waited))
	case isDisconnect(err) && phase == PhaseSASL:
		failure.Err = withAdvice(err, "the broker closed the connection during authentication; check its log for the reason")
	case isDisconnect(err):
		failure.Err = withAdvice(err, "the port accepted the connection but closed it at the first request; it may expect TLS or SASL, "+
			"belong to something other than Kafka, or the broker may be shutting down or at its limit of connections (max.connections.per.ip)")
	}
	return failure
}
