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
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/secretcmd"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// checkTLS does a TLS handshake as a producer does. It reports the names, the issuer and the expiry of the broker's
// certificate. A broker may reject this client's certificate only later; authFinding reports that.
func (e *checker) checkTLS(ctx context.Context, address string) []Finding {
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	config := e.network.TLS().Clone()
	config.ServerName = cmp.Or(config.ServerName, hostOf(address))
	state, err := e.tlsHandshake(ctx, address, config)
	if named := broker.CommonNameConfig(config, config.ServerName, err); named != nil {
		if state, err = e.tlsHandshake(ctx, address, named); err == nil {
			name := state.PeerCertificates[0].Subject.CommonName
			return append(expiryWarnings(address, state, time.Now()), diagnosis{
				fmt.Sprintf("the certificate has the host name (%s) only as its common name, which many clients reject", name), "reissue it with a subjectAltName",
			}.asWarning("tls", address))
		}
	}
	if err != nil {
		return []Finding{e.diagnoseTLS(address, config, err).asFailure("tls", address)}
	}
	return append(expiryWarnings(address, state, time.Now()), passedFinding("tls", address, "%s", describeTLS(state)))
}

// tlsHandshake does a TLS handshake on its own connection.
func (e *checker) tlsHandshake(ctx context.Context, address string, config *tls.Config) (*tls.ConnectionState, error) {
	socket, err := e.dialTCP(ctx, address)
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

// dialTCP opens a TCP connection as a producer does.
func (e *checker) dialTCP(ctx context.Context, address string) (net.Conn, error) {
	if e.network.Dial != nil {
		return e.network.Dial(ctx, "tcp", address)
	}
	var dialer net.Dialer
	return dialer.DialContext(ctx, "tcp", address)
}

// diagnoseTLS returns the reason why the handshake failed.
func (e *checker) diagnoseTLS(address string, config *tls.Config, err error) diagnosis {
	explained := broker.ExplainTLS(err, address, len(config.Certificates) > 0 || config.GetClientCertificate != nil, true)
	switch {
	case explained != nil:
		return diagnosis{explained.Err.Error(), explained.Advice}
	case isTimeout(err):
		return diagnosis{fmt.Sprintf("it did not respond to the TLS handshake within %s; the listener may not use TLS", cli.FormatDuration(e.timeout)),
			"use the TLS listener's port, or disable TLS (security.protocol); otherwise check the broker's load"}
	}
	return diagnosis{err.Error(), "use the TLS listener's port, and check the broker's log"}
}

// describeTLS returns a description of a successful handshake.
func describeTLS(state *tls.ConnectionState) string {
	leaf := state.PeerCertificates[0]
	names := leaf.DNSNames
	for _, ip := range leaf.IPAddresses {
		names = append(names, ip.String())
	}
	trusted := "trusted"
	if len(state.VerifiedChains) == 0 {
		trusted = "not checked by crypto/tls"
	}
	return fmt.Sprintf("%s, the certificate is for %s, signed by %q (%s), and valid until %s", tls.VersionName(state.Version),
		strings.Join(names, ", "), leaf.Issuer.String(), trusted, leaf.NotAfter.Format(time.DateOnly))
}

// expiryWarnings returns a warning for each certificate in the broker's chain that expires soon.
func expiryWarnings(address string, state *tls.ConnectionState, now time.Time) []Finding {
	chain := state.PeerCertificates
	if len(state.VerifiedChains) > 0 {
		chain = state.VerifiedChains[0]
	}
	var findings []Finding
	for i, certificate := range chain {
		if !broker.CertificateExpiresSoon(certificate, now) {
			continue
		}
		fix := "renew it on the broker before clients start to fail"
		if i > 0 {
			fix = "renew the CA certificate, and install the new one on brokers and clients (ssl.truststore.location)"
		}
		findings = append(findings, diagnosis{expiryText(certificate, now), fix}.asWarning("tls", address))
	}
	return findings
}

func expiryText(certificate *x509.Certificate, now time.Time) string {
	left := certificate.NotAfter.Sub(now)
	return fmt.Sprintf("the certificate %q expires on %s, in %s", certificate.Subject.String(),
		certificate.NotAfter.Format(time.DateOnly), cli.Plural(int(left/(24*time.Hour)), "day"))
}

// authFinding returns the finding for a connection that failed because of TLS or SASL. ok is false for all other errors.
func (e *checker) authFinding(ctx context.Context, address string, err error) (finding Finding, told bool) {
	failure, ok := errors.AsType[*broker.ConnectError](err)
	if !ok {
		return Finding{}, false
	}
	switch {
	case failure.Phase == broker.PhaseTLS && e.network.TLS != nil:
		what := diagnosis{failure.Err.Error(), "check the broker's log"}
		if explained, ok := errors.AsType[*broker.TLSError](err); ok {
			what = diagnosis{explained.Err.Error(), explained.Advice}
		}
		return what.asFailure("tls", address), true
	case failure.Phase == broker.PhaseSASL:
		return e.diagnoseLogin(ctx, failure).asFailure("sasl", address), true
	}
	return Finding{}, false
}

// diagnoseLogin returns the reason why the SASL login failed.
func (e *checker) diagnoseLogin(ctx context.Context, failure *broker.ConnectError) diagnosis {
	what := diagnosis{failure.Err.Error(), "check sasl.mechanism and sasl.jaas.config, and check the broker's log"}
	if isTimeout(failure) {
		return diagnosis{
			fmt.Sprintf("the login did not end within %s%s", cli.FormatDuration(e.timeout), e.loginOriginText(ctx)),
			"if the source of the credentials is slow, raise --timeout: a producer waits for socket.connection.setup.timeout.ms; or else check the broker's log",
		}
	}

	refused, ok := errors.AsType[*broker.LoginError](failure)
	if !ok {
		return what
	}
	cause, fix := refused.Explain()
	if what.text = cause; fix != "" {
		what.fix = fix
	}
	switch {
	case refused.Code == kerr.SaslAuthenticationFailed.Code, refused.Code == 0 && refused.Fatal:
		what.text += e.rejectedUserText() + e.loginOriginText(ctx)
	case refused.Code == 0:
		what.fix = "correct the source of the credentials: the broker has not seen them"
	}
	what.text += programMessagesText(failure)
	return what
}

// programLinesMax limits the lines of a program's standard error in a finding.
const programLinesMax = 10

// programMessagesText returns the end of a finding with the last messages of a secret's program that has failed, or "". No other
// command shows them, because they may have secrets.
func programMessagesText(err error) string {
	failure, ok := errors.AsType[*secretcmd.Error](err)
	if !ok || failure.Messages() == "" {
		return ""
	}

	lines := strings.Split(failure.Messages(), "\n")
	last := lines[max(len(lines)-programLinesMax, 0):]
	return fmt.Sprintf("; its standard error ends with %q", strings.Join(last, "\n"))
}

// loginOriginText returns the end of a finding that says where the credentials are from, or "" if they are in the settings.
func (e *checker) loginOriginText(ctx context.Context) string {
	source, ok := e.network.SASL.(interface{ Origin(context.Context) string })
	if !ok {
		return ""
	}

	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	if origin := source.Origin(ctx); origin != "" {
		return "; " + origin
	}
	return ""
}

// rejectedUserText returns the rejected user as text.
func (e *checker) rejectedUserText() string {
	if principal := e.principal.Principal(); principal != "" {
		return ", for " + principal
	}
	return ""
}

// saslProtocol returns the security.protocol that adds a login to the configured one.
func (e *checker) saslProtocol() string {
	if e.network.TLS != nil {
		return "SASL_SSL"
	}
	return "SASL_PLAINTEXT"
}
