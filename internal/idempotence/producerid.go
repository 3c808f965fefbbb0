package idempotence

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// ProducerID is the id by which the cluster distinguishes producers, with the first epoch to use.
type ProducerID struct {
	ID    int64
	Epoch int16
}

// Requester sends a request to any broker of the cluster. The Client of metadata/control implements it.
type Requester interface {
	// Request returns a broker's response. It may send the request again if a connection breaks.
	Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error)
}

// FetchProducerID gets a new producer id from the cluster (InitProducerId without a transactional id; any broker can respond).
// It retries after lost connections and temporary errors until ctx ends. Its error then wraps ctx's error and the last failure.
// failed is called with the number of consecutive failures and the last one, and returns how long to pause. A permanent error
// is a *[ProducerIDError], whose text says what client would need.
func FetchProducerID(ctx context.Context, requester Requester, client broker.Principal, failed func(int, error) time.Duration) (ProducerID, error) {
	start := time.Now()
	for failures := 1; ; failures++ {
		id, err := fetchOnce(ctx, requester, client)
		if err == nil {
			return id, nil
		}
		if _, refused := errors.AsType[*ProducerIDError](err); refused {
			return ProducerID{}, err
		}

		pause := failed(failures, err)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			waited := time.Since(start).Round(time.Millisecond)
			return ProducerID{}, fmt.Errorf("no producer id after %v (%w): %w", waited, context.Cause(ctx), err)
		}
	}
}

// fetchOnce makes one attempt.
func fetchOnce(ctx context.Context, requester Requester, client broker.Principal) (ProducerID, error) {
	request := kmsg.NewPtrInitProducerIDRequest()
	// Without a transactional id the timeout means nothing; Java sends the same.
	request.TransactionTimeoutMillis = math.MaxInt32
	response, err := requester.Request(ctx, request)
	if err != nil {
		return ProducerID{}, err
	}

	resp, ok := response.(*kmsg.InitProducerIDResponse)
	switch {
	case !ok:
		return ProducerID{}, fmt.Errorf("an InitProducerId request got a response of type %T", response)
	case resp.ErrorCode != 0 && isRetriable(resp.ErrorCode):
		return ProducerID{}, fmt.Errorf("InitProducerId: %w", kerr.ErrorForCode(resp.ErrorCode))
	case resp.ErrorCode != 0:
		return ProducerID{}, &ProducerIDError{Code: resp.ErrorCode, client: client}
	case resp.ProducerID < 0 || resp.ProducerEpoch < 0:
		return ProducerID{}, fmt.Errorf("InitProducerId returned id %d and epoch %d, want both 0 or more",
			resp.ProducerID, resp.ProducerEpoch)
	}
	return ProducerID{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}, nil
}

// isRetriable reports whether another attempt may succeed: after errors that Kafka calls retriable (14, 15, 16 among them), while
// another request of the same kind is not done (51), and after a broker's unexpected error (-1), which Kafka returns while it
// starts.
func isRetriable(code int16) bool {
	return kerr.IsRetriable(kerr.ErrorForCode(code)) || code == kerr.ConcurrentTransactions.Code ||
		code == kerr.UnknownServerError.Code
}

// ProducerIDError means that the cluster gives this client no producer id, and that asking again does not help.
type ProducerIDError struct {
	// Code is the Kafka error code.
	Code int16

	client broker.Principal
}

// Error returns the broker's error and what to do about it.
func (e *ProducerIDError) Error() string {
	text := fmt.Sprintf("the cluster did not issue a producer id: error code %d", e.Code)
	if err := kerr.TypedErrorForCode(e.Code); err != nil && err.Code == e.Code {
		text = "the cluster did not issue a producer id: " + err.Message
	}

	switch e.Code {
	case kerr.ClusterAuthorizationFailed.Code:
		return text + "; " + e.client.ExplainProducerIDDenied()
	case kerr.TransactionalIDAuthorizationFailed.Code:
		return text + "; " + e.client.ExplainProduceError(e.Code, "")
	case kerr.UnsupportedVersion.Code:
		return text + "; idempotence needs Kafka 2.1 or newer, or turn it off (enable.idempotence=false)"
	}
	return text
}

// Unwrap returns the code's *kerr.Error.
func (e *ProducerIDError) Unwrap() error { return kerr.ErrorForCode(e.Code) }
