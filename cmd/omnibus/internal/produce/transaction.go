package produce

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
)

// TransactionAll is the value of --transaction for one transaction with all of the input.
const TransactionAll = "all"

// transactionTimeout is the timeout of a transaction. It is the brokers' default limit (transaction.max.timeout.ms).
const transactionTimeout = 15 * time.Minute

// transactionSink sends records in transactions: --transaction.
type transactionSink struct {
	*producerSink
	size      uint64 // records in each transaction; 0 for all records in one
	id        string // the transactional id, unless the user has set one; may be empty
	tx        *omnibus.Tx
	pending   uint64 // records in tx
	committed uint64
	unknown   uint64 // records of the last transaction if its commit has an unknown outcome
	aborted   uint64 // records of an aborted transaction
}

// parseTransaction parses --transaction. It returns the number of records in each transaction, or 0 for all. The error names
// the flags that exclude --transaction.
func parseTransaction(text string, flags *Flags, resumes bool) (size uint64, err error) {
	if text == "" {
		return 0, nil
	}
	if text != TransactionAll {
		size, err = strconv.ParseUint(text, 10, 63)
		if err != nil || size == 0 {
			return 0, fmt.Errorf("--transaction is %q, want all, or the number of records per transaction", text)
		}
	}
	var errs []error
	for flag, given := range map[string]bool{"--resume": resumes, "--dlq": flags.DLQ != "", "--output": flags.Output != ""} {
		if given {
			errs = append(errs, fmt.Errorf("--transaction cannot be used with %s: records that were already reported could still be aborted", flag))
		}
	}
	return size, errors.Join(errs...)
}

// configureTransactions sets the producer settings that transactions need, unless the user has set them.
func configureTransactions(config *omnibus.Config, id string) {
	config.TransactionalID = cmp.Or(config.TransactionalID, id, "omnibus-produce-"+rand.Text())
	config.TransactionTimeout = cmp.Or(config.TransactionTimeout, transactionTimeout)
	// If a record is not accepted in time, the transaction fails.
	config.MaxBlock = cmp.Or(config.MaxBlock, config.TransactionTimeout)
}

func (t *transactionSink) connect(ctx context.Context) (*connect.Target, error) {
	t.to.flags.Sends = true
	target, err := t.to.flags.Open(ctx, t.to.factory, t.to.settings...)
	if err != nil {
		return nil, err
	}
	configureTransactions(&target.Config, t.id)
	return target, nil
}

func (t *transactionSink) send(ctx context.Context, record *omnibus.Record) bool {
	if !record.Timestamp.IsZero() {
		t.noteTimestamp(ctx, record)
	}
	if err := t.enqueue(ctx, record); err != nil { // the rejection ends the transaction
		t.ledger.countSkipped()
		t.stopAt(ctx, record.Tag, asSkipped(err))
		return false
	}

	t.pending++
	t.ledger.countAccepted(record)
	if t.isSync && !t.awaitOutcome(ctx) {
		return false
	}
	return t.commitIfFull(ctx)
}

// enqueue waits for the rate limit, then enqueues a record in the open transaction. It begins one if there is none.
func (t *transactionSink) enqueue(ctx context.Context, record *omnibus.Record) (err error) {
	if err := t.limiter.throttle(ctx, record); err != nil {
		return err
	}
	if t.tx == nil {
		if t.tx, err = t.producer.Begin(ctx); err != nil {
			return err
		}
	}
	return t.tx.EnqueueFunc(ctx, *record, nil)
}

// stopAt records that a failure has ended the reading at a record.
func (t *transactionSink) stopAt(ctx context.Context, tag uint64, why string) {
	t.ledger.markUnread()
	if !cli.Interrupted(ctx) {
		t.ledger.failAt(tag, why)
	}
}

// commit commits the open transaction, if there is one.
func (t *transactionSink) commit(ctx context.Context) error {
	if t.tx == nil {
		return nil
	}
	err := t.tx.Commit(ctx)
	var unknown *omnibus.UnknownCommitError
	switch {
	case err == nil:
		t.committed += t.pending
	case errors.As(err, &unknown):
		t.unknown = t.pending
	default:
		t.aborted = t.pending
	}
	t.tx, t.pending = nil, 0
	return err
}

// abortOpen aborts the open transaction, if there is one.
func (t *transactionSink) abortOpen(ctx context.Context) {
	if t.tx != nil {
		t.tx.Abort(ctx)
		t.aborted, t.tx, t.pending = t.pending, nil, 0
	}
}

// commitIfFull commits a transaction as soon as it has all its records, since the next one may be long in coming. It reports whether
// to continue.
func (t *transactionSink) commitIfFull(ctx context.Context) bool {
	if t.pending != t.size {
		return true
	}
	err := t.commit(ctx)
	if err != nil {
		t.stopAt(ctx, t.ledger.lastTag, err.Error())
	}
	return err == nil
}

func (t *transactionSink) drain(ctx context.Context) {
	t.endTransaction(ctx)
	t.producerSink.drain(ctx)
}

// endTransaction commits the open transaction if it has all of its input. Otherwise it aborts it.
func (t *transactionSink) endTransaction(ctx context.Context) {
	partial := t.ledger.hasUnsentInput() || ctx.Err() != nil
	if t.size == 0 && partial || t.unknown > 0 || t.aborted > 0 {
		t.abortOpen(ctx)
		return
	}
	if err := t.commit(context.WithoutCancel(ctx)); err != nil {
		t.ledger.fail(err.Error())
	}
}

// summarize sets the summary's counts from the transactions, because an aborted transaction discards acknowledged records.
func (t *transactionSink) summarize(ctx context.Context, s *Summary) {
	t.producerSink.summarize(ctx, s)
	s.Acked, s.Unknown = t.committed, t.unknown
	s.NotWritten = s.Accepted - s.Acked - s.Unknown
	s.status.aborted, s.status.transactions = t.aborted, true
}

// transactionalID returns the same id each time that this machine sends the same files to the same topic. So a new run
// aborts the transaction that a killed run left open, and readers need not wait for its timeout. The id is empty for
// standard input.
func transactionalID(topic string, files []string) string {
	if len(files) == 0 || slices.Contains(files, "-") {
		return ""
	}
	host, err := os.Hostname()
	parts := []string{host, topic}
	for _, file := range files {
		path, absErr := filepath.Abs(file)
		if err != nil || absErr != nil {
			return ""
		}
		parts = append(parts, path)
	}
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return "omnibus-produce-" + hex.EncodeToString(sum[:12])
}
