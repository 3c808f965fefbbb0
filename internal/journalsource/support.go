package journalsource

import (
	"context"
	"errors"
	"maps"

	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// Refusal is [forwarder.Forwarder.Refusal]. Like Refusals and CheckSupport, it may be called after Start.
func (s *Source) Refusal(topic string) error { return s.forwarder.Refusal(topic) }

// Doubts returns the topics whose records wait for the user's decision, each with the reason.
func (s *Source) Doubts() map[string]error {
	doubts := s.forwarder.TopicErrors()
	maps.DeleteFunc(doubts, func(_ string, err error) bool {
		return !errors.As(err, new(*checkpoint.InDoubtError))
	})
	return doubts
}

// Refusals is [forwarder.Forwarder.Refusals].
func (s *Source) Refusals() map[string]error { return s.forwarder.Refusals() }

// CheckSupport is [forwarder.Forwarder.CheckSupport].
func (s *Source) CheckSupport(ctx context.Context, topic string) error {
	return s.forwarder.CheckSupport(ctx, topic)
}

// checkSendable returns an error if a record of the group is known to be unsendable.
func (s *Source) checkSendable(group journal.RecordGroup) error {
	if len(s.Refusals()) == 0 {
		return nil
	}
	for i := range group.Records {
		if err := s.Refusal(group.Records[i].Topic); err != nil {
			return err
		}
	}
	return nil
}
