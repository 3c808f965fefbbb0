package connect

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
)

const (
	tlsVariable      = variablePrefix + "TLS"
	caVariable       = variablePrefix + "TLS_CA"
	keyStoreVariable = variablePrefix + "TLS_KEYSTORE"
	userVariable     = variablePrefix + "SASL_USERNAME"
	passwordVariable = variablePrefix + "SASL_PASSWORD"
	commandVariable  = variablePrefix + "SASL_PASSWORD_COMMAND"

	commandFlag = "--sasl-password-command"

	caSetting        = "ssl.truststore.location"
	keyStoreSetting  = "ssl.keystore.location"
	protocolSetting  = "security.protocol"
	mechanismSetting = "sasl.mechanism"
	loginSetting     = "sasl.jaas.config"
)

// Login holds the flags for TLS and for a user with a password. They are short forms of Java's settings.
type Login struct {
	// TLS is --tls. CA and KeyStore imply it.
	TLS bool
	// CA and KeyStore are --tls-ca and --tls-keystore.
	CA, KeyStore string
	// User and Mechanism are --sasl-username and --sasl-mechanism.
	User, Mechanism string
	// Command is --sasl-password-command.
	Command string

	password string      // only to reject it
	tlsFlag  *pflag.Flag // nil if the command has no --tls
}

func (l *Login) addTo(flags *pflag.FlagSet) {
	flags.BoolVar(&l.TLS, "tls", false, "connect with TLS")
	l.tlsFlag = flags.Lookup("tls")
	flags.StringVar(&l.CA, "tls-ca", "", "trust the certificates in this `file` instead of the system's; implies --tls")
	flags.StringVar(&l.KeyStore, "tls-keystore", "", "this client's certificate and key: a `file`, or cert.pem,key.pem; implies --tls")
	flags.StringVar(&l.User, "sasl-username", "", "log in as this `user` (or "+userVariable+"), with the password in "+passwordVariable)
	flags.StringVar(&l.Mechanism, "sasl-mechanism", "", "SASL `mechanism`: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM")
	flags.StringVar(&l.Command, "sasl-password-command", "", "get the password or token from this shell `command`, again when it expires or "+
		"is rejected (or "+commandVariable+")")
	flags.StringVar(&l.password, "sasl-password", "", "")
	flags.Lookup("sasl-password").Hidden = true
}

// settings returns the settings that the flags and variables stand for. earlier has those of all other sources. With embedded,
// the variables are for another cluster.
func (l *Login) settings(getenv func(string) string, earlier []Setting, embedded bool) (made []Setting, notes []string, err error) {
	if l.password != "" {
		return nil, nil, errors.New("--sasl-password: all users of this machine can read a command line: put the password in the variable " + passwordVariable)
	}
	set := func(name, value, origin string) {
		if value != "" {
			made = append(made, Setting{Name: name, Value: value, Origin: origin})
		}
	}
	current := func(name string) string { return lastValue(slices.Concat(earlier, made), name) }
	tlsOrigin, err := l.tlsOrigin(getenv)
	if err != nil {
		return nil, nil, err
	}
	set(caSetting, l.CA, "--tls-ca")
	set(keyStoreSetting, l.KeyStore, "--tls-keystore")
	set(mechanismSetting, strings.ToUpper(l.Mechanism), "--sasl-mechanism")
	user, origin := l.User, "--sasl-username"
	if user == "" && !embedded {
		user, origin = getenv(userVariable), userVariable
	}
	mechanism := strings.ToUpper(cmp.Or(current(mechanismSetting), current("sasl.mechanisms")))
	hasLogin := current(loginSetting) != "" || current("sasl.username") != ""
	command, commandOrigin := l.command(getenv, embedded)
	if command != "" {
		if err := checkCommandUse(commandOrigin, mechanism, user != "" || hasLogin); err != nil {
			return nil, nil, err
		}
	}
	switch {
	case user == "" && !hasLogin && !embedded && getenv(passwordVariable) != "":
		notes = append(notes, passwordVariable+" has no effect without --sasl-username or "+userVariable)
	case user == "":
	case l.User == "" && hasLogin: // which may take its values from these variables
		user, notes = "", append(notes, userVariable+" does not override the login in the settings; --sasl-username does")
	case getenv(passwordVariable) == "" && command == "":
		return nil, nil, fmt.Errorf("%s needs a password: put it in the variable %s, or use %s", origin, passwordVariable, commandFlag)
	case mechanism != "PLAIN" && !strings.HasPrefix(mechanism, "SCRAM-"):
		return nil, nil, fmt.Errorf("%s needs the brokers' SASL mechanism: add --sasl-mechanism PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", origin)
	default:
		set(loginSetting, clientconfig.PasswordLogin(mechanism, user, getenv(passwordVariable)), origin+" and "+cmp.Or(commandOrigin, passwordVariable))
		if current("sasl.username") != "" { // librdkafka's names in a file of Java
			made = append(made, Setting{Name: "sasl.username", Origin: origin}, Setting{Name: "sasl.password", Origin: origin})
		}
	}
	logsIn := user != "" || l.Mechanism != "" || command != ""
	protocol, err := securityProtocol(strings.ToUpper(current(protocolSetting)), mechanism, logsIn, tlsOrigin != "")
	if user == "" {
		origin = cmp.Or(commandOrigin, "--sasl-mechanism")
	}
	set(protocolSetting, protocol, cmp.Or(tlsOrigin, origin))
	return made, notes, err
}

