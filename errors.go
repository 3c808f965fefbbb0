package omnibus

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// These errors are returned directly or inside a RecordError; compare them with errors.Is. Each text ends with advice.
var (
	// ErrClosed means that the producer was closed before or during the call.
	ErrClosed = errors.New("producer is closed: open a new one to send more")
	// ErrBufferFull means that buffer.memory, or the share of it for one broker, is used up, and that nothing was freed
	// within max.block.ms (or immediately, for TryEnqueue). The text names the broker. With Config.Journal it means
	// that the journal is full or its disk is behind, and the text says why.
	ErrBufferFull = errors.New("buffer.memory is full: records are enqueued faster than the brokers accept them; slow down, " +
		"raise Config.BufferBytes, or check whether a broker is unavailable")
	// ErrMetadataPending means that a call that may not wait needs metadata that is not known yet, as for a topic that is
	// being created. The request for it has been started; try again soon.
	ErrMetadataPending = errors.New("the topic's metadata is being fetched: try again, or wait for it with Producer.PartitionsFor")
	// ErrRecordTooLarge means that the record exceeds max.request.size or buffer.memory, or that the topic's limit
	// rejected it. The text names the setting. The error also matches kerr.MessageTooLarge.
	ErrRecordTooLarge = core.ErrTooLarge
	// ErrDeliveryTimeout means that delivery.timeout.ms passed before the broker responded.
	ErrDeliveryTimeout = core.ErrDeliveryTimeout
	// ErrCallbacksBehind means that too many callbacks of the partition are waiting to run, and that EnqueueFunc waited
	// for them for longer than max.block.ms (or not at all, for TryEnqueueFunc).
	ErrCallbacksBehind = errors.New("this partition's callbacks are too far behind: make them faster, or move their work to your own goroutines")
	// ErrHalted means that Config.HaltOnFailure is set and a record of the partition failed permanently. All records of
	// the partition that had no outcome at that time fail with this error, possibly including earlier ones.
	ErrHalted = core.ErrHalted
	// ErrNoLeader means that the partition had no leader when the record's time ran out.
	ErrNoLeader = core.ErrNoLeader
	// ErrPartitionGone means that the topic was recreated with fewer partitions, and that the record's
	// partition no longer exists.
	ErrPartitionGone = core.ErrPartitionGone
	// ErrInDoubt means that the broker lost track of the producer's sequence numbers, so it is unknown whether the
	// record was written.
	ErrInDoubt = core.ErrInDoubt
	// ErrInvalidRecord means that the record cannot be sent as it is. The text names the field.
	ErrInvalidRecord = pipeline.ErrInvalidRecord
	// ErrPanic means that the application's code (serializer, interceptor, partitioner) panicked while it handled the
	// record.
	ErrPanic = errors.New("application code panicked")
	// ErrNoTransaction means that a producer with Config.TransactionalID was given a record outside of a transaction,
	// or that a transaction was begun on a producer without it.
	ErrNoTransaction = errors.New("no transaction is open: a producer with a transactional.id must send records through the Tx of Producer.Transact")
	// ErrTransactionOpen means that another transaction is open. A producer has one transaction at a time.
	ErrTransactionOpen = errors.New("another transaction of this producer is open: end it first, or open a producer with another transactional.id")
	// ErrTransactionAborted is the error of a record whose transaction was aborted before it was acknowledged.
	ErrTransactionAborted = core.ErrTransactionAborted
	// ErrFenced means that another producer now uses the same Config.TransactionalID, or that a transaction exceeded
	// Config.TransactionTimeout. This producer can only be closed.
	ErrFenced = pipeline.ErrFenced
	// ErrRebalanced means that the consumer group was rebalanced before the transaction could commit its offsets.
	ErrRebalanced = pipeline.ErrRebalanced
	// ErrKept is the error of a record that Kafka did not have when the producer was closed. The record stays in the
	// journal (Config.Journal), and the next producer that opens the journal sends it. Do not send it again.
	ErrKept = errors.New("the record is kept in the journal and will be sent after the next start")
	// ErrNoJournal is the error of Delivery.Stored without Config.Journal.
	ErrNoJournal = errors.New("the producer has no journal: set Config.Journal to store records before they are sent")
)

