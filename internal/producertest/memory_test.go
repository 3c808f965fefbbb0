package producertest

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/klauspost/compress/s2"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

type idleInterceptor struct{ state any }

func (i idleInterceptor) Before(context.Context, *omnibus.Outgoing) (any, error) { return i.state, nil }
func (idleInterceptor) After(any, omnibus.Ack, error)                            {}

func TestBuffer_ChargesWhatIsKeptForEachRecord(t *testing.T) {
	const bufferBytes = 1 << 20
	const topicBytes = bufferBytes - bufferBytes/32*3 // without the spare share
	var sum atomic.Int64
	shared := func(omnibus.Ack, error) {}
	for name, c := range map[string]struct {
		interceptors []omnibus.Interceptor
		callback     func(i int) func(omnibus.Ack, error)
		opaque       any
		least, most  int // bytes of the buffer for each record
	}{
		"one callback": {least: 15, most: 25},
		"opaque":       {opaque: "x", least: 70, most: 100},
		"closures": {
			callback: func(i int) func(omnibus.Ack, error) { return func(omnibus.Ack, error) { sum.Add(int64(i)) } },
			least:    130, most: 180,
		},
		"an interceptor":              {interceptors: []omnibus.Interceptor{idleInterceptor{}}, least: 15, most: 25},
		"an interceptor with a state": {interceptors: []omnibus.Interceptor{idleInterceptor{"x"}}, least: 250, most: 330},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{BufferBytes: bufferBytes, Interceptors: c.interceptors}, func(r *rig) {
				r.send(record("first"))
				r.cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: time.Second}))
				rec, accepted := record("0123456789"), 0
				rec.Opaque = c.opaque
				for ; ; accepted++ {
					callback := shared
					if c.callback != nil {
						callback = c.callback(accepted)
					}
					if err := r.producer.TryEnqueueFunc(r.Context(), rec, callback); errors.Is(err, omnibus.ErrBufferFull) {
						break
					} else if err != nil {
						r.Fatal(err)
					}
				}
				if each := topicBytes / accepted; each < c.least || each > c.most {
					r.Errorf("%d records fit, %d bytes each; want %d to %d", accepted, each, c.least, c.most)
				}
				r.flush()
				synctest.Wait()
				if used := r.producer.Stats().BufferUsedBytes; used != 0 {
					r.Errorf("%d bytes are still charged", used)
				}
			})
		})
	}
}

func TestInterceptors_DoNotRetainTheCallersValue(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Linger: time.Minute, Interceptors: []omnibus.Interceptor{idleInterceptor{}}}, func(r *rig) {
		value := new([1000]byte)
		pointer := weak.Make(value)
		r.enqueue(omnibus.Record{Topic: "t", Value: value[:]})
		if runtime.GC(); pointer.Value() != nil {
			r.Error("the value is still reachable")
		}
	})
}

func TestBlockedCallbacks_HoldLimitedMemory(t *testing.T) {
	const partitions, bufferBytes = 4, 1 << 20
	inBubble(t, partitions, omnibus.Config{BufferBytes: bufferBytes, MaxBlock: time.Second}, func(r *rig) {
		release := make(chan struct{})
		defer close(release)
		for i := int32(0); ; i++ {
			rec := omnibus.Record{Topic: "t", Partition: omnibus.At(i % partitions)}
			err := r.producer.EnqueueFunc(r.Context(), rec, func(omnibus.Ack, error) { <-release })
			if errors.Is(err, omnibus.ErrCallbacksBehind) {
				return
			}
			if err != nil || i > 2*bufferBytes/128 {
				r.Fatalf("record %d: %v", i, err)
			}
		}
	})
}

func TestCompressors_AreLimitedByTheBufferAndFreedWhenIdle(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(32))
	var made atomic.Int32
	config := omnibus.Config{Compression: omnibus.CompressionSnappy, BufferBytes: 10 << 20}
	config.NewCompressor = func(omnibus.Compression, int) omnibus.Compressor {
		made.Add(1)
		return func(dst, src []byte) ([]byte, error) {
			time.Sleep(time.Millisecond)
			return append(dst, s2.EncodeSnappy(nil, src)...), nil
		}
	}
	inBubble(t, 32, config, func(r *rig) {
		for _, step := range []struct {
			pause time.Duration
			want  int32
		}{{0, 2}, {9 * time.Second, 2}, {9 * time.Second, 2}, {21 * time.Second, 4}} {
			time.Sleep(step.pause)
			for n := range int32(32) {
				r.enqueue(omnibus.Record{Topic: "t", Partition: omnibus.At(n), Value: []byte(strings.Repeat("a", 9000))})
			}
			if r.flush(); made.Load() != step.want {
				r.Fatalf("%d compressors after a pause of %v, want %d", made.Load(), step.pause, step.want)
			}
		}
	})
}
