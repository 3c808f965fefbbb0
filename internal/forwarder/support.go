package forwarder

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
)

// A record must not be confirmed if it is known that it cannot be sent. So the forwarder keeps the cluster's latest answer to whether
// exactly once works. Only another answer changes it: an outage neither begins a refusal nor ends one.

// AllTopics stands for the answer that concerns the whole cluster: its brokers lack a request.
const AllTopics = ""

// supportCheckTimeout limits one check in the background, so that a topic without a leader does not hold up the others.
const supportCheckTimeout = 10 * time.Second

// refusals has the topics for which exactly once cannot work, each with the cause.
type refusals struct {
	mu     sync.Mutex                       // held by writers
	causes atomic.Pointer[map[string]error] // replaced, never changed, because each append reads it
	added  chan struct{}                    // has room for one signal
}

func (r *refusals) load() map[string]error {
	if causes := r.causes.Load(); causes != nil {
		return *causes
	}
	return nil
}

// set records a topic's cause, or nil for none. It reports whether that begins or ends a refusal.
func (r *refusals) set(topic string, cause error) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	wasRefused := r.load()[topic] != nil
	if wasRefused == (cause != nil) {
		return false
	}

	causes := make(map[string]error)
	maps.Copy(causes, r.load())
	if wasRefused {
		delete(causes, topic)
	} else {
		causes[topic] = cause
	}
	r.causes.Store(&causes)
	return true
}

// Refusal returns why new records of a topic must not be accepted, or nil. It wraps an *idempotence.QueryError.
func (f *Forwarder) Refusal(topic string) error {
	causes := f.refusals.load()
	if err := causes[AllTopics]; err != nil {
		return err
	}
	return causes[topic]
}

// Refusals returns all refusals by topic, or under AllTopics. The map must not be changed.
func (f *Forwarder) Refusals() map[string]error { return f.refusals.load() }

// CheckSupport asks the cluster whether exactly once works for a topic or for AllTopics, and keeps the answer. It retries until it has
// one, or ctx ends.
func (f *Forwarder) CheckSupport(ctx context.Context, topic string) error {
	return f.checkSupport(ctx, f.Pipeline(), topic)
}

func (f *Forwarder) checkSupport(ctx context.Context, through *pipeline.Pipeline, topic string) error {
	if err := through.Metadata.WaitReady(ctx); err != nil {
		return err
	}

	var topics []string
	if topic != AllTopics {
		topics = []string{topic}
	}
	err := through.CheckResumable(ctx, topics)
	f.recordSupport(topic, err)
	return err
}

// recordSupport keeps the result of a check, if it is an answer of the cluster.
func (f *Forwarder) recordSupport(topic string, err error) {
	_, refused := errors.AsType[*idempotence.QueryError](err)
	if err != nil && !refused {
		return
	}

	changed := f.refusals.set(topic, err)
	if changed && refused {
		select {
		case f.refusals.added <- struct{}{}:
		default:
		}
	}
}

// watchSupport checks the brokers before any record needs them. Then it checks each refusal again until it ends, because rights are
// granted and brokers are upgraded.
func (s *session) watchSupport(ctx context.Context) {
	if !s.brokersChecked {
		err := s.checkSupport(ctx, s.pipeline, AllTopics)
		s.brokersChecked = err == nil
	}

	for round := 1; ; round++ {
		if len(s.Refusals()) == 0 {
			select {
			case <-s.refusals.added:
				round = 1
			case <-ctx.Done():
				return
			}
		}
		if !sleep(ctx, restartPause(round)) {
			return
		}

		for _, topic := range slices.Sorted(maps.Keys(s.Refusals())) {
			bounded, cancel := context.WithTimeout(ctx, supportCheckTimeout)
			_ = s.checkSupport(bounded, s.pipeline, topic) // it keeps the answer
			cancel()
		}
	}
}
