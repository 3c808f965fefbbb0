package test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// startGuarded starts a node on which users without an ACL have no rights, whose TLS certificate has expired, and which
// accepts only SCRAM-SHA-256 for SASL over plaintext.
func startGuarded(t *testing.T) (*kafkatest.Kafka, *kafkatest.Security) {
	t.Helper()
	kafkatest.RequireKafka(t)
	security := kafkatest.NewSecurity(t)
	security.RenewBrokers(-time.Hour)
	kafka := kafkatest.StartKafka(t, 1, kafkatest.Secured(security), kafkatest.Property("allow.everyone.if.no.acl.found", "false"),
		kafkatest.Property("auto.create.topics.enable", "true"), kafkatest.Property("num.partitions", "1"),
		kafkatest.Property("listener.name.sasl.sasl.enabled.mechanisms", "SCRAM-SHA-256"),
		kafkatest.Property("listener.name.mtls.ssl.keystore.location", security.Broker("fresh", time.Hour, "127.0.0.1")),
		kafkatest.Property("listener.name.sasltls.ssl.keystore.location", security.Broker("elsewhere", time.Hour, "kafka.example")),
		kafkatest.Property("quota.window.num", "3"))
	return kafka, security
}

func TestWhatASecuredClusterRefusesOnRealKafka(t *testing.T) {
	t.Parallel()
	kafka, security := startGuarded(t)
	t.Run("rights", func(t *testing.T) { rightsAreNamedAndGranted(t, kafka, security) })
	t.Run("a journal without Read", func(t *testing.T) { aJournalRefusesWhatItMayNotRead(t, kafka, security) })
	t.Run("an expired certificate", func(t *testing.T) {
		attemptsSayWhy(t, configured(t, "security.protocol=SSL\nssl.truststore.location="+security.CAFile()+"\n", kafka.SecureBrokers(kafkatest.ListenerTLS)),
			"tls:", `"CN=broker" expired on`, "renew it on the broker")
	})
	t.Run("a certificate with another name", func(t *testing.T) {
		trust := "ssl.truststore.location=" + security.CAFile() + "\n"
		attemptsSayWhy(t, configured(t, "security.protocol=SASL_SSL\n"+trust+logins(security)["PLAIN"], kafka.SecureBrokers(kafkatest.ListenerSASLTLS)),
			"tls:", "the broker's certificate is for kafka.example, not for 127.0.0.1", "reissue it to include that name")
	})
	t.Run("a mechanism that is not enabled", func(t *testing.T) {
		attemptsSayWhy(t, configured(t, "security.protocol=SASL_PLAINTEXT\n"+logins(security)["SCRAM-SHA-512"], kafka.SecureBrokers(kafkatest.ListenerSASL)),
			"sasl:", "does not enable SCRAM-SHA-512, it enables SCRAM-SHA-256", "set sasl.mechanism to one of these")
	})
	t.Run("quota", func(t *testing.T) { aQuotaIsObeyed(t, kafka) })
}

// attemptsSayWhy checks that a login that cannot work is tried only once, and that the error comes at once.
func attemptsSayWhy(t *testing.T, config omnibus.Config, wanted ...string) {
	t.Helper()
	attempts := counted(&config)
	began := time.Now()
	p := openOn(t, config.Brokers, func(c *omnibus.Config) { *c = config })
	_, err := p.Send(patient(t), omnibus.Record{Topic: "refused"})
	refusedWith(t, err, wanted...)
	atOnce(t, err)
	atMostOneAnInterval(t, attempts, time.Since(began))
}

// attemptPause is the reconnect backoff of the tests that count attempts. attemptPauseLeast is its minimum with jitter.
const (
	attemptPause      = 200 * time.Millisecond
	attemptPauseLeast = 160 * time.Millisecond
)

// counted counts the attempts to connect, and sets their backoff to attemptPause.
func counted(config *omnibus.Config) *atomic.Int64 {
	attempts := new(atomic.Int64)
	config.ReconnectBackoff, config.ReconnectBackoffMax = attemptPause, attemptPause
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		attempts.Add(1)
		var dialer net.Dialer
		return dialer.DialContext(ctx, network, address)
	}
	return attempts
}

