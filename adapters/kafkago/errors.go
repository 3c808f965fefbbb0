package omnikafkago

import (
	"errors"
	"io"
	"slices"

	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
)

// noted stores the error of message i of n. errs stays nil until a message fails.
func noted(errs kafka.WriteErrors, n, i int, err error) kafka.WriteErrors {
	if err == nil {
		return errs
	}
	if errs == nil {
		errs = make(kafka.WriteErrors, n)
	}
	errs[i] = err
	return errs
}

// failure returns the error of a call for the errors of its messages.
func failure(errs kafka.WriteErrors) error {
	if errs.Count() == 0 {
		return nil
	}
	if !slices.ContainsFunc(errs, func(err error) bool { return !rejectedAt(err, "metadata") }) {
		return translated(errs[0]) // kafka-go returns the error of a topic by itself
	}
	for i, err := range errs {
		errs[i] = translated(err)
	}
	return errs
}

// rejectedAt reports whether err is a RecordError with the given Where.
func rejectedAt(err error, where string) bool {
	e, ok := errors.AsType[*omnibus.RecordError](err)
	return ok && e.Where == where
}

// translated converts an error to kafka-go's, because programs compare errors with == and check for kafka.Error.
func translated(err error) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return kafka.Error(code.Code)
	}
	if code, ok := errors.AsType[kafka.Error](err); ok {
		return code
	}
	switch {
	case errors.Is(err, omnibus.ErrRecordTooLarge):
		return kafka.MessageSizeTooLarge
	case errors.Is(err, omnibus.ErrClosed):
		return io.ErrClosedPipe
	}
	return err
}
