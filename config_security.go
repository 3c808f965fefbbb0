package omnibus

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// Security returns the TLS configuration and the SASL mechanism for connections to the cluster, so that another client
// can use them. They combine Config.TLS and Config.SASL with the settings that have Java names. Either is nil if the
// cluster does not use it. Security reads the files that ssl.* names, and the TLS configuration holds their contents; a
// Producer reads them again for each connection. The error is the part of Validate's error that concerns security.
func (c Config) Security() (*tls.Config, sasl.Mechanism, error) {
	s, _ := resolveConfig(c)
	if _, errs := s.resolveSecurity(); len(errs) > 0 {
		return nil, nil, errors.Join(errs...)
	}
	return s.connection.TLSConfig(s.Logger), s.connection.SASL, nil
}

// Login returns the named SASL mechanism for a user name and password, for Config.SASL:
//
//	omnibus.Config{SASL: omnibus.Login("SCRAM-SHA-512", user, password), …}
//
// The mechanism is PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. Case does not matter, '_' is accepted for '-', and so are
// short forms (sha512). If both user and password are empty, the result is nil for any mechanism. Validate and Open
// report mistakes. PLAIN sends the password itself and therefore requires Config.TLS.
func Login(mechanism, user, password string) sasl.Mechanism {
	return javaconfig.Login(mechanism, user, password)
}

func (s *settings) securityConfigInput() *javaconfig.SecurityInput {
	return &javaconfig.SecurityInput{Settings: s.java.WithHelpers(s.Internal.Logins), TLS: s.TLS, SASL: s.SASL, Decode: s.KeyStore, Kerberos: s.Kerberos, Cleartext: s.AllowCleartextSecrets}
}

// resolveSecurity resolves and checks the security settings, and stores the result in s.connection.
func (s *settings) resolveSecurity() (notes []Note, errs []error) {
	made, faults, found := javaconfig.Resolve(*s.securityConfigInput())
	s.connection = made
	for _, f := range faults {
		errs = append(errs, &ConfigError{f.Field, f.Name, f.Value, f.Want})
	}
	for _, n := range found {
		notes = append(notes, Note{Name: n.Name, Text: n.Text})
	}
	for _, scheme := range s.schemes {
		if scheme != made.Protocol {
			notes = append(notes, Note{Name: "bootstrap.servers", Text: fmt.Sprintf("the address has the prefix %s://, "+
				"but connections are %s: security.protocol selects the protocol, not the address", scheme, made.Protocol)})
		}
	}
	return notes, errs
}

// tlsConfigFunc returns a function that makes the TLS configuration for a new connection, or nil without TLS.
func (s *settings) tlsConfigFunc(log *slog.Logger) func() *tls.Config {
	if !s.connection.UsesTLS() {
		return nil
	}
	return func() *tls.Config { return s.connection.TLSConfig(log) }
}

// securityProperty returns the entry of a TLS or SASL setting, which is stored under its Java name.
func securityProperty(name, typ, def string) javaProperty {
	return javaProperty{
		name: name, typ: typ, def: def, set: securitySetter(name, def),
		get: func(s *settings) string {
			shown, set := s.java.Lookup(name)
			set = set || name == "sasl.jaas.config" && s.java.HasLogin()
			switch {
			case name == "sasl.mechanism" && s.SASL != nil:
				return s.SASL.Name()
			case !set:
				return def
			case typ == "PASSWORD":
				return hiddenValue
			}
			return shown
		},
	}
}

// securitySetter returns the function that sets a TLS or SASL setting. The setting's default removes it.
func securitySetter(name, def string) func(c *Config, value string) (string, error) {
	return func(c *Config, value string) (string, error) {
		if value == def && name != "sasl.mechanism" && name != "security.protocol" {
			c.java = c.java.Without(name)
			return "", nil
		}
		next, err := c.java.With(name, value)
		if err != nil {
			return "", err
		}
		c.java = next
		return "", nil
	}
}

// setRetriever sets the class that gets OAuth tokens. Only Kafka's own classes have an effect.
func setRetriever(c *Config, class string) (note string, err error) {
	if class != "" && !javaconfig.IsKafkasRetriever(class) {
		class, note = "", whyJavaLogin
	}
	_, err = securitySetter(javaconfig.Retriever, javaconfig.DefaultRetriever)(c, class)
	return note, err
}

func getRetriever(s *settings) string {
	class, _ := s.java.Lookup(javaconfig.Retriever)
	return cmp.Or(class, javaconfig.DefaultRetriever)
}

// setLoginHandler keeps the class of a login handler if it changes the login. It returns what replaces the class, or else note.
func (c *Config) setLoginHandler(class, note string) string {
	if known := javaconfig.LoginHandlerHint(class); known != "" {
		c.java, _ = c.java.With(javaconfig.LoginHandler, class) // any text is valid
		return known
	}
	if _, kept := c.java.Lookup(javaconfig.LoginHandler); kept {
		c.java = c.java.Without(javaconfig.LoginHandler)
	}
	return note
}

// hiddenValue is shown in place of a secret.
const hiddenValue = "[hidden]"

// cutScheme removes the security protocol that Java accepts before an address.
func cutScheme(address string) (plain, scheme string, err error) {
	scheme, rest, found := strings.Cut(address, "://")
	if !found {
		return address, "", nil
	}
	switch scheme = strings.ToUpper(scheme); scheme {
	case "PLAINTEXT", "SSL", "SASL_SSL", "SASL_PLAINTEXT":
		return rest, scheme, nil
	}
	return "", "", errors.New("the host:port of a broker, not a URL")
}
