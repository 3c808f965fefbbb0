package produce

import (
	"context"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// slowLink is a connection that carries burst bytes at once, and then rate bytes per second.
type slowLink struct {
	net.Conn
	burst *atomic.Int64 // shared by all connections
	rate  int
}

func (l *slowLink) Write(p []byte) (int, error) {
	written := 0
	for part := range slices.Chunk(p, 4096) {
		if l.burst.Add(-int64(len(part))) < 0 {
			time.Sleep(time.Duration(len(part)) * time.Second / time.Duration(l.rate))
		}
		n, err := l.Conn.Write(part)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

func TestNoRecordExpiresOnASlowLink(t *testing.T) {
	line := strings.Repeat("x", 1000)
	for name, test := range map[string]struct {
		line   string
		input  input.Options
		linger time.Duration
		burst  int
	}{
		"plain lines":            {line: line},
		"the bytes are a header": {input: input.Options{EmptyNull: true, Headers: []omnibus.Header{{Key: "h", Value: []byte(line)}}}},
		"a long linger":          {line: line, linger: time.Minute},
		"a burst as of a quota":  {line: line, burst: 800_000},
		"a fast link that slows": {line: line, burst: 8 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Nodes(1), kafkatest.Topic("t", 3))
				config := omnibus.Config{Brokers: c.Brokers(), Linger: test.linger, Logger: slog.New(slog.DiscardHandler)}
				rate := 10_000
				if test.burst > 0 { // requests have grown, and a link in memory cannot extend their timeout by reporting progress
					rate, config.RequestTimeout = 80_000, 115*time.Second
				}
				if test.linger > 0 {
					config.BatchBytes = 1 << 19
				}
				var burst atomic.Int64
				burst.Store(int64(test.burst))
				config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := c.Dial(ctx, network, address)
					return &slowLink{conn, &burst, rate}, err
				}
				lines := (test.burst + 300*rate) / len(line) // 300 s of data
				j := idle(io.Discard)
				j.to.topic, j.to.config, j.display.flags.Quiet = "t", config, true
				reader, err := test.input.Open(input.Sources{Stdin: strings.NewReader(strings.Repeat(test.line+"\n", lines)), RecordBytesMax: 2000})
				if err != nil {
					t.Fatal(err)
				}
				defer reader.Close()
				readFrom(j, reader)
				if err := j.open(t.Context()); err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				if s := transferAll(t, j.run); s.Acked != uint64(lines) {
					t.Errorf("%d of %d records were acknowledged", s.Acked, lines)
				}
				if took := time.Since(began); took > 330*time.Second {
					t.Errorf("the link was idle: 300 s of data took %v", took)
				}
			})
		})
	}
}
