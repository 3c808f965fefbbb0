package omnibus

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/omnibus-kafka/omnibus/internal/sim/testcert"
)

const (
	canary     = "canary-password"
	kafkaLogin = "org.apache.kafka.common.security."
)

// shape is a typical .properties file, and the expected result.
type shape struct {
	name, file string
	connection string // protocol and mechanism
	mistake    string // part of the error, if the file is invalid
	note       string // part of one of the notes
}

// shapes returns files as recommended by Kafka providers and distributions. CA and KEY stand for the names of PEM
// files, KEYPEM and CERTPEM for their contents with escaped newlines.
func shapes() []shape {
	user := `username="alice" password="` + canary + `";` + "\n"
	return []shape{
		{name: "plaintext, as in the quickstart", file: "bootstrap.servers=localhost:9092\n", connection: "PLAINTEXT"},
		{name: "a hosted cluster with API keys", connection: "SASL_SSL PLAIN", file: "bootstrap.servers=pkc-1.eu-west-1.aws.example:9092\n" +
			"security.protocol=SASL_SSL\nsasl.jaas.config=" + kafkaLogin + "plain.PlainLoginModule required " + user +
			"sasl.mechanism=PLAIN\nclient.dns.lookup=use_all_dns_ips\nsession.timeout.ms=45000\nacks=all\n" +
			"schema.registry.url=https://sr.example\nbasic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=a:b\n"},
		{name: "single quotes, colons and blanks", connection: "SASL_SSL PLAIN", file: "bootstrap.servers: a:9092\nsecurity.protocol : SASL_SSL\n" +
			"sasl.mechanism PLAIN\nsasl.jaas.config = " + kafkaLogin + "plain.PlainLoginModule required username='$ConnectionString' " +
			"password='Endpoint=sb://x.example/;SharedAccessKeyName=k;SharedAccessKey=" + canary + "=';\n"},
		{name: "a login over several lines", connection: "SASL_SSL SCRAM-SHA-512", file: "bootstrap.servers=a:9096\nsecurity.protocol=SASL_SSL\n" +
			"sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=" + kafkaLogin + "scram.ScramLoginModule required \\\n" +
			"  username=\"alice\" \\\n  password=\"" + canary + "\" ;\n"},
		{name: "IAM", connection: "SASL_SSL AWS_MSK_IAM", file: "bootstrap.servers=b-1.x.kafka.eu-west-1.amazonaws.com:9098\n" +
			"security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\nsasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;\n" +
			"sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler\n"},
		{name: "IAM with a role", mistake: "Amazon's SDK", file: "bootstrap.servers=a:9098\nsecurity.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\n" +
			`sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsRoleArn="arn:aws:iam::1:role/r";` + "\n"},
		{name: "certificates in files", connection: "SSL", file: "bootstrap.servers=a:9093\nsecurity.protocol=SSL\nssl.truststore.type=PEM\n" +
			"ssl.truststore.location=CA\nssl.keystore.type=PEM\nssl.keystore.location=KEY\nssl.protocol=TLSv1.3\n"},
		{name: "certificates inline", connection: "SSL", file: "bootstrap.servers=a:9093\nsecurity.protocol=SSL\nssl.truststore.type=PEM\n" +
			"ssl.truststore.certificates=CERTPEM\nssl.keystore.type=PEM\nssl.keystore.key=KEYPEM\nssl.keystore.certificate.chain=CERTPEM\n"},
		{name: "an internal cluster without names in its certificates", connection: "SASL_SSL SCRAM-SHA-256", note: "host names are not verified",
			file: "bootstrap.servers=10.0.0.1:9093\nsecurity.protocol=SASL_SSL\nssl.truststore.location=CA\nssl.truststore.password=changeit\n" +
				"ssl.endpoint.identification.algorithm=\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=" + kafkaLogin + "scram.ScramLoginModule required " + user},
		{name: "the same with PLAIN", mistake: "an unverified server", file: "bootstrap.servers=10.0.0.1:9093\nsecurity.protocol=SASL_SSL\n" +
			"ssl.endpoint.identification.algorithm=\nsasl.mechanism=PLAIN\nsasl.jaas.config=" + kafkaLogin + "plain.PlainLoginModule required " + user},
		{name: "a docker-compose file's cluster", connection: "SASL_PLAINTEXT PLAIN", note: "can read it", file: "bootstrap.servers=localhost:9092\n" +
			"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" + kafkaLogin + "plain.PlainLoginModule required " + user},
		{name: "OAuth, as of Kafka 3", connection: "SASL_SSL OAUTHBEARER", file: "bootstrap.servers=a:9092\nsecurity.protocol=SASL_SSL\n" +
			"sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=https://idp.example/realms/k/protocol/openid-connect/token\n" +
			"sasl.login.callback.handler.class=" + kafkaLogin + "oauthbearer.secured.OAuthBearerLoginCallbackHandler\n" +
			"sasl.jaas.config=" + kafkaLogin + `oauthbearer.OAuthBearerLoginModule required clientId="c" clientSecret="` + canary + `" scope="kafka" ` +
			`extension_logicalCluster="lkc-1" extension_identityPoolId="pool-1";` + "\n"},
		{name: "OAuth, as of Kafka 4.1", connection: "SASL_SSL OAUTHBEARER", file: "bootstrap.servers=a:9092\nsecurity.protocol=SASL_SSL\n" +
			"sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=https://idp.example/token\n" +
			"sasl.oauthbearer.jwt.retriever.class=org.apache.kafka.common.security.oauthbearer.ClientCredentialsJwtRetriever\n" +
			"sasl.oauthbearer.client.credentials.client.id=c\nsasl.oauthbearer.client.credentials.client.secret=" + canary + "\n"},
		{name: "OAuth over http", mistake: "an https address", file: "bootstrap.servers=a:9092\nsecurity.protocol=SASL_SSL\n" +
			"sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=http://idp.example/token\n" +
			"sasl.oauthbearer.client.credentials.client.id=a\nsasl.oauthbearer.client.credentials.client.secret=b\n"},
		{name: "Kerberos", mistake: "Config.SASL", file: "bootstrap.servers=a:9092\nsecurity.protocol=SASL_SSL\nsasl.mechanism=GSSAPI\n" +
			"sasl.kerberos.service.name=kafka\nsasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true " +
			`keyTab="/etc/k.keytab" principal="alice@EXAMPLE";` + "\n"},
		{name: "no mechanism, which is Kerberos to Java", mistake: "the login is for PLAIN", file: "bootstrap.servers=a:9092\n" +
			"security.protocol=SASL_SSL\nsasl.jaas.config=" + kafkaLogin + "plain.PlainLoginModule required " + user},
		{name: "a login without its end", mistake: "the final ';' is missing", file: "bootstrap.servers=a:9092\nsecurity.protocol=SASL_SSL\n" +
			"sasl.mechanism=PLAIN\nsasl.jaas.config=" + kafkaLogin + `plain.PlainLoginModule required username="alice" password="` + canary + `"` + "\n"},
		{name: "a Java keystore without a reader for it", mistake: "a JKS key store", file: "bootstrap.servers=a:9093\nsecurity.protocol=SSL\n" +
			"ssl.truststore.location=JKS\nssl.truststore.password=" + canary + "\n"},
		{name: "the protocol forgotten", connection: "PLAINTEXT", note: "while security.protocol is PLAINTEXT", file: "bootstrap.servers=a:9093\n" +
			"ssl.truststore.location=CA\nssl.truststore.password=" + canary + "\n"},
		{name: "protocols before the addresses", connection: "SSL", note: "the prefix SASL_SSL://", file: "bootstrap.servers=SASL_SSL://a:9093,SSL://b:9093\n" +
			"security.protocol=SSL\n"},
		{name: "librdkafka's names", connection: "SASL_SSL PLAIN", file: "bootstrap.servers=a:9093\nsecurity.protocol=SASL_SSL\n" +
			"sasl.mechanisms=PLAIN\nsasl.username=alice\nsasl.password=" + canary + "\n"},
		{name: "a variable of the environment", connection: "SASL_SSL PLAIN", file: "bootstrap.servers=a:9092\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n" +
			"config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" +
			"sasl.jaas.config=" + kafkaLogin + `plain.PlainLoginModule required username="alice" password="${env:OMNIBUS_TEST_PASSWORD}";` + "\n"},
		{name: "a variable that is not there", mistake: "OMNIBUS_TEST_MISSING is not set", file: "bootstrap.servers=a:9092\nconfig.providers=env\n" +
			"config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\nclient.id=${env:OMNIBUS_TEST_MISSING}\n"},
		{name: "a reference without a provider", connection: "SASL_SSL PLAIN", note: "does not set config.providers", file: "bootstrap.servers=a:9092\nsecurity.protocol=SASL_SSL\n" +
			"sasl.mechanism=PLAIN\nsasl.jaas.config=" + kafkaLogin + `plain.PlainLoginModule required username="alice" password="${env:X}";` + "\n"},
		{name: "a provider of one's own", mistake: "cannot run here", file: "bootstrap.servers=a:9092\nconfig.providers=vault\n" +
			"config.providers.vault.class=com.example.VaultConfigProvider\nclient.id=${vault:a:b}\n"},
	}
}

