package agent_test

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// rig is a cluster, and an agent in the test's process.
type rig struct {
	*testing.T
	cluster     *kafkatest.Cluster
	dir         string
	topics      string // the value of --topics, if it is not the usual one
	kafka, http string // the agent's addresses
	stop        func()
	log         syncBuffer
}

type syncBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// newRig starts a cluster with the topics orders, compacted, small and secret. The agent allows all but the last, and missing.
func newRig(t *testing.T, args ...string) *rig {
	t.Parallel()
	r := &rig{T: t, cluster: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 2), kafkatest.Topic("secret", 1)), dir: t.TempDir()}
	r.cluster.CreateTopic("compacted", 1, map[string]string{"cleanup.policy": "compact"})
	r.cluster.CreateTopic("small", 1, map[string]string{"max.message.bytes": "1000"})
	r.start(args...)
	r.awaitTopics()
	return r
}

// awaitTopics waits until the agent has reached the cluster. On a busy machine, that takes longer than a first request would wait.
func (r *rig) awaitTopics() {
	r.Helper()
	testutil.Eventually(r, "the agent has stored the topics", func() bool {
		stored, _ := os.ReadFile(filepath.Join(r.dir, "omnibus-agent-topics.json"))
		return strings.Contains(string(stored), `"orders"`)
	})
}

// start starts the agent.
func (r *rig) start(args ...string) {
	r.Helper()
	args = slices.Concat([]string{
		"agent", "--dir", r.dir, "--topics", cmp.Or(r.topics, "ord*,compacted,small,missing"), "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0",
		"--brokers", r.cluster.Brokers()[0], "-X", "omnibus.close.timeout.ms=50",
	}, args)
	ctx, interrupt := context.WithCancelCause(context.Background())
	addresses, out := io.Pipe()
	code := make(chan int, 1)
	go func() {
		defer out.Close()
		code <- root.Execute(ctx, &cli.Factory{IO: &cli.IO{Out: out, Err: &r.log}, Getenv: func(string) string { return "" }}, args)
	}()
	r.stop = sync.OnceFunc(func() {
		interrupt(cli.ErrInterrupted)
		if code := <-code; code != cli.ExitOK {
			r.Errorf("exit code %d: %s", code, &r.log)
		}
	})
	r.Cleanup(r.stop)
	lines := bufio.NewScanner(addresses)
	for _, address := range []*string{&r.kafka, &r.http} {
		if !lines.Scan() {
			r.Fatalf("the agent did not start: %s", &r.log)
		}
		*address = lines.Text()
	}
}

func (r *rig) restart() {
	r.Helper()
	r.stop()
	r.start()
}

// post sends a request with headers given as "Name: value".
func (r *rig) post(path, body string, headers ...string) (status int, text string) {
	r.Helper()
	return r.do(http.MethodPost, r.http+"/topics/"+path, strings.NewReader(body), headers...)
}

func (r *rig) do(method, url string, body io.Reader, headers ...string) (status int, text string) {
	r.Helper()
	request, err := http.NewRequestWithContext(r.Context(), method, url, body)
	if err != nil {
		r.Fatal(err)
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Add(name, value)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		r.Fatal(err)
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	if err != nil {
		r.Fatal(err)
	}
	if response.StatusCode == http.StatusServiceUnavailable && method == http.MethodPost && response.Header.Get("Retry-After") == "" {
		r.Error("Retry-After is missing")
	}
	return response.StatusCode, strings.TrimSpace(string(b))
}

func (r *rig) mustPost(path, body string, headers ...string) string {
	r.Helper()
	status, text := r.post(path, body, headers...)
	if status != http.StatusOK {
		r.Fatalf("status %d: %s", status, text)
	}
	return text
}

// sent waits until the journal is empty, and returns the records of a topic, one partition after another.
func (r *rig) sent(topic string) []*kgo.Record {
	r.Helper()
	testutil.Eventually(r, "the journal is empty", func() bool {
		_, health := r.do(http.MethodGet, r.http+"/health", nil)
		return strings.Contains(health, `"waiting":0`)
	})
	return slices.Concat(r.cluster.Records(topic)...)
}

func (r *rig) wantValues(topic string, want ...string) {
	r.Helper()
	var got []string
	for _, record := range r.sent(topic) {
		got = append(got, string(record.Value))
	}
	if !slices.Equal(got, want) {
		r.Errorf("topic %s has %.100q, want %.100q", topic, got, want)
	}
}

// wantNothingStored checks that no record has reached a topic or the folder refused.
func (r *rig) wantNothingStored() {
	r.Helper()
	for _, topic := range []string{"orders", "compacted", "small", "secret"} {
		r.wantValues(topic)
	}
	if matches := r.files("refused"); len(matches) > 0 {
		r.Error("a record was accepted, and then rejected by the cluster")
	}
}

func (r *rig) files(pattern string) []string {
	matches, _ := filepath.Glob(filepath.Join(r.dir, pattern))
	return matches
}
