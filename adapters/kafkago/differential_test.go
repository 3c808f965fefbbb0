package omnikafkago

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"

	"github.com/omnibus-kafka/omnibus/internal/sim/differential"
)

// intended is the table of docs/from-kafka-go.md.
var intended = differential.AllowedDifferences{
	{
		Case: "a single message", Original: "waits for `BatchTimeout`, a second by default",
		Adapter: "is sent at once; with `Async` it waits, 5 ms by default",
		Allows: func(d differential.Difference) bool {
			return d.Kind == differential.Fails && d.During && d.Plan.Lasts > 0 && d.Plan.Lasts <= time.Second+d.Adapter.Took
		},
	},
	{Case: "the messages of one call, in one partition", Original: "are adjacent", Adapter: "keep their order, but those of a concurrent call may come between them; `WriteErrors` says which failed"},
	{
		Case: "`AllowAutoTopicCreation`, and a missing topic", Original: "may fail the first call while the topic is created", Adapter: "waits up to 0.4 s for the topic",
		Allows: func(d differential.Difference) bool {
			return d.Kind == differential.Slow && d.Adapter.Err == kafka.UnknownTopicOrPartition && d.Adapter.Took <= 2*d.Original.Took+creationTime+d.Plan.TimeAllowance()
		},
	},
	{Case: "a lost response", Original: "duplicates messages", Adapter: "duplicates none with `kafka.RequireAll`, because it asks the leader before a retry; with `kafka.RequireOne` it may duplicate a whole request", Allows: differential.AllowLeaderQuery},
	{
		Case: "an outage outlasts `MaxAttempts`", Original: "fails one batch after the other",
		Adapter: "the same, but its batches may have other messages",
		Allows: func(d differential.Difference) bool {
			moreBatches := d.Kind == differential.Slow && d.Plan.Lasts != 0 && len(d.Plan.During) > 1 && d.Adapter.Took <= 8*d.Original.Took+d.Plan.TimeAllowance()
			return moreBatches || differential.AllowBatchFailsTogether(d)
		},
	},
	{
		Case: "brokers do not respond within `WriteTimeout`", Original: "may fail a message before its last attempt",
		Adapter: "uses all attempts; with `kafka.RequireOne` each may duplicate the message", Allows: differential.AllowLongerRetries,
	},
	{Case: "an outage ends near the last retry", Original: "the message may succeed or fail", Adapter: "the same, but not always with the same result", Allows: differential.AllowLastAttempt},
	{
		Case: "with `kafka.RequireNone`, a broker rejects a message", Original: "loses it and some that follow",
		Adapter: "the same, but not always the same messages", Allows: differential.AllowClosedConnection,
	},
	{Case: "a batch is too large for the topic", Original: "fails the batch", Adapter: "splits the batch, and fails only messages that are too large", Allows: differential.AllowBatchSplit},
	{Case: "memory", Original: "has no bound", Adapter: "is limited to [the default buffer](settings.md#memory-and-sizes), or twice `BatchBytes`; then calls wait, also with `Async`; if the context ends meanwhile, a part of the call may be written"},
	{Case: "a panic in `Completion`", Original: "ends the program", Adapter: "is logged"},
	{Case: "limits, timeouts or `RequiredAcks` change after the first use", Original: "uses the new values", Adapter: "keeps the first values; changed acks are an error"},
	{Case: "a `Time` before 1970", Original: "is written", Adapter: "fails the message"},
	{Case: "`Completion`; `Stats`", Original: "returns a message without a `Time` as it was; counts the bytes of messages", Adapter: "fills in the `Time` that was sent; counts the bytes of batches"},
	{Case: "a `Transport` of another type, or a network other than TCP", Original: "works", Adapter: "is an error that names the field"},
}

var suite = differential.Suite{Draw: drawProgram, Intended: intended, Rare: []uint64{
	1369, 1851, // acks=0, and a topic with a small limit
	3204310374, // a pause that ends during the last attempt
}}

