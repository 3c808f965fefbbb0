package test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// assertionProvider is an identity provider that gives tokens for assertions with a valid signature.
type assertionProvider struct {
	security *kafkatest.Security
	rsa      *rsa.PrivateKey
	ec       *ecdsa.PrivateKey
	// requests gets the fields of each request and of its assertion, without what differs each time.
	requests chan map[string]any
}

func (p *assertionProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	assertion := r.FormValue("assertion") + r.FormValue("client_assertion")
	header, claims, valid := p.verify(assertion)
	if !valid {
		http.Error(w, `{"error":"invalid_client"}`, http.StatusUnauthorized)
		return
	}

	request := map[string]any{"header": header, "claims": claims, "authorization": r.Header.Get("Authorization")}
	for name := range r.PostForm {
		request[name] = strings.Replace(r.FormValue(name), assertion, "JWT", 1)
	}
	issued := claims["iat"].(float64)
	for _, name := range []string{"iat", "exp", "nbf"} {
		claims[name] = claims[name].(float64) - issued
	}
	claims["jti"] = claims["jti"] != nil
	token := p.security.Token(claims["sub"].(string), time.Hour)
	p.requests <- request
	json.NewEncoder(w).Encode(map[string]any{"access_token": token, "expires_in": 3600})
}

func (p *assertionProvider) verify(assertion string) (header, claims map[string]any, valid bool) {
	var parts [][]byte
	for part := range strings.SplitSeq(assertion, ".") {
		decoded, _ := base64.RawURLEncoding.DecodeString(part)
		parts = append(parts, decoded)
	}
	if len(parts) != 3 || json.Unmarshal(parts[0], &header) != nil || json.Unmarshal(parts[1], &claims) != nil {
		return nil, nil, false
	}

	hash := sha256.Sum256([]byte(assertion[:strings.LastIndexByte(assertion, '.')]))
	signature := parts[2]
	if header["alg"] == "ES256" && len(signature) == 64 {
		return header, claims, ecdsa.Verify(&p.ec.PublicKey, hash[:], new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:]))
	}
	return header, claims, rsa.VerifyPKCS1v15(&p.rsa.PublicKey, crypto.SHA256, hash[:], signature) == nil
}

// workloadToken returns an assertion like the one that Kubernetes writes to a pod's file.
func (p *assertionProvider) workloadToken() string {
	encode := base64.RawURLEncoding.EncodeToString
	now := time.Now().Unix()
	content := encode([]byte(`{"alg":"RS256"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"shop","iat":%d,"nbf":%[1]d,"exp":%d}`, now, now+3600))
	hash := sha256.Sum256([]byte(content))
	signature, _ := rsa.SignPKCS1v15(nil, p.rsa, crypto.SHA256, hash[:])
	return content + "." + encode(signature)
}

func keyFile(t *testing.T, key crypto.PrivateKey) string {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return privateFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
}

