package floor

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/timerfd"
)

// Config is the configuration of a Producer.
type Config struct {
	// Broker is the address of the only broker, "host:port".
	Broker string
	// Topics are the topics that records can go to.
	Topics []string
	// Linger is how long a record waits for more records.
	Linger time.Duration
	// Steady means that records come slowly, through EnqueueSteady. No clock ticks then.
	Steady bool
	// BatchBytesMax limits a batch, RequestBytesMax a request, BufferBytes the memory of all batches.
	BatchBytesMax, RequestBytesMax, BufferBytes int
	// InFlight is how many requests may be in flight.
	InFlight int
	// Callback is called with the outcome of every record.
	Callback func(error)
	// Broken is called with the reason when nothing can be sent any more, except after Close.
	Broken func(error)
}

// The limits of the batch size that Config.batchBytes chooses.
const (
	batchBytesBest = 512 << 10
	batchBytesMin  = 2 << 10
)

// batchBytes returns the memory of a batch: the size that was the cheapest, but small enough that every partition can
// have one open batch and one on its way.
func (c *Config) batchBytes(partitions int) int {
	return max(batchBytesMin, min(batchBytesBest, c.BatchBytesMax, c.BufferBytes/(2*partitions)))
}

// Producer sends records to a broker that leads all partitions. Enqueue and Flush are safe for concurrent use.
type Producer struct {
	config     Config
	batchBytes int
	topics     []*topic
	buffers    []*partitionBuffer // of all topics, in the order of a request
	producerID int64
	conn       net.Conn

	millis  atomic.Int64 // the coarse clock: Unix time
	store   batchPool
	open    openBatchQueue
	ready   readyQueue
	flying  atomic.Int32          // requests in flight
	flights chan *inFlightRequest // to the reader, in the order of the requests
	idle    chan *inFlightRequest // back from the reader: one for each request that may be in flight
	done    chan struct{}         // closed by Close
	running sync.WaitGroup

	// With Config.Steady.
	resetLinger func(time.Duration)
	closeLinger func()
	lingering   atomic.Bool
}

// topic has the partition buffers of a topic, and the partition buffer that records without a key currently go to.
type topic struct {
	id      [16]byte
	buffers []*partitionBuffer
	sticky  atomic.Uint32 // grows by one with each full batch
}

// Open connects to the broker and requests topic ids, partitions and a producer id.
func Open(config Config) (*Producer, error) {
	conn, err := net.Dial("tcp", config.Broker)
	if err != nil {
		return nil, err
	}
	p := &Producer{
		config: config, conn: conn, done: make(chan struct{}),
		flights: make(chan *inFlightRequest, config.InFlight), idle: make(chan *inFlightRequest, config.InFlight),
	}
	if err := p.fetchMetadataAndProducerID(); err != nil {
		conn.Close()
		return nil, fmt.Errorf("floor: %w", err)
	}
	p.batchBytes = config.batchBytes(len(p.buffers))
	p.store.init(config.BufferBytes/p.batchBytes, p.batchBytes)
	for range config.InFlight {
		p.idle <- new(inFlightRequest)
	}
	p.ready.wake = make(chan struct{}, 1)
	p.tick()
	if config.Steady {
		p.resetLinger, p.closeLinger = newTimer(p.endLinger)
	} else {
		p.running.Go(p.tickLoop)
	}
	p.running.Go(p.sendLoop)
	p.running.Go(p.readLoop)
	return p, nil
}

// Enqueue copies a record into the batch of its partition. It blocks while there is no free memory for a batch.
func (p *Producer) Enqueue(topic int, key, value []byte) error {
	if size := maxRecordSize(key, value); size > p.batchBytes-headerBytes {
		return fmt.Errorf("floor: a record of up to %d bytes does not fit in a batch of %d", size, p.batchBytes)
	}
	t := p.topics[topic]
	if key != nil {
		l := t.buffers[int(murmur2(key)&0x7fffffff)%len(t.buffers)]
		for !l.appendRecord(p, key, value) {
		}
		return nil
	}
	for {
		turn := t.sticky.Load()
		if t.buffers[int(turn)%len(t.buffers)].appendRecord(p, nil, value) {
			return nil
		}
		t.sticky.CompareAndSwap(turn, turn+1) // the batch was full: continue with another partition
	}
}

// EnqueueSteady is Enqueue with Config.Steady. All batches leave together, a linger after the first record.
func (p *Producer) EnqueueSteady(topic int, key, value []byte) error {
	p.tick()
	err := p.Enqueue(topic, key, value)
	if !p.lingering.Swap(true) {
		p.resetLinger(p.config.Linger)
	}
	return err
}

// newTimer returns the cheapest timer that the system has.
func newTimer(expired func()) (reset func(time.Duration), stop func()) {
	if t, err := timerfd.New(expired); err == nil {
		return t.Reset, t.Close
	}
	t := time.AfterFunc(time.Hour, expired)
	return func(d time.Duration) { t.Reset(d) }, func() { t.Stop() }
}

func (p *Producer) endLinger() {
	p.lingering.Store(false)
	p.open.clear()
	p.Flush()
}

// Flush sends the lingering batches. It does not wait for outcomes.
func (p *Producer) Flush() {
	for _, l := range p.buffers {
		l.closeBatch(p, 0)
	}
	p.ready.flush()
}

// Close closes the connection and returns when all goroutines have ended. Records that were not acknowledged before get
// no outcome. Enqueue must not be called after Close.
func (p *Producer) Close() {
	if p.config.Steady {
		p.closeLinger()
	}
	close(p.done)
	p.conn.Close()
	p.running.Wait()
}

// tickLoop advances the clock and closes the batches whose linger is over.
func (p *Producer) tickLoop() {
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-p.done:
			return
		case <-ticker.C:
		}
		p.tick()
		overdue := p.open.popOpenedBefore(p.millis.Load() - p.config.Linger.Milliseconds())
		for _, o := range overdue {
			o.buffer.closeBatch(p, o.generation)
		}
		if len(overdue) > 0 {
			p.ready.flush()
		}
	}
}

func (p *Producer) tick() { p.millis.Store(time.Now().UnixMilli()) }
