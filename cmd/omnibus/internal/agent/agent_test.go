package agent_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestAgent_StartsAndAcceptsDuringAnOutage(t *testing.T) {
	r := newRig(t)
	testutil.Eventually(t, "the topics are stored", func() bool { return len(r.files("omnibus-agent-topics.json")) > 0 })
	r.stop()
	r.cluster.StopBroker(0)
	r.start()
	if err := r.client().ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("kafka")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	r.mustPost("orders?partition=1", "http")
	if status, _ := r.post("small", strings.Repeat("x", 1000)); status != 413 {
		t.Errorf("the stored limit: %d", status)
	}
	r.mustPost("orders2", "unknown topic")
	if status, _ := r.post("orders2?partition=0", "x"); status != 503 {
		t.Errorf("a partition of an unknown topic: %d", status)
	}
	if status, health := r.do(http.MethodGet, r.http+"/health", nil); status != 200 || !strings.Contains(health, `"waiting":3`) {
		t.Errorf("health: %d %s", status, health)
	}
	r.stop()
	if !strings.Contains(r.log.String(), "the journal keeps 3 records") {
		t.Error(&r.log)
	}
	r.cluster.StartBroker(0)
	r.cluster.CreateTopic("orders2", 1, nil)
	r.start()
	r.wantValues("orders", "kafka", "http")
	r.wantValues("orders2", "unknown topic")
}

func TestAgent_CountsNoSentRecordAsWaitingDuringAnOutage(t *testing.T) {
	r := newRig(t, "-X", "omnibus.close.timeout.ms=60000")
	r.mustPost("orders", "sent")
	r.stop()
	r.cluster.StopBroker(0)
	r.start()
	r.mustPost("orders", "waits")
	if _, health := r.do(http.MethodGet, r.http+"/health", nil); !strings.Contains(health, `"waiting":1`) {
		t.Error(health)
	}
	r.stop()
	if !strings.Contains(r.log.String(), "the journal keeps 1 record ") {
		t.Error(&r.log)
	}
}

func TestAgent_PassesTenTimesItsJournalBesideAMissingTopic(t *testing.T) {
	const bytesMax, valueBytes = 1 << 20, 100_000
	r := newRig(t, "--bytes-max", fmt.Sprint(bytesMax))
	r.cluster.StopBroker(0)
	r.mustPost("orders2", "waits") // it is accepted unchecked
	r.cluster.StartBroker(0)
	var values []string
	for i := 0; i*valueBytes < 10*bytesMax; i++ {
		values = append(values, fmt.Sprintf("%-*d", valueBytes, i))
		testutil.Eventually(t, "the journal has room", func() bool {
			status, _ := r.post("orders?partition=0", values[i])
			return status == http.StatusOK
		})
	}
	r.cluster.CreateTopic("orders2", 1, nil)
	r.wantValues("orders", values...)
	r.wantValues("orders2", "waits")
}

func TestAgent_ReadsATopicAgainBeforeItRejects(t *testing.T) {
	r := newRig(t)
	r.mustPost("orders?partition=1", "a")
	r.cluster.AddPartitions("orders", 1)
	time.Sleep(time.Second) // more recent metadata is trusted
	r.mustPost("orders?partition=2", "b")
	r.wantValues("orders", "a", "b")
}

func TestAgent_RejectsWhileTheJournalIsFull(t *testing.T) {
	r := newRig(t, "--bytes-max", "1048576")
	c, value := r.dial(r.kafka), strings.Repeat("x", 400_000)
	const first = "small" // so that no room appears when its checkpoint is saved
	r.mustPost("orders?partition=0", first)
	r.wantValues("orders", first)
	r.cluster.StopBroker(0)
	stored := []string{first}
	status, text := r.post("orders?partition=0", value)
	for ; status == 200; status, text = r.post("orders?partition=0", value) {
		stored = append(stored, value)
	}
	if status != 503 || !strings.Contains(text, "--bytes-max") {
		t.Errorf("%d %s", status, text)
	}
	full := batch{topic: "orders", id: 1, values: []string{value}}
	if err := r.produce(c, full)[0]; err != kerr.KafkaStorageError {
		t.Errorf("got %v", err)
	}
	r.awaitHealth(http.StatusOK, `"kind":"journal","topic":"orders"`)

	r.cluster.StartBroker(0)
	testutil.Eventually(t, "the retry succeeds", func() bool { return r.produce(c, full)[0] == nil })
	r.awaitHealth(http.StatusOK, `"status":"ok"`)
	r.wantValues("orders", append(stored, value)...)
}