// detailedError is an error with a text for the particular case, which matches one or more of the errors above.
type detailedError struct {
	text    string
	wrapped []error // the errors that it matches with errors.Is
}

func (e *detailedError) Error() string { return e.text }

// Unwrap returns the errors that e matches.
func (e *detailedError) Unwrap() []error { return e.wrapped }

// tooLargeError returns the error for a record of size bytes where at most maxSize bytes fit. It names the setting that
// limits the size.
func (s *settings) tooLargeError(size, maxSize int) error {
	remedy := fmt.Sprintf("max.request.size allows %d: make it smaller, or raise Config.MaxRequestBytes and the topic's max.message.bytes together", maxSize)
	if s.BufferBytes < int64(s.MaxRequestBytes) {
		remedy = fmt.Sprintf("buffer.memory allows %d: make it smaller, or raise Config.BufferBytes", maxSize)
	}
	return &detailedError{fmt.Sprintf("record is too large: it needs up to %d bytes, but %s", size, remedy), []error{ErrRecordTooLarge, kerr.MessageTooLarge}}
}

// bufferFullError returns the error for a record that waited for buffer memory without success.
func (s *settings) bufferFullError(t *bufferpool.TimeoutError) error {
	err := ErrBufferFull
	switch {
	case t.IsLargeRequest():
		err = &detailedError{fmt.Sprintf("buffer.memory is %d bytes, the record needs %d of them at once, and other records use it too: "+
			"raise Config.BufferBytes", t.Total, t.Wanted), []error{ErrBufferFull}}
	case t.ReservedForOthers():
		who, remedy := describeMemoryUse(t.Account)
		if t.Trouble != nil {
			remedy = fmt.Sprintf("this record's topic is waiting (%v); fix that", t.Trouble)
		}
		err = &detailedError{fmt.Sprintf("%s %d of the %d bytes of buffer.memory, and the rest is reserved for other records: %s, slow down or raise Config.BufferBytes",
			who, t.AccountUsed, t.Total, remedy), []error{ErrBufferFull}}
	}
	if t.Waited == 0 {
		return err
	}
	return fmt.Errorf("%w; waited max.block.ms (%v)", err, s.MaxBlock)
}

// describeMemoryUse describes the records that use up their share of the memory, and what to do about them.
func describeMemoryUse(account int32) (who, remedy string) {
	switch account {
	case bufferpool.NoLeader:
		return "records for partitions without a leader use", "find out why there is no leader (omnibus doctor)"
	case bufferpool.Held:
		return "records that wait for their topic's metadata use", "find out why no broker responds (omnibus doctor)"
	case bufferpool.Callbacks:
		return "records enqueued by callbacks use", "enqueue less from callbacks"
	}
	return fmt.Sprintf("records for broker %d use", account), "check why that broker is slow"
}

// RecordError is the error of a record that was rejected or that failed. It has the cause, the number of attempts, and
// whether the broker may have the record. Callbacks, Delivery.Wait, Send, SendAll and Config.OnFailure get a
// *RecordError for every failed record. The only other error is *PendingError, which is not an outcome.
type RecordError struct {
	// Topic is the topic, as set by the caller or by an interceptor.
	Topic string
	// Partition is the partition, or -1 if none had been chosen yet.
	Partition int32
	// Tag and Opaque are those of the Record.
	Tag    uint64
	Opaque any
	// Attempts is the number of requests that contained the record.
	Attempts int
	// Waited is the time from the acceptance of the first record of the batch to the outcome. It is 0 for a record that
	// was not accepted.
	Waited time.Duration
	// Where is the stage at which the record failed: one of the constants such as [WhereQueue].
	Where string
	// Err is the cause: one of the package's errors, a *BrokerError, or the error of a connection or a context.
	Err error

	// notWritten is set only if there is proof, so that the zero value is the cautious one.
	notWritten bool
	index      int32 // of the record in source
	source     *failedRecordView
}

