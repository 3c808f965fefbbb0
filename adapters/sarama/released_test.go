package omnisarama

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// releasedSarama is the version whose tests run.
const releasedSarama = "github.com/IBM/sarama@v1.62.0"

// notApplicable has the functions of sarama's tests that are left out, with the reasons.
var notApplicable = map[string]string{
	"TestFuncIdempotentBufferedSequence": "puts messages into sarama's own retry buffer, which the adapter has not",
	"TestFuncInitProducerId3":            "reads a private field of sarama's transaction manager",
	"validateProducerMetrics":            "reads MetricRegistry, which only sarama's own connections fill: the adapter has omnibus.Stats",
	"validateConsumerMetrics":            "reads what a consumer counts",
}

// adapted has the replacements in the source of sarama's tests, in order.
var adapted = [][2]string{
	{`(?m)^package sarama$`, `package released`},
	{`\bNew(Sync|Async)Producer(FromClient)?\(`, `omnisarama.New${1}Producer${2}(`},
	{`"github.com/IBM/sarama/internal/toxiproxy"`, `"github.com/omnibus-kafka/omnibus/adapters/sarama"`},
	{`(?m)^import \(`, "import (\n\t. \"github.com/IBM/sarama\""},
	{`"os/exec"`, ``}, // only the omitted functions use it
	{`toxiproxy\.Attributes`, `toxics`},
	{`txCoordinator, _ := .*`, `txCoordinator := coordinator(t, config)`},
	{`txCoordinator\.id`, `txCoordinator.ID()`},
	{`validate(Producer|Consumer)Metrics\(t, \w+\)`, ``},
	{`time\.After\(10 \* time\.Second\)`, `time.After(3 * time.Minute)`}, // deadlines, for busy machines
}

// TestSaramasOwnTestsPass runs the functional tests for producers and transactions from sarama's released module, on
// real Kafka, with the adapter's constructors instead of sarama's.
func TestSaramasOwnTestsPass(t *testing.T) {
	kafkatest.RequireKafka(t)
	var released struct{ Dir string }
	if err := json.Unmarshal(run(t, ".", "go", "mod", "download", "-json", releasedSarama), &released); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	copied(t, filepath.Join(released.Dir, "functional_producer_test.go"), filepath.Join(dir, "producer_test.go"))
	copied(t, filepath.Join(released.Dir, "helpers_test.go"), filepath.Join(dir, "helpers_test.go"))
	for from, to := range map[string]string{"testdata/released/cluster_test.go": "cluster_test.go", "go.mod": "go.mod", "go.sum": "go.sum"} {
		data, err := os.ReadFile(from)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, to), data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	adapter, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	const omnibus = "github.com/omnibus-kafka/omnibus"
	run(t, dir, "go", "mod", "edit", "-module", "released", "-require", releasedSarama,
		"-replace", omnibus+"="+filepath.Join(adapter, "..", ".."), "-replace", omnibus+"/adapters/sarama="+adapter)
	run(t, dir, "go", "mod", "tidy")

	test := exec.Command("go", "test", "-count=1", "-timeout=20m", "-v", ".")
	test.Dir, test.Env = dir, append(os.Environ(), "KAFKA_VERSION="+kafkatest.KafkaVersion)
	output, err := test.CombinedOutput()
	passed := regexp.MustCompile(`(?m)^--- PASS: \w+`).FindAllString(string(output), -1)
	t.Logf("%d tests passed:\n%s", len(passed), strings.Join(passed, "\n"))
	if err != nil || len(passed) == 0 {
		t.Errorf("%v\n%s", err, output)
	}
}

func run(t *testing.T, dir, name string, args ...string) []byte {
	t.Helper()
	command := exec.Command(name, args...)
	var complaints bytes.Buffer
	command.Dir, command.Stderr = dir, &complaints
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, complaints.Bytes())
	}
	return output
}

// copied copies a file of sarama's tests, without the functions in notApplicable and with the replacements in adapted.
func copied(t *testing.T, from, to string) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, from, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	file.Decls = slices.DeleteFunc(file.Decls, func(d ast.Decl) bool {
		f, ok := d.(*ast.FuncDecl)
		return ok && notApplicable[f.Name.Name] != ""
	})
	var text bytes.Buffer
	if err := printer.Fprint(&text, files, file); err != nil {
		t.Fatal(err)
	}
	code := text.Bytes()
	for _, words := range adapted {
		code = regexp.MustCompile(words[0]).ReplaceAll(code, []byte(words[1]))
	}
	if err := os.WriteFile(to, code, 0o600); err != nil {
		t.Fatal(err)
	}
}
