package omnibus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
)

// transactionState is the transaction state of a producer with Config.TransactionalID. Only one transaction is open at a
// time.
type transactionState struct {
	sync.Mutex
	last   *Tx // guarded by Mutex
	open   atomic.Pointer[Tx]
	fenced atomic.Pointer[error] // why no further transaction can begin
}

// failOpenTransaction reports a failed record to the open transaction.
func (t *transactionState) failOpenTransaction(err error) {
	if tx := t.open.Load(); tx != nil {
		tx.fail(err)
	}
}

// Tx is a transaction. It contains records for any number of partitions, and optionally offsets of a consumer group.
// Consumers with isolation.level=read_committed see all of its records or none; other consumers see them immediately.
// All methods are safe for concurrent use. Records are sent as with Producer, with one difference: after the first
// record that fails or is not accepted, the transaction can only be aborted.
type Tx struct {
	producer *Producer
	failure  atomic.Pointer[error]

	sendMu sync.RWMutex // held by calls that send
	ended  bool         // no more records are accepted

	offsetsMu   sync.Mutex // held by CommitOffsets
	endMu       sync.Mutex // held by Commit and Abort
	commitBegun bool       // the commit has begun and cannot be taken back
	result      *error     // how it ended
}

// Transact runs f in a transaction, and commits the transaction after all of its records have been acknowledged. If f
// returns an error or panics, if a record fails, or if ctx ends, the transaction is aborted. f must send the records
// through tx, and must wait for goroutines that do so. When Transact returns, the callbacks of the records have
// returned, unless ctx ended before.
//
// If f caused the abort, the error is that of f. An *AbortedError means that a record or the brokers caused it, and
// that f may be run again. ErrFenced means that another producer has taken over the transactional id, so this producer
// cannot be used any more. An *UnknownCommitError means that the brokers did not confirm the commit in time. A
// *CommittedError means that f returned an error after it had called tx.Commit itself: the transaction is committed.
func (p *Producer) Transact(ctx context.Context, f func(tx *Tx) error) error {
	tx, err := p.Begin(ctx)
	if err != nil {
		return err
	}
	finished := false
	defer func() {
		if !finished { // f panicked, or ended the goroutine
			tx.Abort(ctx)
		}
	}()
	err = f(tx)
	finished = true
	switch {
	case err == nil:
		return tx.Commit(ctx)
	case tx.failure.Load() != nil && *tx.failure.Load() != ErrTransactionAborted: // a record failed, so f may be run again
		if _, told := err.(*AbortedError); !told { // tx.Commit may have returned one
			err = &AbortedError{Err: err}
		}
	}
	return tx.abort(ctx, err)
}

// Begin starts a transaction, for programs that cannot use Transact. Commit or Abort must be called after it. A
// producer has one transaction at a time: Begin fails with ErrTransactionOpen while another one is open. The first call
// fences previous producers with the same transactional id, and aborts their open transaction.
func (p *Producer) Begin(ctx context.Context) (*Tx, error) {
	t := p.transactions
	if t == nil {
		return nil, fmt.Errorf("%w: set Config.TransactionalID", ErrNoTransaction)
	}
	if !t.TryLock() {
		return nil, ErrTransactionOpen
	}
	defer t.Unlock()
	ctx, cancel := context.WithTimeoutCause(ctx, p.settings.DeliveryTimeout, ErrDeliveryTimeout)
	defer cancel()
	switch {
	case p.pipeline.Closing():
		return nil, ErrClosed
	case t.fenced.Load() != nil:
		return nil, *t.fenced.Load()
	case t.last != nil && !t.last.hasEnded():
		return nil, ErrTransactionOpen
	case t.last != nil: // its result is not known yet
		if err := t.last.finishPreviousTransaction(ctx); err != nil {
			return nil, err
		}
	}
	if err := p.pipeline.Transactions.Begin(ctx); err != nil {
		return nil, p.transactionError(err)
	}
	t.last = &Tx{producer: p}
	t.open.Store(t.last)
	return t.last, nil
}

