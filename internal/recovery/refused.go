package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// InquiryError explains why a leader cannot be asked what its log has. Exactly once does not work then.
type InquiryError struct {
	Topic string
	// Client is named in the command that grants the missing right. The zero value is an unknown client.
	Client broker.Principal
	// Err wraps broker.ErrUnsupported if the broker lacks a request. Otherwise the client lacks Read on the topic.
	Err error
}

// Error returns the missing right with the command that grants it, or the missing request.
func (e *InquiryError) Error() string {
	if errors.Is(e.Err, broker.ErrUnsupported) {
		return fmt.Sprintf("exactly once needs the requests DescribeProducers and OffsetForLeaderEpoch, which Kafka has from 2.8 on: %v", e.Err)
	}
	return "exactly once must read what the topic has, and " + e.Client.Lacks(broker.TopicRight(broker.OperationRead, e.Topic))
}

// Unwrap returns Err.
func (e *InquiryError) Unwrap() error { return e.Err }

// CheckRequests returns an *InquiryError if a broker lacks a request of Inquire. It asks about no partition, so it needs no right.
func CheckRequests(ctx context.Context, asker Asker, brokerID int32) error {
	_, err := describe(ctx, asker, brokerID, nil)
	if err == nil {
		_, err = epochEnds(ctx, asker, brokerID, nil)
	}
	if errors.Is(err, broker.ErrUnsupported) {
		return &InquiryError{Err: err}
	}
	return err
}
