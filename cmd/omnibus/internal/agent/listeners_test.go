package agent_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/httpapi"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/kafkaapi"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/sim/disk"
)

// offline is a store on a simulated disk, whose cluster cannot be reached. It allows only the topic orders.
type offline struct {
	*intake.Store
	producer *omnibus.Producer
	disk     *disk.Disk
	queue    forwarder.Source
}

func (o *offline) Validate() error { return nil }
func (o *offline) Open() (journalsource.Handle, error) {
	opened, err := journalsource.Open("journal", stored.Options{Files: o.disk})
	o.queue = opened.Source
	return opened, err
}

func openOffline(t testing.TB) *offline {
	o, log, dir := &offline{disk: disk.New(rand.New(rand.NewPCG(1, 2)))}, slog.New(slog.DiscardHandler), t.TempDir()
	err := os.WriteFile(filepath.Join(dir, "omnibus-agent-topics.json"), []byte(`{"format":1,"topics":[{"name":"orders","partitions":2}]}`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	journal := &intake.Journal{Journal: o}
	o.producer, err = omnibus.Open(context.Background(), omnibus.Config{
		Brokers: []string{"127.0.0.1:1"}, Journal: journal, Logger: log, MaxBlock: intake.WaitTimeout, CloseTimeout: time.Millisecond,
		Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("offline") },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { o.producer.Close() })
	topics := intake.OpenCatalog(intake.CatalogConfig{Allowed: intake.Allowlist{"orders"}, Dir: dir, Log: log})
	schemas := intake.OpenSchemas(context.Background(), intake.SchemaConfig{Topics: new(schema.Topics)}, nil)
	o.Store = intake.NewStore(o.producer, journal, topics, schemas, log)
	return o
}

// records does not use Stats, which may miscount records that the forwarder is just reading.
func (o *offline) records() int64 { return o.queue.Count(0) }

// dialKafka returns a connection to the Kafka listener.
func (o *offline) dialKafka(t *testing.T) net.Conn {
	client, server := net.Pipe()
	var serving sync.WaitGroup
	serving.Go(func() { (&kafkaapi.Server{Store: o.Store, Recover: func() {}}).ServeConn(t.Context(), server) })
	t.Cleanup(func() {
		client.Close()
		serving.Wait()
	})
	return client
}

// dialHTTP returns a connection to the HTTP listener.
func (o *offline) dialHTTP(t *testing.T) net.Conn {
	client, server := net.Pipe()
	l := make(pipeListener, 1)
	l <- server
	var serving sync.WaitGroup
	serving.Go(func() { httpapi.Serve(t.Context(), l, o.Store) })
	t.Cleanup(func() {
		client.Close()
		serving.Wait()
	})
	return client
}

type pipeListener chan net.Conn

func (l pipeListener) Addr() net.Addr { return nil }
func (l pipeListener) Close() error   { close(l); return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

const httpRequest = "POST /topics/orders HTTP/1.1\r\nHost: a\r\nIdempotency-Key: 1\r\nContent-Length: 2\r\n\r\nab"

// eachListener runs a test in simulated time, with a valid request that has an identity.
func eachListener(t *testing.T, test func(t *testing.T, o *offline, dial func() net.Conn, request []byte)) {
	t.Run("kafka", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			o := openOffline(t)
			test(t, o, func() net.Conn { return o.dialKafka(t) }, produceRequest(-1, batch{topic: "orders", id: 1, values: []string{"ab"}}))
		})
	})
	t.Run("http", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			o := openOffline(t)
			test(t, o, func() net.Conn { return o.dialHTTP(t) }, []byte(httpRequest))
		})
	})
}

func TestListeners_CloseStalledRequests(t *testing.T) {
	eachListener(t, func(t *testing.T, o *offline, dial func() net.Conn, request []byte) {
		for _, length := range []int{6, len(request) - 1} {
			c, began := dial(), time.Now()
			c.Write(request[:length])
			io.ReadAll(c)
			if took := time.Since(began); took < intake.TransferTimeout || took > intake.TransferTimeout+time.Second || o.records() > 0 {
				t.Errorf("%d bytes: closed after %v, with %d records", length, took, o.records())
			}
		}
	})
}

func TestListeners_RespondOnlyWhenTheDiskHasTheRequest(t *testing.T) {
	eachListener(t, func(t *testing.T, o *offline, dial func() net.Conn, request []byte) {
		time.Sleep(time.Second)
		synced := make(chan struct{})
		o.disk.SetFaults(func() bool {
			select {
			case <-synced:
				return false
			default:
				return true
			}
		})
		first, repeated, began := dial(), dial(), time.Now()
		first.Write(request)
		synctest.Wait()
		repeated.Write(request)
		for _, c := range []net.Conn{first, repeated} {
			if got, _ := io.ReadAll(c); len(got) > 0 || time.Since(began) != intake.SyncTimeout {
				t.Errorf("got %q after %v", got, time.Since(began))
			}
		}
		close(synced)
		time.Sleep(time.Second)
		retry := dial()
		retry.Write(request)
		response := make([]byte, 1000)
		n, err := retry.Read(response)
		if err != nil || o.records() != 1 || bytes.Contains(response[:n], []byte("journal")) {
			t.Errorf("the retry got %q, %v; %d records", response[:n], err, o.records())
		}
	})
}