// command returns the shell command that prints the secret, and the flag or variable that has it. Both are empty if there is none.
// It is no setting, so that a file cannot have it.
func (l *Login) command(getenv func(string) string, embedded bool) (command, origin string) {
	switch {
	case l.Command != "":
		return l.Command, commandFlag
	case getenv(commandVariable) != "" && !embedded:
		return getenv(commandVariable), commandVariable
	}
	return "", ""
}

// checkCommandUse returns an error unless the login can use a secret from a program.
func checkCommandUse(origin, mechanism string, hasUser bool) error {
	switch {
	case mechanism == "OAUTHBEARER":
		return nil
	case mechanism != "PLAIN" && !strings.HasPrefix(mechanism, "SCRAM-"):
		return fmt.Errorf("%s needs a mechanism with a password or a token: add --sasl-mechanism PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER", origin)
	case !hasUser:
		return fmt.Errorf("%s needs a user for %s: add --sasl-username", origin, mechanism)
	}
	return nil
}

// tlsOrigin returns the flag or the variable that asks for TLS, or "" if none does.
func (l *Login) tlsOrigin(getenv func(string) string) (string, error) {
	if l.TLS || l.CA != "" || l.KeyStore != "" {
		return "--tls", nil
	}
	if turnedOff := l.tlsFlag != nil && l.tlsFlag.Changed; turnedOff {
		return "", nil
	}
	return VariableForTLS(getenv)
}

// VariableForTLS returns an environment variable that asks for TLS, or "" if none does.
func VariableForTLS(getenv func(string) string) (string, error) {
	for _, name := range []string{caVariable, keyStoreVariable} {
		if getenv(name) != "" {
			return name, nil
		}
	}

	asked, err := cli.SwitchVariable(getenv, tlsVariable)
	if !asked {
		return "", err
	}
	return tlsVariable, nil
}

// securityProtocol returns the given protocol with TLS and SASL added as the flags ask, or "" if they change nothing.
func securityProtocol(given, mechanism string, logsIn, wantsTLS bool) (string, error) {
	sasl := logsIn || strings.HasPrefix(given, "SASL")
	secure := wantsTLS || strings.HasSuffix(given, "SSL")
	protocol := "SASL_PLAINTEXT"
	switch {
	case !logsIn && !wantsTLS:
		return "", nil
	case sasl && secure:
		protocol = "SASL_SSL"
	case secure:
		protocol = "SSL"
	case given != protocol && (mechanism == "PLAIN" || mechanism == "OAUTHBEARER"):
		return "", fmt.Errorf("%s sends the secret in clear text: add --tls, or -X %s=%s if the network is trusted", mechanism, protocolSetting, protocol)
	}
	if protocol == given {
		return "", nil
	}
	return protocol, nil
}

// lastValue returns the value of the last setting with a name, or "".
func lastValue(settings []Setting, name string) string {
	for _, s := range slices.Backward(settings) {
		if strings.TrimSpace(s.Name) == name {
			return strings.TrimSpace(s.Value)
		}
	}
	return ""
}
