package clientmetrics

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender"
)

// closeMax bounds what the last push may add to the time that closing takes.
const closeMax = time.Second

// reconnectMin is the interval from which on the connection is closed between requests for a subscription.
const reconnectMin = time.Minute

// Conn is a connection to a broker, ready for requests.
type Conn interface {
	Do(ctx context.Context, request kmsg.Request) (kmsg.Response, error)
	Close(reason error)
}

// Config is what a Reporter needs to know.
type Config struct {
	// Sender and Network are what is reported.
	Sender  *sender.Stats
	Network *broker.Counters
	// Rack, TransactionalID and Version describe the client. Brokers know its client id.
	Rack, TransactionalID, Version string
	// Offering returns the address of a connected broker that knows a request, or "".
	Offering func(key kmsg.Key) string
	// Connect opens a connection to host:port.
	Connect func(ctx context.Context, address string) (Conn, error)
	// Chance is for the time of the first push.
	Chance *broker.Random
	// Logger hears what becomes of it; nil is silent.
	Logger *slog.Logger
}

// Reporter pushes metrics for as long as the cluster wants them. A nil Reporter does nothing.
type Reporter struct {
	config Config
	ctx    context.Context // of what is under way
	cancel context.CancelFunc
	first  *reading

	mu struct {
		sync.Mutex
		timer   *time.Timer // nil until Begin
		pushing bool        // what is under way, if anything, is a push
		closed  bool
	}
	turns sync.WaitGroup

	// What follows belongs to the turn that is under way, and after the last one to Close.

	instance     [16]byte // the client's id, which the first answer brings
	subscription *subscription
	refused      map[recordbatch.Codec]bool
	interval     time.Duration
	last         *reading // the last that was pushed
	address      string   // of the broker that is asked, and gets the pushes
	conn         Conn     // to it, nil while there is none
}

// New makes a Reporter, which does nothing until Begin. ctx is for its values only.
func New(ctx context.Context, config Config) *Reporter {
	config.Logger = cmp.Or(config.Logger, slog.New(slog.DiscardHandler))
	r := &Reporter{config: config, refused: make(map[recordbatch.Codec]bool), interval: intervalDefault}
	r.ctx, r.cancel = context.WithCancel(context.WithoutCancel(ctx))
	r.first = &reading{at: time.Now()}
	r.last = r.first
	return r
}

// Begin asks for subscriptions: a broker has answered, and is connected. Further calls do nothing.
func (r *Reporter) Begin() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.timer == nil && !r.mu.closed {
		r.mu.timer = time.AfterFunc(0, r.turn)
	}
}

