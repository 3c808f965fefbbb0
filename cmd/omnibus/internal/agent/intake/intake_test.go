package intake

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
)

var discard = slog.New(slog.DiscardHandler)

func TestCatalog_OpensFormat1(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/format-1")); err != nil {
		t.Fatal(err)
	}
	topics := OpenCatalog(CatalogConfig{Allowed: Allowlist{"o*"}, Dir: dir, Log: discard}).All()
	want := Topic{Name: "orders", Partitions: 3, Limits: Limits{1048588, true, 1000, 3600000}}
	if len(topics) != 1 || *topics[0] != want {
		t.Errorf("got %+v", topics)
	}
}

func TestCatalog_ReplacesOnlyItsOwnFiles(t *testing.T) {
	for _, name := range []string{fileName, fileName + ".next"} {
		for text, own := range map[string]bool{"[]": false, `{"orders":3}`: false, "": true, `{"for`: true, "\x00\x00": true, `{"format":1,"to`: true} {
			dir := t.TempDir()
			path := filepath.Join(dir, name)
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			err := OpenCatalog(CatalogConfig{Dir: dir, Log: discard}).save()
			if after, _ := os.ReadFile(path); own != (err == nil) || !own && string(after) != text {
				t.Errorf("%s with %q: now %q, error %v", name, text, after, err)
			}
		}
	}
}

func TestTopic_ChecksTimestamps(t *testing.T) {
	topic := Topic{Partitions: 1, Limits: Limits{BeforeMillis: 2 * time.Hour.Milliseconds(), AfterMillis: time.Hour.Milliseconds()}}
	for minutes, valid := range map[time.Duration]bool{-150: false, -90: true, 30: true, 90: false} {
		err := topic.checkRecords([]omnibus.Record{{}, {Timestamp: time.Now().Add(minutes * time.Minute)}})
		if valid != (err == nil) || !valid && ReasonOf(err) != InvalidTime {
			t.Errorf("%d minutes: %v", minutes, err)
		}
	}
}

func TestLimits_KnowTheOlderTimestampSetting(t *testing.T) {
	got := limitsFromConfigs([]kmsg.DescribeConfigsResponseResourceConfig{
		{Name: "message.timestamp.difference.max.ms", Value: new("3600000")},
		{Name: "message.timestamp.before.max.ms", Value: new("9223372036854775807")},
		{Name: "message.timestamp.after.max.ms", Value: new("7200000")},
	})
	if got != (Limits{BeforeMillis: 3600000, AfterMillis: 7200000}) {
		t.Errorf("got %+v", got)
	}
}

func TestWorkspace_TurnsADecodersPanicIntoARejection(t *testing.T) {
	var log bytes.Buffer
	w, _ := NewStore(nil, nil, nil, nil, slog.New(slog.NewTextHandler(&log, nil))).AcquireWorkspace()
	defer w.Release()
	decode := func() (err error) {
		defer w.RecoverDecoder(&err)
		panic("index out of range")
	}
	if err := decode(); err == nil || ReasonOf(err) != Malformed || !strings.Contains(log.String(), "intake_test.go") {
		t.Errorf("got %v, and the log %s", err, &log)
	}
}

func TestReadBody_RejectsWhileTheMemoryIsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, largest := NewStore(nil, nil, nil, nil, discard), make([]byte, BodyBytesMax)
		var held []*Body
		for range bufferedBytesMax / BodyBytesMax {
			body, err := store.ReadBody(bytes.NewReader(largest))
			if err != nil || len(body.Bytes) != BodyBytesMax {
				t.Fatal(err)
			}
			held = append(held, body)
		}
		began := time.Now()
		if _, err := store.ReadBody(strings.NewReader("x")); ReasonOf(err) != NoSpace || time.Since(began) != WaitTimeout {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		held[0].Release()
		if _, err := store.ReadBody(io.MultiReader(bytes.NewReader(largest), strings.NewReader("x"))); err != ErrBodyTooLarge {
			t.Errorf("got %v", err)
		}
		if _, err := store.ReadBody(bytes.NewReader(largest)); err != nil {
			t.Errorf("a rejected body has kept its memory: %v", err)
		}
	})
}

// pipeListener accepts the connections of a channel.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) { return <-l, nil }
func (l pipeListener) Close() error              { return nil }
func (l pipeListener) Addr() net.Addr            { return nil }

func TestLimitConnections_RejectsUntilOneIsClosed(t *testing.T) {
	incoming, accepted := make(pipeListener, 1), make(chan net.Conn, 1)
	l := LimitConnections(incoming, "full", discard)
	accept := func() {
		c, _ := l.Accept()
		accepted <- c
	}
	dial := func() net.Conn {
		client, server := net.Pipe()
		incoming <- server
		return client
	}
	var last net.Conn
	for range ConnectionsMax {
		dial()
		accept()
		last = <-accepted
	}
	go accept()
	if text, err := io.ReadAll(dial()); string(text) != "full" || err != nil {
		t.Errorf("got %q, %v", text, err)
	}
	last.Close()
	dial()
	<-accepted
}
