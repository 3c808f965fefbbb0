package transform

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestHandleConsumerError_AClosedConnectionIsNotPermanent(t *testing.T) {
	consumer, err := kgo.NewClient() // it connects only for a request
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	r := &runner{consumer: consumer, log: slog.New(slog.DiscardHandler)}
	if err := r.handleConsumerError(t.Context(), new(kgo.ErrFirstReadEOF)); err != nil {
		t.Errorf("a closed connection: got %T, want nil", err)
	}
	if err := r.handleConsumerError(t.Context(), kerr.TopicAuthorizationFailed); err != kerr.TopicAuthorizationFailed {
		t.Errorf("a missing permission: got %v, want that error", err)
	}
}
