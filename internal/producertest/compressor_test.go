package producertest

import (
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/klauspost/compress/s2"

	"github.com/omnibus-kafka/omnibus"
)

func TestAProgramsOwnCompressor(t *testing.T) {
	snappy := func(dst, src []byte) ([]byte, error) { return append(dst, s2.EncodeSnappy(nil, src)...), nil }
	for name, c := range map[string]struct {
		first      omnibus.Compressor // gets the first batch; the second one is always compressed
		compressed bool
		logs       string
	}{
		"compresses":             {snappy, true, ""},
		"returns other memory":   {func(_, src []byte) ([]byte, error) { return snappy(nil, src) }, true, ""},
		"returns its input":      {func(_, src []byte) ([]byte, error) { return src, nil }, false, ""},
		"returns nothing":        {func(dst, _ []byte) ([]byte, error) { return dst, nil }, false, "no bytes"},
		"fails":                  {func(_, _ []byte) ([]byte, error) { return nil, errors.New("broken") }, false, "broken"},
		"panics":                 {func(_, _ []byte) ([]byte, error) { panic("broken") }, false, "broken"},
		"ends its own goroutine": {func(_, _ []byte) ([]byte, error) { runtime.Goexit(); return nil, nil }, false, "did not return"},
	} {
		t.Run(name, func(t *testing.T) {
			var calls atomic.Int32
			log := new(logged)
			config := omnibus.Config{Compression: omnibus.CompressionSnappy, Logger: log.logger()}
			config.NewCompressor = func(omnibus.Compression, int) omnibus.Compressor {
				return func(dst, src []byte) ([]byte, error) {
					if calls.Add(1) == 1 {
						return c.first(dst, src)
					}
					return snappy(dst, src)
				}
			}
			inBubble(t, 1, config, func(r *rig) {
				a, b := strings.Repeat("a", 900), strings.Repeat("b", 900)
				r.send(record(a))
				if ratio := r.producer.Stats().CompressionRatio; ratio < 0.5 != c.compressed {
					t.Errorf("the first batch has %.2f of its size", ratio)
				}
				r.send(record(b))
				r.holds(0, a, b)
				if got := log.String(); calls.Load() != 2 || strings.Contains(got, "ERROR") != (c.logs != "") || !strings.Contains(got, c.logs) {
					t.Errorf("%d calls, and the log:\n%s", calls.Load(), got)
				}
			})
		})
	}
}

func TestACodecThatTheProgramDeclinesIsBuiltIn(t *testing.T) {
	var level atomic.Int32
	config := omnibus.Config{Compression: omnibus.CompressionGzip}
	config.NewCompressor = func(_ omnibus.Compression, asked int) omnibus.Compressor {
		level.Store(int32(asked))
		return nil
	}
	inBubble(t, 1, config, func(r *rig) {
		r.send(record(strings.Repeat("a", 900)))
		if ratio := r.producer.Stats().CompressionRatio; ratio > 0.5 || level.Load() != 6 {
			t.Errorf("%.2f of the size; the program was asked for level %d, want gzip's default", ratio, level.Load())
		}
	})
}
