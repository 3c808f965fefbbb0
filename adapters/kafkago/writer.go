package omnikafkago

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/segmentio/kafka-go"

	"github.com/omnibus-kafka/omnibus"
)

// Writer has the same fields and methods as kafka.Writer, with the same meaning except where a comment says otherwise.
// Fields must not be changed after the first use.
type Writer struct {
	// Addr has the addresses of the brokers. Required.
	Addr net.Addr
	// Topic is the topic of all messages. If it is empty, each message must have a topic.
	Topic string
	// Balancer chooses the partition of each message. Default kafka.RoundRobin.
	Balancer kafka.Balancer

	// MaxAttempts is the maximum number of attempts for a message. By default, only the time is limited, to two
	// minutes.
	MaxAttempts int
	// WriteBackoffMin and WriteBackoffMax are the shortest and the longest pause between attempts. Default 100ms and
	// 1s.
	WriteBackoffMin, WriteBackoffMax time.Duration

	// BatchSize is the number of messages for a partition after which they stop waiting for BatchTimeout, and the most
	// that Completion gets in one call. A batch on the wire is limited only by BatchBytes. Default 100.
	BatchSize int
	// BatchBytes is the size limit for a message and for a batch. Default 1 MiB.
	BatchBytes int64
	// BatchTimeout is how long messages wait for others if no call waits for them. Default 5ms.
	BatchTimeout time.Duration
	// ReadTimeout is how long a call waits for a topic's metadata and for memory. Default 1m.
	ReadTimeout time.Duration
	// WriteTimeout is how long a broker may take to answer a request. Default 30s.
	WriteTimeout time.Duration

	// RequiredAcks has the same default as in kafka-go: kafka.RequireNone.
	RequiredAcks kafka.RequiredAcks
	// Async makes WriteMessages return as soon as all messages are accepted. It still blocks while the memory for
	// messages, 32 MiB, is used up.
	Async bool
	// Completion is called with messages of one partition that have the same outcome, in their order. WriteMessages
	// waits for these calls unless Async is set. A panic is logged with slog.Default and does not end the program.
	Completion func(messages []kafka.Message, err error)
	// Compression is the codec for batches.
	Compression kafka.Compression
	// Logger gets informational messages. ErrorLogger gets warnings and errors; if it is nil, Logger gets them too.
	Logger, ErrorLogger kafka.Logger
	// Transport must be a *kafka.Transport without a Resolver. Default kafka.DefaultTransport. The writer takes its
	// settings and opens its own connections. It requests metadata only for the topics in use, and stops at Close, so
	// it needs neither MetadataTopics nor Context.
	Transport kafka.RoundTripper

	// AllowAutoTopicCreation creates missing topics, if the brokers allow it.
	AllowAutoTopicCreation bool

	mu struct {
		sync.Mutex
		producer *omnibus.Producer // nil before the first use
		closed   bool
		unused   []message // see reserve
	}
	calls      sync.WaitGroup           // of WriteMessages
	known      sync.Map                 // names of the topics that have passed find
	lastKnown  atomic.Pointer[string]   // the newest of known, which spares a writer of one topic the lookup
	used       limits                   // set with the producer
	callback   func(omnibus.Ack, error) // completed; a method value would be allocated for each call
	offers     sync.Pool                // of *[1]kafka.Message, for the Balancer: the caller's slice would escape to the heap
	ended      context.Context          // for Flush
	partitions partitions
	stats      stats
	origin     *kafka.Writer // set by NewWriter; its transport counts the dials
}

// NewWriter is like kafka.NewWriter. It also panics if there are no brokers.
func NewWriter(config kafka.WriterConfig) *Writer { return from(kafka.NewWriter(config)) }

// from returns a Writer with the fields of w.
func from(w *kafka.Writer) *Writer {
	return &Writer{
		Addr: w.Addr, Topic: w.Topic, Balancer: w.Balancer, MaxAttempts: w.MaxAttempts, WriteBackoffMin: w.WriteBackoffMin, WriteBackoffMax: w.WriteBackoffMax,
		BatchSize: w.BatchSize, BatchBytes: w.BatchBytes, BatchTimeout: w.BatchTimeout, ReadTimeout: w.ReadTimeout, WriteTimeout: w.WriteTimeout,
		RequiredAcks: w.RequiredAcks, Async: w.Async, Completion: w.Completion, Compression: w.Compression, Logger: w.Logger, ErrorLogger: w.ErrorLogger,
		Transport: w.Transport, AllowAutoTopicCreation: w.AllowAutoTopicCreation, origin: w,
	}
}

// open returns the producer. The first call creates it. If open succeeds, Close waits until w.calls.Done is called.
func (w *Writer) open() (*omnibus.Producer, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.mu.closed {
		return nil, io.ErrClosedPipe
	}
	if w.mu.producer == nil {
		config, err := w.config()
		if err != nil {
			return nil, err
		}
		producer, err := omnibus.Open(context.Background(), config)
		if err != nil {
			return nil, err
		}
		w.mu.producer, w.used, w.callback = producer, w.limits(), w.completed
		ended, end := context.WithCancel(context.Background())
		end()
		w.ended = ended
		w.offers.New = func() any { return new([1]kafka.Message) }
	}
	w.calls.Add(1)
	return w.mu.producer, nil
}

// Close waits for the running calls of WriteMessages, until all messages have been written or have failed, and until
// Completion has been called for them.
func (w *Writer) Close() error {
	w.mu.Lock()
	producer := w.mu.producer
	w.mu.closed = true
	w.mu.Unlock()
	if producer != nil {
		w.calls.Wait()
		producer.Shutdown(context.Background()) // the error of each message was already reported
	}
	return nil
}

// Producer returns the underlying producer, for metrics and health checks. Do not send with it.
func (w *Writer) Producer() (*omnibus.Producer, error) {
	producer, err := w.open()
	if err == nil {
		w.calls.Done()
	}
	return producer, err
}
