package intake

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Reason is a kind of rejection, with its code in both protocols.
type Reason struct {
	Status int
	Kafka  *kerr.Error
}

// The reasons for a rejection. Clients retry those with status 503.
var (
	Malformed       = Reason{http.StatusBadRequest, kerr.CorruptMessage}
	Forbidden       = Reason{http.StatusForbidden, kerr.TopicAuthorizationFailed}
	NotFound        = Reason{http.StatusNotFound, kerr.UnknownTopicOrPartition}
	TooLarge        = Reason{http.StatusRequestEntityTooLarge, kerr.MessageTooLarge}
	Unsupported     = Reason{http.StatusUnsupportedMediaType, kerr.UnsupportedForMessageFormat}
	Invalid         = Reason{http.StatusUnprocessableEntity, kerr.InvalidRecord}
	InvalidTime     = Reason{http.StatusUnprocessableEntity, kerr.InvalidTimestamp}
	NoSpace         = Reason{http.StatusServiceUnavailable, kerr.KafkaStorageError}
	MetadataMissing = Reason{http.StatusServiceUnavailable, kerr.LeaderNotAvailable}
)

// Rejection is the error of a request of which nothing was stored.
type Rejection struct {
	Reason
	text string
}

// Errorf returns a *Rejection with this reason.
func (r Reason) Errorf(format string, args ...any) error {
	return &Rejection{r, fmt.Sprintf(format, args...)}
}

// Error returns the text for the client.
func (r *Rejection) Error() string { return r.text }

// ReasonOf returns the reason of a *Rejection. Any other error comes from reading the request.
func ReasonOf(err error) Reason {
	if r, ok := errors.AsType[*Rejection](err); ok {
		return r.Reason
	}
	return Malformed
}
