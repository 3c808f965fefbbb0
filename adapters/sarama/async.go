package omnisarama

import (
	"context"
	"errors"
	"sync"

	"github.com/IBM/sarama"

	"github.com/omnibus-kafka/omnibus"
)

// NewAsyncProducer is like sarama.NewAsyncProducer. If a field of config is not supported, the error is a
// sarama.ConfigurationError that names the field.
func NewAsyncProducer(addrs []string, config *sarama.Config) (sarama.AsyncProducer, error) {
	if config == nil {
		config = sarama.NewConfig()
	}
	return newAsyncProducer(openSender(addrs, config))
}

// NewAsyncProducerFromClient is like sarama.NewAsyncProducerFromClient. The producer uses the client's brokers and
// partitions, and sends over its own connections.
func NewAsyncProducerFromClient(client sarama.Client) (sarama.AsyncProducer, error) {
	return newAsyncProducer(openSenderWithClient(client))
}

func newAsyncProducer(s *sender, err error) (sarama.AsyncProducer, error) {
	if err != nil {
		return nil, err
	}
	size := s.config.ChannelBufferSize
	if s.txn != nil {
		size = 0 // so that all outcomes have been received when CommitTxn returns
	}
	p := &asyncProducer{
		sender: s, input: make(chan *sarama.ProducerMessage, s.config.ChannelBufferSize),
		successes: make(chan *sarama.ProducerMessage, size), errors: make(chan *sarama.ProducerError, size),
	}
	p.txnMethods = txnMethods{s.txn, func() { p.flushInput(false) }}
	p.callback, p.trigger = p.onOutcome, newFlushTrigger(&s.config)
	go p.run()
	return p, nil
}

type asyncProducer struct {
	*sender
	txnMethods
	input            chan *sarama.ProducerMessage
	successes        chan *sarama.ProducerMessage
	errors           chan *sarama.ProducerError
	awaitingMetadata sync.WaitGroup           // messages that wait for the metadata of their topics
	trigger          *flushTrigger            // nil if only the time ends lingering
	callback         func(omnibus.Ack, error) // onOutcome; a method value would be allocated for each message
	closing          sync.Once
}

func (p *asyncProducer) Input() chan<- *sarama.ProducerMessage     { return p.input }
func (p *asyncProducer) Successes() <-chan *sarama.ProducerMessage { return p.successes }
func (p *asyncProducer) Errors() <-chan *sarama.ProducerError      { return p.errors }

// flushMarker is the Metadata of a message that the producer itself adds to input. When reached is closed, all earlier
// messages have been passed on.
type flushMarker struct {
	reached chan struct{}
	last    bool // later messages are rejected
}

// run processes the messages from input until input is closed.
func (p *asyncProducer) run() {
	closing := false
	for m := range p.input {
		if m == nil {
			continue // as in sarama
		}
		if mark, ok := m.Metadata.(flushMarker); ok {
			p.awaitingMetadata.Wait()
			closing = mark.last
			close(mark.reached)
			continue
		}
		if closing {
			p.reject(m, sarama.ErrShuttingDown)
			continue
		}
		p.runInterceptors(m)
		t := p.topic(m.Topic)
		if t.ready.Load() && t.waiting.Load() == 0 || p.checkSize(m) != nil { // a message that is too large needs no metadata
			p.send(t, m)
		} else {
			p.sendAfterLookup(t, m)
		}
	}
	p.topics.Range(func(_, t any) bool {
		if behind := t.(*topicState).backlog; behind != nil {
			close(behind)
		}
		return true
	})
	close(p.errors)
	close(p.successes)
}

// sendAfterLookup sends a message in the background, so that a topic without metadata does not block the other topics.
func (p *asyncProducer) sendAfterLookup(t *topicState, m *sarama.ProducerMessage) {
	if t.backlog == nil {
		t.backlog = make(chan *sarama.ProducerMessage, p.config.ChannelBufferSize)
		go func() {
			for m := range t.backlog {
				p.send(t, m)
				t.waiting.Add(-1)
				p.awaitingMetadata.Done()
			}
		}()
	}
	p.awaitingMetadata.Add(1)
	t.waiting.Add(1)
	t.backlog <- m
}

func (p *asyncProducer) send(t *topicState, m *sarama.ProducerMessage) {
	var size int
	err := p.enqueue(context.Background(), t, m, func(way enqueuer, r omnibus.Record) error {
		if r.Opaque = m; p.trigger != nil {
			size = p.messageSize(m) // an accepted message may be back with the application at any time
		}
		return way.EnqueueFunc(context.Background(), r, p.callback)
	})
	if err != nil {
		p.reject(m, p.handleError(err))
		return
	}
	if p.trigger != nil && p.trigger.add(size) {
		p.producer.Flush(canceledContext()) // ends their lingering
	}
}

// onOutcome reports the outcome of a message, which is the Opaque of its record.
func (p *asyncProducer) onOutcome(ack omnibus.Ack, err error) {
	if failed, ok := errors.AsType[*omnibus.RecordError](err); ok {
		p.reject(failed.Opaque.(*sarama.ProducerMessage), p.handleError(err))
		return
	}
	m := ack.Opaque.(*sarama.ProducerMessage)
	applyAck(m, ack)
	if p.config.Producer.Return.Successes {
		p.successes <- m
	}
}

func (p *asyncProducer) reject(m *sarama.ProducerMessage, err error) {
	e := &sarama.ProducerError{Msg: m, Err: err}
	if p.config.Producer.Return.Errors {
		p.errors <- e
	} else {
		sarama.Logger.Println(e)
	}
}

// flushInput waits until the outcomes of all messages in input have been reported.
func (p *asyncProducer) flushInput(last bool) {
	reached := make(chan struct{})
	p.input <- &sarama.ProducerMessage{Metadata: flushMarker{reached, last}}
	<-reached
	p.sender.flush()
}

// AsyncClose waits in the background until all outcomes have been reported. Then it closes the channels: first Input,
// then Errors, then Successes.
func (p *asyncProducer) AsyncClose() {
	p.closing.Do(func() {
		go func() {
			p.flushInput(true)
			p.shutdown()
			close(p.input)
		}()
	})
}

func (p *asyncProducer) Close() error {
	p.AsyncClose()
	go func() {
		for range p.successes {
		}
	}()
	var errs sarama.ProducerErrors
	for err := range p.errors {
		errs = append(errs, err)
	}
	if errs != nil {
		return errs
	}
	return nil
}