// turn makes one request, on a goroutine of the timer's, and sets the timer for the next.
func (r *Reporter) turn() {
	r.mu.Lock()
	if r.mu.closed {
		r.mu.Unlock()
		return
	}
	r.turns.Add(1)
	r.mu.pushing = r.subscription != nil
	r.mu.Unlock()
	defer r.turns.Done()
	next := r.subscribe
	if r.subscription != nil {
		next = r.push
	}
	pause, again := next(r.ctx)
	if !again {
		r.hangUp()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if again && !r.mu.closed {
		r.mu.timer.Reset(pause)
	}
}

// subscribe asks what the operators want, and says when the next turn is.
func (r *Reporter) subscribe(ctx context.Context) (pause time.Duration, again bool) {
	if r.conn == nil {
		if r.address = r.config.Offering(kmsg.GetTelemetrySubscriptions); r.address == "" {
			return r.interval, true
		}
	}
	request := kmsg.NewPtrGetTelemetrySubscriptionsRequest()
	request.ClientInstanceID = r.instance
	response, err := r.do(ctx, request)
	if err != nil {
		r.config.Logger.Debug("no subscriptions to client metrics", "error", err, "again_in", r.interval)
		return r.interval, true
	}
	answer := response.(*kmsg.GetTelemetrySubscriptionsResponse)
	if answer.ErrorCode != 0 {
		pause, again = r.judge(answer.ErrorCode)
		return max(pause, time.Second), again
	}
	r.instance = cmp.Or(answer.ClientInstanceID, r.instance) // the KIP lets brokers leave out an id that they were told
	s := subscriptionOf(answer, r.refused)
	r.interval = s.interval
	if s.empty() {
		if s.interval >= reconnectMin {
			r.hangUp()
		}
		return s.interval, true
	}
	r.subscription = s
	r.config.Logger.Debug("the cluster subscribes to client metrics", "interval", s.interval, "metrics", s.prefixes)
	// Clients that were started together do not push together.
	return time.Duration((0.5 + r.config.Chance.Float64()) * float64(s.interval)), true
}

// push sends what was counted since the last push, and says when the next turn is.
func (r *Reporter) push(ctx context.Context) (pause time.Duration, again bool) {
	return r.send(ctx, false)
}

func (r *Reporter) send(ctx context.Context, terminating bool) (pause time.Duration, again bool) {
	s, now := r.subscription, read(r.config.Sender, r.config.Network)
	r.subscription = nil // until this one was taken
	response, err := r.do(ctx, r.request(s, now, terminating))
	if err != nil {
		r.config.Logger.Debug("client metrics were not pushed", "error", err)
		return s.interval, true
	}
	if code := response.(*kmsg.PushTelemetryResponse).ErrorCode; code != 0 {
		if code == kerr.UnsupportedCompressionType.Code {
			r.refused[s.codec] = true
		}
		return r.judge(code)
	}
	r.last, r.subscription = now, s
	return s.interval, true
}

func (r *Reporter) request(s *subscription, now *reading, terminating bool) *kmsg.PushTelemetryRequest {
	p := payload{version: r.config.Version, from: r.first.at, to: now.at, delta: s.delta}
	if s.delta {
		p.from = r.last.at
	}
	for _, l := range []label{{"transactional_id", r.config.TransactionalID}, {"client_rack", r.config.Rack}} {
		if l.value != "" {
			p.labels = append(p.labels, l)
		}
	}
	request := kmsg.NewPtrPushTelemetryRequest()
	request.ClientInstanceID, request.SubscriptionID, request.Terminating = r.instance, s.id, terminating
	request.Metrics = s.encode(&p, s.choose(now.metrics(r.last, s.delta)))
	if len(request.Metrics) == 0 {
		return request // of no bytes, brokers bother no reporter
	}
	compressor, err := recordbatch.NewCompressor(s.codec, recordbatch.Level{})
	if err != nil {
		return request
	}
	if compressed, err := compressor.Append(nil, [][]byte{request.Metrics}); err == nil {
		request.Metrics, request.CompressionType = compressed, int8(s.codec)
	}
	return request
}

// judge says what an error code of a broker means for the next turn.
func (r *Reporter) judge(code int16) (pause time.Duration, again bool) {
	pause, again = after(code, r.interval)
	if again {
		r.config.Logger.Debug("a broker refuses client metrics", "error", kerr.ErrorForCode(code), "again_in", pause)
	} else {
		r.config.Logger.Warn("a broker rejected client metrics, and no more are pushed; records are not affected", "error", kerr.ErrorForCode(code))
	}
	return pause, again
}

// do sends a request over the Reporter's own connection. An idle connection may have been closed since: then it dials again.
func (r *Reporter) do(ctx context.Context, request kmsg.Request) (response kmsg.Response, err error) {
	for rested := r.conn != nil; ; rested = false {
		if r.conn == nil {
			if r.conn, err = r.config.Connect(ctx, r.address); err != nil {
				r.conn = nil
				return nil, err
			}
		}
		if response, err = r.conn.Do(ctx, request); err == nil {
			return response, nil
		}
		r.hangUp()
		if !rested || ctx.Err() != nil {
			return nil, err
		}
	}
}

func (r *Reporter) hangUp() {
	if r.conn != nil {
		r.conn.Close(nil)
		r.conn = nil
	}
}

// Close pushes once more, if the cluster wants metrics, and gives up what is under way: a question at once, a push after closeMax or when
// ctx ends.
func (r *Reporter) Close(ctx context.Context) {
	if r == nil {
		return
	}
	ctx, done := context.WithTimeout(ctx, closeMax)
	defer done()
	r.mu.Lock()
	r.mu.closed = true
	if r.mu.timer != nil {
		r.mu.timer.Stop()
	}
	if !r.mu.pushing {
		r.cancel()
	}
	r.mu.Unlock()
	defer context.AfterFunc(ctx, r.cancel)()
	r.turns.Wait()
	if r.subscription != nil {
		r.send(ctx, true)
	}
	r.hangUp()
	r.cancel()
}
