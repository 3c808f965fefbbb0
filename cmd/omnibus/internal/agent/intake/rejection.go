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
	// REST is the error_code of REST Proxy, if that differs from the status.
	REST int

	ofTopic  bool // tells TopicBlocked from NoSpace
	ofSchema bool // tells SchemaUnknown from both
}

// The reasons for a rejection. Clients retry those with status 503.
var (
	Malformed       = Reason{Status: http.StatusBadRequest, Kafka: kerr.CorruptMessage}
	Forbidden       = Reason{Status: http.StatusForbidden, Kafka: kerr.TopicAuthorizationFailed, REST: 40301}
	NoTopic         = Reason{Status: http.StatusNotFound, Kafka: kerr.UnknownTopicOrPartition, REST: 40401}
	NoPartition     = Reason{Status: http.StatusNotFound, Kafka: kerr.UnknownTopicOrPartition, REST: 40402}
	TooLarge        = Reason{Status: http.StatusRequestEntityTooLarge, Kafka: kerr.MessageTooLarge}
	Unsupported     = Reason{Status: http.StatusUnsupportedMediaType, Kafka: kerr.UnsupportedForMessageFormat}
	Invalid         = Reason{Status: http.StatusUnprocessableEntity, Kafka: kerr.InvalidRecord}
	InvalidTime     = Reason{Status: http.StatusUnprocessableEntity, Kafka: kerr.InvalidTimestamp}
	NoSpace         = Reason{Status: http.StatusServiceUnavailable, Kafka: kerr.KafkaStorageError}
	TopicBlocked    = Reason{Status: http.StatusServiceUnavailable, Kafka: kerr.KafkaStorageError, ofTopic: true}
	MetadataMissing = Reason{Status: http.StatusServiceUnavailable, Kafka: kerr.LeaderNotAvailable}
	SchemaUnknown   = Reason{Status: http.StatusServiceUnavailable, Kafka: kerr.KafkaStorageError, ofSchema: true}
)

// Rejection is the error of a request of which nothing was stored.
type Rejection struct {
	Reason
	// Records has the indexes of the records that caused it, if it is about single records.
	Records []int

	text string
}

// Errorf returns a *Rejection with this reason.
func (r Reason) Errorf(format string, args ...any) error {
	return &Rejection{Reason: r, text: fmt.Sprintf(format, args...)}
}

// RecordErrorf returns a *Rejection because of the record with an index. Its text begins with the record's number.
func (r Reason) RecordErrorf(index int, format string, args ...any) *Rejection {
	return &Rejection{Reason: r, Records: []int{index}, text: fmt.Sprintf("record %d ", index+1) + fmt.Sprintf(format, args...)}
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
