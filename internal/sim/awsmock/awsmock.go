// Package awsmock imitates the parts of AWS that a login needs, on the loopback interface: STS, single sign-on, a container's
// credentials endpoint, and the checks of MSK and RDS. It verifies signatures by Amazon's published algorithm, without the SDK.
package awsmock

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// What the mock knows.
const (
	Region = "eu-west-1"
	// Role may be assumed by everybody. Other roles are denied.
	Role = "arn:aws:iam::123456789012:role/producer"
	// Token is accepted as a web identity, by single sign-on and by the container's endpoint.
	Token = SecretMark + "-token"
	// SecretMark is a part of each secret, so that a test can search for leaks.
	SecretMark = "canary"
)

// Key is an access key.
type Key struct {
	ID, Secret, Token string
	// Expires is zero for a user's key.
	Expires time.Time
	// ARN is the identity that the key belongs to.
	ARN string
}

// Mock is an account of AWS.
type Mock struct {
	t    testing.TB
	url  string
	home string
	life time.Duration

	mu struct {
		sync.Mutex
		keys     map[string]Key
		requests []url.Values
		down     bool
		accepted int
		rejected []string
	}
}

// Start starts a mock whose temporary keys have the given life.
func Start(t testing.TB, life time.Duration) *Mock {
	m := &Mock{t: t, home: t.TempDir(), life: life}
	m.mu.keys = make(map[string]Key)
	server := httptest.NewServer(http.HandlerFunc(m.serve))
	t.Cleanup(server.Close)
	m.url = server.URL
	return m
}

// Environment returns variables, as name=value, that override all others of the SDK. They point it at the mock, switch its metadata
// service off, and leave it without credentials.
func (m *Mock) Environment() []string {
	var variables []string
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			variables = append(variables, name+"=")
		}
	}

	// The SDK's chain of credentials ignores AWS_ENDPOINT_URL. The proxy catches a service that is missing here.
	for _, service := range []string{"STS", "SSO", "SSO_OIDC", "SIGNIN"} {
		variables = append(variables, "AWS_ENDPOINT_URL_"+service+"="+m.url)
	}
	variables = append(variables, "HTTPS_PROXY="+m.url, "HTTP_PROXY="+m.url, "NO_PROXY=localhost")

	return append(variables, "AWS_EC2_METADATA_DISABLED=true", "AWS_REGION="+Region, "AWS_MAX_ATTEMPTS=1",
		"HOME="+m.home, "USERPROFILE="+m.home, "AWS_CONFIG_FILE="+m.path("config"), "AWS_SHARED_CREDENTIALS_FILE="+m.path("credentials"))
}

// Setenv sets Environment and further variables in this process, until the test ends.
func (m *Mock) Setenv(more ...string) {
	for _, variable := range append(m.Environment(), more...) {
		name, value, _ := strings.Cut(variable, "=")
		m.t.Setenv(name, value)
	}
}

// Container returns the variables of a task or a pod with a role.
func (m *Mock) Container() []string {
	return []string{"AWS_CONTAINER_CREDENTIALS_FULL_URI=" + m.url + "/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=" + m.WriteFile("pod-token", Token)}
}

// WebIdentity returns the variables of a pod whose service account has a role.
func (m *Mock) WebIdentity() []string {
	return []string{"AWS_ROLE_ARN=" + Role, "AWS_WEB_IDENTITY_TOKEN_FILE=" + m.WriteFile("web-token", Token)}
}

// WriteFile writes a file in ~/.aws, and returns its path.
func (m *Mock) WriteFile(name, text string) string {
	m.t.Helper()
	if err := os.MkdirAll(filepath.Dir(m.path(name)), 0o700); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(m.path(name), []byte(text), 0o600); err != nil {
		m.t.Fatal(err)
	}
	return m.path(name)
}

func (m *Mock) path(name string) string { return filepath.Join(m.home, ".aws", name) }

// UserKey returns a new key of a user, which does not expire.
func (m *Mock) UserKey(user string) Key {
	return m.add(Key{ARN: "arn:aws:iam::123456789012:user/" + user})
}

func (m *Mock) sessionKey(role, session string) Key {
	return m.add(Key{
		ARN:     "arn:aws:sts::123456789012:assumed-role/" + role + "/" + session,
		Token:   SecretMark + "/+ =" + rand.Text(),
		Expires: time.Now().Add(m.life).UTC().Truncate(time.Second),
	})
}

func (m *Mock) add(key Key) Key {
	key.ID = "ASIA" + rand.Text()[:16]
	key.Secret = SecretMark + rand.Text()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.keys[key.ID] = key
	return key
}

// RevokeKeys makes all keys so far invalid.
func (m *Mock) RevokeKeys() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.mu.keys)
}

// SetDown makes all endpoints fail with status 503, or work again.
func (m *Mock) SetDown(down bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.down = down
}

// Requests returns the forms of all requests so far. The field Caller has the identity that has signed, and Scope the signature's scope.
func (m *Mock) Requests() []url.Values {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.mu.requests)
}

// signerPattern matches the key and the scope in the header Authorization.
var signerPattern = regexp.MustCompile(`Credential=(\w+)/\d+/([^,]*)`)

// record notes a request, and reports whether the mock is up.
func (m *Mock) record(r *http.Request) (up bool) {
	r.ParseForm()
	m.mu.Lock()
	defer m.mu.Unlock()
	if signer := signerPattern.FindStringSubmatch(r.Header.Get("Authorization")); signer != nil {
		r.Form.Set("Caller", m.mu.keys[signer[1]].ARN)
		r.Form.Set("Scope", signer[2])
	}
	m.mu.requests = append(m.mu.requests, r.Form)
	return !m.mu.down
}

func (m *Mock) serve(w http.ResponseWriter, r *http.Request) {
	switch up := m.record(r); {
	case !up:
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.URL.Path == "/container" && r.Header.Get("Authorization") == Token:
		key := m.sessionKey("task", "1")
		json.NewEncoder(w).Encode(map[string]any{"AccessKeyId": key.ID, "SecretAccessKey": key.Secret, "Token": key.Token, "Expiration": key.Expires})
	case r.URL.Path == "/federation/credentials" && r.Header.Get("X-Amz-Sso_bearer_token") == Token:
		key := m.sessionKey(r.Form.Get("role_name"), "person")
		json.NewEncoder(w).Encode(map[string]any{"roleCredentials": map[string]any{
			"accessKeyId": key.ID, "secretAccessKey": key.Secret, "sessionToken": key.Token, "expiration": key.Expires.UnixMilli(),
		}})
	default:
		m.serveSTS(w, r.Form)
	}
}

func (m *Mock) serveSTS(w http.ResponseWriter, form url.Values) {
	action := form.Get("Action")
	known := form.Get("Caller") != "" || form.Get("WebIdentityToken") == Token

	var result string
	switch {
	case known && action == "GetCallerIdentity":
		result = "<Arn>" + form.Get("Caller") + "</Arn>"
	case known && strings.HasPrefix(action, "AssumeRole") && form.Get("RoleArn") == Role:
		key := m.sessionKey(path.Base(Role), form.Get("RoleSessionName"))
		result = fmt.Sprintf("<Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey><SessionToken>%s</SessionToken>"+
			"<Expiration>%s</Expiration></Credentials>", key.ID, key.Secret, key.Token, key.Expires.Format(time.RFC3339))
	default:
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>not authorized to perform sts:%s</Message></Error></ErrorResponse>", action)
		return
	}
	fmt.Fprintf(w, "<%[1]sResponse><%[1]sResult>%s</%[1]sResult></%[1]sResponse>", action, result)
}
