package broker

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/testcert"
)

// secured returns the address of a broker that uses TLS with the configuration, answers the handshake, and then acknowledges
// every request.
func secured(t *testing.T, config *tls.Config) string {
	return loopback(t, func(conn net.Conn) {
		server := tls.Server(conn, config)
		if server.Handshake() == nil {
			acking(t, 1000)(server)
		}
	})
}

// pki is a certificate authority with a certificate for a server and one for a client.
type pki struct {
	authority      *testcert.Authority
	server, client *testcert.Leaf
}

func newPKI(t testing.TB) pki {
	authority := testcert.NewAuthority(t, "test authority")
	return pki{authority,
		authority.Issue(t, testcert.Request{Name: "broker", Hosts: []string{"127.0.0.1"}}),
		authority.Issue(t, testcert.Request{Name: "client"})}
}

func (p pki) serverConfig() *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{p.server.TLS}}
}

func (p pki) clientConfig() *tls.Config { return &tls.Config{RootCAs: p.authority.Pool()} }

func TestProduceOverTLS(t *testing.T) {
	p := newPKI(t)
	server := p.serverConfig()
	server.ClientAuth, server.ClientCAs = tls.RequireAndVerifyClientCert, p.authority.Pool()
	client := p.clientConfig()
	client.Certificates = []tls.Certificate{p.client.TLS}
	c, err := Connect(t.Context(), &Config{TLS: always(client)}, secured(t, server))
	if err != nil {
		t.Fatal(err)
	}
	r := newRecorder()
	c.Start(r)
	const requests = 20
	for range requests {
		mustProduce(t, c, request(-1, 50<<10))
	}
	for range requests {
		if o := <-r.told; o.err != nil || o.offset != 1 {
			t.Errorf("outcome %v", o)
		}
	}
	c.Close(nil)
	if err := r.cause(); !errors.Is(err, ErrClosed) {
		t.Errorf("ended with %v", err)
	}
}

// countingConn counts the writes to a connection.
type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

func TestALargeRequestOverTLSTakesFewWrites(t *testing.T) {
	p := newPKI(t)
	var writes atomic.Int64
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return countingConn{conn, &writes}, err
	}
	c, err := Connect(t.Context(), &Config{TLS: always(p.clientConfig()), Dial: dial}, secured(t, p.serverConfig()))
	if err != nil {
		t.Fatal(err)
	}
	r := newRecorder()
	c.Start(r)
	defer r.cause()
	defer c.Close(nil)

	writes.Store(0)
	mustProduce(t, c, request(-1, 1<<20))
	if o := <-r.told; o.err != nil {
		t.Fatal(o.err)
	}
	if n := writes.Load(); n > 5 {
		t.Errorf("%d writes for 1 MiB, want at most 5", n)
	}
}

// With a peer that does not read, closing TLS itself would block for 5 s.
func TestCloseDoesNotWaitForAPeerThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPKI(t)
		cfg := scripted(t, func(b *scriptedBroker) {
			b.conn = tls.Server(b.conn, p.serverConfig())
			b.handshake()
			b.ignore()
		})
		client := p.clientConfig()
		client.ServerName = "127.0.0.1"
		cfg.TLS = always(client)
		c, r := start(t, cfg)
		mustProduce(t, c, request(-1, 16<<20))
		synctest.Wait()
		begun := time.Now()
		c.Close(nil)
		r.cause()
		if took := time.Since(begun); took > 0 {
			t.Errorf("it took %v", took)
		}
	})
}

func TestTLSFailuresNameTheCauseAndTheFix(t *testing.T) {
	p := newPKI(t)
	stranger := testcert.NewAuthority(t, "another authority")
	leaf := func(a *testcert.Authority, r testcert.Request) *tls.Config {
		return &tls.Config{Certificates: []tls.Certificate{a.Issue(t, r).TLS}}
	}
	wantsClients := func(version uint16) *tls.Config {
		config := p.serverConfig()
		config.ClientAuth, config.ClientCAs, config.MaxVersion = tls.RequireAndVerifyClientCert, p.authority.Pool(), version
		return config
	}
	strange := p.clientConfig()
	strange.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &stranger.Issue(t, testcert.Request{Name: "stranger"}).TLS, nil
	}
	old := p.serverConfig()
	old.MaxVersion = tls.VersionTLS11
	for _, test := range []struct {
		name   string
		server *tls.Config
		client *tls.Config
		wanted []string
	}{
		{"wrong CA", leaf(stranger, testcert.Request{Hosts: []string{"127.0.0.1"}}), p.clientConfig(),
			[]string{`signed by "CN=another authority"`, "ssl.truststore.location"}},
		{"expired", leaf(p.authority, testcert.Request{Name: "old", Hosts: []string{"127.0.0.1"}, NotAfter: time.Now().AddDate(0, 0, -2)}),
			p.clientConfig(), []string{`"CN=old" expired on `, "renew it"}},
		{"wrong name", leaf(p.authority, testcert.Request{Hosts: []string{"kafka.example", "10.0.0.1"}}), p.clientConfig(),
			[]string{"is for kafka.example, 10.0.0.1, not for 127.0.0.1", "advertised.listeners"}},
		{"no client certificate", wantsClients(tls.VersionTLS13), p.clientConfig(), []string{"requires a client certificate", "ssl.keystore.location"}},
		{"no client certificate, TLS 1.2", wantsClients(tls.VersionTLS12), p.clientConfig(), []string{"requires a client certificate"}},
		{"strange client certificate", wantsClients(tls.VersionTLS13), strange, []string{"does not trust the authority", "trust store"}},
		{"old TLS", old, p.clientConfig(), []string{"has no TLS version in common"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := Connect(t.Context(), &Config{TLS: always(test.client)}, secured(t, test.server))
			failure, ok := errors.AsType[*ConnectError](err)
			if !ok || failure.Phase != PhaseTLS || !failure.Permanent() || !IsPermanent(err) {
				t.Fatalf("%v, wanted a permanent one of phase tls", err)
			}
			for _, wanted := range test.wanted {
				if !strings.Contains(err.Error(), wanted) {
					t.Errorf("%v\ndoes not say %q", err, wanted)
				}
			}
		})
	}
}

