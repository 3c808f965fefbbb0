package javaconfig

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
)

// resolveSASL sets the connection's mechanism.
func (r *resolver) resolveSASL() {
	name := strings.ToUpper(r.Settings.text(mechanismName))
	if faulty, is := r.SASL.(*invalidMechanism); is {
		r.problems = append(r.problems, faulty.problem)
		return
	}
	if r.SASL != nil {
		if name != "" && name != r.SASL.Name() {
			r.addProblem("SASL", "", r.SASL.Name(), fmt.Sprintf("the mechanism that %s specifies, which is %s: change one of them", mechanismName, name))
		}
		r.conn.SASL = r.SASL
		return
	}
	if name == "" && r.isKerberosLogin() {
		name = "GSSAPI" // Java's default
	}
	if name == "" {
		r.addProblem("SASL", mechanismName, "not set", "a mechanism, because security.protocol is "+r.conn.Protocol+r.mechanismHint()+
			"; Java's default, GSSAPI, must be set explicitly here")
		return
	}
	if !r.checkLibrdkafkaLogin(name) {
		return
	}
	if name == "GSSAPI" {
		r.resolveKerberos()
		return
	}
	if !r.Settings.HasLogin() && !needsNoJAAS(r.Settings, name) {
		r.addProblem("", login, "not set", fmt.Sprintf("a login for %s, such as %s", name, exampleLogin(name)))
		return
	}
	mechanism, err := r.Settings.newMechanism(name, r.Decode)
	if err != nil {
		f := ConfigProblem{Name: login, Value: "[hidden]", Want: err.Error()}
		if elsewhere, ok := errors.AsType[*settingError](err); ok {
			f = elsewhere.ConfigProblem
		}
		r.problems = append(r.problems, f)
		return
	}
	r.conn.SASL = mechanism
	if mechanism.Name() == "OAUTHBEARER" && r.Settings.program() == nil {
		r.checkCleartextEndpoint()
	}
}

// checkCleartextEndpoint adds a problem or a note if others could read the client's secret on its way to the token endpoint.
func (r *resolver) checkCleartextEndpoint() {
	endpoint, err := url.Parse(r.Settings.tokenEndpointURL())
	switch {
	case err != nil || endpoint.Scheme != "http" || isLoopback(endpoint.Hostname()):
	case r.Cleartext:
		r.addNote(tokenEndpoint, "the client secret or the assertion is sent over http, so anyone on the network can read it")
	default:
		r.addProblem("", tokenEndpoint, "an http address", "an https address, because a secret is sent to it; "+
			"or omnibus.allow.cleartext.secrets=true if the network is trusted")
	}
}

// checkLibrdkafkaLogin checks that librdkafka's username and password, if they are set, fit the mechanism and are the only login.
func (r *resolver) checkLibrdkafkaLogin(mechanism string) bool {
	resp := ""
	for _, name := range []string{userName, userPassword} {
		if resp == "" && r.Settings.has(name) {
			resp = name
		}
	}
	switch {
	case resp == "":
		return true
	case r.Settings.has(login):
		r.addProblem("", resp, "set together with "+login, "only one of them: remove the other")
		return false
	case canonicalMechanism(mechanism) == "":
		r.addProblem("", resp, "set together with "+mechanismName+"="+mechanism, "it removed, or the mechanism "+passwordMechanisms)
		return false
	}
	return true
}

// needsNoJAAS reports whether a mechanism works without a login. For OAuth, Kafka 4.1 allows other settings in its place.
func needsNoJAAS(s *Settings, name string) bool {
	if name != "OAUTHBEARER" {
		return name == "AWS_MSK_IAM"
	}
	tokenIsGiven := s.program() != nil || strings.HasPrefix(s.text(tokenEndpoint), "file:")
	return tokenIsGiven || s.has(clientID) || s.usesAssertion() || s.has(assertionKeyFile)
}

// mechanismHint returns a hint about the mechanism that the login is for.
func (r *resolver) mechanismHint() string {
	if !r.Settings.has(login) && r.Settings.HasLogin() {
		return " (a user with a password is for " + passwordMechanisms + ")"
	}
	parsed, err := ParseJAAS(r.Settings.text(login))
	if err != nil {
		return ""
	}
	for _, m := range loginModules {
		if m.class == parsed.Module {
			return fmt.Sprintf(" (the login is for %s)", strings.Join(m.mechanisms, " or "))
		}
	}
	return ""
}

// loginModuleSpec is a Java login module.
type loginModuleSpec struct {
	class      string
	mechanisms []string
}

