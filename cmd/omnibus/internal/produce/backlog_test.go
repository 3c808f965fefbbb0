package produce

import (
	"context"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// slowLink is a connection that carries burst bytes at once, and then rate bytes per second.
type slowLink struct {
	net.Conn
	burst, rate int
}

func (l *slowLink) Write(p []byte) (int, error) {
	free := min(len(p), l.burst)
	l.burst -= free
	time.Sleep(time.Duration(len(p)-free) * time.Second / time.Duration(l.rate))
	return l.Conn.Write(p)
}

func TestNoRecordExpiresOnASlowLink(t *testing.T) {
	const rate, lines = 10_000, 3000 // 300 s of data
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
		"a burst as of a quota":  {line: line, burst: 10 * rate},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Nodes(1), kafkatest.Topic("t", 3))
				config := omnibus.Config{Brokers: c.Brokers(), Linger: test.linger, Logger: slog.New(slog.DiscardHandler)}
				if test.linger > 0 {
					config.BatchBytes = 1 << 19
				}
				config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := c.Dial(ctx, network, address)
					return &slowLink{conn, test.burst, rate}, err
				}
				j := idle(io.Discard)
				j.Topic, j.stallTimeout, j.Flags.Quiet = "t", 2*time.Minute, true
				var err error
				if j.source, err = test.input.Open(input.Sources{Stdin: strings.NewReader(strings.Repeat(test.line+"\n", lines)), RecordBytesMax: 2000}); err != nil {
					t.Fatal(err)
				}
				defer j.source.Close()
				if err := j.openProducer(t.Context(), &connect.Target{Config: config}); err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				if s := j.run(t.Context()); s.Acked != lines {
					t.Errorf("%d of %d records were acknowledged", s.Acked, lines)
				}
				if took := time.Since(began); took > 330*time.Second {
					t.Errorf("the link was idle: 300 s of data took %v", took)
				}
			})
		})
	}
}
