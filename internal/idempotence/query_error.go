package idempotence

import (
	"context"
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// QueryError explains why a leader cannot be asked what its log has. Exactly once does not work then.
type QueryError struct {
	Topic string
	// Client is named in the command that grants the missing right. The zero value is an unknown client.
	Client broker.Principal
	// Err wraps broker.ErrUnsupported if the broker lacks a request. Otherwise the client lacks READ on the topic.
	Err error
}

// Error returns the missing right with the command that grants it, or the missing request.
func (e *QueryError) Error() string {
	if errors.Is(e.Err, broker.ErrUnsupported) {
		return fmt.Sprintf("exactly-once delivery requires OffsetForLeaderEpoch, ListOffsets and Fetch: %v", e.Err)
	}
	return "exactly-once delivery must read the topic, but " + e.Client.MissingPermission(broker.TopicPermission(broker.OperationRead, e.Topic))
}

// Unwrap returns Err.
func (e *QueryError) Unwrap() error { return e.Err }

// CheckRequiredAPIs returns an *QueryError if a broker lacks OffsetForLeaderEpoch. It asks about no partition, so it needs no right.
func CheckRequiredAPIs(ctx context.Context, client BrokerRequester, brokerID int32) error {
	_, err := fetchEpochEnds(ctx, client, brokerID, nil)
	if errors.Is(err, broker.ErrUnsupported) {
		return &QueryError{Err: err}
	}
	return err
}