func TestDifferential_Simulated(t *testing.T) { suite.Simulate(t, 30) }
func TestDifferential_OnKafka(t *testing.T)   { suite.RunOnKafka(t) }
func TestDifferential_Page(t *testing.T)      { intended.CheckDocumented(t, "../../docs/from-kafka-go.md") }

// classOf returns what a program can tell about an error.
func classOf(err error) string {
	code, isCode := errors.AsType[kafka.Error](err)
	_, tooLarge := errors.AsType[kafka.MessageTooLargeError](err)
	timeout, isTimeout := errors.AsType[interface {
		error
		Timeout() bool
	}](err)
	switch {
	case err == nil:
		return ""
	case tooLarge:
		return "MessageTooLargeError"
	case isCode:
		return fmt.Sprint("code ", int(code))
	case errors.Is(err, protocol.ErrNoPartition):
		return "no partition"
	case errors.Is(err, context.DeadlineExceeded), isTimeout && timeout.Timeout(): // kafka-go has both deadlines at the same time
		return "timeout"
	}
	return "connection"
}

// program is a program with one writer, or with one for each call.
type program struct {
	open      func() anyWriter
	writer    anyWriter // nil if each call has its own
	transport *kafka.Transport
	fields    *kafka.Writer
	perCall   int // messages
}

type anyWriter interface {
	WriteMessages(context.Context, ...kafka.Message) error
	Close() error
}

// drawFields returns a writer without a transport, and which messages its Balancer places by themselves.
func drawFields(r *rand.Rand) (*kafka.Writer, func(differential.Message) bool) {
	const ms, second, at = time.Millisecond, time.Second, differential.Bootstrap
	w := &kafka.Writer{
		Addr:         kafka.TCP(differential.Pick(r, []string{at}, []string{at}, []string{at, ""}, []string{":9092"})...),
		RequiredAcks: differential.Pick(r, kafka.RequireNone, kafka.RequireOne, kafka.RequireAll), Async: r.IntN(3) == 0,
		MaxAttempts: differential.Pick(r, 0, 0, 0, -1, 1, 3, 1<<30), BatchSize: differential.Pick(r, 0, 0, 1, 5, 20, 1000),
		WriteBackoffMin: differential.Pick(r, 0, 0, 10*ms, second), WriteBackoffMax: differential.Pick(r, 0, 0, 50*ms, 5*second),
		BatchBytes: differential.Pick[int64](r, 0, 0, 500, 5000, 50_000_000, math.MaxInt64), BatchTimeout: differential.Pick(r, 0, 1, ms, 50*ms),
		ReadTimeout: differential.Pick(r, 0, 0, 2*ms), WriteTimeout: differential.Pick(r, 0, 0, 3*second, time.Minute),
		Compression: differential.Pick(r, 0, 0, 0, kafka.Gzip, kafka.Snappy), AllowAutoTopicCreation: r.IntN(3) == 0,
	}
	keyed, never := func(m differential.Message) bool { return m.Key != nil }, func(differential.Message) bool { return false }
	type choice struct {
		kafka.Balancer
		placed func(differential.Message) bool
	}
	b := differential.Pick(r, choice{nil, never}, choice{&kafka.Hash{}, keyed}, choice{kafka.Murmur2Balancer{}, keyed},
		choice{kafka.CRC32Balancer{}, func(m differential.Message) bool { return len(m.Key) > 0 }},
		choice{kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return m.Partition }), func(differential.Message) bool { return true }})
	w.Balancer = b.Balancer
	return w, b.placed
}

