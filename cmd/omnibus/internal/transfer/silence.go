package transfer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// silentAfter is how long the brokers may take for their first answer before the user is told.
const silentAfter = 5 * time.Second

// silence is the log handler until a broker has answered. It drops the producer's repeated messages about failed metadata
// requests. Instead, watch prints one message with the last cause.
type silence struct {
	slog.Handler
	answered atomic.Bool
	cause    atomic.Pointer[error]
}

// Handle passes on all messages except those about failed metadata requests, and about failed batches: the command prints
// the same error with the record's line.
func (s *silence) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == "batch failed" {
		return nil
	}
	if s.answered.Load() || r.Message != "metadata request failed" {
		return s.Handler.Handle(ctx, r)
	}
	r.Attrs(func(a slog.Attr) bool {
		if err, ok := a.Value.Any().(error); ok {
			s.cause.Store(&err)
		}
		return true
	})
	return nil
}

// text returns the message about a cluster that has not answered.
func (s *silence) text(cluster string) string {
	cause := s.cause.Load()
	if cause == nil {
		return fmt.Sprintf("no answer from %s yet; still trying", cluster)
	}
	if failure, ok := errors.AsType[*broker.ConnectError](*cause); ok {
		return fmt.Sprintf("no answer from %s yet; still trying: %v", failure.Address, failure.Err)
	}
	return fmt.Sprintf("no answer from %s yet; still trying: %v", cluster, *cause)
}