// assertionsOfJavaAndUs sends with Kafka's console producer and with omnibus, from one file. Both must make the same request.
func assertionsOfJavaAndUs(t *testing.T, kafka *kafkatest.Kafka, security *kafkatest.Security) {
	provider := &assertionProvider{security: security, requests: make(chan map[string]any, 100)}
	provider.rsa, _ = rsa.GenerateKey(rand.Reader, 2048)
	provider.ec, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	server := httptest.NewServer(provider)
	defer server.Close()

	rsaKey, ecKey, workload := keyFile(t, provider.rsa), keyFile(t, provider.ec), privateFile(t, provider.workloadToken())
	template := privateFile(t, `{"header": {"kid": "k1", "typ": "other"}, "payload": {"sub": "shop", "exp": 1, "roles": ["a", 2]}}`)
	const grant = "jwt.retriever.class=" + loginPackage + "oauthbearer.JwtBearerJwtRetriever"
	address := kafka.SecureBrokers(kafkatest.ListenerSASLTLS)[0]

	for topic, settings := range map[string][]string{
		"signed-grant": {grant, "assertion.private.key.file=" + rsaKey, "assertion.claim.sub=shop", "assertion.claim.aud=" + server.URL},
		"signed-client": {
			"assertion.private.key.file=" + ecKey, "assertion.algorithm=ES256", "assertion.claim.iss=shop", "assertion.claim.sub=overridden",
			"assertion.template.file=" + template, "assertion.claim.jti.include=true", "assertion.claim.exp.seconds=120", "assertion.claim.nbf.seconds=5",
		},
		"file-grant":  {grant, "assertion.file=" + workload, "client.credentials.client.id=shop"},
		"file-client": {"assertion.file=" + workload, "client.credentials.client.id=shop"},
	} {
		text := "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location=" + security.CAFile() + "\nsasl.mechanism=OAUTHBEARER\n" +
			"sasl.jaas.config=" + loginPackage + "oauthbearer.OAuthBearerLoginModule required;\n" +
			"sasl.login.callback.handler.class=" + loginPackage + "oauthbearer.OAuthBearerLoginCallbackHandler\n"
		for _, setting := range append(settings, "token.endpoint.url="+server.URL, "scope=kafka write") {
			text += "sasl.oauthbearer." + setting + "\n"
		}
		file := privateFile(t, text)
		kafka.CreateTopic(topic, 1, nil)

		kafkatest.RunJavaSource(t, filepath.Join("testdata", "Console.java"), strings.NewReader("0\n"),
			"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="+server.URL,
			"-Dorg.apache.kafka.sasl.oauthbearer.allowed.files="+strings.Join([]string{rsaKey, ecKey, workload, template}, ","),
			"--bootstrap-server", address, "--topic", topic, "--command-config", file)
		mustRunCommand(t, nil, "produce", topic, privateFile(t, "1\n"), "--brokers", address, "--config", file)
		readsWhole(t, kafka, topic, 2)

		report := mustRunCommand(t, nil, "doctor", topic, "--brokers", address, "--config", file)
		if !strings.Contains(report, "User:shop works; the token is from "+server.URL) {
			t.Errorf("%s: doctor does not name the identity:\n%s", topic, report)
		}
		for java := <-provider.requests; len(provider.requests) > 0; {
			if ours := <-provider.requests; !reflect.DeepEqual(ours, java) {
				t.Errorf("%s: the request is\n%v\nand Java's\n%v", topic, ours, java)
			}
		}
	}
}

// secretsOfAProgram follows a file with secrets from a program, which change: a token that expires, and a password that is replaced.
func secretsOfAProgram(t *testing.T, kafka *kafkatest.Kafka, security *kafkatest.Security) {
	const records = 150
	for mechanism, newSecret := range map[string]func() string{
		"OAUTHBEARER": func() string { return security.Token("program", 6*time.Second) },
		"SCRAM-SHA-512": func() string {
			password := rand.Text()
			kafka.SetPassword("program", password)
			return password
		},
	} {
		topic := "program-" + mechanism
		kafka.CreateTopic(topic, 1, nil)
		secrets := []string{newSecret()}
		secretFile := privateFile(t, secrets[0])
		input, err := os.OpenFile(privateFile(t, ""), os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer input.Close()

		args := []string{"produce", topic, input.Name(), "--resume", "--follow", "--log-level", "debug", "--tls-ca", security.CAFile(),
			"--brokers", kafka.SecureBrokers(kafkatest.ListenerSASLTLS)[0], "--sasl-mechanism", mechanism, "--sasl-password-command", "cat " + secretFile}
		if mechanism != "OAUTHBEARER" {
			args = append(args, "--sasl-username", "program")
		}
		sender := startCommand(t, nil, args...)
		for n := range records {
			fmt.Fprintln(input, n)
			time.Sleep(100 * time.Millisecond)
			if n%30 == 29 {
				secrets = append(secrets, newSecret())
				if err := os.Rename(privateFile(t, secrets[len(secrets)-1]), secretFile); err != nil {
					t.Fatal(err)
				}
			}
		}

		testutil.Eventually(t, topic+" has all records", func() bool { return countRecords(t, kafka, topic) >= records })
		readsWhole(t, kafka, topic, records)
		sender.kill()
		for _, secret := range secrets {
			if strings.Contains(sender.output(), secret) {
				t.Errorf("%s: the log has a secret:\n%s", mechanism, sender.output())
			}
		}
	}
}

func TestAssertionsAndProgramsLogInToRealKafka(t *testing.T) {
	t.Parallel()
	kafka, security := startSecured(t)
	t.Run("assertions", func(t *testing.T) { assertionsOfJavaAndUs(t, kafka, security) })
	t.Run("programs", func(t *testing.T) { secretsOfAProgram(t, kafka, security) })
}
