package javaconfig

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Settings are the values of Java's security.protocol, ssl.* and sasl.*, by name. Settings are immutable: With returns a copy.
// A nil pointer has no settings.
type Settings struct {
	values  map[string]settingValue
	helpers Helpers
}

// settingValue is the value of a setting.
type settingValue struct {
	text Secret
	// reload looks the text up again if it is stored elsewhere. It is nil for a text in the configuration itself.
	reload func() (string, error)
}

// With returns s with one more setting. The text of an error describes a correct value. An empty text removes the setting,
// unless it is a valid value.
func (s *Settings) With(name, text string) (*Settings, error) {
	if text == "" && name != nameCheck {
		return s.Without(name), nil
	}
	if check := checks[name]; check != nil {
		if err := check(text); err != nil {
			return nil, err
		}
	}
	next := s.clone()
	next.values[name] = settingValue{text: NewSecret(text)}
	return next, nil
}

// Without returns s without the setting, which then has its default.
func (s *Settings) Without(name string) *Settings {
	next := s.clone()
	delete(next.values, name)
	return next
}

// WithReload returns s with a function that looks up the value of a setting whenever it is used. If s does not have the setting,
// it returns s.
func (s *Settings) WithReload(name string, reload func() (string, error)) *Settings {
	if !s.has(name) {
		return s // it is another kind of setting, or a mistake
	}
	next := s.clone()
	next.values[name] = settingValue{s.values[name].text, reload}
	return next
}

func (s *Settings) clone() *Settings {
	next := &Settings{values: make(map[string]settingValue)}
	if s != nil {
		maps.Copy(next.values, s.values)
		next.helpers = s.helpers
	}
	return next
}

// Lookup returns the text of a setting that is not a secret, and whether it is set.
func (s *Settings) Lookup(name string) (text string, set bool) {
	if s == nil {
		return "", false
	}
	v, set := s.values[name]
	return v.text.Reveal(), set
}

func (s *Settings) has(name string) bool {
	_, set := s.Lookup(name)
	return set
}

// text returns the text of a setting, or "" if it is not set.
func (s *Settings) text(name string) string {
	text, _ := s.Lookup(name)
	return text
}

// currentValue is like text, but looks the text up again if it is stored elsewhere.
func (s *Settings) currentValue(name string) (string, error) {
	if s == nil || s.values[name].reload == nil {
		return s.text(name), nil
	}
	text, err := s.values[name].reload()
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// namesWithPrefix returns the sorted names of all settings with a prefix.
func (s *Settings) namesWithPrefix(prefix string) []string {
	if s == nil {
		return nil
	}
	var names []string
	for name := range s.values {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Settings whose names are used in several places.
const (
	protocol      = "security.protocol"
	nameCheck     = "ssl.endpoint.identification.algorithm"
	keyStore      = "ssl.keystore.location"
	keyChain      = "ssl.keystore.certificate.chain"
	keyInline     = "ssl.keystore.key"
	trustStore    = "ssl.truststore.location"
	trustInline   = "ssl.truststore.certificates"
	mechanismName = "sasl.mechanism"
	login         = "sasl.jaas.config"
	tokenEndpoint = "sasl.oauthbearer.token.endpoint.url"
	clientID      = "sasl.oauthbearer.client.credentials.client.id"
	clientSecret  = "sasl.oauthbearer.client.credentials.client.secret"
	serviceName   = "sasl.kerberos.service.name"
	// librdkafka's settings, which can replace a login.
	userName     = "sasl.username"
	userPassword = "sasl.password"
)

// checks validate the value of a single setting. Settings without a check accept any text.
var checks = map[string]func(text string) error{
	protocol:                            oneOf("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"),
	nameCheck:                           oneOf("https", ""),
	"ssl.keystore.type":                 oneOf("JKS", "PKCS12", "PEM"),
	"ssl.truststore.type":               oneOf("JKS", "PKCS12", "PEM"),
	"ssl.enabled.protocols":             checkTLSVersions,
	"ssl.cipher.suites":                 checkCipherSuites,
	mechanismName:                       oneOf("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "AWS_MSK_IAM", "GSSAPI"),
	login:                               checkLogin,
	"sasl.login.connect.timeout.ms":     checkMillis,
	"sasl.login.read.timeout.ms":        checkMillis,
	"sasl.oauthbearer.header.urlencode": oneOf("true", "false"),
	tokenEndpoint:                       checkEndpoint,
	assertionAlgorithm:                  oneOf("RS256", "ES256"),
	assertionClaim + "exp.seconds":      secondsUpTo(86400),
	assertionClaim + "nbf.seconds":      secondsUpTo(3600),
	assertionClaim + "jti.include":      oneOf("true", "false"),
}

// oneOf returns a check for one of the words. It ignores case, as Java does.
func oneOf(words ...string) func(string) error {
	return func(text string) error {
		if slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(word, text) }) {
			return nil
		}
		named := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return word == "" })
		if len(named) < len(words) {
			return errors.New(strings.Join(named, ", ") + ", or an empty value to turn it off")
		}
		return errors.New("one of " + strings.Join(named, ", "))
	}
}

func checkLogin(text string) error {
	if _, err := ParseJAAS(text); err != nil {
		return fmt.Errorf("a login module and its options (%w)", err)
	}
	return nil
}

func checkMillis(text string) error {
	if n, err := strconv.ParseInt(text, 10, 32); err != nil || n < 0 {
		return errors.New("a whole number of milliseconds, 0 or more")
	}
	return nil
}

// secondsUpTo returns a check for a number of seconds.
func secondsUpTo(most int) func(string) error {
	return func(text string) error {
		if n, err := strconv.Atoi(text); err != nil || n < 0 || n > most {
			return fmt.Errorf("a whole number of seconds from 0 to %d", most)
		}
		return nil
	}
}

// checkEndpoint checks the form of an address. Resolve decides whether http is allowed.
func checkEndpoint(text string) error {
	endpoint, err := url.Parse(text)
	switch {
	case err != nil || endpoint.User != nil:
		return errors.New("an address without user and password, such as https://idp.example/oauth2/token")
	case (endpoint.Scheme == "https" || endpoint.Scheme == "http") && endpoint.Host != "",
		endpoint.Scheme == "file" && (endpoint.Path != "" || driveLetterPattern().MatchString(endpoint.Opaque)):
		return nil
	}
	return errors.New("an https address, or file:///… with a token")
}

func splitList(text string) []string {
	var items []string
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}