func TestAgent_ReportsRecordsThatKafkaRejectsLater(t *testing.T) {
	r := newRig(t)
	r.cluster.StopBroker(0)
	r.mustPost("orders2", strings.Repeat("x", 5000)) // it is accepted unchecked
	r.cluster.StartBroker(0)
	r.cluster.CreateTopic("orders2", 1, map[string]string{"max.message.bytes": "1000"})
	counted := func() bool {
		_, health := r.do(http.MethodGet, r.http+"/health", nil)
		return strings.Contains(health, `"rejected":1`)
	}
	testutil.Eventually(t, "the health check counts the record", counted)
	r.stop()
	export := "omnibus journal export " + filepath.Join(r.dir, "refused")
	for _, want := range []string{"Kafka rejected a record that the agent had accepted", "Kafka rejected 1 record; to export: " + export} {
		if !strings.Contains(r.log.String(), want) {
			t.Errorf("no %q in\n%s", want, &r.log)
		}
	}
	if result := clitest.Run(t, "journal", "show", r.dir); !strings.Contains(result.Out, "1 rejected record; to export: "+export) {
		t.Errorf("%+v", result)
	}
	if r.start(); !counted() {
		t.Error("the record is not counted after a restart")
	}
}

func TestAgent_ServesMetricsAndHealth(t *testing.T) {
	address := testutil.FreeAddr(t)
	r := newRig(t, "--metrics", address)
	r.mustPost("orders", "a", "Idempotency-Key: 1")
	if _, text := r.do(http.MethodGet, "http://"+address+"/metrics", nil); !strings.Contains(text, "\nomnibus_journal_notes{client_id=\"omnibus\"} 1\n") {
		t.Error(text)
	}
	if status, text := r.do(http.MethodGet, "http://"+address+"/health", nil); status != 200 || !strings.Contains(text, "waiting") {
		t.Errorf("health: %d %s", status, text)
	}
	r.stop()
	if result := clitest.Run(t, "journal", "show", r.dir); !strings.Contains(result.Out, "; 1 note\n") {
		t.Errorf("%+v", result)
	}
}

func TestAgent_ReplacesAStaleUnixSocket(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the path of a temporary directory may be too long for a socket")
	}
	path := filepath.Join(t.TempDir(), "s")
	stale, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if err != nil {
		t.Fatal(err)
	}
	stale.SetUnlinkOnClose(false)
	stale.Close()
	newRig(t, "--http", "unix:"+path)
	second := clitest.Run(t, "agent", "--dir", t.TempDir(), "--topics", "a", "--listen", "0", "--http", "unix:"+path, "--embedded", "--data", t.TempDir())
	if second.Code != cli.ExitFatal {
		t.Errorf("a second agent: %+v", second)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", path)
	}}}
	response, err := client.Post("http://localhost/topics/orders", "", strings.NewReader("a"))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); response.StatusCode != 200 {
		t.Errorf("%s: %s", response.Status, text)
	}
}

func TestAgent_RejectsUnsafeAndInvalidFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"":                                       "--topics is missing",
		"--topics a?":                            "--topics has \"a?\"",
		"--topics a --listen 0.0.0.0:0":          "add --unsafe-listen",
		"--topics a --listen [::]:0":             "add --unsafe-listen",
		"--topics a --listen 0 --http 0.0.0.0:0": "add --unsafe-listen",
		"--topics a --listen 0 --http unix:@name":                        "want the path of a file",
		"--topics a --advertise host":                                    "want host:port",
		"--topics a --bytes-max 1":                                       "want at least",
		"--topics a --listen 0 --http 0 -X partitioner.ignore.keys=true": "want false with --http",
		"--topics a --listen 0 -X acks=1":                                "want acks=all",
	} {
		result := clitest.Run(t, append([]string{"agent", "--dir", t.TempDir(), "--brokers", testutil.FreeAddr(t)}, strings.Fields(flags)...)...)
		if result.Code != cli.ExitUsage || !strings.Contains(result.Err, want) {
			t.Errorf("%s: %+v", flags, result)
		}
	}
}

func TestAgent_RejectsTheFolderOfRejectedRecords(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "journal.lock"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	result := clitest.Run(t, "agent", "--dir", filepath.Join(dir, "refused"), "--topics", "a", "--listen", "0", "-X", "acks=1", "--brokers", testutil.FreeAddr(t))
	if result.Code != cli.ExitUsage || !strings.Contains(result.Err, "specify the journal itself") {
		t.Errorf("%+v", result)
	}
}

