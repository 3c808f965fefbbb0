package registry

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	defaultTimeout = 10 * time.Second
	defaultRefresh = time.Minute
)

// Config configures a [Client], and the defaults of its serializers. Only URLs is required. For every other field, the zero
// value means the default.
type Config struct {
	// URLs are the registry's addresses. If one does not respond, the next one is tried. An address may have a path, such as
	// "http://host:8080/apis/ccompat/v7" for Apicurio. An address without a scheme means http://, but only for a client without
	// credentials, Header and TLS. Java: schema.registry.url.
	URLs []string
	// Username and Password are sent as HTTP basic authentication. They can also be part of an address:
	// "https://user:password@host". Java: basic.auth.user.info.
	Username, Password string
	// Token is sent as a bearer token. Java: bearer.auth.token.
	Token string
	// Header is added to every request. Java: request.header.*.
	Header http.Header
	// TLS is the configuration for https addresses. By default, the system's certificates are trusted. Java:
	// schema.registry.ssl.*.
	TLS *tls.Config
	// Transport sends the requests, for example through a proxy, or with tokens that change. By default, it is the transport of
	// net/http, with TLS. If Transport is set, TLS must be nil.
	Transport http.RoundTripper

	// Normalize makes the registry compare schemas by their meaning instead of their text, when a schema is looked up or
	// registered. Java: normalize.schemas.
	Normalize bool

	// Timeout bounds one lookup, including retries. A caller also stops waiting when its own context ends. Default 10 s.
	Timeout time.Duration
	// Refresh is how long the latest version of a subject is cached. After that, the registry is asked again in the background,
	// while records are still written with the cached version. Default 1 minute. Java: latest.cache.ttl.sec.
	Refresh time.Duration

	// Key and Value are options for all serializers of keys and of values. A serializer's own options take precedence.
	Key, Value []Option

	// tlsOnlyPassword is Kafka's password, if Properties has inherited it. An http:// address does not allow it to be sent.
	tlsOnlyPassword string
}

// server is one of the registry's addresses.
type server struct {
	url, host          string
	username, password string
	// secure is set for an https:// address.
	secure bool
}

// validate validates the configuration, sets its defaults, and returns the addresses.
func (c *Config) validate() ([]server, error) {
	switch {
	case len(c.URLs) == 0:
		return nil, errors.New("registry: Config.URLs (schema.registry.url) is empty: set the registry's address, such as http://localhost:8081")
	case c.TLS != nil && c.Transport != nil:
		return nil, errors.New("registry: Config.TLS has no effect with Config.Transport: configure TLS in the transport, and set only one of them")
	case c.Token != "" && c.Username != "":
		return nil, errors.New("registry: Config has both a Token and a Username: set only one of them")
	case c.Timeout < 0 || c.Refresh < 0:
		return nil, fmt.Errorf("registry: Config.Timeout (%v) and Config.Refresh (%v) must not be negative", c.Timeout, c.Refresh)
	}
	if c.Timeout == 0 {
		c.Timeout = defaultTimeout
	}
	if c.Refresh == 0 {
		c.Refresh = defaultRefresh
	}
	var servers []server
	for i, address := range c.URLs {
		s, err := c.parseServer(address)
		if err != nil {
			return nil, fmt.Errorf("registry: Config.URLs[%d]: %w", i, err)
		}
		servers = append(servers, s)
	}
	return servers, nil
}

// parseServer parses an address. Its errors do not contain the address, because that may have a password.
func (c *Config) parseServer(address string) (server, error) {
	hasScheme := strings.Contains(address, "://")
	if !hasScheme {
		address = "http://" + address
	}
	parsed, err := url.Parse(strings.TrimSpace(address))
	if err != nil || parsed.Host == "" || parsed.Scheme != "http" && parsed.Scheme != "https" {
		return server{}, errors.New("invalid address: want http://host:port or https://host:port")
	}
	s := server{username: c.Username, password: c.Password}
	if user := parsed.User; user != nil {
		if s.username == "" && c.Token == "" {
			s.username = user.Username()
			s.password, _ = user.Password()
		}
		parsed.User = nil
	}
	s.url, s.host = parsed.String(), parsed.Hostname()
	s.secure = parsed.Scheme == "https"

	switch {
	case !hasScheme && (c.sendsSecrets(s) || c.TLS != nil):
		return server{}, errors.New("the address does not say whether to use TLS: begin it with https://, or with http:// if the network is trusted")
	case !s.secure && s.password != "" && s.password == c.tlsOnlyPassword:
		return server{}, errors.New("SASL_INHERIT would send Kafka's password in clear text: use an https:// address, " +
			"or set omnibus.allow.cleartext.secrets=true if the network is trusted")
	}
	return s, nil
}

// sendsSecrets reports whether requests to a server may have a secret. Any header may be one.
func (c *Config) sendsSecrets(s server) bool {
	return s.username != "" || c.Token != "" || len(c.Header) > 0
}
