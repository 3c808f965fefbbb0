package javaconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/omnibus-kafka/omnibus/internal/credential"
)

const (
	// idpTimeout is the default of sasl.login.connect.timeout.ms and sasl.login.read.timeout.ms. Java has no limit by default.
	idpTimeout = 10 * time.Second
	// extensionPrefix is the prefix of the login's options that are sent together with the token (KIP-342).
	extensionPrefix = "extension_"
)

// oauthBearerMechanism returns the OAUTHBEARER mechanism, with a token from a program, a file or an identity provider.
func (s *Settings) oauthBearerMechanism(decode Decoder) (sasl.Mechanism, error) {
	tokens, err := s.bearerTokens(decode)
	if err != nil {
		return nil, err
	}

	var lastSubject atomic.Value
	mechanism := oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		l, err := s.oauthBearerLogin()
		if err != nil {
			return oauth.Auth{}, err
		}
		token, err := tokens.get(ctx)
		lastSubject.Store(jwtSubject(token))
		return oauth.Auth{Token: token.Reveal(), Extensions: saslExtensions(l)}, err
	})
	principal := func() string {
		subject, _ := lastSubject.Load().(string)
		return subject
	}
	return &principalMechanism{Mechanism: mechanism, secretSource: tokens, principal: principal}, nil
}

// bearerTokens returns the source of tokens that the settings describe.
func (s *Settings) bearerTokens(decode Decoder) (secretSource, error) {
	first, err := s.oauthBearerLogin()
	if err != nil {
		return secretSource{}, err
	}
	for name := range first.Options {
		if strings.HasPrefix(name, "unsecuredLogin") {
			return secretSource{}, fmt.Errorf("no %s: unsigned tokens are only for Java's own tests; use a token endpoint", name)
		}
	}

	switch endpoint := s.tokenEndpointURL(); {
	case s.program() != nil:
		return s.programSource(), nil
	case first.Option(tokenFileOption) != "":
		return tokenFileSource(first.Option(tokenFileOption)), nil
	case first.Option(tokenOption) != "":
		return secretSource{get: s.tokenInLogin}, nil
	case endpoint == "":
		return secretSource{}, s.noEndpointError()
	case checkEndpoint(endpoint) != nil:
		return secretSource{}, fmt.Errorf("%s that is %w", endpointOption, checkEndpoint(endpoint))
	case strings.HasPrefix(endpoint, "file:"):
		return tokenFileSource(fileURLPath(endpoint, runtime.GOOS == "windows")), nil
	default:
		return s.providerSource(endpoint, first, decode)
	}
}

// tokenInLogin returns the token among the login's options.
func (s *Settings) tokenInLogin(context.Context) (Secret, error) {
	l, err := s.oauthBearerLogin()
	if err != nil {
		return Secret{}, err
	}
	return l.Options[tokenOption], nil
}

// tokenEndpointURL returns the address of the token endpoint, or "".
func (s *Settings) tokenEndpointURL() string {
	if l, err := s.oauthBearerLogin(); err == nil && !s.has(tokenEndpoint) {
		return l.Option(endpointOption)
	}
	return s.text(tokenEndpoint)
}

// jwtSubject returns the subject of a token, which brokers use as the name of the client (sasl.oauthbearer.sub.claim.name). It
// returns "" if the token cannot be read. Only the broker verifies the signature.
func jwtSubject(token Secret) string {
	subject := credential.ReadClaims(token.Reveal()).Subject
	if len(subject) > 255 {
		return ""
	}
	return subject
}

// saslExtensions returns the login's extensions, without their prefix.
func saslExtensions(l *LoginModule) map[string]string {
	sent := make(map[string]string)
	for name, value := range l.Options {
		if key, ok := strings.CutPrefix(name, extensionPrefix); ok {
			sent[key] = value.Reveal()
		}
	}
	return sent
}

// tokenFileSource returns a source that reads the token from a file each time, because another program renews it.
func tokenFileSource(path string) secretSource {
	read := func(context.Context) (Secret, error) {
		data, err := readFile(path)
		return NewSecret(strings.TrimSpace(string(data))), err
	}
	return secretSource{get: read, origin: "the token is from " + path}
}

