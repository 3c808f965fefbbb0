package registry

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/omnibus-kafka/omnibus/internal/sim/testcert"
)

func TestSecrets_TravelWithoutTLSOnlyIfTheUserSaidSo(t *testing.T) {
	const inherit = "basic.auth.credentials.source=SASL_INHERIT sasl.username=shop sasl.password=s3cret"
	for _, test := range []struct{ url, settings, wantErr string }{
		{"registry.test:8081", "", ""},
		{"registry.test:8081", "bearer.auth.token=s3cret", "begin it with https://"},
		{"registry.test:8081", "request.header.X-Api-Key=s3cret", "begin it with https://"},
		{"registry.test:8081", "schema.registry.ssl.enabled.protocols=TLSv1.3", "begin it with https://"},
		{"shop:s3cret@registry.test:8081", "", "begin it with https://"},
		{"https://a.test,b.test", "basic.auth.user.info=shop:s3cret", "URLs[1]"},
		{"http://registry.test", "basic.auth.user.info=shop:s3cret", ""},
		{"https://registry.test", inherit, ""},
		{"https://a.test,http://b.test", inherit, "Kafka's password"},
		{"http://registry.test", inherit + " security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-512", "Kafka's password"},
		{"http://registry.test", inherit + " omnibus.allow.cleartext.secrets=true", ""},
	} {
		settings := make(map[string]string)
		for setting := range strings.FieldsSeq(test.settings) {
			name, value, _ := strings.Cut(setting, "=")
			settings[name] = value
		}
		config, err := Properties(settings, nil)
		if err != nil {
			t.Fatal(err)
		}

		config.URLs = strings.Split(test.url, ",")
		_, err = New(config)
		switch {
		case test.wantErr == "" && err != nil:
			t.Errorf("%s with %s: %v", test.url, test.settings, err)
		case test.wantErr != "" && (err == nil || !strings.Contains(err.Error(), test.wantErr) || strings.Contains(err.Error(), "s3cret")):
			t.Errorf("%s with %s: got %v, want an error with %q and without the secret", test.url, test.settings, err, test.wantErr)
		}
	}
}

// downgrading is a registry that redirects from https to http, as one behind a careless proxy does.
type downgrading struct{ cleartextRequests atomic.Int64 }

func (d *downgrading) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.URL.Scheme == "https" {
		http.Redirect(w, r, "http://"+r.URL.Host+r.URL.Path, http.StatusTemporaryRedirect)
		return w.Result(), nil
	}

	d.cleartextRequests.Add(1)
	w.WriteString(`{"schema":"\"long\""}`)
	return w.Result(), nil
}

func TestSecrets_FollowNoRedirectWithoutTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := new(downgrading)
		client, err := New(Config{URLs: []string{"https://registry.test"}, Username: "shop", Password: "s3cret", Transport: registry})
		if err != nil {
			t.Fatal(err)
		}

		_, err = client.ByID(t.Context(), 7)
		if sent := registry.cleartextRequests.Load(); sent > 0 || err == nil || !strings.Contains(err.Error(), "without TLS") {
			t.Errorf("%d requests in clear text, and the error %v: want none, and the cause", sent, err)
		}
	})
}

func TestProperties_TakeInlineCertificatesAndKeys(t *testing.T) {
	ca := testcert.NewAuthority(t, "ca")
	own := ca.Issue(t, testcert.Request{Name: "shop"})
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"schema":"\"long\""}`)
	}))
	server.TLS = &tls.Config{
		Certificates: []tls.Certificate{ca.Issue(t, testcert.Request{Name: "registry", Hosts: []string{"127.0.0.1"}}).TLS},
		ClientCAs:    ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert,
	}
	server.StartTLS()
	defer server.Close()

	oneLine := func(pem []byte) string { return strings.ReplaceAll(string(pem), "\n", " ") } // as in a .properties file
	config, err := Properties(map[string]string{
		"schema.registry.url":                            server.URL,
		"schema.registry.request.timeout.ms":             "600000",
		"schema.registry.ssl.truststore.certificates":    oneLine(ca.PEM),
		"schema.registry.ssl.keystore.certificate.chain": oneLine(own.CertPEM),
		"schema.registry.ssl.keystore.key":               oneLine(own.KeyPEM),
	}, nil)
	if err != nil {
		t.Fatal(err)
	}

	client, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.ByID(t.Context(), 7); err != nil {
		t.Error(err)
	}
}
