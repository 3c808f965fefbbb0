package javaconfig

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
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
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
)

const (
	// idpTimeout is the default of sasl.login.connect.timeout.ms and sasl.login.read.timeout.ms. Java has no limit by default.
	idpTimeout = 10 * time.Second
	// extensionPrefix is the prefix of the login's options that are sent together with the token (KIP-342).
	extensionPrefix = "extension_"
)

// bearer returns the OAUTHBEARER mechanism, with a token from a file or from an identity provider.
func (s *Settings) bearer(decode Decoder) (sasl.Mechanism, error) {
	token, err := s.tokens(decode)
	if err != nil {
		return nil, err
	}
	var last atomic.Pointer[string]
	return &knownLogin{oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		l, err := s.bearerLogin()
		if err != nil {
			return oauth.Auth{}, err
		}
		text, err := token(ctx)
		subject := subjectOf(text)
		last.Store(&subject)
		return oauth.Auth{Token: text.Reveal(), Extensions: extensions(l)}, err
	}), func() string {
		if subject := last.Load(); subject != nil {
			return *subject
		}
		return ""
	}}, nil
}

// tokens returns the function that gets a token.
func (s *Settings) tokens(decode Decoder) (func(context.Context) (Secret, error), error) {
	first, err := s.bearerLogin()
	if err != nil {
		return nil, err
	}
	for name := range first.Options {
		if strings.HasPrefix(name, "unsecuredLogin") {
			return nil, fmt.Errorf("no %s: a token that nobody signed is for Java's own tests; use a token endpoint", name)
		}
	}
	switch endpoint := s.endpoint(); {
	case first.Option(tokenFileOption) != "":
		return tokenFile(first.Option(tokenFileOption)), nil
	case first.Option(tokenOption) != "":
		return func(context.Context) (Secret, error) {
			l, err := s.bearerLogin()
			if err != nil {
				return Secret{}, err
			}
			return l.Options[tokenOption], nil
		}, nil
	case endpoint == "":
		return nil, s.noEndpoint()
	case checkEndpoint(endpoint) != nil:
		return nil, fmt.Errorf("%s that is %w", endpointOption, checkEndpoint(endpoint))
	case strings.HasPrefix(endpoint, "file:"):
		return tokenFile(filePath(endpoint, runtime.GOOS == "windows")), nil
	default:
		source, err := s.provider(endpoint, first, decode)
		if err != nil {
			return nil, err
		}
		return source.Token, nil
	}
}

// endpoint returns the address of the token endpoint, or "".
func (s *Settings) endpoint() string {
	if l, err := s.bearerLogin(); err == nil && !s.has(tokenEndpoint) {
		return l.Option(endpointOption)
	}
	return s.text(tokenEndpoint)
}

// subjectOf returns the subject of a token, which brokers use as the name of the client (sasl.oauthbearer.sub.claim.name). It
// returns "" if the token cannot be read. Only the broker verifies the signature.
func subjectOf(token Secret) string {
	parts := strings.Split(token.Reveal(), ".")
	if len(parts) != 3 {
		return ""
	}
	data, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return ""
	}
	var claims struct {
		Subject string `json:"sub"`
	}
	if json.Unmarshal(data, &claims) != nil || len(claims.Subject) > 255 {
		return ""
	}
	return claims.Subject
}

// extensions returns the login's extensions, without their prefix.
func extensions(l *LoginModule) map[string]string {
	sent := make(map[string]string)
	for name, value := range l.Options {
		if key, ok := strings.CutPrefix(name, extensionPrefix); ok {
			sent[key] = value.Reveal()
		}
	}
	return sent
}

// tokenFile returns a function that reads the token from a file each time, because another program renews it.
func tokenFile(path string) func(context.Context) (Secret, error) {
	return func(context.Context) (Secret, error) {
		data, err := readFile(path)
		return NewSecret(strings.TrimSpace(string(data))), err
	}
}

// onDrive matches the beginning of a path with a drive letter in a URL.
var onDrive = regexp.MustCompile(`^/*([A-Za-z]:)`)

// filePath returns the path in a valid file URL. On Windows it may have a drive letter or a server.
func filePath(address string, windows bool) string {
	parsed, _ := url.Parse(address)
	opaque, _ := url.PathUnescape(parsed.Opaque)
	path := parsed.Path + opaque
	if !windows {
		return path
	}
	if parsed.Host != "" && parsed.Host != "localhost" {
		path = "//" + parsed.Host + path
	}
	return onDrive.ReplaceAllString(path, "$1")
}

// provider returns the source of tokens.
func (s *Settings) provider(endpoint string, first *LoginModule, decode Decoder) (*TokenSource, error) {
	credentials := func() (OAuthCredentials, error) {
		l, err := s.bearerLogin()
		if err != nil {
			return OAuthCredentials{}, err
		}
		return s.clientOf(l)
	}
	if _, err := s.clientOf(first); err != nil {
		return nil, err
	}
	client, err := s.webClient(first, decode)
	if err != nil {
		return nil, err
	}
	scope := cmp.Or(s.text("sasl.oauthbearer.scope"), first.Option("scope"))
	return NewTokenSource(OAuthConfig{
		Endpoint: endpoint, Credentials: credentials, Scope: scope, Audience: first.Option(audienceOption), Client: client,
		URLEncode: strings.EqualFold(s.text("sasl.oauthbearer.header.urlencode"), "true"),
	}), nil
}

// clientOf returns the client's id and secret, each from its own setting since Kafka 4.1, or else from the login's options.
func (s *Settings) clientOf(l *LoginModule) (OAuthCredentials, error) {
	password, err := s.current(clientSecret)
	if err != nil {
		return OAuthCredentials{}, err
	}
	id, password := cmp.Or(s.text(clientID), l.Option("clientId")), cmp.Or(password, l.Option("clientSecret"))
	if strings.TrimSpace(id) == "" || strings.TrimSpace(password) == "" {
		return OAuthCredentials{}, errors.New(`clientId="…" and clientSecret="…" in the login, or the two sasl.oauthbearer.client.credentials.*`)
	}
	return OAuthCredentials{ID: id, Secret: NewSecret(password)}, nil
}

// webClient returns the HTTP client for the identity provider. As in Java, the login's options may contain their own ssl.*
// settings for it.
func (s *Settings) webClient(l *LoginModule, decode Decoder) (*http.Client, error) {
	own := &Settings{}
	for name, value := range l.Options {
		if strings.HasPrefix(name, "ssl.") {
			var err error
			if own, err = own.With(name, value.Reveal()); err != nil {
				return nil, fmt.Errorf("%s that is %w", name, err)
			}
		}
	}
	source, faults := own.tlsSource(decode)
	if len(faults) > 0 {
		return nil, fmt.Errorf("%s that is %s", faults[0].Name, faults[0].Want)
	}
	connect, read := s.millis("sasl.login.connect.timeout.ms"), s.millis("sasl.login.read.timeout.ms")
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

// millis returns the value of a setting that was checked, or idpTimeout if it is not set.
func (s *Settings) millis(name string) time.Duration {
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