// transactionError converts an error, and remembers if the producer was fenced.
func (p *Producer) transactionError(err error) error {
	if errors.Is(err, pipeline.ErrFenced) {
		p.transactions.fenced.CompareAndSwap(nil, &err)
	}
	return errClosedIfClosing(p.pipeline, err)
}

// Send is like Producer.Send.
func (tx *Tx) Send(ctx context.Context, r Record) (Ack, error) {
	opts := accumulator.AppendOptions{Result: true, Waiter: true, Wait: tx.producer.settings.MaxBlock}
	d, err := tx.submit(ctx, &r, nil, &opts)
	if err != nil {
		return Ack{}, err
	}
	return d.Wait(ctx)
}

// Enqueue is like Producer.Enqueue.
func (tx *Tx) Enqueue(ctx context.Context, r Record) (Delivery, error) {
	opts := accumulator.AppendOptions{Result: true, Wait: tx.producer.settings.MaxBlock}
	return tx.submit(ctx, &r, nil, &opts)
}

// EnqueueFunc is like Producer.EnqueueFunc. The callback may run after the transaction has ended, but Transact, Commit
// and Abort wait for it until their ctx ends.
func (tx *Tx) EnqueueFunc(ctx context.Context, r Record, callback func(Ack, error)) error {
	opts := accumulator.AppendOptions{Wait: tx.producer.settings.MaxBlock}
	_, err := tx.submit(ctx, &r, callback, &opts)
	return err
}

func (tx *Tx) submit(ctx context.Context, r *Record, callback func(Ack, error), opts *accumulator.AppendOptions) (d Delivery, err error) {
	if rejection := tx.beginSend(r, opts); rejection != nil {
		return Delivery{}, rejection
	}
	err = errGoexit // replaced when this function returns normally
	defer func() { tx.endSend(err, false) }()
	return tx.producer.interceptAndEnqueue(ctx, r, callback, opts)
}

// beginSend starts a call that sends. If it returns nil, endSend must be called.
func (tx *Tx) beginSend(r *Record, opts *accumulator.AppendOptions) error {
	tx.sendMu.RLock()
	var err error
	switch failure := tx.failure.Load(); {
	case tx.ended:
		err = fmt.Errorf("%w: this transaction has ended", ErrNoTransaction)
	case failure != nil:
		err = &AbortedError{Err: *failure}
	default:
		opts.Transaction = true
		return nil
	}
	tx.sendMu.RUnlock()
	return tx.producer.rejectRecord(r, opts, WhereTransaction, err)
}

// endSend ends a call that sends. If the record was not accepted, the transaction fails, because it would be incomplete.
// The exception is a call that only tried, and that the caller is expected to repeat.
func (tx *Tx) endSend(err error, tried bool) {
	if err != nil && !(tried && (errors.Is(err, ErrBufferFull) || errors.Is(err, ErrMetadataPending) || errors.Is(err, ErrCallbacksBehind))) {
		tx.fail(err)
	}
	tx.sendMu.RUnlock()
}

// fail marks the transaction as failed, so that it can only be aborted. The first cause is kept.
func (tx *Tx) fail(err error) { tx.failure.CompareAndSwap(nil, &err) }

// stopSends waits for calls that send, and rejects further ones.
func (tx *Tx) stopSends() {
	tx.sendMu.Lock()
	defer tx.sendMu.Unlock()
	tx.ended = true
}

func (tx *Tx) hasEnded() bool {
	tx.sendMu.RLock()
	defer tx.sendMu.RUnlock()
	return tx.ended
}

// GroupMember identifies a member of a consumer group. For consumers that assign their partitions themselves, only
// Group is set.
type GroupMember struct {
	// Group is the name of the consumer group.
	Group string
	// MemberID is the member id from the coordinator. InstanceID is the member's static id, if it has one
	// (group.instance.id).
	MemberID, InstanceID string
	// Generation is the generation of the group, which changes with each rebalance.
	Generation int32
	// Metadata is stored with the committed offsets.
	Metadata string
}