var loginModules = []loginModuleSpec{
	{"org.apache.kafka.common.security.plain.PlainLoginModule", []string{"PLAIN"}},
	{"org.apache.kafka.common.security.scram.ScramLoginModule", []string{"SCRAM-SHA-256", "SCRAM-SHA-512"}},
	{"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule", []string{"OAUTHBEARER"}},
	{"software.amazon.msk.auth.iam.IAMLoginModule", []string{"AWS_MSK_IAM"}},
	{"com.sun.security.auth.module.Krb5LoginModule", []string{"GSSAPI"}},
}

// loginModuleClass returns the class of a mechanism's login module, or "" for an unknown mechanism.
func loginModuleClass(mechanism string) string {
	for _, m := range loginModules {
		if slices.Contains(m.mechanisms, mechanism) {
			return m.class
		}
	}
	return ""
}

// exampleLogin returns an example of a login for a mechanism, or "" for an unknown one.
func exampleLogin(name string) string {
	class := loginModuleClass(name)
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

// settingError is a problem in a setting other than the login.
type settingError struct{ ConfigProblem }

// Error returns ConfigProblem.Want. Callers use the ConfigProblem itself.
func (e *settingError) Error() string { return e.Want }

// parseLogin parses sasl.jaas.config, or the username and password that replace it. If they refer to values elsewhere, it uses the
// current ones.
func (s *Settings) parseLogin() (*LoginModule, error) {
	text, err := s.currentValue(login)
	if err != nil {
		return nil, err
	}
	if text == "" {
		return s.librdkafkaLogin()
	}
	return ParseJAAS(text)
}

// newMechanism returns the mechanism that the settings describe. The text of an error describes a correct login, unless it is a
// *settingError.
func (s *Settings) newMechanism(name string, decode Decoder) (sasl.Mechanism, error) {
	first, err := s.parseLogin()
	if err != nil {
		return nil, err
	}
	if err := checkModuleMatches(first, name); err != nil {
		return nil, err
	}
	switch name {
	case "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512":
		return s.userMechanism(name, first)
	case "OAUTHBEARER":
		if s.text(LoginHandler) != amazonHandler || s.has(tokenEndpoint) || s.program() != nil {
			return s.oauthBearerMechanism(decode)
		}
	}

	if s.helpers.Amazon != nil {
		return s.helpers.Amazon(s.parseLogin)
	}
	credentials, err := awsCredentials(first)
	if err != nil {
		return nil, err
	}
	return awsMechanism(credentials), nil
}

// userMechanism returns the mechanism for the user in the login.
func (s *Settings) userMechanism(name string, first *LoginModule) (sasl.Mechanism, error) {
	known, err := s.userFromLogin(first)
	if err != nil {
		return nil, err
	}

	mechanism := &principalMechanism{Mechanism: passwordMechanism(name, s.currentUser), principal: known.principal}
	if s.program() != nil {
		mechanism.secretSource = s.programSource()
	}
	return mechanism, nil
}

// principalMechanism is a mechanism that knows the name of its user, and the source of its secret. Package broker uses the name in errors.
type principalMechanism struct {
	sasl.Mechanism
	secretSource
	principal func() string
}

// Principal returns the user's name, or "" if only the broker knows it.
func (k *principalMechanism) Principal() string { return k.principal() }

// checkModuleMatches returns an error unless the login's module belongs to the mechanism.
func checkModuleMatches(l *LoginModule, name string) error {
	if l.Module == "" {
		return nil
	}
	if class := loginModuleClass(name); class != "" && l.Module != class {
		return fmt.Errorf("the login module of %s (%s), or another %s: %.100q does not match", name, class, mechanismName, l.Module)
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

// currentUser returns the user in the login, with the program's password if there is a program.
func (s *Settings) currentUser(ctx context.Context) (user, error) {
	l, err := s.parseLogin()
	if err != nil {
		return user{}, fmt.Errorf("%s: %w", login, err)
	}
	u, err := s.userFromLogin(l)
	if err != nil || s.program() == nil {
		return u, err
	}

	password, err := s.program().Get(ctx)
	u.password = password.Reveal()
	return u, err
}

func (s *Settings) userFromLogin(l *LoginModule) (user, error) {
	u := user{name: l.Option("username"), password: l.Option("password"), token: strings.EqualFold(l.Option("tokenauth"), "true")}
	switch {
	case u.name != "" && s.program() != nil:
		return u, nil
	case l.Module == "" && u.name == "":
		return u, &settingError{ConfigProblem{Name: userName, Value: "not set", Want: "the user name, because " + userPassword + " is set"}}
	case l.Module == "" && u.password == "":
		return u, &settingError{ConfigProblem{Name: userPassword, Value: "not set", Want: "the user's password, because " + userName + " is set"}}
	case u.name == "":
		return u, errors.New(`a login with username="…"`)
	case u.password == "":
		return u, errors.New(`a login with password="…"`)
	}
	return u, nil
}