// The values of RecordError.Where. An accepted record fails at WhereQueue or WhereInFlight. If it was accepted before its topic's
// metadata was known, it can also fail at WhereMetadata, WherePartitioner or WhereBuffer. The others are stages at which a record is rejected.
const (
	WhereQueue           = "queue"
	WhereInFlight        = "in flight"
	WhereInterceptor     = "interceptor"
	WhereKeySerializer   = "key serializer"
	WhereValueSerializer = "value serializer"
	WhereMetadata        = "metadata"
	WherePartitioner     = pipeline.WherePartitioner // "partitioner"
	WhereTimestampCheck  = "timestamp check"
	WhereSizeCheck       = "size check"
	WhereBuffer          = "buffer"
	WhereTransaction     = "transaction"      // no transaction was open, or it had failed
	WhereClosed          = "closed"           // the producer was closed
	WhereContext         = "context"          // the context had ended
	WhereJournal         = forwarder.InSource // "journal": Config.Journal did not accept the record, or still has it
)

// Error returns a text with the record's topic and partition, the stage, the cause, and whether the record may be in
// the log.
func (e *RecordError) Error() string {
	var s strings.Builder
	fmt.Fprintf(&s, "record for topic %.249q", e.Topic) // an invalid topic name may have any length
	if e.Partition >= 0 {
		fmt.Fprintf(&s, " partition %d", e.Partition)
	}
	switch {
	case e.notWritten:
		s.WriteString(" was not written")
	case errors.Is(e.Err, ErrKept):
		s.WriteString(" will be sent later")
	default:
		s.WriteString(" may or may not have been written")
	}
	if e.Where != "" {
		fmt.Fprintf(&s, " (%s", e.Where)
		if e.Waited > 0 {
			fmt.Fprintf(&s, " for %v", e.Waited.Round(time.Millisecond))
		}
		switch {
		case e.Attempts == 1:
			s.WriteString(", 1 attempt")
		case e.Attempts > 1:
			fmt.Fprintf(&s, ", %d attempts", e.Attempts)
		}
		s.WriteString(")")
	}
	fmt.Fprintf(&s, ": %v", e.Err)
	return s.String()
}

// Unwrap returns Err.
func (e *RecordError) Unwrap() error { return e.Err }

// NotWritten reports whether it is certain that the record is not in the log.
func (e *RecordError) NotWritten() bool { return e.notWritten }

// Record returns the failed record, for example to store it elsewhere. This works only for accepted records, and only
// while the callback or Config.OnFailure that received the error is running. Otherwise the second result is false. The
// record's byte slices must not be used after the callback has returned.
func (e *RecordError) Record() (Record, bool) {
	if e.source == nil {
		return Record{}, false
	}
	return e.source.read(e.index)
}

// NotWritten reports whether err proves that the record is not in the log, so that sending it again cannot duplicate
// it. It is false for nil and for every error without such proof.
func NotWritten(err error) bool {
	var record *RecordError
	return errors.As(err, &record) && record.notWritten
}

// Unknown reports whether the outcome of a record is unknown: the record was accepted and sent, and the broker may have
// it, but there was no proof in time. It is false for a PendingError, which is not an outcome. It is also true
// for ErrKept, so check for that first: such a record must not be sent again.
func Unknown(err error) bool {
	var record *RecordError
	return errors.As(err, &record) && !record.notWritten
}

// PendingError is returned by Send and Delivery.Wait if their context ends after the record was accepted and before its
// outcome. It is not an outcome: delivery continues, and the caller can wait again with Delivery.
type PendingError struct {
	// Delivery is the delivery of the record.
	Delivery Delivery
	// Err is the context's cause.
	Err error
	// Trouble is the reason for the delay, as known at that moment: the broker cannot be reached, the last attempt was
	// rejected, or a response is late. It is nil if there was no problem and the wait was just short.
	Trouble error
}

// Error returns a text with the context's cause, and Trouble if there is one.
func (e *PendingError) Error() string {
	text := fmt.Sprintf("stopped waiting for the outcome; the record is still being sent: %v", e.Err)
	if e.Trouble != nil {
		text += fmt.Sprintf("; last error: %v", e.Trouble)
	}
	return text
}

// Unwrap returns the context's cause, so that errors.Is(err, context.DeadlineExceeded) works.
func (e *PendingError) Unwrap() error { return e.Err }

// BrokerError is an error code from a broker, with the broker's message if it sent one.
type BrokerError struct {
	// Code is Kafka's error code.
	Code int16
	// Message is the broker's message for the code. It is often empty.
	Message string

	aclAdvice string // what the code means for the client's permissions
}

