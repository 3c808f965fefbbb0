package javaconfig

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// passwordMechanisms are the mechanisms that need only a username and a password.
const passwordMechanisms = "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"

// Login returns the mechanism with that name for a user with a password, or nil if there is neither. A mistake is reported
// later: by Resolve as a ConfigProblem, or as an error of the authentication.
func Login(mechanism, name, password string) sasl.Mechanism {
	if name == "" && password == "" {
		return nil
	}
	spelled := canonicalMechanism(mechanism)
	if f := checkPasswordLogin(spelled, mechanism, name, password); f != nil {
		return &invalidMechanism{spelled, *f}
	}
	ask := func(context.Context) (user, error) { return user{name: name, password: password}, nil }
	return &principalMechanism{Mechanism: passwordMechanism(spelled, ask), principal: func() string { return name }}
}

// canonicalMechanism returns Kafka's name for a mechanism that may be spelled differently, such as scram_sha512 or sha512. It
// returns "" if the mechanism is not one for a user with a password.
func canonicalMechanism(name string) string {
	switch strings.NewReplacer("-", "", "_", "", " ", "").Replace(strings.ToUpper(name)) {
	case "PLAIN":
		return "PLAIN"
	case "SCRAMSHA256", "SHA256":
		return "SCRAM-SHA-256"
	case "SCRAMSHA512", "SHA512":
		return "SCRAM-SHA-512"
	}
	return ""
}

func checkPasswordLogin(spelled, mechanism, name, password string) *ConfigProblem {
	switch {
	case spelled == "":
		return &ConfigProblem{Field: "SASL", Name: mechanismName, Value: displayMechanism(mechanism), Want: passwordMechanisms +
			" for a user with a password; for other mechanisms, set sasl.mechanism and sasl.jaas.config, or use your own sasl.Mechanism"}
	case name == "":
		return &ConfigProblem{Field: "SASL", Name: userName, Value: "empty", Want: "the user name, for " + spelled}
	case password == "":
		return &ConfigProblem{Field: "SASL", Name: userPassword, Value: "empty", Want: "the password of that user, for " + spelled}
	case strings.ContainsAny(name, "\r\n\x00"):
		return &ConfigProblem{Field: "SASL", Name: userName, Value: "text with a line break", Want: "only the name: trim the text read from the file"}
	case strings.ContainsAny(password, "\r\n\x00"):
		return &ConfigProblem{Field: "SASL", Name: userPassword, Value: "text with a line break", Want: "only the password: trim the text read from the file"}
	}
	return nil
}

// displayMechanism returns the name of a mechanism for use in messages. An unknown name is hidden, because it may be a misplaced
// password.
func displayMechanism(name string) string {
	if name == "" {
		return "empty"
	}
	for _, known := range []string{"PLAIN", "SCRAM", "SHA", "OAUTH", "GSSAPI", "KERBEROS", "AWS", "MSK"} {
		if strings.HasPrefix(strings.ToUpper(name), known) && len(name) <= len("AWS_MSK_IAM_OAUTHBEARER") {
			return name
		}
	}
	return "[hidden]"
}

// invalidMechanism is a login with a mistake.
type invalidMechanism struct {
	name    string
	problem ConfigProblem
}

// Name returns the name of the mechanism, or "" if the name is the mistake.
func (f *invalidMechanism) Name() string { return f.name }

// Authenticate returns the mistake as an error.
func (f *invalidMechanism) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	return nil, nil, &settingError{f.problem}
}

// passwordMechanism returns the mechanism. It calls getUser for the user at each authentication.
func passwordMechanism(mechanism string, getUser func(context.Context) (user, error)) sasl.Mechanism {
	if mechanism == "PLAIN" {
		return plain.Plain(func(ctx context.Context) (plain.Auth, error) {
			u, err := getUser(ctx)
			return plain.Auth{User: u.name, Pass: u.password}, err
		})
	}
	auth := func(ctx context.Context) (scram.Auth, error) {
		u, err := getUser(ctx)
		return scram.Auth{User: u.name, Pass: u.password, IsToken: u.token}, err
	}
	if mechanism == "SCRAM-SHA-256" {
		return scram.Sha256(auth)
	}
	return scram.Sha512(auth)
}

// HasLogin reports whether the settings have a login: in sasl.jaas.config, or in librdkafka's sasl.username and sasl.password.
func (s *Settings) HasLogin() bool { return s.has(login) || s.has(userName) || s.has(userPassword) }

// librdkafkaLogin converts librdkafka's two settings to a LoginModule without the name of a module.
func (s *Settings) librdkafkaLogin() (*LoginModule, error) {
	password, err := s.currentValue(userPassword)
	if err != nil {
		return nil, err
	}
	name, err := s.currentValue(userName)
	if err != nil {
		return nil, err
	}
	l := &LoginModule{Options: make(map[string]Secret)}
	if name != "" {
		l.Options["username"] = NewSecret(name)
	}
	if password != "" {
		l.Options["password"] = NewSecret(password)
	}
	return l, nil
}