func drawProgram(r *rand.Rand) *differential.Program {
	seed, perCall, writerPerCall, completion := r.Uint64(), differential.Pick(r, 1, 7, 1000), r.IntN(4) == 0, r.IntN(3) == 0
	fields := func() (*kafka.Writer, func(differential.Message) bool) {
		return drawFields(rand.New(rand.NewPCG(seed, 0)))
	}
	w, placed := fields()
	stats := w.Stats()
	var pauses time.Duration
	for n := range time.Duration(min(stats.MaxAttempts, 10_000)) {
		pauses += min(n*n*stats.WriteBackoffMin, stats.WriteBackoffMax)
	}
	return &differential.Program{
		Settings: fmt.Sprintf("%d a call, a writer for each: %v, Completion: %v, %q, acks %d, Async: %v, %d attempts, backoff %v to %v, batches of %d, %d bytes, %v; WriteTimeout %v, codec %d, %T, creates topics: %v",
			perCall, writerPerCall, completion, w.Addr, w.RequiredAcks, w.Async, w.MaxAttempts, w.WriteBackoffMin, w.WriteBackoffMax, w.BatchSize, w.BatchBytes, w.BatchTimeout, w.WriteTimeout, w.Compression, w.Balancer, w.AllowAutoTopicCreation),
		Acks: int(w.RequiredAcks), BatchMessages: int(stats.MaxBatchSize), Attempts: int(stats.MaxAttempts), Endless: w.MaxAttempts > 1000, Placed: placed,
		Pauses: pauses, Unordered: writerPerCall && w.RequiredAcks == kafka.RequireNone, // each writer may get another connection
		Open: func(adapter bool, link *differential.Link) (differential.Client, error) {
			p := &program{transport: &kafka.Transport{Dial: link.DialContext}, fields: w, perCall: perCall}
			p.open = func() anyWriter {
				w, _ := fields()
				if w.Transport = p.transport; w.Async || completion {
					w.Completion = complete
				}
				if !adapter {
					return w
				}
				ours := fromKafkaWriter(w)
				ours.origin = nil // the transport is the program's
				return ours
			}
			if !writerPerCall {
				p.writer = p.open()
			}
			return p, nil
		},
	}
}

// complete is a Completion. The WriterData of each message is the function that takes its outcome.
func complete(messages []kafka.Message, err error) {
	for _, m := range messages {
		m.WriterData.(func(kafka.Message, error))(m, err)
	}
}

func (p *program) Send(messages []differential.Message, report func(int, differential.Outcome)) {
	var open sync.WaitGroup
	for len(messages) > 0 {
		n := min(len(messages), p.perCall)
		open.Add(n)
		p.call(messages[:n], func(id int, o differential.Outcome) {
			report(id, o)
			open.Done()
		})
		messages = messages[n:]
	}
	open.Wait()
}

// call makes one call of WriteMessages. A message's outcome is what Completion got, or else what the call returned.
func (p *program) call(messages []differential.Message, report func(int, differential.Outcome)) {
	began, sent, completed := time.Now(), make([]kafka.Message, len(messages)), make([]bool, len(messages))
	for i, m := range messages {
		sent[i] = kafka.Message{Topic: m.Topic, Key: m.Key, Value: m.Value, Partition: m.Partition, Time: m.Time}
		if m.Header {
			sent[i].Headers = []kafka.Header{{Key: "route", Value: []byte("x")}}
		}
		sent[i].WriterData = func(told kafka.Message, err error) {
			o := differential.Outcome{Err: err, Class: classOf(err), Partition: -1, Offset: -1, Took: time.Since(began)}
			if completed[i] = true; err == nil && p.fields.RequiredAcks != kafka.RequireNone {
				o.Partition, o.Offset = told.Partition, told.Offset
			}
			report(m.ID, o)
		}
	}
	w := p.writer
	if w == nil {
		w = p.open()
		defer w.Close()
	}
	callErr := w.WriteMessages(context.Background(), sent...)
	if p.fields.Async && callErr == nil {
		return
	}
	each, _ := callErr.(kafka.WriteErrors)
	for i, m := range messages {
		err, prefix := callErr, "the call's: "
		if each != nil {
			err, prefix = each[i], ""
		}
		if !completed[i] {
			report(m.ID, differential.Outcome{Err: err, Class: prefix + classOf(err), Partition: -1, Offset: -1, Took: time.Since(began)})
		}
	}
}

func (p *program) Refresh(string) { time.Sleep(7 * time.Second) } // more than the default MetadataTTL

func (p *program) Close() {
	if p.writer != nil {
		p.writer.Close()
	}
	p.transport.CloseIdleConnections()
}
