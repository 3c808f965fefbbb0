package omnisarama_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	omnisarama "github.com/omnibus-kafka/omnibus/adapters/sarama"
	"github.com/omnibus-kafka/omnibus/internal/sim/differential"
)

var suite = differential.Suite{Draw: drawProgram, Intended: intended, Rare: []uint64{
	1031, 2604, // a pause of 20 s with acks=1
	1171,     // acks=0, and a topic with a small limit
	220,      // many messages to a missing topic
	120, 149, // a client that learns of more partitions, or of other addresses
	700271, 10253, // a topic's first messages during an outage, and during a pause
	3204310697,             // other addresses, and no retries
	4003843655,             // a topic's first messages during a pause, with long pauses between lookups
	9167954582, 9167954718, // logs of several partitions that are read back before each retry
	9167955110, // a message that is too large, behind a lookup
}}

func TestDifferential_Simulated(t *testing.T) { suite.SimulateWithSarama(t, 100) }
func TestDifferential_OnKafka(t *testing.T)   { suite.RunOnKafka(t) }
func TestDifferential_Page(t *testing.T) {
	suite.Intended.CheckDocumented(t, "../../docs/from-sarama.md")
}

// program is a program with a sync or an async producer.
type program struct {
	config *sarama.Config
	style  string        // "one", "many" or "async"
	client sarama.Client // nil unless the producer is made from a client
	sync   sarama.SyncProducer
	async  sarama.AsyncProducer
}

func drawProgram(r *rand.Rand) *differential.Program {
	settings := drawSettings(r)
	style, fromClient := differential.Pick(r, "one", "many", "async"), r.IntN(3) == 0
	drawn := settings.program(fmt.Sprintf("%s, from a client: %v", style, fromClient))
	drawn.Open = func(adapter bool, link *differential.Link) (differential.Client, error) {
		p := &program{config: settings.config(link), style: style}
		return p, p.open(settings.addrs, adapter, fromClient)
	}
	return drawn
}

// either returns the adapter's constructor or the original's.
func either[T any](adapter bool, ours, theirs T) T {
	if adapter {
		return ours
	}
	return theirs
}

func (p *program) open(addrs []string, adapter, fromClient bool) (err error) {
	if fromClient {
		if p.client, err = sarama.NewClient(addrs, p.config); err != nil {
			return err
		}
	}
	switch async := p.style == "async"; {
	case async && fromClient:
		p.async, err = either(adapter, omnisarama.NewAsyncProducerFromClient, sarama.NewAsyncProducerFromClient)(p.client)
	case async:
		p.async, err = either(adapter, omnisarama.NewAsyncProducer, sarama.NewAsyncProducer)(addrs, p.config)
	case fromClient:
		p.sync, err = either(adapter, omnisarama.NewSyncProducerFromClient, sarama.NewSyncProducerFromClient)(p.client)
	default:
		p.sync, err = either(adapter, omnisarama.NewSyncProducer, sarama.NewSyncProducer)(addrs, p.config)
	}
	if err == nil && p.async != nil {
		go func() {
			for m := range p.async.Successes() {
				m.Metadata.(func(error))(nil)
			}
		}()
		go func() {
			for e := range p.async.Errors() {
				e.Msg.Metadata.(func(error))(e.Err)
			}
		}()
	}
	return err
}

func (p *program) Send(messages []differential.Message, report func(int, differential.Outcome)) {
	var open sync.WaitGroup
	var all []*sarama.ProducerMessage
	began := time.Now()
	for _, m := range messages {
		sent := messageOf(m)
		open.Add(1)
		sent.Metadata = func(err error) {
			report(m.ID, differential.Outcome{Err: err, Class: classOf(err), Partition: int(sent.Partition), Offset: sent.Offset, Took: time.Since(began)})
			open.Done()
		}
		all = append(all, sent)
	}
	errs := map[*sarama.ProducerMessage]error{}
	if p.style == "many" {
		failed, _ := errors.AsType[sarama.ProducerErrors](p.sync.SendMessages(all))
		for _, e := range failed {
			errs[e.Msg] = e.Err
		}
	}
	for _, m := range all {
		switch p.style {
		case "async":
			p.async.Input() <- m
			continue
		case "one":
			began = time.Now()
			_, _, errs[m] = p.sync.SendMessage(m)
		}
		m.Metadata.(func(error))(errs[m])
	}
	open.Wait()
}

func (p *program) Refresh(topic string) {
	if p.client != nil {
		p.client.RefreshMetadata(topic)
	} else {
		time.Sleep(min(p.config.Metadata.RefreshFrequency, 10*time.Minute) + 2*time.Second)
	}
}

func (p *program) Close() {
	if p.async != nil {
		p.async.AsyncClose()
	} else {
		p.sync.Close()
	}
	if p.client != nil {
		p.client.Close()
	}
}
