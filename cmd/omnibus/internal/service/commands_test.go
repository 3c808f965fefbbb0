package service_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/health"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// running is a service with a JSON log, --metrics and --live, all from the environment.
type running struct {
	*testing.T
	address string
	stop    func() clitest.Result
}

func run(t *testing.T, level string, args ...string) *running {
	return runWith(t, map[string]string{"OMNIBUS_LOG_FORMAT": "json", "OMNIBUS_LOG_LEVEL": level}, args...)
}

func runWith(t *testing.T, env map[string]string, args ...string) *running {
	r := &running{T: t, address: testutil.FreeAddr(t)}
	ctx, interrupt := context.WithCancelCause(t.Context())
	env["OMNIBUS_METRICS"] = r.address
	env["OMNIBUS_LIVE"] = r.address
	result := make(chan clitest.Result, 1)
	go func() { result <- clitest.Command{Env: env}.Run(ctx, t, args...) }()
	r.stop = sync.OnceValue(func() clitest.Result {
		interrupt(cli.ErrInterrupted)
		return <-result
	})
	t.Cleanup(func() {
		if log := r.stop().Err; t.Failed() {
			t.Log(log)
		}
	})
	return r
}

func (r *running) get(path string) string {
	response, err := http.Get("http://" + r.address + path)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

func (r *running) awaitHealth(what string, holds func(health.Report) bool) {
	r.Helper()
	testutil.Eventually(r, what, func() bool {
		var h health.Report
		return json.Unmarshal([]byte(r.get("/health")), &h) == nil && holds(h)
	})
}

// events stops the service, and returns the troubles' events and all messages of its log.
func (r *running) events() (events, messages []string) {
	r.Helper()
	for text := range strings.Lines(r.stop().Err) {
		var line struct{ Time, Level, Msg, Trouble, Event string }
		if err := json.Unmarshal([]byte(text), &line); err != nil || line.Time == "" {
			r.Errorf("%q is not a line of the log: %v", text, err)
		}
		if messages = append(messages, line.Msg); line.Level == "WARN" || line.Level == "ERROR" || line.Event != "" {
			events = append(events, line.Trouble+" "+line.Event)
		}
	}
	return events, messages
}

func isOK(h health.Report) bool { return h.Status == "ok" && h.Waiting == 0 }

func hasTrouble(kind health.Kind) func(health.Report) bool {
	return func(h health.Report) bool {
		return slices.ContainsFunc(h.Troubles, func(t health.Trouble) bool { return t.Kind == kind })
	}
}

func TestServices_LogAnOutageOnce(t *testing.T) {
	t.Parallel()
	cluster, dir := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1)), t.TempDir()
	log, brokers := filepath.Join(dir, "app.log"), "--brokers="+cluster.Brokers()[0]
	if err := os.WriteFile(log, []byte("line\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	services := []*running{
		run(t, "", "agent", "--dir", t.TempDir(), "--topics=t", "--listen=127.0.0.1:0", brokers),
		run(t, "", "produce", "t", log, "--follow", "--resume="+filepath.Join(t.TempDir(), "bookmark"), brokers),
		run(t, "", "produce", "t", dir, "--follow", "--resume="+filepath.Join(t.TempDir(), "journal"), brokers),
	}
	testutil.Eventually(t, "both lines are sent", func() bool { return len(cluster.Records("t")[0]) == 2 })
	for _, step := range []struct {
		do    func()
		holds func(health.Report) bool
	}{{func() {}, isOK}, {func() { cluster.StopBroker(0) }, hasTrouble("cluster")}, {func() { cluster.StartBroker(0) }, isOK}} {
		step.do()
		for _, s := range services {
			s.awaitHealth("/health follows the cluster", step.holds)
		}
	}
	for _, s := range services {
		if events, _ := s.events(); !slices.Equal(events, []string{"cluster began", "cluster ended"}) {
			t.Errorf("got %q", events)
		}
	}
}

