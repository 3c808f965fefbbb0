package observe_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// taken returns an address that is in use.
func taken(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener.Addr().String()
}

func get(t *testing.T, url string) (status int, body string) {
	t.Helper()
	client := &http.Client{Timeout: testutil.Timeout, Transport: new(http.Transport)}
	defer client.CloseIdleConnections()
	response, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

func TestAPlaceIsAPortOfThisMachineOrAnAddress(t *testing.T) {
	_, port, _ := net.SplitHostPort(taken(t))
	for _, e := range []struct {
		flags observe.Flags
		told  string // on standard error
		err   string
		taken bool
	}{
		{flags: observe.Flags{}, told: `^$`},
		{flags: observe.Flags{Metrics: "0"}, told: `^omnibus: metrics are at http://127\.0\.0\.1:\d+/metrics\n$`},
		{flags: observe.Flags{Metrics: ":0"}, told: `at http://127\.0\.0\.1:\d+/metrics\n$`},
		{flags: observe.Flags{Metrics: "localhost:0"}, told: `at http://(127\.0\.0\.1|\[::1\]):\d+/metrics\n$`},
		{flags: observe.Flags{Live: ":0"}, told: `^omnibus: the live page is at http://127\.0\.0\.1:\d+/\n$`},
		{flags: observe.Flags{Metrics: port}, err: "--metrics is " + port + ", but omnibus cannot listen on 127.0.0.1:" + port, taken: true},
		{flags: observe.Flags{Metrics: "0", Live: "127.0.0.1:" + port}, err: "--live is 127.0.0.1:" + port, taken: true},
		{flags: observe.Flags{Metrics: "192.0.2.1:0"}, err: "use an address of this machine", taken: true},
		{flags: observe.Flags{Metrics: "65536"}, err: `--metrics is "65536", want a port from 0 to 65535, or host:port`},
		{flags: observe.Flags{Metrics: "-1"}, err: `--metrics is "-1", want`},
		{flags: observe.Flags{Live: "http://localhost:9400/"}, err: `--live is "http://localhost:9400/", want`},
		{flags: observe.Flags{Live: "here"}, err: `--live is "here", want`},
	} {
		var told bytes.Buffer
		server, err := e.flags.Listen(&told, nil)
		server.Close()
		if e.err != "" {
			_, busy := errors.AsType[*observe.AddrInUseError](err)
			if err == nil || !strings.Contains(err.Error(), e.err) || told.Len() > 0 || busy != e.taken {
				t.Errorf("%+v: got %v (taken: %v) and %q, want %q", e.flags, err, busy, &told, e.err)
			}
			continue
		}
		if err != nil || !regexp.MustCompile(e.told).Match(told.Bytes()) {
			t.Errorf("%+v: %v, %q, want %s", e.flags, err, &told, e.told)
		}
	}
}

// places returns the addresses printed to standard error.
func places(told string) (metrics, live string) {
	found := regexp.MustCompile(`http://\S+`).FindAllString(told, -1)
	return found[0], found[1]
}

// away returns a producer whose brokers cannot be reached.
func away(t *testing.T, clientID string) *omnibus.Producer {
	t.Helper()
	p, err := omnibus.Open(t.Context(), omnibus.Config{
		Brokers: []string{"kafka.example:9092"}, ClientID: clientID, Logger: slog.New(slog.DiscardHandler),
		Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("away") },
	})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestThePictureIsSeenFromOutsideWhereItListensThere(t *testing.T) {
	name, err := os.Hostname()
	if err != nil {
		t.Skip(err)
	}
	p := away(t, "p")
	defer p.Close()
	for _, e := range []struct {
		at, host string
		want     int
	}{
		{"0.0.0.0:0", name, http.StatusOK},
		{"127.0.0.1:0", name, http.StatusForbidden},
		{name + ":0", name, http.StatusOK}, // with the user's name for the host
		{name + ":0", "other.example", http.StatusForbidden},
		{"0", "", http.StatusForbidden},
	} {
		var told bytes.Buffer
		server, err := (&observe.Flags{Live: e.at}).Listen(&told, nil)
		if err != nil {
			t.Fatal(err)
		}
		server.SetProducer(p)
		if status := statusOf(t, regexp.MustCompile(`//(.*)/`).FindStringSubmatch(told.String())[1], e.host); status != e.want {
			t.Errorf("%s asked for as %q: %d, want %d", e.at, e.host, status, e.want)
		}
		server.Close()
	}
}

// statusOf requests the first page of an address, with the given Host header, and returns the status.
func statusOf(t *testing.T, address, host string) int {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "GET / HTTP/1.0\r\nHost: %s\r\n\r\n", host)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	return response.StatusCode
}

