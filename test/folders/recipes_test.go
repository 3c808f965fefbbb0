//go:build unix

package folders

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// machine stands in for the reader's machine and cluster.
type machine struct {
	t       *testing.T
	root    string
	cluster *kafkatest.Cluster
	paths   *strings.Replacer
}

// recipe returns the text of the manual that an expression captures, for this machine.
func (m *machine) recipe(expression string) string {
	manual, err := os.ReadFile("../../docs/recipes.md")
	must(m.t, err)
	found := regexp.MustCompile(expression).FindSubmatch(manual)
	if found == nil {
		m.t.Fatalf("the manual has no %s", expression)
	}
	return m.paths.Replace(string(found[1]))
}

func (m *machine) add(path, text string) {
	must(m.t, appendTo(filepath.Join(m.root, path), []byte(text)))
}

func (m *machine) rename(from, to string) {
	must(m.t, os.Rename(filepath.Join(m.root, from), filepath.Join(m.root, to)))
}

// records returns the topic's records as key=value, in the order of each key.
func (m *machine) records(topic string) (list []string) {
	for _, record := range slices.Concat(m.cluster.Records(topic)...) {
		list = append(list, fmt.Sprintf("%s=%s", strings.TrimPrefix(string(record.Key), m.root), record.Value))
	}
	slices.SortStableFunc(list, func(a, b string) int { return strings.Compare(a[:strings.Index(a, "=")], b[:strings.Index(b, "=")]) })
	return list
}

func TestRecipes(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds the command")
	}
	program := build(t)
	newMachine := func(t *testing.T) *machine {
		t.Parallel()
		m := &machine{t: t, root: t.TempDir(), cluster: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("logs", 3), kafkatest.Topic("orders", 1))}
		m.paths = strings.NewReplacer("/var/", m.root+"/var/", "omnibus produce", program+" produce", "kafka:9092", m.cluster.Brokers()[0])
		return m
	}
	t.Run("systemd", func(t *testing.T) { newMachine(t).followLogs() })
	t.Run("cron", func(t *testing.T) { newMachine(t).sendSpool() })
}

// followLogs runs the unit's command as systemd would: without a shell, and again after a kill.
func (m *machine) followLogs() {
	unit := m.recipe("(?s)```ini\n(.*?)```")
	if _, err := exec.LookPath("systemd-analyze"); err == nil {
		m.add("omnibus-logs.service", unit)
		out, err := exec.Command("systemd-analyze", "verify", filepath.Join(m.root, "omnibus-logs.service")).CombinedOutput()
		if err != nil || strings.Contains(string(out), "omnibus-logs") {
			m.t.Errorf("systemd-analyze: %v: %s", err, out)
		}
	}
	line := regexp.MustCompile(`(?m)^ExecStart=(.*)`).FindStringSubmatch(strings.ReplaceAll(unit, "\\\n", " "))[1]
	service := newFollower(m.t, strings.Fields(line)...)
	await := func(count int) {
		testutil.Eventually(m.t, "the lines arrive", func() bool { return len(m.records("logs")) >= count })
	}
	m.add("var/log/app/api.log", "a1\n")
	service.start()
	await(1)
	m.add("var/log/app/jobs/mail.log", "m1\n")
	await(2)
	service.end(syscall.SIGKILL)
	m.add("var/log/app/api.log", "a2\n")
	m.rename("var/log/app/api.log", "var/log/app/api.log.1")
	m.add("var/log/app/api.log", "a3\n")
	service.start()
	await(4)
	want := []string{"/var/log/app/api.log=a1", "/var/log/app/api.log=a2", "/var/log/app/api.log=a3", "/var/log/app/jobs/mail.log=m1"}
	if code := service.end(syscall.SIGTERM); code != 0 || messagesBut(service.said(), "logs") != nil || !slices.Equal(m.records("logs"), want) {
		m.t.Errorf("exit code %d, records %q\n%s", code, m.records("logs"), service.said())
	}
}

// sendSpool runs the job as cron would: in a shell. Any output would become a mail.
func (m *machine) sendSpool() {
	job := m.recipe(`(?m)^\* \* \* \* \* (.*)$`)
	run := func(want ...string) {
		if out, err := exec.Command("sh", "-c", job).CombinedOutput(); err != nil || len(out) > 0 || !slices.Equal(m.records("orders"), want) {
			m.t.Fatalf("%v: %s; records %q, want %q", err, out, m.records("orders"), want)
		}
	}
	m.add("var/spool/orders/1.ndjson", "1\n")
	m.add("var/spool/orders/2.ndjson.part", "2")
	run("=1")
	m.add("var/spool/orders/2.ndjson.part", "\n3\n")
	m.rename("var/spool/orders/2.ndjson.part", "var/spool/orders/2.ndjson")
	must(m.t, os.Remove(filepath.Join(m.root, "var/spool/orders/1.ndjson")))
	run("=1", "=2", "=3")
	run("=1", "=2", "=3")
}
