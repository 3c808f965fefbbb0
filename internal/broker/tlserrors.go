package broker

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/glossary"
)

// expiryWarning is how long before a certificate's expiry there is a warning.
const expiryWarning = 14 * 24 * time.Hour

// CertificateExpiresSoon reports whether a certificate expires within two weeks from now, or has expired.
func CertificateExpiresSoon(certificate *x509.Certificate, now time.Time) bool {
	return certificate.NotAfter.Before(now.Add(expiryWarning))
}

// TLSError is a TLS failure with its cause and advice.
type TLSError struct {
	// Err is the error of crypto/tls.
	Err error
	// Advice explains the cause and how to fix it.
	Advice string
	// Fatal means that retrying is useless.
	Fatal bool
}

// Error returns the text of crypto/tls and the advice.
func (e *TLSError) Error() string { return fmt.Sprintf("%v: %s", e.Err, e.Advice) }

// Unwrap returns the error of crypto/tls.
func (e *TLSError) Unwrap() error { return e.Err }

// Permanent reports whether retrying is useless.
func (e *TLSError) Permanent() bool { return e.Fatal }

// ExplainTLS explains a TLS failure in a connection to host. ownCertificate reports whether this client has a certificate.
// greeted reports whether err occurred during the handshake: a listener without TLS takes the TLS greeting for a request of 352
// MiB and closes the connection. ExplainTLS returns nil if err is not about TLS, such as a timeout or a connection that was lost
// later.
func ExplainTLS(err error, host string, ownCertificate, greeted bool) *TLSError {
	var (
		authority x509.UnknownAuthorityError
		name      x509.HostnameError
		invalid   x509.CertificateInvalidError
		record    tls.RecordHeaderError
	)
	switch {
	case errors.As(err, &authority):
		return &TLSError{err, unknownAuthorityAdvice(err), true}
	case errors.As(err, &name):
		return &TLSError{err, hostnameAdvice(name), true}
	case errors.As(err, &invalid):
		return &TLSError{err, invalidCertificateAdvice(invalid), true}
	case errors.As(err, &record):
		return &TLSError{err, fmt.Sprintf("%s responds without TLS: use the port of its TLS listener, or disable TLS (security.protocol)", host), true}
	case greeted && isDisconnect(err):
		return &TLSError{Err: err, Advice: "the port closed the connection during the TLS handshake; the listener may not use TLS: " +
			"use the TLS listener's port, or disable TLS (security.protocol)"}
	}
	return explainAlert(err, ownCertificate)
}

func unknownAuthorityAdvice(err error) string {
	signer := "an authority"
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && len(failed.UnverifiedCertificates) > 0 {
		chain := failed.UnverifiedCertificates
		signer = fmt.Sprintf("%.200q", chain[len(chain)-1].Issuer.String())
	}
	return "the broker's certificate is signed by " + signer + ", which is not trusted here: provide its CA certificate " +
		"(" + glossary.TrustStore + ")"
}

func hostnameAdvice(e x509.HostnameError) string {
	names := slices.Clone(e.Certificate.DNSNames)
	for _, ip := range e.Certificate.IPAddresses {
		names = append(names, ip.String())
	}
	has := "no name at all"
	if len(names) > 0 {
		has = fmt.Sprintf("%.200s", strings.Join(names, ", "))
	} else if name := e.Certificate.Subject.CommonName; name != "" {
		has = fmt.Sprintf("%.200s only by its common name, which is not accepted", name)
	}
	return fmt.Sprintf("the broker's certificate is for %s, not for %s: reissue it to include that name, "+
		"or connect to a name that it covers (the addresses are the brokers' advertised.listeners)", has, e.Host)
}

func invalidCertificateAdvice(e x509.CertificateInvalidError) string {
	if e.Reason != x509.Expired || e.Cert == nil {
		return "the broker's certificate, or one in its chain, is invalid: reissue it"
	}
	if time.Now().Before(e.Cert.NotBefore) {
		return fmt.Sprintf("%.200q is not valid before %s: check this machine's clock", e.Cert.Subject.String(), e.Cert.NotBefore.Format(time.RFC3339))
	}
	return fmt.Sprintf("%.200q expired on %s: renew it on the broker", e.Cert.Subject.String(), e.Cert.NotAfter.Format(time.RFC3339))
}

// tlsAlert describes a TLS alert about this side's certificate or settings. crypto/tls does not export the type of its alerts, so
// they are recognized by their text.
type tlsAlert struct{ text, advice string }

var alerts = []tlsAlert{
	{"certificate required", adviceClientCertificate},
	{"bad certificate", "the broker rejected this client's certificate; check its log for the reason"},
	{"unsupported certificate", "the broker does not support this client's certificate: it may not allow client authentication (extended key usage)"},
	{"revoked certificate", "this client's certificate is revoked: get a new one"},
	{"expired certificate", "this client's certificate has expired: renew it (ssl.keystore.location)"},
	{"unknown certificate", "the broker rejected this client's certificate; check its log for the reason"},
	{"unknown certificate authority", "the broker does not trust the authority that signed this client's certificate: add it to the broker's trust store"},
	{"access denied", "the broker recognizes this client's certificate, but denies access"},
	{"handshake failure", "client and broker have no cipher suite in common, or the broker requires a client certificate (ssl.client.auth=required)"},
	{"protocol version not supported", "the broker has no TLS version in common with this client, which supports 1.2 and 1.3: enable one there (ssl.enabled.protocols)"},
	{"insufficient security level", "the broker requires stronger ciphers than this client offers"},
}

const adviceClientCertificate = "the broker requires a client certificate (ssl.client.auth=required), but none is configured: " +
	"set " + glossary.KeyStore

// explainAlert explains an alert from the broker. It returns nil if err is not an alert.
func explainAlert(err error, ownCertificate bool) *TLSError {
	var remote *net.OpError
	if !errors.As(err, &remote) || remote.Op != "remote error" {
		return nil
	}
	said := strings.TrimPrefix(remote.Err.Error(), "tls: ")
	for _, a := range alerts {
		switch {
		case a.text != said:
		case strings.Contains(said, "certificate") && !ownCertificate:
			return &TLSError{err, adviceClientCertificate, true}
		default:
			return &TLSError{err, a.advice, true}
		}
	}
	return &TLSError{err, "the broker aborted the TLS handshake; check its log for the reason", false}
}