func TestFilesAsPeopleHaveThem(t *testing.T) {
	dir := t.TempDir()
	leaf := testcert.NewAuthority(t, "ca").Issue(t, testcert.Request{Name: "client"})
	for name, data := range map[string][]byte{"CA": leaf.CertPEM, "KEY": append(leaf.KeyPEM, leaf.CertPEM...), "JKS": {0xFE, 0xED, 0xFE, 0xED}} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	escaped := func(pem []byte) string { return strings.ReplaceAll(string(pem), "\n", `\n`) }
	t.Setenv("OMNIBUS_TEST_PASSWORD", canary)
	for _, s := range shapes() {
		t.Run(s.name, func(t *testing.T) {
			file := strings.NewReplacer("=CA\n", "="+filepath.Join(dir, "CA")+"\n", "=KEY\n", "="+filepath.Join(dir, "KEY")+"\n",
				"=JKS\n", "="+filepath.Join(dir, "JKS")+"\n", "CERTPEM", escaped(leaf.CertPEM), "KEYPEM", escaped(leaf.KeyPEM)).Replace(s.file)
			c, notes, err := ParseProperties(strings.NewReader(file))
			var made *settings
			if err == nil {
				var more []Note
				made, more, err = newSettings(c)
				notes = append(notes, more...)
			}
			said := fmt.Sprintf("%v\n%v\n%+v\n%#v\n%v", err, notes, c, c, values(c))
			if strings.Contains(said, canary) {
				t.Errorf("the password is in %s", said)
			}
			if !strings.Contains(fmt.Sprint(notes), s.note) {
				t.Errorf("notes %v, want %q", notes, s.note)
			}
			if s.mistake != "" {
				if err == nil || !strings.Contains(err.Error(), s.mistake) {
					t.Errorf("%v, want %q", err, s.mistake)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			got := made.connection.Protocol
			if made.connection.SASL != nil {
				got += " " + made.connection.SASL.Name()
			}
			if got != s.connection {
				t.Errorf("%s, want %s", got, s.connection)
			}
		})
	}
}

func TestValidateFindsMistakesOfSecurity(t *testing.T) {
	alice := plain.Auth{User: "alice", Pass: canary}.AsMechanism()
	for name, test := range map[string]struct {
		config Config
		field  string
	}{
		"PLAIN without TLS":   {Config{SASL: alice}, "SASL"},
		"TLS 1.0":             {Config{TLS: &tls.Config{MinVersion: tls.VersionTLS10}}, "TLS"},
		"PLAIN for anybody":   {Config{SASL: alice, TLS: &tls.Config{InsecureSkipVerify: true}}, "TLS"},
		"nothing wrong":       {Config{SASL: alice, TLS: &tls.Config{}}, ""},
		"asked for":           {Config{SASL: alice, AllowCleartextSecrets: true}, ""},
		"SCRAM sends nothing": {Config{SASL: scram.Auth{User: "alice", Pass: canary}.AsSha512Mechanism()}, ""},
	} {
		test.config.Brokers = []string{"a:1"}
		err := test.config.Validate()
		switch found := mistakes(err); {
		case test.field == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case test.field != "" && (len(found) != 1 || found[test.field] == nil):
			t.Errorf("%s: %v, want a mistake in %s", name, err, test.field)
		}
	}
}

// firstMessage returns the first message that the configured mechanism sends to a broker.
func firstMessage(t *testing.T, c Config) (mechanism, message string) {
	t.Helper()
	c.Brokers = []string{"a:1"}
	s, _, err := newSettings(c)
	if err != nil {
		t.Fatal(err)
	}
	_, first, err := s.connection.SASL.Authenticate(t.Context(), "a:1")
	if err != nil {
		t.Fatal(err)
	}
	return s.connection.SASL.Name(), string(first)
}

func TestAUserLogsInWithTheMechanismAsProgramsSpellIt(t *testing.T) {
	const plain, scram = "\x00alice\x00" + canary, "n,,n=alice,r="
	for spelled, want := range map[string][2]string{
		"PLAIN": {"PLAIN", plain}, "plain": {"PLAIN", plain},
		"SCRAM-SHA-256": {"SCRAM-SHA-256", scram}, "sha256": {"SCRAM-SHA-256", scram},
		"scram-sha-512": {"SCRAM-SHA-512", scram}, "SCRAM_SHA512": {"SCRAM-SHA-512", scram},
	} {
		name, first := firstMessage(t, Config{SASL: Login(spelled, "alice", canary), TLS: &tls.Config{}})
		if name != want[0] || !strings.HasPrefix(first, want[1]) {
			t.Errorf("%s: %s says %q, want %s and %q", spelled, name, first, want[0], want[1])
		}
	}
	for _, mechanism := range []string{"", "PLAIN"} { // programs often have a default mechanism
		if got := Login(mechanism, "", ""); got != nil {
			t.Errorf("nobody logs in: %v", got)
		}
	}
}

func TestALoginsMistakesAreFoundAtTheStart(t *testing.T) {
	for want, login := range map[string][3]string{
		"SASL (sasl.mechanism) is empty: want PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512": {"", "alice", canary},
		"SASL (sasl.mechanism) is SCRAM-SHA-1: want PLAIN":                           {"SCRAM-SHA-1", "alice", canary},
		"SASL (sasl.mechanism) is OAUTHBEARER: want PLAIN":                           {"OAUTHBEARER", "alice", canary},
		"SASL (sasl.mechanism) is [hidden]: want PLAIN":                              {canary, "alice", "PLAIN"},
		"SASL (sasl.username) is empty: want the user name":                          {"PLAIN", "", canary},
		"SASL (sasl.password) is empty: want the password":                           {"PLAIN", "alice", ""},
		"SASL (sasl.password) is text with a line break: want only the password":     {"PLAIN", "alice", canary + "\n"},
	} {
		err := Config{Brokers: []string{"a:1"}, TLS: &tls.Config{}, SASL: Login(login[0], login[1], login[2])}.Validate()
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), canary) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
}

// set returns a Config with these settings, each in the form name=value.
func set(t *testing.T, settings ...string) Config {
	t.Helper()
	var c Config
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		if _, err := c.Set(name, value); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func TestAUserMayBeSetUnderLibrdkafkasNames(t *testing.T) {
	c := set(t, "sasl.username=alice", "security.protocol=SASL_SSL", "sasl.password="+canary, "sasl.mechanisms=PLAIN")
	if name, first := firstMessage(t, c); name != "PLAIN" || first != "\x00alice\x00"+canary {
		t.Errorf("%s says %q", name, first)
	}
	if got := fmt.Sprint(values(c)); !strings.Contains(got, "sasl.jaas.config=[hidden]") {
		t.Error("the settings do not show that somebody logs in")
	}
	const java = "sasl.jaas.config=" + kafkaLogin + `plain.PlainLoginModule required username="a" password="b";`
	for want, settings := range map[string][]string{
		"sasl.password is not set":                                           {"sasl.mechanism=PLAIN", "sasl.username=alice"},
		"sasl.username is not set":                                           {"sasl.mechanism=PLAIN", "sasl.password=" + canary},
		"SASL (sasl.mechanism) is not set: want a mechanism":                 {"sasl.username=alice", "sasl.password=" + canary},
		"sasl.username is set together with sasl.jaas.config: want only one": {"sasl.mechanism=PLAIN", "sasl.username=alice", java},
		"sasl.username is set together with sasl.mechanism=GSSAPI: want it ": {"sasl.mechanism=GSSAPI", "sasl.username=alice"},
	} {
		c := set(t, append(settings, "security.protocol=SASL_SSL", "bootstrap.servers=a:1")...)
		if err := c.Validate(); err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), canary) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
}

func TestPLAINWithoutAHostNameCheckNamesTheWaysOut(t *testing.T) {
	c := Config{Brokers: []string{"a:1"}, SASL: Login("PLAIN", "alice", canary), TLS: &tls.Config{InsecureSkipVerify: true}}
	err := c.Validate()
	for _, way := range []string{"VerifyConnection", "RootCAs", "AllowCleartextSecrets"} {
		if err == nil || !strings.Contains(err.Error(), way) {
			t.Errorf("%v, want %s named", err, way)
		}
	}
	c.AllowCleartextSecrets = true
	if _, notes := resolved(t, c); !noteOn(notes, "") {
		t.Errorf("allowed without a word: %v", notes)
	}
	c.AllowCleartextSecrets = false
	c.TLS.VerifyConnection = func(tls.ConnectionState) error { return nil }
	if _, notes := resolved(t, c); len(notes) > 0 {
		t.Errorf("judged by the program, and still %v", notes)
	}
}

func TestSecurityIsForOtherClientsToo(t *testing.T) {
	config, mechanism, err := Config{Brokers: []string{"a:1"}}.Security()
	if config != nil || mechanism != nil || err != nil {
		t.Errorf("plaintext: %v, %v, %v", config, mechanism, err)
	}
	own := &tls.Config{ServerName: "x"}
	config, mechanism, err = Config{TLS: own, SASL: scram.Auth{User: "a", Pass: "b"}.AsSha256Mechanism()}.Security()
	if err != nil || config.ServerName != "x" || config.MinVersion != tls.VersionTLS12 || mechanism.Name() != "SCRAM-SHA-256" || own.MinVersion != 0 {
		t.Errorf("%v, %v, %v", config, mechanism, err)
	}
	if _, _, err = (Config{TLS: &tls.Config{MaxVersion: tls.VersionTLS11}}).Security(); err == nil {
		t.Error("TLS 1.1 was taken")
	}
	c := Config{TLS: own, SASL: scram.Auth{User: "a", Pass: "b"}.AsSha256Mechanism()}
	for _, want := range []string{"security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-256"} {
		if got := fmt.Sprint(values(c)); !strings.Contains(got, want) {
			t.Errorf("properties lack %s", want)
		}
	}
}

func TestACopyOfAConfigurationHasSettingsOfItsOwn(t *testing.T) {
	one := Config{Brokers: []string{"a:1"}}
	if _, err := one.Set("security.protocol", "SSL"); err != nil {
		t.Fatal(err)
	}
	two := one
	if _, err := two.Set("security.protocol", "PLAINTEXT"); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(values(one)); !strings.Contains(got, "security.protocol=SSL") {
		t.Error("a copy changed the original")
	}
}

// The provider runs outside the bubble, on a real socket. Fake time passes only while no connection to it is open.
func TestCloseEndsTheRenewalOfAToken(t *testing.T) {
	const life = time.Hour
	var requests atomic.Int32
	renewalBegan := make(chan struct{})
	renewalCanceled := make(chan bool, 1)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		if requests.Add(1) == 1 {
			fmt.Fprintf(w, `{"access_token":"t","expires_in":%.0f}`, life.Seconds())
			return
		}

		io.Copy(io.Discard, r.Body) // only then does the server notice the client's end
		close(renewalBegan)
		select {
		case <-r.Context().Done():
			renewalCanceled <- true
		case <-time.After(20 * time.Second):
			renewalCanceled <- false
		}
	}))
	defer provider.Close()

	config, _, err := ParseProperties(strings.NewReader("bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n" +
		"sasl.oauthbearer.token.endpoint.url=" + provider.URL + "\n" +
		"sasl.oauthbearer.client.credentials.client.id=a\nsasl.oauthbearer.client.credentials.client.secret=b\n"))
	if err != nil {
		t.Fatal(err)
	}
	config.Logger = slog.New(slog.DiscardHandler)
	config.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("offline") }

	synctest.Test(t, func(t *testing.T) {
		p, err := Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		mechanism := p.settings.connection.SASL
		if _, _, err := mechanism.Authenticate(t.Context(), "broker"); err != nil {
			p.Close()
			t.Fatal(err)
		}
		time.Sleep(life * 9 / 10)

		// The second login gives up, and leaves its renewal behind.
		ctx, giveUp := context.WithCancel(t.Context())
		go func() {
			<-renewalBegan
			giveUp()
		}()
		mechanism.Authenticate(ctx, "broker")
		p.Close()

		if canceled := <-renewalCanceled; !canceled {
			t.Error("the renewal still runs after Close")
		}
	})
}