// brokerError returns the error for a broker's error code about a topic.
func (s *settings) brokerError(topic string, code int16, message string) error {
	return &BrokerError{Code: code, Message: message, aclAdvice: s.connection.Client.ExplainProduceError(code, topic)}
}

// Error returns a text with the name, number and meaning of the code, and the broker's message.
func (e *BrokerError) Error() string {
	text, name := fmt.Sprintf("broker returned error %d", e.Code), ""
	if known := kerr.TypedErrorForCode(e.Code); known != nil {
		name = known.Message
		text = fmt.Sprintf("broker returned %s (%d): %s", name, e.Code, strings.TrimSuffix(known.Description, "."))
	}
	if e.Message != "" && e.Message != name {
		text += fmt.Sprintf("; broker message: %q", e.Message)
	}
	return text + e.advice()
}

// advice returns what the user can do, if the broker's message does not say it.
func (e *BrokerError) advice() string {
	switch {
	case e.aclAdvice != "":
		return "; " + e.aclAdvice
	case e.Code == kerr.NotEnoughReplicas.Code, e.Code == kerr.NotEnoughReplicasAfterAppend.Code:
		return "; check whether brokers are unavailable, or lower the topic's min.insync.replicas"
	}
	return ""
}

// Unwrap returns franz-go's error of the same code, so that errors.Is(err, kerr.TopicAuthorizationFailed) works.
func (e *BrokerError) Unwrap() error { return kerr.ErrorForCode(e.Code) }

// UnsentError is returned by Close and Shutdown if their time ended before every record had an outcome.
type UnsentError struct {
	// NotWritten counts records that certainly did not reach a broker. Unknown counts records that may have.
	NotWritten, Unknown int64
	// Kept counts records that stay in the journal (Config.Journal). The next start sends them.
	Kept int64
	// Err is the reason why the wait ended.
	Err error
}

// Error returns a text with the numbers of records.
func (e *UnsentError) Error() string {
	if e.Kept > 0 {
		return fmt.Sprintf("closed before every record was acknowledged: %d kept in the journal: %v", e.Kept, e.Err)
	}
	return fmt.Sprintf("closed before every record was acknowledged: %d not written, %d unknown: %v", e.NotWritten, e.Unknown, e.Err)
}

// Unwrap returns Err.
func (e *UnsentError) Unwrap() error { return e.Err }

// AbortedError means that a transaction was aborted, so that none of its records count.
type AbortedError struct {
	// Err is the cause: a *RecordError, ErrRebalanced, or the coordinator's error.
	Err error
}

// Error returns a text with advice and the cause.
func (e *AbortedError) Error() string {
	return fmt.Sprintf("the transaction was aborted, and none of its records were committed; fix the cause and run it again: %v", e.Err)
}

// Unwrap returns Err.
func (e *AbortedError) Unwrap() error { return e.Err }

// CommittedError is returned by Transact if its function committed the transaction itself and then returned an error.
// All records of the transaction count.
type CommittedError struct {
	// Err is the error that the function returned.
	Err error
}

// Error returns a text with advice and the function's error.
func (e *CommittedError) Error() string {
	return fmt.Sprintf("the transaction's function committed it and then failed; its records are committed, so do not run it again: %v", e.Err)
}

// Unwrap returns Err.
func (e *CommittedError) Unwrap() error { return e.Err }

// UnknownCommitError means that the brokers did not confirm a commit in time. The transaction may have been committed,
// or may still be.
type UnknownCommitError struct {
	// Tx is the transaction. Call Tx.Commit again to find out how it ended.
	Tx *Tx
	// Err is the reason why the wait ended.
	Err error
}

// Error returns a text with advice and the cause.
func (e *UnknownCommitError) Error() string {
	return fmt.Sprintf("the transaction may or may not have been committed; call Tx.Commit again to find out, or read the topic with isolation.level=read_committed: %v", e.Err)
}

// Unwrap returns Err.
func (e *UnknownCommitError) Unwrap() error { return e.Err }

// errGoexit is the error that deferred functions report if a call to the producer does not return.
var errGoexit = errors.New("the send call did not return: application code panicked or ended the goroutine (runtime.Goexit)")