func TestACommonNameCountsWhereThereIsNoOtherAndJavasSettingsHold(t *testing.T) {
	p, stranger := newPKI(t), testcert.NewAuthority(t, "another authority")
	for _, test := range []struct {
		name      string
		authority *testcert.Authority
		issued    testcert.Request
		java      bool
		ok        bool
	}{
		{"its name", p.authority, testcert.Request{Name: "kafka.example"}, true, true},
		{"any name of a domain", p.authority, testcert.Request{Name: "*.example"}, true, true},
		{"a program's own configuration", p.authority, testcert.Request{Name: "kafka.example"}, false, false},
		{"another name", p.authority, testcert.Request{Name: "other.example"}, true, false},
		{"other names beside it", p.authority, testcert.Request{Name: "kafka.example", Hosts: []string{"other.example"}}, true, false},
		{"another authority", stranger, testcert.Request{Name: "kafka.example"}, true, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			client := p.clientConfig()
			client.ServerName = "kafka.example"
			server := &tls.Config{Certificates: []tls.Certificate{test.authority.Issue(t, test.issued).TLS}}
			var log bytes.Buffer
			c, err := Connect(t.Context(), &Config{TLS: always(client), CommonNames: test.java, Logger: slog.New(slog.NewTextHandler(&log, nil))}, secured(t, server))
			if (err == nil) != test.ok || test.ok != strings.Contains(log.String(), "subjectAltName") {
				t.Errorf("%v; the log says %q", err, &log)
			}
			if err == nil {
				c.Close(nil)
			}
		})
	}
}

func TestTLSToAPortWithoutIt(t *testing.T) {
	config := &tls.Config{RootCAs: newPKI(t).authority.Pool()}
	for name, test := range map[string]struct {
		script    func(conn net.Conn)
		wanted    string
		permanent bool
	}{
		"a broker's": {func(conn net.Conn) { conn.Read(make([]byte, 4)) }, "the listener may not use TLS", false},
		"another's":  {func(conn net.Conn) { conn.Write([]byte("SSH-2.0-x\r\n")); conn.Read(make([]byte, 4<<10)) }, "responds without TLS", true},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Connect(t.Context(), &Config{TLS: always(config)}, loopback(t, test.script))
			failure, ok := errors.AsType[*ConnectError](err)
			if !ok || failure.Phase != PhaseTLS || failure.Permanent() != test.permanent || !strings.Contains(err.Error(), test.wanted) {
				t.Errorf("%v", err)
			}
		})
	}
}

func TestASilentTLSHandshakeEndsWithTheConnectTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := scripted(t, (*scriptedBroker).ignore)
		cfg.TLS, cfg.ConnectTimeout = always(&tls.Config{}), 50*time.Millisecond
		_, err := Connect(t.Context(), cfg, "b1:9092")
		failure, ok := errors.AsType[*ConnectError](err)
		if !ok || failure.Phase != PhaseTLS || failure.Permanent() || !errors.Is(err, context.DeadlineExceeded) ||
			!strings.Contains(err.Error(), "did not respond to the TLS handshake") {
			t.Errorf("%v", err)
		}
	})
}

func TestABrokersCertificateThatEndsSoonIsWarnedOf(t *testing.T) {
	for days, wanted := range map[int]bool{13: true, 15: false} {
		p := newPKI(t)
		leaf := p.authority.Issue(t, testcert.Request{Name: "b1", Hosts: []string{"127.0.0.1"}, NotAfter: time.Now().AddDate(0, 0, days)})
		var log strings.Builder
		cfg := &Config{TLS: always(p.clientConfig()), Logger: slog.New(slog.NewTextHandler(&log, nil))}
		c, err := Connect(t.Context(), cfg, secured(t, &tls.Config{Certificates: []tls.Certificate{leaf.TLS}}))
		if err != nil {
			t.Fatal(err)
		}
		c.Close(nil)
		if strings.Contains(log.String(), "expires soon") != wanted {
			t.Errorf("%d days: log is %q", days, &log)
		}
	}
}

func TestTheNameOfTheConfigurationGoesBeforeTheHosts(t *testing.T) {
	p := newPKI(t)
	leaf := p.authority.Issue(t, testcert.Request{Hosts: []string{"kafka.example"}})
	config := p.clientConfig()
	config.ServerName = "kafka.example"
	c, err := Connect(t.Context(), &Config{TLS: always(config)}, secured(t, &tls.Config{Certificates: []tls.Certificate{leaf.TLS}}))
	if err != nil {
		t.Fatal(err)
	}
	c.Close(nil)
}

func always(config *tls.Config) func() *tls.Config { return func() *tls.Config { return config } }
