package test

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/awsmock"
	"github.com/omnibus-kafka/omnibus/internal/sim/front"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestAgentAndRelayRenewTheirKeysOfAWS runs both on real Kafka and Postgres, behind imitations of the logins of MSK and RDS. The agent has a
// web identity. The relay has a container's role, with which it assumes another. Keys last a fifth of the run.
func TestAgentAndRelayRenewTheirKeysOfAWS(t *testing.T) {
	t.Parallel()
	kafka := kafkatest.StartKafka(t, 1)
	lasts, err := time.ParseDuration(cmp.Or(os.Getenv("OMNIBUS_RENEWAL_TIME"), "50s"))
	if err != nil {
		t.Fatal(err)
	}
	life := lasts / 5
	mock := awsmock.Start(t, life)
	msk := front.Start(t, kafka.Brokers(), front.Options{Login: mock.MSKLogin})
	postgres := pgtest.Start(t)
	rds := mock.StartRDS("127.0.0.1:" + postgres.Port())
	db := postgres.Open()
	defer db.Close()
	kafka.CreateTopic("aws-agent", 3, nil)
	kafka.CreateTopic("aws-relay", 3, nil)

	brokers := strings.Join(msk.Brokers(), ",")
	httpAddress := testutil.FreeAddr(t)
	agent := startCommand(t, append(mock.Environment(), mock.WebIdentity()...), "agent", "--dir", t.TempDir(), "--topics", "aws-agent",
		"--listen", testutil.FreeAddr(t), "--http", httpAddress, "--brokers", brokers, "--sasl-mechanism", "AWS_MSK_IAM", "--log-level", "debug")

	task := append(mock.Environment(), mock.Container()...)
	settings := privateFile(t, "bootstrap.servers="+brokers+"\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=AWS_MSK_IAM\n"+
		`sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsRoleArn="`+awsmock.Role+`";`)
	database := "postgres://test@" + rds.Address + "/postgres?sslmode=verify-full&sslrootcert=" + rds.CAFile
	mustRunCommand(t, task, "relay", "init", database, "--database-iam", "--config", settings)
	relay := startCommand(t, task, "relay", database, "--database-iam", "--config", settings, "--log-level", "debug")

	testutil.Eventually(t, "the agent listens", func() bool { return strings.Contains(agent.output(), "the agent accepts") })
	records := 0
	for range 5 {
		for began := time.Now(); time.Since(began) < life; records++ {
			postRecord(t, "http://"+httpAddress+"/topics/aws-agent", records)
			if _, err := db.Exec(`insert into omnibus_outbox (topic, key, value) values ('aws-relay', 'k', $1)`, []byte(strconv.Itoa(records))); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Millisecond)
		}
		rds.Disconnect() // its login is checked only when a connection begins
	}

	for topic, service := range map[string]*runningCommand{"aws-agent": agent, "aws-relay": relay} {
		testutil.Eventually(t, topic+" has all records", func() bool { return countRecords(t, kafka, topic) >= records })
		readsWhole(t, kafka, topic, records)
		log := service.output()
		if strings.Contains(log, awsmock.SecretMark) || strings.Contains(strings.ToLower(log), "x-amz-signature") {
			t.Errorf("%s: the log has a secret:\n%s", topic, log)
		}
		t.Logf("%s: %d records, %d renewals on open connections", topic, records, strings.Count(log, "authentication renewed"))
	}
	if strings.Contains(strings.ToUpper(agent.output()), "WARN") {
		t.Errorf("the agent has warned:\n%s", agent.output())
	}
	accepted, rejected := mock.Logins()
	t.Logf("%d logins, %d requests for keys", accepted, len(mock.Requests()))
	if len(rejected) > 0 {
		t.Errorf("rejected logins: %q", rejected)
	}
}

// postRecord gives the agent a record with a number as its value.
func postRecord(t *testing.T, url string, n int) {
	t.Helper()
	request, _ := http.NewRequest(http.MethodPost, url+"?key=k", strings.NewReader(fmt.Sprint(n)))
	request.Header.Set("Idempotency-Key", fmt.Sprint(n))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatalf("record %d: %s", n, response.Status)
	}
}

func countRecords(t *testing.T, kafka *kafkatest.Kafka, topic string) (records int) {
	t.Helper()
	for _, partition := range kafkatest.ReadTopic(t, kafka.DirectBrokers(), topic) {
		records += len(partition)
	}
	return records
}
