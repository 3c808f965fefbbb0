package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// examineTLS does a TLS handshake as a producer does. It reports the names, the issuer and the expiry of the broker's
// certificate. A broker may refuse this client's certificate only later; notLetIn reports that.
func (e *examination) examineTLS(ctx context.Context, address string) []Finding {
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	config := e.network.TLS().Clone()
	config.ServerName = cmp.Or(config.ServerName, hostOf(address))
	state, err := e.greet(ctx, address, config)
	if named := broker.ByCommonName(config, config.ServerName, err); named != nil {
		if state, err = e.greet(ctx, address, named); err == nil {
			name := state.PeerCertificates[0].Subject.CommonName
			return append(ending(address, state, time.Now()), fault{
				fmt.Sprintf("the certificate has its name (%s) only as a common name, which many clients refuse", name), "have it issued with a subjectAltName",
			}.warns("tls", address))
		}
	}
	if err != nil {
		return []Finding{e.tlsFault(address, config, err).fails("tls", address)}
	}
	return append(ending(address, state, time.Now()), pass("tls", address, "%s", described(state)))
}

// greet does a TLS handshake on its own connection.
func (e *examination) greet(ctx context.Context, address string, config *tls.Config) (*tls.ConnectionState, error) {
	socket, err := e.open(ctx, address)
	if err != nil {
		return nil, err
	}
	defer socket.Close()
	conn := tls.Client(socket, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return new(conn.ConnectionState()), nil
}

// open opens a TCP connection as a producer does.
func (e *examination) open(ctx context.Context, address string) (net.Conn, error) {
	if e.network.Dial != nil {
		return e.network.Dial(ctx, "tcp", address)
	}
	var dialer net.Dialer
	return dialer.DialContext(ctx, "tcp", address)
}

// tlsFault returns the reason why the handshake failed.
func (e *examination) tlsFault(address string, config *tls.Config, err error) fault {
	explained := broker.ExplainTLS(err, address, len(config.Certificates) > 0 || config.GetClientCertificate != nil, true)
	switch {
	case explained != nil:
		return fault{explained.Err.Error(), explained.Advice}
	case timedOut(err):
		return fault{fmt.Sprintf("it gives no answer to the TLS handshake within %s; its listener may have no TLS", cli.Duration(e.timeout)),
			"use the TLS listener's port, or configure no TLS (security.protocol); else look at the broker's load"}
	}
	return fault{err.Error(), "use the TLS listener's port, and look at the broker's log"}
}

// described returns a description of a successful handshake.
func described(state *tls.ConnectionState) string {
	leaf := state.PeerCertificates[0]
	names := leaf.DNSNames
	for _, ip := range leaf.IPAddresses {
		names = append(names, ip.String())
	}
	trusted := "trusted"
	if len(state.VerifiedChains) == 0 {
		trusted = "not checked by crypto/tls"
	}
	return fmt.Sprintf("%s, the certificate is for %s, signed by %q (%s), and good until %s", tls.VersionName(state.Version),
		strings.Join(names, ", "), leaf.Issuer.String(), trusted, leaf.NotAfter.Format(time.DateOnly))
}

// ending returns a warning for each certificate in the broker's chain that expires soon.
func ending(address string, state *tls.ConnectionState, now time.Time) []Finding {
	chain := state.PeerCertificates
	if len(state.VerifiedChains) > 0 {
		chain = state.VerifiedChains[0]
	}
	var findings []Finding
	for i, certificate := range chain {
		if !broker.CertificateExpiresSoon(certificate, now) {
			continue
		}
		fix := "renew it on the broker, before its clients are turned away"
		if i > 0 {
			fix = "have the authority's certificate renewed, and give the new one to brokers and clients (ssl.truststore.location)"
		}
		findings = append(findings, fault{endsOn(certificate, now), fix}.warns("tls", address))
	}
	return findings
}

func endsOn(certificate *x509.Certificate, now time.Time) string {
	left := certificate.NotAfter.Sub(now)
	return fmt.Sprintf("the certificate %q ends on %s, in %s", certificate.Subject.String(),
		certificate.NotAfter.Format(time.DateOnly), cli.Plural(int(left/(24*time.Hour)), "day"))
}

// notLetIn returns the finding for a connection that failed because of TLS or SASL. told is false for all other errors.
func (e *examination) notLetIn(address string, err error) (finding Finding, told bool) {
	failure, ok := errors.AsType[*broker.ConnectError](err)
	if !ok {
		return Finding{}, false
	}
	switch {
	case failure.Phase == broker.PhaseTLS && e.network.TLS != nil:
		what := fault{failure.Err.Error(), "look at the broker's log"}
		if explained, ok := errors.AsType[*broker.TLSError](err); ok {
			what = fault{explained.Err.Error(), explained.Advice}
		}
		return what.fails("tls", address), true
	case failure.Phase == broker.PhaseSASL:
		return e.loginFault(failure).fails("sasl", address), true
	}
	return Finding{}, false
}

// loginFault returns the reason why the SASL login failed.
func (e *examination) loginFault(failure *broker.ConnectError) fault {
	what := fault{failure.Err.Error(), "check sasl.mechanism and sasl.jaas.config, and look at the broker's log"}
	refused, ok := errors.AsType[*broker.LoginError](failure)
	if !ok {
		return what
	}
	cause, fix := refused.Explain()
	if what.text = cause; fix != "" {
		what.fix = fix
	}
	if refused.Code == kerr.SaslAuthenticationFailed.Code {
		what.text += e.triedAs()
	}
	return what
}

// triedAs returns the refused user as text.
func (e *examination) triedAs() string {
	if principal := e.client.Principal(); principal != "" {
		return ", who comes as " + principal
	}
	return ""
}

// withLogin returns the security.protocol that adds a login to the configured one.
func (e *examination) withLogin() string {
	if e.network.TLS != nil {
		return "SASL_SSL"
	}
	return "SASL_PLAINTEXT"
}
