package javaconfig

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// Input is the security part of a configuration.
type Input struct {
	// Settings are the settings of Java's client.
	Settings *Settings
	// TLS and SASL are set by the program, and replace ssl.* and sasl.*.
	TLS  *tls.Config
	SASL sasl.Mechanism
	// Decode decodes key stores that are not PEM. It may be nil.
	Decode Decoder
	// Kerberos returns the GSSAPI mechanism for the options of a Krb5LoginModule. It may be nil.
	Kerberos func(options map[string]string) (sasl.Mechanism, error)
	// Cleartext allows mechanisms that send the secret itself to be used without TLS.
	Cleartext bool
}

// Fault is a mistake in the configuration. Value never contains a secret.
type Fault struct {
	// Field is the field of the configuration, Name the Java setting. One of them may be empty.
	Field, Name string
	// Value is the wrong value, Want describes a correct one.
	Value, Want string
}

// Note is a warning that is logged at each start.
type Note struct{ Name, Text string }

// Connection has the security configuration of every connection.
type Connection struct {
	// Protocol is the value of Java's security.protocol, such as SASL_SSL.
	Protocol string
	// SASL is nil without authentication.
	SASL sasl.Mechanism
	// Client is the identity that brokers authorize.
	Client broker.Principal

	tls *tlsSource // nil without TLS
}

// Secured reports whether connections use TLS.
func (c *Connection) Secured() bool { return c.tls != nil }

// TLSConfig returns the configuration for one connection, with the current content of its files. It logs a warning for files
// that can no longer be read, and for certificates that expire soon. It returns nil without TLS.
func (c *Connection) TLSConfig(log *slog.Logger) *tls.Config {
	if c.tls == nil {
		return nil
	}
	return c.tls.config(log)
}

// certificates returns this client's certificates, as they were last read.
func (c *Connection) certificates() []tls.Certificate {
	switch {
	case c.tls == nil:
		return nil
	case c.tls.keys != nil:
		return c.tls.keys.last()
	case c.tls.base.GetClientCertificate != nil:
		return []tls.Certificate{{}} // the certificate is known only during a handshake
	}
	return c.tls.base.Certificates
}

// resolving is the state of a call of Resolve.
type resolving struct {
	Input
	faults []Fault
	notes  []Note
	made   Connection
}

// Resolve returns a Connection, and all mistakes in the configuration. It reads the files that the settings name.
func Resolve(in Input) (*Connection, []Fault, []Note) {
	r := &resolving{Input: in}
	r.made.Protocol = in.Protocol()
	r.contradictions()
	if wantsTLS(r.made.Protocol) {
		r.secure()
	}
	if wantsSASL(r.made.Protocol) {
		r.authenticate()
	}
	r.careless()
	r.made.Client = broker.PrincipalOf(r.made.SASL, r.made.certificates())
	return &r.made, r.faults, r.notes
}

func wantsTLS(protocol string) bool { return strings.HasSuffix(protocol, "SSL") }

func wantsSASL(protocol string) bool { return strings.HasPrefix(protocol, "SASL") }

// Protocol returns Java's security.protocol: the configured one, or else the one that matches TLS and SASL.
func (in *Input) Protocol() string {
	switch said := in.Settings.text(protocol); {
	case said != "":
		return strings.ToUpper(said)
	case in.TLS != nil && in.SASL != nil:
		return "SASL_SSL"
	case in.TLS != nil:
		return "SSL"
	case in.SASL != nil:
		return "SASL_PLAINTEXT"
	}
	return "PLAINTEXT"
}

func (r *resolving) fault(field, name, value, want string) {
	r.faults = append(r.faults, Fault{field, name, value, want})
}

func (r *resolving) note(name, format string, args ...any) {
	r.notes = append(r.notes, Note{name, fmt.Sprintf(format, args...)})
}