// CommitOffsets adds offsets of a consumer group to the transaction, by topic and partition. They are committed
// together with its records. Each offset is the one after the last record that the transaction has processed. If the
// group was rebalanced after member was obtained, the error is ErrRebalanced and the transaction is aborted. The
// consumer's own commits must be disabled.
func (tx *Tx) CommitOffsets(ctx context.Context, member GroupMember, offsets map[string]map[int32]int64) error {
	tx.sendMu.RLock()
	defer tx.sendMu.RUnlock()
	switch {
	case tx.ended:
		return fmt.Errorf("%w: this transaction has ended", ErrNoTransaction)
	case member.Group == "":
		err := errors.New("GroupMember.Group is empty: want the name of the consumer group")
		tx.fail(err)
		return err
	case len(offsets) == 0:
		return nil
	}
	tx.offsetsMu.Lock() // one request at a time
	defer tx.offsetsMu.Unlock()
	p := tx.producer
	ctx, cancel := context.WithTimeoutCause(ctx, p.settings.DeliveryTimeout, ErrDeliveryTimeout)
	defer cancel()
	err := p.pipeline.Transactions.CommitOffsets(ctx, pipeline.GroupMember(member), offsets)
	if err != nil {
		tx.fail(err)
	}
	return p.transactionError(err)
}

// Commit waits until every record has been acknowledged, and commits the transaction. Its errors are those of Transact.
// After an *UnknownCommitError it may be called again, to find out how the transaction ended. After the commit, it
// waits for callbacks; if ctx ends during that time, this is not an error.
func (tx *Tx) Commit(ctx context.Context) error {
	defer tx.producer.pipeline.Callbacks.Wait(ctx) // without the lock, because a callback may call Commit or Abort
	tx.stopSends()
	tx.endMu.Lock()
	defer tx.endMu.Unlock()
	switch {
	case tx.result != nil:
		return *tx.result
	case tx.commitBegun:
		return tx.commit(ctx)
	}
	err := context.Cause(ctx)
	if err == nil {
		err = tx.producer.pipeline.Sender.Flush(ctx)
	}
	if failure := tx.failure.Load(); failure != nil {
		err = *failure
	}
	if err != nil {
		tx.fail(err)
		return tx.abortLocked(ctx, &AbortedError{Err: err})
	}
	tx.commitBegun = true
	return tx.commit(ctx)
}

// commit sends the commit to the coordinator. It cannot be taken back.
func (tx *Tx) commit(ctx context.Context) error {
	p := tx.producer
	ctx, cancel := context.WithTimeoutCause(ctx, p.settings.DeliveryTimeout, ErrDeliveryTimeout)
	defer cancel()
	doubt, err := p.pipeline.Transactions.End(ctx, true, true)
	switch {
	case err == nil:
		return tx.setResult(nil)
	case errors.Is(err, pipeline.ErrNotCommitted):
		return tx.setResult(&AbortedError{Err: err})
	case errors.Is(err, pipeline.ErrFenced) && !doubt:
		return tx.setResult(err)
	case errors.Is(err, pipeline.ErrFenced):
		return tx.setResult(&UnknownCommitError{Tx: tx, Err: err})
	}
	return &UnknownCommitError{Tx: tx, Err: errClosedIfClosing(p.pipeline, err)} // Commit may be called again
}

// Abort aborts the transaction. Its records stay in the partitions, but consumers with isolation.level=read_committed
// do not see them. An error means that the coordinator could not be reached. It then aborts the transaction itself,
// after Config.TransactionTimeout or when the next transaction begins. After Commit, Abort does nothing.
func (tx *Tx) Abort(ctx context.Context) error {
	err := tx.abort(ctx, nil)
	if aborted, ok := errors.AsType[*AbortedError](err); ok {
		return aborted.Err
	}
	return err
}