// atMostOneAnInterval checks that there was at most one attempt in each backoff interval.
func atMostOneAnInterval(t *testing.T, attempts *atomic.Int64, passed time.Duration) {
	t.Helper()
	if most := 1 + int64(passed/attemptPauseLeast); attempts.Load() > most {
		t.Errorf("%d attempts in %v, want %d at most", attempts.Load(), passed.Round(time.Millisecond), most)
	}
}

// right is a case in which a right is missing, with the expected error.
type right struct {
	name       string
	principal  string
	properties string
	listener   kafkatest.Listener
	topic      string
	configure  func(*omnibus.Config)
	code       error
	wanted     []string
}

// rightsAreNamedAndGranted sends without a right, runs the command in the error with Kafka's own tool, and sends again.
func rightsAreNamedAndGranted(t *testing.T, kafka *kafkatest.Kafka, security *kafkatest.Security) {
	_, certificate := security.Client("billing")
	as := func(user string) string {
		kafka.SetPassword(user, kafkatest.Password)
		login := strings.Replace(logins(security)["SCRAM-SHA-256"], "username=\""+kafkatest.User, "username=\""+user, 1)
		return "security.protocol=SASL_PLAINTEXT\n" + login
	}
	for _, topic := range []string{"unseen", "read-only", "read-only-too", "certified"} {
		kafka.CreateTopic(topic, 1, nil)
	}
	kafka.Allow("User:looker", "Describe", "topic", "read-only")
	kafka.Allow("User:looker2", "Describe", "topic", "read-only-too")
	kafka.Allow("User:founder", "Describe", "topic", "unborn")
	kafka.Allow("User:founder", "Write", "topic", "unborn")
	awaitApplied(kafka)
	unsafe := func(c *omnibus.Config) { c.DisableIdempotence = true }
	for _, r := range []right{
		{"nothing", "User:nobody", as("nobody"), kafkatest.ListenerSASL, "unseen", nil, kerr.TopicAuthorizationFailed, []string{`User:nobody lacks Write on topic "unseen"`}},
		{"Write, without idempotence", "User:looker", as("looker"), kafkatest.ListenerSASL, "read-only", unsafe, kerr.TopicAuthorizationFailed, []string{`User:looker lacks Write on topic "read-only"`}},
		{"IdempotentWrite", "User:looker2", as("looker2"), kafkatest.ListenerSASL, "read-only-too", nil, kerr.ClusterAuthorizationFailed,
			[]string{"User:looker2 lacks IdempotentWrite on the cluster", "--operation Write --topic TOPIC"}},
		{"of a certificate", "User:CN=billing", "security.protocol=SSL\nssl.truststore.location=" + security.CAFile() + "\nssl.keystore.location=" + certificate + "\n",
			kafkatest.ListenerMutualTLS, "certified", nil, kerr.TopicAuthorizationFailed, []string{`User:CN=billing lacks Write on topic "certified"`}},
		{"Create", "User:founder", as("founder"), kafkatest.ListenerSASL, "unborn", nil, kerr.TopicAuthorizationFailed, []string{"--operation Create"}},
	} {
		t.Run(r.name, func(t *testing.T) {
			config := configured(t, r.properties, kafka.SecureBrokers(r.listener))
			if r.configure != nil {
				r.configure(&config)
			}
			p := openOn(t, config.Brokers, func(c *omnibus.Config) { *c = config })
			_, err := p.Send(patient(t), omnibus.Record{Topic: r.topic, Value: []byte("0")})
			refusedWith(t, err, append(r.wanted, "--allow-principal "+r.principal)...)
			if !errors.Is(err, r.code) {
				t.Errorf("want %v", r.code)
			}
			atOnce(t, err)
			for _, command := range commands(err.Error(), kafka.DirectBrokers()[0], r.topic) {
				kafkatest.Java(t, "org.apache.kafka.tools.AclCommand", command...)
			}
			if r.name == "Create" {
				kafka.Allow(r.principal, "Create", "topic", r.topic)
			}
			testutil.Eventually(t, "the command has granted the right", func() bool { // the broker gets it from its controller
				_, err := p.Send(patient(t), omnibus.Record{Topic: r.topic, Value: []byte("0")})
				return err == nil
			})
		})
	}
}