// contradictions finds settings that contradict each other, and settings without an effect.
func (r *resolving) contradictions() {
	ssl, own := r.Settings.having("ssl."), r.Settings.having("sasl.")
	switch {
	case r.TLS != nil && len(ssl) > 0:
		r.fault("TLS", "", "set beside "+ssl[0], "one of both: leave Config.TLS nil, or the ssl.* out")
	case r.TLS != nil && !wantsTLS(r.made.Protocol):
		r.fault("TLS", "", "set", fmt.Sprintf("nil, because %s is %s; or that SSL or SASL_SSL", protocol, r.made.Protocol))
	case len(ssl) > 0 && !wantsTLS(r.made.Protocol):
		r.note(ssl[0], "it changes nothing while %s is %s: set that to SSL or SASL_SSL", protocol, r.made.Protocol)
	}
	switch {
	case wantsSASL(r.made.Protocol):
	case r.SASL != nil:
		r.fault("SASL", "", "set", fmt.Sprintf("nil, because %s is %s; or that SASL_SSL", protocol, r.made.Protocol))
	case len(own) > 0:
		r.note(own[0], "it changes nothing while %s is %s: set that to SASL_SSL (or SASL_PLAINTEXT)", protocol, r.made.Protocol)
	}
}

// careless adds a fault or a note if others could read a secret.
func (r *resolving) careless() {
	mechanism := ""
	if r.made.SASL != nil {
		mechanism = r.made.SASL.Name()
	}
	bare := mechanism == "PLAIN" || mechanism == "OAUTHBEARER"
	switch {
	case !bare || wantsTLS(r.made.Protocol):
	case r.Cleartext || r.Settings.has(protocol):
		r.note(protocol, "%s sends the password or token itself, and without TLS everybody on the way can read it", mechanism)
	default:
		r.fault("SASL", "", mechanism, "TLS as well, because "+mechanism+" sends the password or token itself: set Config.TLS, "+
			"or Config.AllowCleartextSecrets if everybody on the way may read it")
	}
	if r.made.tls == nil || !r.made.tls.anyName {
		return
	}
	if bare && !r.Cleartext {
		r.anyNameFault(mechanism)
		return
	}
	r.note(r.nameCheckOf(), "the brokers' host names are not checked: anybody on the way can pretend to be a broker")
}

// nameCheckOf returns the setting that disabled the check of host names, or "" if the program's own TLS configuration did.
func (r *resolving) nameCheckOf() string {
	if r.TLS != nil {
		return ""
	}
	return nameCheck
}

// anyNameFault adds the fault for sending a secret to brokers whose names are not checked. It lists the alternatives.
func (r *resolving) anyNameFault(mechanism string) {
	want := "it on, because " + mechanism + " would send the password or token to whoever answers"
	if r.TLS == nil {
		r.fault("", nameCheck, "the host name check turned off", want+": let the brokers' certificates name them, or use SCRAM, which sends "+
			"no password; a program can judge certificates itself, with VerifyConnection in Config.TLS; to send it all the same, as Java's "+
			"client does, set omnibus.allow.cleartext.secrets=true")
		return
	}
	r.fault("TLS", "", "the host name check turned off", want+": set RootCAs to the brokers' authority and leave InsecureSkipVerify off; or judge "+
		"the certificate yourself in VerifyConnection; or set Config.AllowCleartextSecrets if everybody on the way may read it")
}

// secure sets the connection's TLS configuration.
func (r *resolving) secure() {
	if r.TLS != nil {
		r.made.tls = r.ownTLS()
		return
	}
	source, faults := r.Settings.tlsSource(r.Decode)
	r.faults = append(r.faults, faults...)
	if source == nil || len(faults) > 0 {
		return
	}
	r.made.tls = source
	r.notes = append(r.notes, source.notes(time.Now())...)
}

// ownTLS checks the program's own TLS configuration.
func (r *resolving) ownTLS() *tlsSource {
	for _, version := range []uint16{r.TLS.MinVersion, r.TLS.MaxVersion} {
		if version != 0 && version < tls.VersionTLS12 {
			r.fault("TLS", "", "a configuration with "+tls.VersionName(version), "TLS 1.2 at least; leave MinVersion and MaxVersion 0")
			break
		}
	}
	source := &tlsSource{base: r.TLS.Clone()}
	source.base.MinVersion = max(source.base.MinVersion, tls.VersionTLS12)
	source.anyName = r.TLS.InsecureSkipVerify && r.TLS.VerifyConnection == nil && r.TLS.VerifyPeerCertificate == nil
	r.notes = append(r.notes, ending("", r.TLS.Certificates, time.Now())...)
	return source
}