// abort aborts the transaction because of cause, and returns cause.
func (tx *Tx) abort(ctx context.Context, cause error) error {
	defer tx.producer.pipeline.Callbacks.Wait(ctx) // as in Commit
	tx.stopSends()
	tx.endMu.Lock()
	defer tx.endMu.Unlock()
	if tx.result != nil || tx.commitBegun {
		return tx.alreadyEndedError(cause)
	}
	tx.fail(ErrTransactionAborted) // prevents a later commit, even if the coordinator cannot be reached
	return tx.abortLocked(ctx, cause)
}

// alreadyEndedError returns the error for an abort that comes too late. It is cause, extended by how the transaction ended,
// unless cause implies that already.
func (tx *Tx) alreadyEndedError(cause error) error {
	_, unknown := errors.AsType[*UnknownCommitError](cause)
	switch {
	case cause == nil:
		return nil
	case tx.result != nil && *tx.result == nil:
		return &CommittedError{Err: cause}
	case unknown:
		return cause
	case tx.result == nil:
		return &UnknownCommitError{Tx: tx, Err: cause}
	}
	if ended, ok := errors.AsType[*UnknownCommitError](*tx.result); ok {
		return &UnknownCommitError{Tx: tx, Err: errors.Join(cause, ended.Err)}
	}
	return cause
}

// abortLocked aborts the transaction at the coordinator. It does so even if ctx has ended, but for no longer than the
// request timeout.
func (tx *Tx) abortLocked(ctx context.Context, cause error) error {
	p := tx.producer
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.settings.RequestTimeout)
	defer cancel()
	p.pipeline.Sender.FailTransaction(*tx.failure.Load())
	err := p.pipeline.Sender.Flush(ctx)
	if err == nil {
		_, err = p.pipeline.Transactions.End(ctx, false, false)
	}
	switch {
	case err == nil:
		tx.setResult(&AbortedError{Err: ErrTransactionAborted})
		return cause
	case errors.Is(err, pipeline.ErrFenced):
		return tx.setResult(err)
	case cause == nil:
		return fmt.Errorf("the coordinator could not be notified, and will abort the transaction when it times out: %w", errClosedIfClosing(p.pipeline, err))
	}
	return cause // the next transaction tries again
}

// finishPreviousTransaction ends the previous transaction before the next one begins. The caller holds the lock of transactions.
func (tx *Tx) finishPreviousTransaction(ctx context.Context) error {
	tx.endMu.Lock()
	defer tx.endMu.Unlock()
	if tx.result != nil {
		return nil
	}
	_, err := tx.producer.pipeline.Transactions.End(ctx, tx.commitBegun, tx.commitBegun)
	switch {
	case err != nil && !errors.Is(err, pipeline.ErrNotCommitted):
		return fmt.Errorf("the previous transaction has not ended yet: %w", tx.producer.transactionError(err))
	case err != nil:
		tx.setResult(&AbortedError{Err: err})
	case !tx.commitBegun:
		tx.setResult(&AbortedError{Err: *tx.failure.Load()})
	default:
		tx.setResult(nil)
	}
	return nil
}

// endOpenTransaction is called when the producer is closed. It ends a transaction that is open or whose result is unknown, because
// consumers would have to wait for it. A call that blocks it, such as one of the application's that sends, ends with
// the producer.
func (p *Producer) endOpenTransaction(ctx context.Context) {
	if p.transactions == nil {
		return
	}
	tx := p.transactions.open.Load()
	if tx == nil || ctx.Err() != nil {
		return
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		tx.endOnClose(ctx)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
	}
}

func (tx *Tx) endOnClose(ctx context.Context) {
	tx.stopSends()
	tx.endMu.Lock()
	defer tx.endMu.Unlock()
	switch {
	case tx.result != nil:
	case tx.commitBegun:
		tx.commit(ctx)
	default:
		tx.fail(ErrClosed)
		tx.abortLocked(ctx, nil)
	}
}

// setResult stores the final result of the transaction.
func (tx *Tx) setResult(err error) error {
	tx.producer.transactionError(err)
	tx.result = &err
	return err
}
