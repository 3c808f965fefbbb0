package advice

import (
	"encoding/json"
	"log/slog"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

// watched calls test with an observed producer, in simulated time. The cluster has one broker, which needs delay for each
// request, and a topic "t" with the given number of partitions.
func watched(t *testing.T, partitions int, delay time.Duration, c omnibus.Config, test func(t *testing.T, p *omnibus.Producer, o *Observer)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		cluster, err := sim.Start(sim.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		cluster.AddTopic("t", partitions, sim.TopicOptions{})
		cluster.SetScript(sim.ScriptAll(sim.Produce, sim.ScriptAction{Delay: delay}))
		c.Brokers, c.Dial, c.Logger = cluster.Brokers(), cluster.Dial, slog.New(slog.DiscardHandler)
		p, err := omnibus.Open(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		if _, err := p.Send(t.Context(), omnibus.Record{Topic: "t"}); err != nil {
			t.Fatal(err)
		}
		o := Observe(p)
		defer o.Stop()
		test(t, p, o)
	})
}

// quick is the delay of a nearby broker.
const quick = 300 * time.Microsecond

// send enqueues records to all partitions in turn, at a constant rate.
func send(t *testing.T, p *omnibus.Producer, count, partitions, rate int, r omnibus.Record) {
	t.Helper()
	for i := range count {
		r.Topic, r.Partition = "t", omnibus.At(int32(i%partitions))
		if _, err := p.Enqueue(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second / time.Duration(rate))
	}
}

func TestABusyProducerIsToldToLinger(t *testing.T) {
	watched(t, 4, quick, omnibus.Config{Linger: 2 * time.Millisecond}, func(t *testing.T, p *omnibus.Producer, o *Observer) {
		send(t, p, 6000, 4, 2000, omnibus.Record{Key: []byte("k"), Value: []byte("12345678")})
		list := o.Advice()
		if len(list) != 1 {
			t.Fatalf("%d pieces of advice: %+v", len(list), list)
		}
		a := list[0]
		if a.Setting != "linger.ms" || a.From != "2" || a.To != "20" || a.Confidence != high || a.Then.BatchRecords < 2.5*a.Now.BatchRecords {
			t.Errorf("%+v", a)
		}
		if _, err := json.Marshal(list); err != nil { // fails for NaN and infinity
			t.Error(err)
		}
	})
}

func TestARushGetsRoom(t *testing.T) {
	rush := func(t *testing.T, p *omnibus.Producer) (waited time.Duration) {
		before := blockedTime(p)
		for range 4 {
			for i := range 6000 {
				r := omnibus.Record{Topic: "t", Partition: omnibus.At(int32(i % 4)), Value: make([]byte, 1000)}
				if _, err := p.Enqueue(t.Context(), r); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
		}
		return blockedTime(p) - before
	}
	var told Advice
	watched(t, 4, 20*time.Millisecond, omnibus.Config{BufferBytes: 2 << 20}, func(t *testing.T, p *omnibus.Producer, o *Observer) {
		waited := rush(t, p)
		for _, a := range o.Advice() {
			t.Log(a.English)
			if a.Setting == "buffer.memory" {
				told = a
			}
		}
		if told.To == "" {
			t.Fatalf("nothing is told of buffer.memory, for which callers waited %v", waited)
		}
	})
	c := omnibus.Config{}
	if _, err := c.Set(told.Setting, told.To); err != nil {
		t.Fatal(err)
	}
	watched(t, 4, 20*time.Millisecond, c, func(t *testing.T, p *omnibus.Producer, _ *Observer) {
		if waited := rush(t, p); waited > 0 {
			t.Errorf("with %s callers still wait for %v", told.To, waited)
		}
	})
}

// Whether a batch leaves for lack of memory, or because it is full, depends on the order of goroutines. The burst does not.
func TestABurstIsAllThatPassesABusyBuffer(t *testing.T) {
	const ms = time.Millisecond
	var l workload
	add := func(began, done time.Duration) {
		l.batches = append(l.batches, sentBatch{at: done - ms, queueTime: done - ms - began, age: done - began, bytes: 100, full: true})
	}
	for i := range time.Duration(12) { // four fit into the buffer, and one leaves every 20 ms
		add(time.Second+max(i-3, 0)*20*ms, time.Second+(i+1)*20*ms)
	}
	for _, quiet := range []time.Duration{0, 900 * ms, 2 * time.Second} {
		add(quiet, quiet+20*ms)
	}
	if got := l.largestBurst(); got != 1200 {
		t.Errorf("a burst of %d bytes, want 1200", got)
	}
}

func TestSilence(t *testing.T) {
	for name, c := range map[string]struct {
		config omnibus.Config
		rate   int
		count  int
	}{
		"all is well":         {omnibus.Config{Linger: 20 * time.Millisecond}, 2000, 6000},
		"few records":         {omnibus.Config{}, 50, 200},
		"too little is known": {omnibus.Config{}, 2000, 30},
		"nobody answers":      {omnibus.Config{Acks: omnibus.AcksNone}, 50, 200},
	} {
		t.Run(name, func(t *testing.T) {
			watched(t, 4, quick, c.config, func(t *testing.T, p *omnibus.Producer, o *Observer) {
				send(t, p, c.count, 4, c.rate, omnibus.Record{Key: []byte("k"), Value: []byte("12345678")})
				if list := o.Advice(); len(list) > 0 {
					t.Errorf("told %+v", list)
				}
			})
		})
	}
}

func TestAnUnexplainedLoadIsNotToldOf(t *testing.T) {
	a := analysis{load: steadyLoad(2000, 100, 4, false, 3*time.Second)}
	a.baseline = a.load.replay(&a.config)
	for _, c := range []struct {
		records    float64 // records in a batch, as a multiple of the replay's
		failures   float64
		confidence string
	}{{1, 0, high}, {1.15, 0, medium}, {1.3, 0, low}, {2, 0, unsure}, {.5, 0, unsure}, {1, .1, low}} {
		a.measured, a.load.failureRate = a.baseline, c.failures
		a.measured.batches = int(math.Round(float64(a.baseline.batches) / c.records))
		if got := a.confidence(); got != c.confidence {
			t.Errorf("batches %.2f times as large as in the replay, %.0f %% failed: confidence %q, want %q", c.records, 100*c.failures, got, c.confidence)
		}
	}
}

func TestHowRecordsCameIsKnown(t *testing.T) {
	watched(t, 1, quick, omnibus.Config{Linger: 20 * time.Millisecond}, func(t *testing.T, p *omnibus.Producer, o *Observer) {
		for _, pause := range []time.Duration{10 * time.Millisecond, 20 * time.Millisecond} { // two bursts in a batch
			for range 5 {
				if _, err := p.Enqueue(t.Context(), omnibus.Record{Topic: "t", Value: []byte("v")}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(pause)
		}
		l := o.recorder.buildWorkload(1000)
		if len(l.batches) != 1 {
			t.Fatalf("%d batches", len(l.batches))
		}
		b := l.batches[0]
		if len(b.arrivals) != 2 || b.arrivals[0] != (arrivalOffset{0, 5}) || b.arrivals[1].records != 5 || b.arrivals[1].micros < 9000 || b.arrivals[1].micros > 11000 {
			t.Errorf("they came %v", b.arrivals)
		}
		if !b.keyless || !b.lingerExpired || b.records != 10 || b.age < b.queueTime || b.wire == 0 {
			t.Errorf("%+v", b)
		}
	})
}

func TestTimestampsOfTheProgramsOwnSayNothing(t *testing.T) {
	watched(t, 1, quick, omnibus.Config{}, func(t *testing.T, p *omnibus.Producer, o *Observer) {
		send(t, p, 10, 1, 10_000, omnibus.Record{Value: []byte("v"), Timestamp: time.Now().Add(-time.Hour)})
		time.Sleep(time.Second)
		for _, b := range o.recorder.buildWorkload(1000).batches {
			if b.arrivals != nil {
				t.Errorf("they came %v", b.arrivals)
			}
		}
	})
}

func TestTheRecordingIsBounded(t *testing.T) {
	r := newRecorder()
	for i := range 3 * batchesMax {
		r.onBatchSend(omnibus.BatchLeave{Topic: "t", Partition: int32(i % 7), Records: 1, Bytes: 100, Reason: "linger"})
		r.onRequestDone(omnibus.RequestOutcome{Batches: 1, Bytes: 100, Latency: time.Millisecond})
	}
	if r.sent.added != 3*batchesMax || len(r.sent.values) != batchesMax || len(r.responses.values) != responsesMax {
		t.Errorf("%d batches and %d answers are kept", len(r.sent.values), len(r.responses.values))
	}
	last := int64(0)
	for range r.sent.all() {
		last++
	}
	if last != batchesMax || r.sent.at(r.sent.added-batchesMax) != nil || r.sent.at(r.sent.added) == nil {
		t.Errorf("%d batches can be read", last)
	}
	if l := r.buildWorkload(1024); len(l.arrivals) > arrivalsMax {
		t.Errorf("%d arrivals would be replayed", len(l.arrivals))
	}
}

func TestWords(t *testing.T) {
	now := Performance{BatchRecords: 5, BatchBytes: 500, RequestsPerSecond: 600, RecordsPerSecond: 3000, P50Millis: 4}
	for _, c := range []struct {
		setting, from, to string
		then              Performance
		english, chinese  string
	}{
		{"linger.ms", "5", "20", Performance{19, 1900, 160, 3000, 13, 0},
			"linger.ms 20 instead of 5: batches 3.8 times as large, 73 % fewer requests, p50 +9 ms",
			"将 linger.ms 从 5 改为 20：每批记录数变为 3.8 倍，请求减少 73%，p50 延迟 +9 毫秒"},
		{"linger.ms", "5", "0", Performance{5, 500, 6000, 30000, .4, 0},
			"linger.ms 0 instead of 5: 10 times as many records per second, p50 −4 ms",
			"将 linger.ms 从 5 改为 0：每秒记录数变为 10 倍，p50 延迟 −4 毫秒"},
		{"compression.type", "none", "zstd", Performance{5, 100, 600, 3000, 4, 0},
			"compression.type zstd instead of none: 80 % fewer bytes",
			"将 compression.type 从 none 改为 zstd：字节减少 80%"},
	} {
		j := scoredAdvice{Advice: Advice{Setting: c.setting, From: c.from, To: c.to, Now: now, Then: c.then}}
		if a := j.withMessages(); a.English != c.english || a.Chinese != c.chinese {
			t.Errorf("%s\n%s", a.English, a.Chinese)
		}
	}
}

func TestAdviceNamesAGain(t *testing.T) {
	now := Performance{BatchRecords: 4, RecordsPerSecond: 20_000, RequestsPerSecond: 100, P50Millis: 300, P99Millis: 900}
	for _, p50 := range []float64{100, 200, 260, 275, 285, 299} {
		then := now
		then.RequestsPerSecond, then.P50Millis, then.P99Millis = 190, p50, 500
		worth := scoreChange(&now, &then)
		a := Advice{Setting: "linger.ms", Now: now, Then: then}
		english, _ := a.describeChanges()
		if told := strings.Join(english, ", "); (worth > 0) != strings.Contains(told, "−") {
			t.Errorf("p50 of %v ms in place of 300 is worth %.2f: %s", p50, worth, told)
		}
	}
}
