package javaconfig

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

// authenticate sets the connection's mechanism.
func (r *resolving) authenticate() {
	name := strings.ToUpper(r.Settings.text(mechanismName))
	if faulty, is := r.SASL.(*faultyLogin); is {
		r.faults = append(r.faults, faulty.fault)
		return
	}
	if r.SASL != nil {
		if name != "" && name != r.SASL.Name() {
			r.fault("SASL", "", r.SASL.Name(), fmt.Sprintf("the mechanism that %s says, which is %s: change one of them", mechanismName, name))
		}
		r.made.SASL = r.SASL
		return
	}
	if name == "" && r.kerberosLogin() {
		name = "GSSAPI" // Java's default
	}
	if name == "" {
		r.fault("SASL", mechanismName, "not set", "a mechanism, because security.protocol is "+r.made.Protocol+r.guess()+
			"; Java's default, GSSAPI, has to be said here")
		return
	}
	if !r.plainUser(name) {
		return
	}
	if name == "GSSAPI" {
		r.kerberos()
		return
	}
	if !r.Settings.HasLogin() && !selfSufficient(r.Settings, name) {
		r.fault("", login, "not set", fmt.Sprintf("a login for %s, such as %s", name, exampleOf(name)))
		return
	}
	mechanism, err := r.Settings.mechanism(name, r.Decode)
	if err != nil {
		f := Fault{Name: login, Value: "[hidden]", Want: err.Error()}
		if elsewhere, ok := errors.AsType[*settingError](err); ok {
			f = elsewhere.Fault
		}
		r.faults = append(r.faults, f)
		return
	}
	r.made.SASL = mechanism
	if mechanism.Name() == "OAUTHBEARER" {
		r.cleartextEndpoint()
	}
}

// cleartextEndpoint adds a fault or a note if others could read the client's secret on its way to the token endpoint.
func (r *resolving) cleartextEndpoint() {
	endpoint, err := url.Parse(r.Settings.endpoint())
	switch {
	case err != nil || endpoint.Scheme != "http" || isLoopback(endpoint.Hostname()):
	case r.Cleartext:
		r.note(tokenEndpoint, "the client's secret is sent by http, and everybody on the way can read it")
	default:
		r.fault("", tokenEndpoint, "an http address", "an https address, because a secret is sent to it; or omnibus.allow.cleartext.secrets=true "+
			"if everybody on the way may read it")
	}
}

// plainUser checks that librdkafka's username and password, if they are set, fit the mechanism and are the only login.
func (r *resolving) plainUser(mechanism string) bool {
	said := ""
	for _, name := range []string{userName, userPassword} {
		if said == "" && r.Settings.has(name) {
			said = name
		}
	}
	switch {
	case said == "":
		return true
	case r.Settings.has(login):
		r.fault("", said, "set beside "+login, "one of both: leave the other out")
		return false
	case mechanismSpelled(mechanism) == "":
		r.fault("", said, "set beside "+mechanismName+"="+mechanism, "it left out, or the mechanism "+passwordMechanisms)
		return false
	}
	return true
}

// selfSufficient reports whether other settings replace the login of a mechanism, as Kafka 4.1 allows for OAuth.
func selfSufficient(s *Settings, name string) bool {
	return name == "OAUTHBEARER" && (s.has(clientID) || strings.HasPrefix(s.text(tokenEndpoint), "file:"))
}

// guess returns a hint about the mechanism that the login is for.
func (r *resolving) guess() string {
	if !r.Settings.has(login) && r.Settings.HasLogin() {
		return " (a user with a password is for " + passwordMechanisms + ")"
	}
	parsed, err := ParseJAAS(r.Settings.text(login))
	if err != nil {
		return ""
	}
	for _, m := range modules {
		if m.class == parsed.Module {
			return fmt.Sprintf(" (the login is for %s)", strings.Join(m.mechanisms, " or "))
		}
	}
	return ""
}

// module is a Java login module.
type module struct {
	class      string
	mechanisms []string
}

