package omnisarama

import (
	"errors"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
)

// errNotSubmitted matches sarama.ErrMessageNotSubmitted.
const errNotSubmitted = sameTextError("kafka: message was not submitted to the producer")

// sameTextError matches the error with the same text. It stands for errors that older versions of sarama do not have.
type sameTextError string

func (e sameTextError) Error() string { return string(e) }

// Is is for errors.Is.
func (e sameTextError) Is(target error) bool { return target.Error() == string(e) }

// unwrapKError returns the KError in an error of the client, because programs compare errors with ==.
func unwrapKError(err error) error {
	if code, ok := errors.AsType[sarama.KError](err); ok && !errors.Is(err, sarama.ErrOutOfBrokers) {
		return code
	}
	return err
}

// toSaramaError converts an error to sarama's, because programs compare errors with ==. If sarama has no corresponding
// error, the result is an *omnibus.RecordError.
func toSaramaError(err error) error {
	record, ok := errors.AsType[*omnibus.RecordError](err)
	switch {
	case errors.Is(err, kerr.UnknownTopicID), ok && record.Where == omnibus.WherePartitioner: // sarama knows topics only by name
		return sarama.ErrUnknownTopicOrPartition
	case ok && record.Where == omnibus.WhereMetadata && errors.Is(err, omnibus.ErrInvalidRecord):
		return sarama.ErrInvalidTopic
	}
	for _, e := range []struct{ omnibus, sarama error }{
		{omnibus.ErrClosed, sarama.ErrShuttingDown},
		{omnibus.ErrNoTransaction, sarama.ErrTransactionNotReady},
		{omnibus.ErrFenced, sarama.ErrProducerFenced},
		{omnibus.ErrRecordTooLarge, sarama.ErrMessageSizeTooLarge},
		{omnibus.ErrPartitionGone, sarama.ErrUnknownTopicOrPartition},
		{omnibus.ErrInDoubt, sarama.ErrOutOfOrderSequenceNumber},
	} {
		if errors.Is(err, e.omnibus) {
			return e.sarama
		}
	}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return sarama.KError(code.Code)
	}
	switch {
	case errors.Is(err, omnibus.ErrTransactionAborted):
		return sarama.ErrTransactionNotReady
	case errors.Is(err, omnibus.ErrNoLeader):
		return sarama.ErrLeaderNotAvailable
	case ok && record.Where == omnibus.WhereQueue: // the broker is unavailable
		return sarama.Wrap(sarama.ErrOutOfBrokers, err)
	case errors.Is(err, omnibus.ErrDeliveryTimeout):
		return sarama.ErrRequestTimedOut
	}
	return err
}