func TestOneAddressMayHaveTwoNames(t *testing.T) {
	port := fmt.Sprint(testutil.FreePort(t))
	var told bytes.Buffer
	server, err := (&observe.Flags{Metrics: "localhost:" + port, Live: port}).Listen(&told, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if metrics, live := places(told.String()); !strings.HasPrefix(metrics, live) {
		t.Errorf("%s", &told)
	}
}

func TestMetricsAndThePictureShareAnAddressOrHaveTheirOwn(t *testing.T) {
	for _, flags := range []observe.Flags{{Metrics: ":0", Live: "0"}, {Metrics: "127.0.0.1:0", Live: "localhost:0"}} {
		var told bytes.Buffer
		server, err := flags.Listen(&told, nil)
		if err != nil {
			t.Fatal(err)
		}
		metrics, live := places(told.String())
		if shared := strings.HasPrefix(metrics, live); shared != (flags.Live == "0") {
			t.Errorf("%s", &told)
		}
		if status, body := get(t, metrics); status != http.StatusOK || !strings.Contains(body, "go_goroutines") || strings.Contains(body, "omnibus_") {
			t.Errorf("%s without a producer: %d, %s", metrics, status, body)
		}
		if status, body := get(t, live+"state"); status != http.StatusOK || !strings.Contains(body, `"no_producer":true`) {
			t.Errorf("%s without a producer: %d, %s", live, status, body)
		}
		for _, id := range []string{"first", "second"} { // a command with --resume may have several producers
			p := away(t, id)
			server.SetProducer(p)
			if _, body := get(t, metrics); !strings.Contains(body, `omnibus_pending_records{client_id="`+id+`"} 0`) {
				t.Errorf("no metrics of the %s producer", id)
			}
			if _, body := get(t, live+"state"); !strings.Contains(body, `"value":"`+id+`"`) {
				t.Errorf("no picture of the %s producer", id)
			}
			p.Close()
		}
		server.Close()
	}
}

// Neither an open live page nor a silent connection must delay the end of a command.
func TestTheEndWaitsForNobody(t *testing.T) {
	var told bytes.Buffer
	server, err := (&observe.Flags{Metrics: ":0", Live: ":0"}).Listen(&told, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, live := places(told.String())
	address := strings.Trim(strings.TrimPrefix(live, "http://"), "/")
	const request = "GET /metrics HTTP/1.1\r\nHost: a\r\n"
	const endless = request + "Content-Length: 1\r\n\r\n" // no timeout ends the wait for its body
	for _, said := range []string{"", "GET /metrics HT", request + "\r\n", endless} {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, said); err != nil {
			t.Fatal(err)
		}
	}
	get(t, live) // the server has accepted the connections before this one
	var closed atomic.Bool
	go func() {
		server.Close()
		closed.Store(true)
	}()
	testutil.Eventually(t, "Close has returned", closed.Load)
	if conn, err := net.Dial("tcp", address); err == nil {
		conn.Close()
		t.Error("it still listens")
	}
}

// command is a running command line, with its standard error.
type command struct {
	told *io.PipeReader
	end  context.CancelCauseFunc
	code chan int
}

func start(t *testing.T, stdin io.Reader, args ...string) *command {
	t.Helper()
	ctx, end := context.WithCancelCause(t.Context())
	told, w := io.Pipe()
	c := &command{told: told, end: end, code: make(chan int, 1)}
	f := &cli.Factory{IO: &cli.IO{In: stdin, Out: io.Discard, Err: cli.SyncWriter(w)}, Getenv: func(string) string { return "" }}
	go func() {
		c.code <- root.Execute(ctx, f, args)
		w.Close()
	}()
	return c
}

func TestCommandsServeTheirMetricsWhileTheyRun(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	brokers := cluster.Brokers()[0]
	in, feed := io.Pipe()
	defer feed.Close()
	for name, e := range map[string]struct {
		stdin io.Reader
		args  []string
		want  string
	}{
		"produce": {in, []string{"produce", "t", "-b", brokers, "--metrics", ":0"}, `omnibus_records_total{client_id="omnibus",outcome="acked"} 2`},
		"perf": {nil, []string{"perf", "t", "-b", brokers, "--metrics", ":0", "--throughput", "50", "--records", "1000000"},
			`omnibus_topic_records_total{client_id="omnibus",outcome="acked",topic="t"}`},
		"serve": {nil, []string{"serve", "--listen", "127.0.0.1:0", "--data", t.TempDir(), "--metrics", ":0"}, `omnibus_serve_connections 0`},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, e.stdin, e.args...)
			address := ""
			said := make([]byte, 4<<10)
			for address == "" {
				n, err := c.told.Read(said)
				if err != nil {
					t.Fatalf("%s ended without an address", name)
				}
				address = regexp.MustCompile(`http://\S+`).FindString(string(said[:n]))
			}
			go io.Copy(io.Discard, c.told)
			if name == "produce" {
				io.WriteString(feed, "one\ntwo\n")
			}
			testutil.Eventually(t, "the metrics have "+e.want, func() bool {
				_, body := get(t, address)
				return strings.Contains(body, e.want)
			})
			c.end(cli.ErrInterrupted)
			select {
			case <-c.code:
			case <-time.After(testutil.Timeout):
				t.Fatal("it did not end")
			}
			if conn, err := net.Dial("tcp", strings.Split(address, "/")[2]); err == nil {
				conn.Close()
				t.Error("its metrics are still there")
			}
		})
	}
}

