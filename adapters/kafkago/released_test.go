package omnikafkago

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// notApplicable has the functions of kafka-go's tests that are left out, with the reasons.
var notApplicable = map[string]string{
	`[Tt]estBatchQueue\w*`: "test a private queue of kafka.Writer",
	`TestValidateWriter`:   "tests kafka.WriterConfig and uses no writer",
}

// adapted has the replacements in the source of kafka-go's tests, in order.
var adapted = [][2]string{
	{`(?m)^package kafka$`, `package released`},
	{`"sync"`, `. "github.com/segmentio/kafka-go"; omnikafkago "github.com/omnibus-kafka/omnibus/adapters/kafkago"`}, // only omitted functions use sync
	{`([&*])Writer\b`, `${1}omnikafkago.Writer`},
	{`\bNewWriter\(`, `omnikafkago.NewWriter(`},
	{`w\.writeBackoff(Min|Max)\(\)`, `w.Stats().WriteBackoff${1}`},
	// kafka-go puts two messages of 25 bytes into a batch of 50. omnibus counts the batch's header too, and makes four.
	{`w\.Stats\(\)\.Writes != 2`, `w.Stats().Writes != 4`},

	// With KRaft, a topic that is being created is unknown, and not without a leader.
	{`errors\.Is\(err, LeaderNotAvailable\)`, `errors.Is(err, LeaderNotAvailable) || errors.Is(err, UnknownTopicOrPartition)`},

	{`func TestWriter\(`, `func testWriter(`},
	{`"localhost:9092"`, `broker`},
	{`"localhost:9093"`, `saslBroker`},
	{`"localhost:9999"`, `deadBroker`},
	{`"adminplain"`, `user`},
	{`"admin-secret"`, `password`},
	{`\b(5|10) ?\* ?time\.Second`, `time.Minute`}, // deadlines, for busy machines
}

// TestKafkaGosOwnTestsPass runs the writer's tests from kafka-go's released module, on real Kafka, with the adapter's
// Writer instead of kafka-go's.
func TestKafkaGosOwnTestsPass(t *testing.T) {
	kafkatest.RequireKafka(t)
	module, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/segmentio/kafka-go").Output()
	if err != nil {
		t.Fatal(err)
	}
	code, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(module)), "writer_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	replace := func(old, with string) {
		pattern := regexp.MustCompile(old)
		if !pattern.Match(code) {
			t.Fatalf("kafka-go's tests no longer have %s", old)
		}
		code = pattern.ReplaceAll(code, []byte(with))
	}
	for name := range notApplicable {
		replace(`(?ms)^func `+name+`\(.*?^}$`, ``)
	}
	for _, words := range adapted {
		replace(words[0], words[1])
	}
	if strings.Contains(string(code), "localhost") {
		t.Fatal("kafka-go's tests have an address that is not this test's")
	}

	// The overlay adds the file to testdata/released for this one build.
	dir := t.TempDir()
	source, overlay := filepath.Join(dir, "writer_test.go"), filepath.Join(dir, "overlay.json")
	added, _ := json.Marshal(map[string]map[string]string{"Replace": {"testdata/released/writer_test.go": source}})
	for file, data := range map[string][]byte{source: code, overlay: added} {
		if err := os.WriteFile(file, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	output, err := exec.Command("go", "test", "-overlay", overlay, "-vet=off", "-count=1", "-parallel=8", "-v", "./testdata/released").CombinedOutput()
	passed := regexp.MustCompile(`--- PASS: TestWriter/.*`).FindAllString(string(output), -1)
	t.Logf("%d tests passed:\n%s", len(passed), strings.Join(passed, "\n"))
	if err != nil || len(passed) == 0 {
		t.Errorf("%v\n%s", err, output)
	}
}