// scriptedConn is a connection whose input is given.
type scriptedConn struct {
	net.Conn
	in  io.Reader
	out bytes.Buffer
}

func (c *scriptedConn) Read(b []byte) (int, error)  { return c.in.Read(b) }
func (c *scriptedConn) Write(b []byte) (int, error) { return c.out.Write(b) }

// FuzzKafka sends arbitrary bytes, and then the same bytes as the records of a valid request.
func FuzzKafka(f *testing.F) {
	valid := batch{topic: "orders", id: 1, values: []string{"a", "b"}}
	f.Add(slices.Concat(produceRequest(-1, valid, valid), produceRequest(0, valid)), uint8(0), uint8(1))
	flexible := newProduceRequest(-1, valid)
	for flexible.Version = 12; flexible.Version <= 13; flexible.Version++ {
		f.Add(encodeRequest(flexible), uint8(0), uint8(1))
	}
	f.Add(valid.encode()[61:], uint8(0), uint8(2))
	f.Add([]byte(gzipped(string(valid.encode()[61:]))), uint8(1), uint8(2))
	for _, key := range []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata, kmsg.InitProducerID, kmsg.FindCoordinator, kmsg.Fetch} {
		request := key.Request()
		request.SetVersion(1)
		f.Add(new(kmsg.RequestFormatter).AppendRequest(nil, request, 1), uint8(key), uint8(1))
	}
	o := openOffline(f)
	serve := func(ctx context.Context, input []byte) []byte {
		pipe, _ := net.Pipe()
		c := &scriptedConn{Conn: pipe, in: bytes.NewReader(input)}
		(&kafkaapi.Server{Store: o.Store, Recover: func() {}}).ServeConn(ctx, c)
		return c.out.Bytes()
	}
	f.Fuzz(func(t *testing.T, input []byte, codec, count uint8) {
		for out := serve(t.Context(), input); len(out) > 0; {
			out = out[4+binary.BigEndian.Uint32(out):] // panics unless the responses are whole
		}
		before := o.records()
		out := serve(t.Context(), produceRequest(-1, batch{topic: "orders", change: func(b *kmsg.RecordBatch) {
			b.Attributes, b.Records, b.NumRecords, b.LastOffsetDelta = int16(codec), input, int32(count), int32(count)-1
		}}))
		response := kmsg.ProduceResponse{Version: 8}
		if err := response.ReadFrom(out[8:]); err != nil {
			t.Fatal(err)
		}
		code, added := response.Topics[0].Partitions[0].ErrorCode, o.records()-before
		if code == 0 && added != int64(count) || code != 0 && added != 0 {
			t.Errorf("error code %d, and %d of %d records are stored", code, added, count)
		}
	})
}

// FuzzHTTP checks that a request stores as many records as its response says.
func FuzzHTTP(f *testing.F) {
	f.Add("key=a&partition=1", "text/plain", "", "", []byte("a"))
	f.Add("", "application/x-ndjson", "gzip", "1", []byte(gzipped("1\n{}")))
	f.Add("", "application/x-ndjson", "", "", []byte("1\r\n\n[]"))
	f.Add("", "application/vnd.kafka.json.v2+json", "", "", []byte(`{"records":[{"key":{"a": 1},"value":null,"partition":1}]}`))
	f.Add("", "application/vnd.kafka.binary.v2+json", "", "", []byte(`{"records":[{"value":"YQ=="},{"key":""}]}`))
	f.Add("", "application/vnd.kafka.text.v2+json", "", "", []byte(`{"records":[{"timestamp":1,"headers":[{"key":"a","value":"YQ"}]}]}`))
	f.Add("", "application/vnd.omnibus.envelope+ndjson", "", "", []byte(`{"key":"a","value":1,"headers":[{"key":"a","value":"b"}]}`))
	o := openOffline(f)
	handler := httpapi.Handler(o.Store)
	f.Fuzz(func(t *testing.T, query, contentType, encoding, key string, body []byte) {
		request, response := httptest.NewRequest(http.MethodPost, "/topics/orders", bytes.NewReader(body)), httptest.NewRecorder()
		request.URL.RawQuery = query
		request.Header = http.Header{"Content-Type": {contentType}, "Content-Encoding": {encoding}, "Idempotency-Key": strings.Fields(key)}
		before := o.records()
		handler.ServeHTTP(response, request)
		if response.Code == http.StatusNoContent {
			return
		}
		var got struct {
			Records  int64
			Repeated bool
			Offsets  []any
		}
		if err := json.Unmarshal(response.Body.Bytes(), &got); err != nil {
			t.Fatal(err)
		}
		want := got.Records + int64(len(got.Offsets))
		if (want > 0) != (response.Code == http.StatusOK) {
			t.Errorf("status %d: %s", response.Code, response.Body)
		}
		mayRepeat := got.Repeated || got.Offsets != nil && key != ""
		if added := o.records() - before; added != want && (added != 0 || !mayRepeat) {
			t.Errorf("%d records are stored: %s", added, response.Body)
		}
	})
}