var modules = []module{
	{"org.apache.kafka.common.security.plain.PlainLoginModule", []string{"PLAIN"}},
	{"org.apache.kafka.common.security.scram.ScramLoginModule", []string{"SCRAM-SHA-256", "SCRAM-SHA-512"}},
	{"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule", []string{"OAUTHBEARER"}},
	{"software.amazon.msk.auth.iam.IAMLoginModule", []string{"AWS_MSK_IAM"}},
	{"com.sun.security.auth.module.Krb5LoginModule", []string{"GSSAPI"}},
}

// classOf returns the class of a mechanism's login module, or "" for an unknown mechanism.
func classOf(mechanism string) string {
	for _, m := range modules {
		if slices.Contains(m.mechanisms, mechanism) {
			return m.class
		}
	}
	return ""
}

// exampleOf returns an example of a login for a mechanism, or "" for an unknown one.
func exampleOf(name string) string {
	class := classOf(name)
	switch name {
	case "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512":
		return class + ` required username="…" password="…";`
	case "OAUTHBEARER":
		return class + ` required clientId="…" clientSecret="…";`
	case "AWS_MSK_IAM":
		return class + " required;"
	case "GSSAPI":
		return class + ` required useKeyTab=true keyTab="…" principal="…";`
	}
	return ""
}

// settingError is a fault in a setting other than the login.
type settingError struct{ Fault }

// Error returns Fault.Want. Callers use the Fault itself.
func (e *settingError) Error() string { return e.Want }

// login parses sasl.jaas.config, or the username and password that replace it. If they refer to values elsewhere, it uses the
// current ones.
func (s *Settings) login() (*LoginModule, error) {
	text, err := s.current(login)
	if err != nil {
		return nil, err
	}
	if text == "" {
		return s.userLogin()
	}
	return ParseJAAS(text)
}

// mechanism returns the mechanism that the settings describe. The text of an error describes a correct login, unless it is a
// *settingError.
func (s *Settings) mechanism(name string, decode Decoder) (sasl.Mechanism, error) {
	first, err := s.login()
	if err != nil {
		return nil, err
	}
	if err := fits(first, name); err != nil {
		return nil, err
	}
	switch name {
	case "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512":
		known, err := userOf(first)
		if err != nil {
			return nil, err
		}
		return passwordLogin(name, s.user, known.principal), nil
	case "OAUTHBEARER":
		if s.text(LoginHandler) != amazonHandler || s.has(tokenEndpoint) {
			return s.bearer(decode)
		}
	}
	credentials, err := awsCredentials(first)
	if err != nil {
		return nil, err
	}
	return aws.ManagedStreamingIAM(credentials), nil
}

// knownLogin is a mechanism that knows the name of its user. Package broker uses the name in errors.
type knownLogin struct {
	sasl.Mechanism
	principal func() string
}

// Principal returns the user's name, or "" if only the broker knows it.
func (k *knownLogin) Principal() string { return k.principal() }

// fits returns an error unless the login's module belongs to the mechanism.
func fits(l *LoginModule, name string) error {
	if l.Module == "" {
		return nil
	}
	if class := classOf(name); class != "" && l.Module != class {
		return fmt.Errorf("the login module of %s (%s), or another %s: %.100q does not fit", name, class, mechanismName, l.Module)
	}
	return nil
}

// user is a user with a password.
type user struct {
	name, password string
	token          bool
}

// principal returns the name that brokers use for the user. It is unknown for a delegation token, because brokers use the name
// of the token's owner.
func (u user) principal() string {
	if u.token {
		return ""
	}
	return u.name
}

// user returns the user in the login.
func (s *Settings) user() (user, error) {
	l, err := s.login()
	if err != nil {
		return user{}, fmt.Errorf("%s: %w", login, err)
	}
	return userOf(l)
}

func userOf(l *LoginModule) (user, error) {
	u := user{name: l.Option("username"), password: l.Option("password"), token: strings.EqualFold(l.Option("tokenauth"), "true")}
	switch {
	case l.Module == "" && u.name == "":
		return u, &settingError{Fault{Name: userName, Value: "not set", Want: "the user's name, because " + userPassword + " is set"}}
	case l.Module == "" && u.password == "":
		return u, &settingError{Fault{Name: userPassword, Value: "not set", Want: "the user's password, because " + userName + " is set"}}
	case u.name == "":
		return u, errors.New(`a login with username="…"`)
	case u.password == "":
		return u, errors.New(`a login with password="…"`)
	}
	return u, nil
}
