package javaconfig

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/youmark/pkcs8"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/keystore"
)

// The requests and signatures are compared with Java's in test/secured_sources_test.go.

func assertionInput(t *testing.T, endpoint string, pairs ...string) SecurityInput {
	t.Helper()
	pairs = append(pairs, protocol, "SASL_SSL", mechanismName, "OAUTHBEARER", tokenEndpoint, endpoint)
	return SecurityInput{Settings: settings(t, pairs...), Decode: keystore.Decode}
}

func TestARenewedAssertionIsSentAndNeverShown(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assertion := r.FormValue("client_assertion")
		if strings.Contains(assertion, canary) {
			http.Error(w, `{"error":"invalid_client","error_description":"expired: `+assertion+`"}`, http.StatusBadRequest)
			return
		}
		fmt.Fprintf(w, `{"access_token":"for-%s"}`, assertion)
	}))
	defer provider.Close()
	file := write(t, filepath.Join(t.TempDir(), "token"), []byte("a.b.first\n"))
	c, problems, _ := resolve(t, assertionInput(t, provider.URL, assertionFile, file))
	if len(problems) > 0 {
		t.Fatal(problems)
	}

	for _, step := range []struct{ assertion, want string }{
		{"a.b.first\n", "Bearer for-a.b.first"},
		{"\xEF\xBB\xBFa.b.second\r\n", "Bearer for-a.b.second"},
		{"a.b." + canary, `"expired: [hidden]"); check the scope, and that the provider trusts the assertion's`},
		{canary, assertionFile + ` is "`},
	} {
		write(t, file, []byte(step.assertion))
		_, message, err := c.SASL.Authenticate(t.Context(), "broker:9092")
		if got := fmt.Sprint(string(message), err); !strings.Contains(got, step.want) || strings.Contains(got, canary) {
			t.Errorf("%q: got %q, want %q", step.assertion, got, step.want)
		}
		broker.RejectCredentials(c.SASL)
	}
}

func TestKeysForAssertions(t *testing.T) {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	plain, _ := x509.MarshalECPrivateKey(key)
	encrypted, err := pkcs8.MarshalPrivateKey(key, []byte(canary), nil)
	if err != nil {
		t.Fatal(err)
	}
	file := func(kind string, der []byte) string {
		return write(t, filepath.Join(t.TempDir(), "key"), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	plainFile, encryptedFile := file("EC PRIVATE KEY", plain), file("ENCRYPTED PRIVATE KEY", encrypted)

	for name, test := range map[string]struct {
		pairs []string
		want  string // a part of the problem
	}{
		"plain":            {[]string{assertionKeyFile, plainFile}, ""},
		"encrypted":        {[]string{assertionKeyFile, encryptedFile, assertionPassphrase, canary}, ""},
		"no passphrase":    {[]string{assertionKeyFile, encryptedFile}, assertionPassphrase},
		"wrong passphrase": {[]string{assertionKeyFile, encryptedFile, assertionPassphrase, canary + "x"}, "wrong password"},
		"other algorithm":  {[]string{assertionKeyFile, plainFile, assertionAlgorithm, "rs256"}, "RS256 needs an RSA key"},
		"a public key":     {[]string{assertionKeyFile, file("PUBLIC KEY", plain)}, "a private key in PEM"},
		"no key":           {nil, "the key that signs assertions"},
		"no issuer":        {[]string{assertionKeyFile, plainFile, assertionClaim + "iss", ""}, "the issuer of assertions"},
		"no file":          {[]string{assertionFile, plainFile + ".missing"}, "a file that can be read"},
		"a key as the JWT": {[]string{assertionFile, plainFile}, "one JWT and nothing else"},
		"a bad template":   {[]string{assertionKeyFile, plainFile, assertionTemplate, plainFile}, "JSON such as"},
	} {
		pairs := append([]string{assertionClaim + "iss", "shop", assertionAlgorithm, "ES256"}, test.pairs...)
		_, problems, _ := resolve(t, assertionInput(t, "https://idp.invalid/token", pairs...))
		if (len(problems) == 0) != (test.want == "") || !strings.Contains(fmt.Sprint(problems), test.want) {
			t.Errorf("%s: got %v, want %q", name, problems, test.want)
		}
	}

	forTLS := settings(t, protocol, "SSL", keyStore, encryptedFile, "ssl.key.password", canary)
	if _, problems, _ := resolve(t, SecurityInput{Settings: forTLS, Decode: keystore.Decode}); !strings.Contains(fmt.Sprint(problems), "with its certificate") {
		t.Errorf("a key alone is taken for TLS: %v", problems)
	}
}

func TestAnAssertionIsNotSentOverHTTP(t *testing.T) {
	file := write(t, filepath.Join(t.TempDir(), "token"), []byte("a.b.c"))
	_, problems, _ := resolve(t, assertionInput(t, "http://idp.invalid/token", assertionFile, file))
	if !strings.Contains(fmt.Sprint(problems), "an https address") {
		t.Errorf("got %v", problems)
	}
}