func TestATakenPortIsToldBeforeAnythingIsSent(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	for _, args := range [][]string{{"produce", "t"}, {"perf", "t", "--records", "1"}, {"relay", "postgres://127.0.0.1:1/none"}} {
		var told bytes.Buffer
		f := &cli.Factory{
			IO: &cli.IO{In: strings.NewReader("a\n"), Out: io.Discard, Err: cli.SyncWriter(&told)}, Getenv: func(string) string { return "" },
		}
		code := root.Execute(t.Context(), f, append(args, "-b", cluster.Brokers()[0], "--metrics", taken(t)))
		if code != cli.ExitUsage || !strings.Contains(told.String(), "--metrics is 127.0.0.1:") {
			t.Errorf("%s: exit code %d, %s", args[0], code, &told)
		}
	}
	if n := len(cluster.Records("t")[0]); n > 0 {
		t.Errorf("%d records were sent", n)
	}
}

func TestTopicsThatCallsWaitForAreBoundedOverAllScrapes(t *testing.T) {
	var told bytes.Buffer
	server, err := (&observe.Flags{Metrics: "0"}).Listen(&told, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	p := away(t, "p")
	defer p.Close()
	server.SetProducer(p)
	const calls = 600 // of the 1,000 topics with their own series
	for round := range 2 {
		ctx, cancel := context.WithCancel(t.Context())
		var waiting sync.WaitGroup
		for i := range calls {
			waiting.Go(func() { _, _ = p.Send(ctx, omnibus.Record{Topic: fmt.Sprintf("%d-%d", round, i)}) })
		}
		testutil.Eventually(t, "all calls wait", func() bool { return p.Stats().MetadataWaiting >= calls })
		_, body := get(t, regexp.MustCompile(`http://\S+`).FindString(told.String()))
		if others := strings.Contains(body, `topic="(other)"`); others != (round == 1) {
			t.Errorf("scrape %d: others are told together: %v", round+1, others)
		}
		cancel()
		waiting.Wait()
	}
}