// aJournalRefusesWhatItMayNotRead has the rights that kafka-acls.sh --producer grants, and then gets Read.
func aJournalRefusesWhatItMayNotRead(t *testing.T, kafka *kafkatest.Kafka, security *kafkatest.Security) {
	const user, topic = "writer", "write-only"
	kafka.SetPassword(user, kafkatest.Password)
	kafka.CreateTopic(topic, 1, nil)
	kafka.Allow("User:"+user, "Write", "topic", topic)
	awaitApplied(kafka)

	login := strings.Replace(logins(security)["SCRAM-SHA-256"], "username=\""+kafkatest.User, "username=\""+user, 1)
	config := configured(t, "security.protocol=SASL_PLAINTEXT\n"+login, kafka.SecureBrokers(kafkatest.ListenerSASL))
	config.Journal = journal.Dir(t.TempDir())
	p := openOn(t, config.Brokers, func(c *omnibus.Config) { *c = config })

	accepted := 0
	var refusal error
	enqueue := func() bool {
		if _, refusal = p.Enqueue(patient(t), omnibus.Record{Topic: topic}); refusal == nil {
			accepted++
		}
		return refusal == nil
	}
	testutil.Eventually(t, "a record is refused", func() bool { return !enqueue() })
	refusedWith(t, refusal, "--operation Read --topic "+topic)

	kafka.Allow("User:"+user, "Read", "topic", topic)
	testutil.Eventually(t, "a record is accepted again", enqueue)
	if err := p.Flush(patient(t)); err != nil {
		t.Fatal(err)
	}
	if got := len(kafkatest.ReadTopic(t, kafka.Brokers(), topic)[0]); got != accepted {
		t.Errorf("the topic has %d records, want %d", got, accepted)
	}
}

// command matches the command in an error.
var command = regexp.MustCompile(`kafka-acls\.sh (--bootstrap-server HOST:PORT --add --allow-principal \S+ --operation \S+ --(?:cluster|topic \S+))`)

// commands returns the arguments of the commands in an error, with the placeholders replaced.
func commands(text, admin, topic string) [][]string {
	var all [][]string
	for _, found := range command.FindAllStringSubmatch(text, -1) {
		line := strings.NewReplacer("HOST:PORT", admin, "TOPIC", topic, ";", "").Replace(found[1])
		all = append(all, strings.Fields(line))
	}
	return all
}

// quotaBytes is the quota in bytes per second, quotaRecords the number of records of 1 KiB that are sent.
const (
	quotaBytes   = 1 << 20
	quotaRecords = 12 << 10
)

// aQuotaIsObeyed sends as fast as possible with a quota. No record may be lost or duplicated, the order must be kept, and
// the throttling must be visible.
func aQuotaIsObeyed(t *testing.T, kafka *kafkatest.Kafka) {
	const topic, client = "throttled", "throttled-client"
	kafka.CreateTopic(topic, 3, nil)
	kafka.LimitClient(client, quotaBytes)
	awaitApplied(kafka)
	var asked atomic.Int64
	p := openOn(t, kafka.Brokers(), func(c *omnibus.Config) {
		c.ClientID = client
		c.Trace = &omnibus.Trace{RequestDone: func(r omnibus.RequestOutcome) { asked.Add(int64(r.Throttle)) }}
	})
	began := time.Now()
	ctx := patient(t)
	for n := range quotaRecords {
		value := append(fmt.Append(nil, n), make([]byte, 1000)...)
		if _, err := p.Enqueue(ctx, omnibus.Record{Topic: topic, Key: fmt.Append(nil, n%100), Value: value}); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	passed, stats := time.Since(began), p.Stats()
	t.Logf("%d KiB in %v, throttled %v", quotaRecords, passed, stats.Throttled)
	if stats.Throttled < time.Second || stats.Throttled != time.Duration(asked.Load()) {
		t.Errorf("throttled for %v, and the trace has %v", stats.Throttled, time.Duration(asked.Load()))
	}
	if stats.NotWritten+stats.Unknown+stats.Retries > 0 || stats.Acked != quotaRecords {
		t.Errorf("%d acked, %d not written, %d unknown, %d retries", stats.Acked, stats.NotWritten, stats.Unknown, stats.Retries)
	}
	// The quota windows of three seconds let a part of the records pass at full speed.
	if least := time.Duration(quotaRecords/1024-4) * time.Second; passed < least {
		t.Errorf("it took %v, which is faster than the quota allows (%v)", passed, least)
	}
	readsWhole(t, kafka, topic, quotaRecords)
}