func TestFollow_IsDegradedUntilAFileWithBadInputIsCorrected(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	dir := t.TempDir()
	save := func(text string) {
		if err := os.WriteFile(filepath.Join(dir, "app.log"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	save("a=1\nb\n")
	s := run(t, "", "produce", "t", dir, "--follow", "--resume", "-K", "=", "--brokers="+cluster.Brokers()[0])
	s.awaitHealth("the file is a trouble", func(h health.Report) bool {
		return h.Status == "degraded" && hasTrouble("file")(h) && strings.HasSuffix(h.Troubles[0].File, "app.log")
	})

	save("a=1\nb=2\n")
	s.awaitHealth("the correction ends it", isOK)
}

func TestServe_HasHealthAndALog(t *testing.T) {
	t.Parallel()
	s := run(t, "", "serve", "--listen=127.0.0.1:0", "--data", t.TempDir())
	s.awaitHealth("it is healthy", isOK)
	if events, messages := s.events(); len(events) > 0 || len(messages) == 0 {
		t.Errorf("got %q and %q", events, messages)
	}
}

func TestAgent_CountsRejectionsAndGivesTheCommandsRemedy(t *testing.T) {
	t.Parallel()
	cluster, address := kafkatest.Start(t, kafkatest.Nodes(1)), testutil.FreeAddr(t)
	cluster.StopBroker(0) // so that it accepts a missing topic
	s := run(t, "", "agent", "--dir", t.TempDir(), "--topics=missing", "--listen=127.0.0.1:0", "--http", address, "-b", cluster.Brokers()[0])
	s.awaitHealth("it has started", func(health.Report) bool { return true })
	for _, topic := range []string{"missing", "forbidden"} {
		response, err := http.Post("http://"+address+"/topics/"+topic, "text/plain", strings.NewReader("v"))
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	cluster.StartBroker(0)
	testutil.Eventually(t, "the live page has the remedy", func() bool { return strings.Contains(s.get("/state"), "omnibus topic create missing") })
	if state := s.get("/state"); strings.Contains(state, "Config.") || strings.Contains(state, ".sh") {
		t.Error(state)
	}
	s.awaitHealth("the topic waits", hasTrouble("topic"))
	metrics := s.get("/metrics")
	alerts, err := os.ReadFile("../../../../docs/monitoring/omnibus-alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	for _, series := range []string{
		`omnibus_agent_rejections_total{status="403"} 1`, `omnibus_service_trouble_seconds{broker="",file="",kind="topic",topic="missing"}`,
		`omnibus_service_log_lines_total{level="warn"}`, `omnibus_service_losses_total 0`, `omnibus_service_rejected_records 0`,
		`omnibus_service_rejected_input_total 1`,
	} {
		if name := series[:strings.IndexAny(series, "{ ")]; !strings.Contains(metrics, series) || !strings.Contains(string(alerts), name) {
			t.Errorf("%s is missing, or has no alert", series)
		}
	}
}

func TestRelay_ReportsItsRoleRefusedRowsAndItsDatabaseWithoutThePassword(t *testing.T) {
	t.Parallel()
	server, cluster := pgtest.Start(t), kafkatest.Start(t, kafkatest.Nodes(1))
	db := server.Open()
	defer db.Close()
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(`insert into omnibus_outbox (topic, value) values ('payments ', 'v')`); err != nil {
		t.Fatal(err)
	}
	const password = "s3cret"
	args := []string{"relay", strings.Replace(server.URL(), "@", ":"+password+"@", 1), "-b", cluster.Brokers()[0]}
	first := run(t, "debug", args...)
	first.awaitHealth("it works", func(h health.Report) bool { return h.Role == "active" && h.Rejected == 1 && h.Status == "degraded" })
	second := run(t, "debug", args...)
	second.awaitHealth("it stands by", func(h health.Report) bool { return h.Role == "standby" && h.Rejected == 1 })
	if _, messages := first.events(); !slices.Contains(messages, "relaying") || !slices.Contains(messages, "stopped relaying") {
		t.Errorf("got %q", messages)
	}
	second.awaitHealth("it takes over", func(h health.Report) bool { return h.Role == "active" })
	server.Kill()
	second.awaitHealth("it fails", hasTrouble("database"))
	said := second.get("/health")
	if events, _ := second.events(); !slices.Contains(events, "database began") {
		t.Errorf("got %q", events)
	}
	if said += first.stop().Err + second.stop().Err; strings.Contains(said, password) || !strings.Contains(args[1], password) {
		t.Error(said)
	}
}

func TestFollow_CountsTheBytesThatItHasYetToRead(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	const size = 1_000_000

	for _, file := range []string{"app.log", "*.log"} { // with a bookmark, and with a journal
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "app.log"), []byte(strings.Repeat("123456789\n", size/10)), 0o600); err != nil {
			t.Fatal(err)
		}
		args := []string{"produce", "t", filepath.Join(dir, file), "--follow", "--resume=" + filepath.Join(t.TempDir(), "state"), "-b", cluster.Brokers()[0]}

		slow := run(t, "", append(args, "--rate=50/s")...)
		slow.awaitHealth("most is behind", func(h health.Report) bool {
			return h.Status == "ok" && h.BehindUnit == "bytes" && *h.Behind > size*9/10 && *h.Behind <= size
		})
		if metrics := slow.get("/metrics"); !strings.Contains(metrics, "\nomnibus_service_behind_bytes ") {
			t.Error(metrics)
		}
		slow.stop()

		run(t, "", args...).awaitHealth("nothing is behind", func(h health.Report) bool { return isOK(h) && h.Behind != nil && *h.Behind == 0 })
	}
}

func TestProduce_CountsSkippedLinesAlsoIfItEndsByItself(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	file := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(file, []byte("private\n"+strings.Repeat("a=1\n", 10_000)), 0o600); err != nil {
		t.Fatal(err)
	}

	s := runWith(t, map[string]string{}, "produce", "t", file, "-K", "=", "--on-bad-input=skip", "--rate=10/s", "-b", cluster.Brokers()[0])
	s.awaitHealth("the line is counted", func(h health.Report) bool { return h.RejectedInput == 1 && hasTrouble("input")(h) })
	testutil.Eventually(t, "the page has it", func() bool { return strings.Contains(s.get("/state"), `"kind":"input"`) })
	if served := s.get("/health") + s.get("/state"); strings.Contains(served, "private") {
		t.Error(served)
	}
}

func TestAgent_BlamesARegistryThatRejectsItsLogin(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"error_code":401,"message":"Unauthorized"}`, http.StatusUnauthorized)
	}))
	t.Cleanup(registry.Close)

	address := testutil.FreeAddr(t)
	s := run(t, "", "agent", "--dir", t.TempDir(), "--topics=t", "--listen=127.0.0.1:0", "--http", address, "-b", cluster.Brokers()[0],
		"--registry", registry.URL, "--value-schema=latest")
	s.awaitHealth("it has started", isOK)

	response, err := http.Post("http://"+address+"/topics/t", "application/json", strings.NewReader("1"))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()

	s.awaitHealth("there is a trouble", func(h health.Report) bool { return len(h.Troubles) > 0 })
	if events, _ := s.events(); !slices.Contains(events, "registry began") || slices.Contains(events, "journal began") {
		t.Errorf("got %q", events)
	}
}

func TestCopy_LogsATargetThatIsDownAtTheStartOnce(t *testing.T) {
	t.Parallel()
	source := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	target := kafkatest.Start(t, kafkatest.Nodes(1))
	target.StopBroker(0)

	s := run(t, "", "copy", "t", "--from-brokers", source.Brokers()[0], "-b", target.Brokers()[0], "--follow", "--resume="+t.TempDir())
	s.awaitHealth("a run without a log would have said that it still tries", func(h health.Report) bool {
		return len(h.Troubles) > 0 && time.Since(h.Troubles[0].Since) > 8*time.Second
	})
	if _, messages := s.events(); strings.Contains(fmt.Sprint(messages), "still trying") {
		t.Errorf("got %q", messages)
	}
}
