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
)

// TransactionAll is the value of --transaction for one transaction with all of the input.
const TransactionAll = "all"

// transactionTimeout is the timeout of a transaction. It is the brokers' default limit (transaction.max.timeout.ms).
const transactionTimeout = 15 * time.Minute

// transactions holds the state of --transaction.
type transactions struct {
	size      uint64 // records in each transaction; 0 for all records in one
	tx        *omnibus.Tx
	open      uint64 // records in tx
	committed uint64
	unknown   uint64 // records of the last transaction if its commit has an unknown outcome
	aborted   uint64 // records of an aborted transaction
}

// parseTransaction parses --transaction. It returns nil if the text is empty. The error names the flags that exclude
// --transaction.
func parseTransaction(text string, flags *Flags, resumes bool) (*transactions, error) {
	if text == "" {
		return nil, nil
	}
	t := &transactions{}
	if text != TransactionAll {
		size, err := strconv.ParseUint(text, 10, 63)
		if err != nil || size == 0 {
			return nil, fmt.Errorf("--transaction is %q, want all, or the number of records per transaction", text)
		}
		t.size = size
	}
	var errs []error
	for flag, given := range map[string]bool{"--resume": resumes, "--dlq": flags.DLQ != "", "--output": flags.Output != ""} {
		if given {
			errs = append(errs, fmt.Errorf("--transaction cannot be used with %s: records that were already reported could still be aborted", flag))
		}
	}
	return t, errors.Join(errs...)
}

// configureTransactions sets the producer settings that transactions need, unless the user has set them.
func configureTransactions(config *omnibus.Config, id string) {
	config.TransactionalID = cmp.Or(config.TransactionalID, id, "omnibus-produce-"+rand.Text())
	config.TransactionTimeout = cmp.Or(config.TransactionTimeout, transactionTimeout)
	// If a record is not accepted in time, the transaction fails.
	config.MaxBlock = cmp.Or(config.MaxBlock, config.TransactionTimeout)
}

// enqueue enqueues a record in the open transaction. It begins one if there is none.
func (t *transactions) enqueue(ctx context.Context, p *omnibus.Producer, r *omnibus.Record, callback func(omnibus.Ack, error)) (err error) {
	if t.tx == nil {
		if t.tx, err = p.Begin(ctx); err != nil {
			return err
		}
	}
	if err = t.tx.EnqueueFunc(ctx, *r, callback); err == nil {
		t.open++
	}
	return err
}

// commit commits the open transaction, if there is one.
func (t *transactions) commit(ctx context.Context) error {
	if t.tx == nil {
		return nil
	}
	err := t.tx.Commit(ctx)
	var unknown *omnibus.UnknownCommitError
	switch {
	case err == nil:
		t.committed += t.open
	case errors.As(err, &unknown):
		t.unknown = t.open
	default:
		t.aborted = t.open
	}
	t.tx, t.open = nil, 0
	return err
}

// abort aborts the open transaction, if there is one.
func (t *transactions) abort(ctx context.Context) {
	if t.tx != nil {
		t.tx.Abort(ctx)
		t.aborted, t.tx, t.open = t.open, nil, 0
	}
}

// commitIfFull commits a transaction as soon as it has all its records, since the next one may be long in coming. It reports whether
// to continue.
func (j *job) commitIfFull(ctx context.Context) bool {
	t := j.transactions
	if t.open != t.size {
		return true
	}
	err := t.commit(ctx)
	if j.own.unread = j.own.unread || err != nil; err != nil && !cli.Interrupted(ctx) {
		j.own.fatal = true
		j.errors.printLine(cli.MoveHintToOwnLine(fmt.Sprintf("%s: gave up here: %v", j.source.LocationOf(j.own.lastTag), err)))
	}
	return err == nil
}

// endTransaction commits the open transaction if it has all of its input. Otherwise it aborts it.
func (j *job) endTransaction(ctx context.Context) {
	t := j.transactions
	partial := j.own.stopped || j.own.unread || j.own.fatal || ctx.Err() != nil
	if t.size == 0 && partial || t.unknown > 0 || t.aborted > 0 {
		t.abort(ctx)
		return
	}
	if err := t.commit(context.WithoutCancel(ctx)); err != nil {
		j.own.fatal = true
		j.errors.printLine(err.Error())
	}
}

// fillSummary sets the summary's counts from the transactions, because an aborted transaction discards acknowledged records.
func (t *transactions) fillSummary(s *Summary) {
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