// driveLetterPattern matches the beginning of a path with a drive letter in a URL.
var driveLetterPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^/*([A-Za-z]:)`) })

// fileURLPath returns the path in a valid file URL. On Windows it may have a drive letter or a server.
func fileURLPath(address string, windows bool) string {
	parsed, _ := url.Parse(address)
	opaque, _ := url.PathUnescape(parsed.Opaque)
	path := parsed.Path + opaque
	if !windows {
		return path
	}
	if parsed.Host != "" && parsed.Host != "localhost" {
		path = "//" + parsed.Host + path
	}
	return driveLetterPattern().ReplaceAllString(path, "$1")
}

// providerSource returns the source of an identity provider's tokens.
func (s *Settings) providerSource(endpoint string, first *LoginModule, decode Decoder) (secretSource, error) {
	if _, err := s.clientCredentials(decode); err != nil {
		return secretSource{}, err
	}
	client, err := s.httpClient(first, decode)
	if err != nil {
		return secretSource{}, err
	}

	source := NewTokenSource(OAuthConfig{
		Endpoint: endpoint,
		Credentials: func() (OAuthCredentials, error) {
			credentials, err := s.clientCredentials(decode)
			if problem, ok := errors.AsType[*settingError](err); ok {
				err = fmt.Errorf("%s is %s, want %s", problem.Name, problem.Value, problem.Want)
			}
			return credentials, err
		},
		Scope:     cmp.Or(s.text("sasl.oauthbearer.scope"), first.Option("scope")),
		Audience:  first.Option(audienceOption),
		URLEncode: strings.EqualFold(s.text("sasl.oauthbearer.header.urlencode"), "true"),
		Client:    client,
	})

	proof := "the client's secret"
	if s.usesAssertion() {
		proof = s.assertionOrigin()
	}
	return secretSource{
		get: source.Token, reject: source.tokens.Reject, stopRenewal: source.tokens.StopRenewal,
		origin: fmt.Sprintf("the token is from %s, for %s", endpoint, proof),
	}, nil
}

// clientCredentials returns what identifies the client in one request. Id and secret have their own settings since Kafka 4.1, and
// else are the login's options.
func (s *Settings) clientCredentials(decode Decoder) (OAuthCredentials, error) {
	l, err := s.oauthBearerLogin()
	if err != nil {
		return OAuthCredentials{}, err
	}
	id := cmp.Or(s.text(clientID), l.Option("clientId"))

	if s.usesAssertion() {
		proof := ProofClientAssertion
		if s.text(Retriever) == JWTBearerRetriever {
			proof = ProofGrantAssertion
		}
		assertion, err := s.newAssertion(decode)
		return OAuthCredentials{ID: id, Secret: assertion, Proof: proof}, err
	}

	password, err := s.currentValue(clientSecret)
	if err != nil {
		return OAuthCredentials{}, err
	}
	password = strings.TrimSpace(cmp.Or(password, l.Option("clientSecret")))
	switch {
	case password == "" && s.has(assertionKeyFile):
		return OAuthCredentials{}, &settingError{ConfigProblem{Name: assertionClaim + "iss", Value: "not set",
			Want: "the issuer of assertions, which is usually the client's id, because " + assertionKeyFile + " is set"}}
	case password == "" || strings.TrimSpace(id) == "":
		return OAuthCredentials{}, errors.New(`clientId="…" and clientSecret="…" in the login, or the two sasl.oauthbearer.client.credentials.*`)
	}
	return OAuthCredentials{ID: id, Secret: NewSecret(password)}, nil
}

// httpClient returns the HTTP client for the identity provider. As in Java, the login's options may contain their own ssl.*
// settings for it.
func (s *Settings) httpClient(l *LoginModule, decode Decoder) (*http.Client, error) {
	own := &Settings{}
	for name, value := range l.Options {
		if strings.HasPrefix(name, "ssl.") {
			var err error
			if own, err = own.With(name, value.Reveal()); err != nil {
				return nil, fmt.Errorf("%s that is %w", name, err)
			}
		}
	}
	source, faults := own.newTLSSource(decode)
	if len(faults) > 0 {
		return nil, fmt.Errorf("%s that is %s", faults[0].Name, faults[0].Want)
	}
	connect, read := s.timeoutSetting("sasl.login.connect.timeout.ms"), s.timeoutSetting("sasl.login.read.timeout.ms")
	return &http.Client{
		Timeout: connect + read,
		Transport: &http.Transport{
			Proxy:                 http.ProxyFromEnvironment,
			DialContext:           (&net.Dialer{Timeout: connect}).DialContext,
			TLSHandshakeTimeout:   connect,
			ResponseHeaderTimeout: read,
			TLSClientConfig:       source.config(slog.New(slog.DiscardHandler)),
			DisableKeepAlives:     true, // a token is requested about once an hour
		},
	}, nil
}

// timeoutSetting returns the value of a setting that was checked, or idpTimeout if it is not set.
func (s *Settings) timeoutSetting(name string) time.Duration {
	n, err := strconv.Atoi(s.text(name))
	if err != nil || n == 0 {
		return idpTimeout
	}
	return time.Duration(n) * time.Millisecond
}

func isLoopback(host string) bool {
	address, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && address.IsLoopback()
}