func TestAgent_KeepsItsRecordsFromAnotherCluster(t *testing.T) {
	const message = "was last used with another cluster"
	r := newRig(t)
	r.mustPost("orders", "paid")
	r.wantValues("orders", "paid")
	r.restart()
	if r.stop(); strings.Contains(r.log.String(), message) {
		t.Fatal(&r.log)
	}
	r.cluster = kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("ordinals", 1), kafkatest.Kfake(kfake.ClusterID("another")))
	r.start()
	testutil.Eventually(t, "the log names the change", func() bool { return strings.Contains(r.log.String(), message) })
	r.mustPost("ordinals", "first")
	var health string
	settled := func() bool {
		_, health = r.do(http.MethodGet, r.http+"/health", nil)
		return strings.Contains(health, `"waiting":0`) || strings.Contains(health, message)
	}
	testutil.Eventually(t, "the record is sent, or waits for its cluster", settled)
	if !strings.Contains(health, `"waiting":1`) || !strings.Contains(health, "--on-doubt again") {
		t.Errorf("health: %s", health)
	}
	r.stop()
	r.start("--on-doubt", "again")
	testutil.Eventually(t, "the record is sent", func() bool { return settled() && strings.Contains(health, `"waiting":0`) })
}

func TestAgent_DoesNotCreateATopicThatItAcceptedDuringAnOutage(t *testing.T) {
	t.Parallel()
	r := &rig{T: t, cluster: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.AutoCreate(1)), dir: t.TempDir()}
	r.cluster.StopBroker(0)
	r.start("--topics", "__*")
	r.mustPost("ordres", "misspelt")
	if status, text := r.post("__transaction_state", "x"); status != 403 || !strings.Contains(text, "internal") {
		t.Errorf("an internal topic: %d %s", status, text)
	}
	r.cluster.StartBroker(0)
	var health string
	testutil.Eventually(t, "the record is sent, or waits for its topic", func() bool {
		_, health = r.do(http.MethodGet, r.http+"/health", nil)
		return strings.Contains(health, `"waiting":0`) || strings.Contains(health, "does not exist")
	})
	if !strings.Contains(health, `"waiting":1`) {
		t.Errorf("health: %s", health)
	}
}

func TestAgent_NamesEachClientWithoutIdempotence(t *testing.T) {
	r := newRig(t)
	const clients = 12
	for i := range clients {
		r.post("orders", "x", fmt.Sprint("User-Agent: app", i))
	}
	testutil.Eventually(t, "the log names all clients", func() bool { return strings.Count(r.log.String(), "client=app") == clients })
}

func TestAgent_ServesAndEndsWhileStandardErrorIsBlocked(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))
	ctx, interrupt := context.WithCancelCause(t.Context())
	unread, blocked := io.Pipe()
	defer unread.Close()
	addresses, out := io.Pipe()
	code := make(chan int, 1)
	go func() {
		f := &cli.Factory{IO: &cli.IO{Out: out, Err: blocked}, Getenv: func(string) string { return "" }}
		code <- root.Execute(ctx, f, []string{
			"agent", "--dir", t.TempDir(), "--topics", "orders", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--brokers", cluster.Brokers()[0],
		})
	}()
	r := &rig{T: t}
	if _, err := fmt.Fscan(addresses, &r.kafka, &r.http); err != nil {
		t.Fatal(err)
	}
	r.mustPost("orders", "x")
	if interrupt(cli.ErrInterrupted); <-code != cli.ExitOK {
		t.Error("the exit code is not 0")
	}
}

func TestAgent_NamesEachLossAndAdvisesNewKeys(t *testing.T) {
	const partitions = 8
	r := newRig(t, "-X", "omnibus.close.timeout.ms=180000")
	r.cluster.CreateTopic("ordinary", partitions, nil)
	for i := range partitions {
		testutil.Eventually(t, "the agent knows the topic", func() bool {
			status, _ := r.post(fmt.Sprint("ordinary?partition=", i), "lost")
			return status == http.StatusOK
		})
	}
	r.sent("ordinary")
	admin, err := kgo.NewClient(kgo.SeedBrokers(r.cluster.Brokers()...))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	if _, err := kadm.NewClient(admin).DeleteTopic(t.Context(), "ordinary"); err != nil {
		t.Fatal(err)
	}
	r.stop()
	if log := r.log.String(); strings.Count(log, "lost acknowledged records") != partitions || !strings.Contains(log, "need new idempotency keys") {
		t.Errorf("the log:\n%s", log)
	}
}
