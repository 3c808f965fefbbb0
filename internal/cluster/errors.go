package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/glossary"
)

// ErrClosed is returned by waits on a Manager whose Run has returned.
var ErrClosed = errors.New("metadata: the manager has stopped")

// TopicError is the reason why a topic, or a partition of it, is not available. It wraps the context's error, if that ended the
// wait, the *kerr.Error of the last response, and the cause, which may be an *UnreachableError.
type TopicError struct {
	Topic string
	// Partition is the partition that the caller waited for, or -1.
	Partition int32
	// Partitions is the number of partitions that the topic is known to have, or 0.
	Partitions int
	// Waited is how long the caller waited.
	Waited time.Duration
	// Code is the Kafka error code of the last response about the topic, which the broker at From sent. It is 0 if there was
	// none.
	Code int16
	From string
	// Ended is the context's error, or nil if waiting was useless.
	Ended error
	// Cause is the last failure of a Metadata request, or nil if the last request succeeded.
	Cause error

	client             broker.Principal
	lookupOnly         bool // the caller did not want to have the topic created
	autoCreateDisabled bool // topics are never created, because of Config.DisableAutoCreate
}

// Error returns what is missing, how long the caller waited and why it stopped, the last response, and advice.
func (e *TopicError) Error() string {
	if e.Ended == nil && e.Code != 0 {
		return fmt.Sprintf("topic %q: %s from %s%s", e.Topic, codeName(e.Code), e.From, e.advice())
	}
	if int(e.Partition) >= e.Partitions && e.Partitions > 0 {
		return e.missingPartitionText()
	}
	if e.Ended == nil && e.Cause != nil {
		return fmt.Sprintf("topic %q cannot be looked up: %v", e.Topic, e.Cause)
	}
	missing := fmt.Sprintf("topic %q not present in metadata after %v", e.Topic, e.roundedWait())
	if e.Ended != nil {
		missing += fmt.Sprintf(" (%v)", e.Ended)
	}
	switch {
	case e.Cause != nil:
		return fmt.Sprintf("%s: %v", missing, e.Cause)
	case e.Code != 0:
		return fmt.Sprintf("%s: last response %s from %s%s", missing, codeName(e.Code), e.From, e.advice())
	}
	return missing + ": no response yet"
}

// missingPartitionText returns the text for a topic that has too few partitions.
func (e *TopicError) missingPartitionText() string {
	text := fmt.Sprintf("partition %d of topic %q does not exist: it has %d (0 to %d)", e.Partition, e.Topic, e.Partitions, e.Partitions-1)
	if e.roundedWait() > 0 {
		text += fmt.Sprintf(", and none were added within %v", e.roundedWait())
	}
	if e.Cause != nil {
		return fmt.Sprintf("%s, and metadata could not be fetched: %v", text, e.Cause)
	}
	return text + "; use one of these, or add partitions, for example with " + glossary.AddPartitions
}

// roundedWait returns Waited, rounded for the text.
func (e *TopicError) roundedWait() time.Duration {
	if e.Waited > time.Second {
		return e.Waited.Round(100 * time.Millisecond)
	}
	return e.Waited.Round(time.Millisecond)
}

// advice returns advice for the error code.
func (e *TopicError) advice() string {
	switch e.Code {
	case kerr.UnknownTopicOrPartition.Code:
		return "; unless it was just created, it does not exist, and " + e.missingTopicText() + ": create it, for example with " + glossary.CreateTopic + e.Topic
	case kerr.LeaderNotAvailable.Code:
		return "; it was just created or has lost its leaders: check the brokers that host it"
	case kerr.InvalidTopicException.Code:
		return "; names have 1 to 249 characters from a-z, A-Z, 0-9, '.', '_' and '-'"
	case kerr.TopicAuthorizationFailed.Code:
		return "; " + e.client.ExplainTopicDenied(e.Topic)
	}
	return ""
}

// missingTopicText returns why the topic was not created.
func (e *TopicError) missingTopicText() string {
	switch {
	case e.autoCreateDisabled:
		return "topic creation is disabled (Config.DisableTopicCreation)"
	case e.lookupOnly:
		return "a lookup does not create it"
	}
	return "the brokers do not create it automatically (auto.create.topics.enable)"
}

// Unwrap returns the context's error, the code's error and the cause, as far as there are any.
func (e *TopicError) Unwrap() []error {
	var errs []error
	if e.Ended != nil {
		errs = append(errs, e.Ended)
	}
	if err := kerr.ErrorForCode(e.Code); err != nil {
		errs = append(errs, err)
	}
	if e.Cause != nil {
		errs = append(errs, e.Cause)
	}
	return errs
}

// codeName returns Kafka's name for an error code.
func codeName(code int16) string {
	err := kerr.TypedErrorForCode(code)
	if err == nil {
		return "NONE"
	}
	if err.Code != code {
		return fmt.Sprintf("error code %d", code)
	}
	return err.Message
}

// contextError returns the error of a wait whose context ended before the first response.
func contextError(ctx context.Context, waited time.Duration, cause error) error {
	if cause == nil {
		return fmt.Errorf("no metadata after %v: %w", waited.Round(time.Millisecond), context.Cause(ctx))
	}
	return fmt.Errorf("no metadata after %v (%w): %w", waited.Round(time.Millisecond), context.Cause(ctx), cause)
}

// ErrClientClosed is the error of requests on a Client after Close.
var ErrClientClosed = errors.New("the control connections are closed")

// ErrUnknownBroker means that a request was not sent, because its broker has no address now.
var ErrUnknownBroker = errors.New("it is not in the latest metadata")

// errThrottled is the reason why a request waits for a broker that throttles this client.
var errThrottled = errors.New("throttled by the broker's request quota")

// attemptsShown limits the length of the text. All attempts are in Attempts.
const attemptsShown = 6

// FailedAttempt is an address that was tried, with its failure.
type FailedAttempt struct {
	Address string
	Err     error
}

// UnreachableError means that no broker responded. It has all addresses that were tried, and wraps their errors.
type UnreachableError struct {
	Attempts []FailedAttempt
}

// Error returns the addresses with their failures, at most attemptsShown of them.
func (e *UnreachableError) Error() string {
	if len(e.Attempts) == 0 {
		return "no broker available: no address is known"
	}
	for _, a := range e.Attempts {
		if broker.IsPermanent(a.Err) { // this is the cause, whatever happened at the other addresses
			return a.Err.Error()
		}
	}
	var b strings.Builder
	b.WriteString("no broker available: tried ")
	for i, a := range e.Attempts {
		if i == attemptsShown {
			fmt.Fprintf(&b, ", and %d more", len(e.Attempts)-i)
			break
		}
		if i > 0 {
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "%s (%v)", a.Address, a.Err)
	}
	return b.String()
}

// Permanent reports whether retrying is useless because a broker refused to authenticate this client. One rejection is enough,
// whatever the other errors are.
func (e *UnreachableError) Permanent() bool {
	return slices.ContainsFunc(e.Attempts, func(a FailedAttempt) bool { return broker.IsPermanent(a.Err) })
}

// Unwrap returns the errors of the attempts.
func (e *UnreachableError) Unwrap() []error {
	errs := make([]error, len(e.Attempts))
	for i, a := range e.Attempts {
		errs[i] = a.Err
	}
	return errs
}
