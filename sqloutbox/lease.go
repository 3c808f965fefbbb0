package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"sync"
	"time"
)

const (
	// heartbeatInterval is the interval at which the active relay updates its heartbeat.
	heartbeatInterval = time.Second
	// leaseTimeout is the age of the last heartbeat after which another relay takes over.
	leaseTimeout = 4 * time.Second
	// moveTimeout bounds the move of a huge row to the rejected ones. Its transaction locks {_relay}, so there is neither a heartbeat
	// nor a takeover meanwhile. If the relay gave up, the next one would begin the same move.
	moveTimeout = time.Minute
	// handoverDelay is how long a replaced relay waits, so that its successor has the lock by then.
	handoverDelay = 2 * heartbeatInterval
	// standbyPollInterval is the interval at which a standby relay checks the active one.
	standbyPollInterval = 250 * time.Millisecond
)

// lockClass distinguishes these advisory locks from those of other programs: "omni".
const lockClass = 1869442674

// errTakenOver means that another relay is active now.
var errTakenOver = errors.New("another relay took over")

// errConverted means that the generation was ended by a conversion of the outbox, not by another relay.
var errConverted = errors.New("the outbox was converted")

// lease is the right to relay a table. Each lease has a generation: statements of an earlier generation change nothing. Except in
// SQLite, the relay also holds a lock that ends with the database session, so that another relay need not wait for leaseTimeout
// if this one was killed. Behind a pooler that shares sessions there is no lock.
//
// All statements go through a lease. Create, Status, Retry and Backfill use one that never becomes active.
type lease struct {
	Table
	db            *sql.DB
	dialect       dialect
	savedIdentity string            // the identity of the outbox that statements apply to, or "" for any
	names         *strings.Replacer // see expandSQL

	generation      int64
	version         int        // of the relay's tables, since the takeover
	session         *sql.Conn  // nil in databases without session locks
	pooled          bool       // a pooler shares the session with other clients
	locked          bool       // the session has the lock
	lockSession     sessionID  // the session at the time when it got the lock
	moreSetup       string     // continues sessionSetupQuery
	swept           bool       // the earlier relay was of format 1, and has resigned
	readOnly        bool       // transactions are read-only, and can run on a standby server
	readUncommitted bool       // transactions of MySQL see rows that are not committed
	relaxed         bool       // see Relay.RelaxedDurability
	holdsKeys       bool       // see Relay.HoldKeys
	waitingMax      int64      // see the constant
	rowBytesMax     int64      // see sizeLimit
	orderWarning    *sync.Once // of the Relay: see warnOfInsertOrder
	encodes         bool       // there are Relay.Schemas
}

// relayState is the state of the active relay, as in the table.
type relayState struct {
	version    int
	hasView    bool
	generation int64
	beat       int64 // number of heartbeats; negative while the active relay has no lock
	relay      string
	resigned   bool // no relay has been active yet, or the last one has resigned
	// elsewhere means that the last checkpoint was saved on another server, of which this may be a replica. Locks are not replicated.
	elsewhere bool
}

// holdsLock reports whether a free lock shows that the active relay is dead.
func (s relayState) holdsLock() bool { return s.beat >= 0 && !s.elsewhere }

// firstBeatWithoutLock is the first beat of a relay without a lock. A free lock then does not mean that the relay is dead.
const firstBeatWithoutLock = math.MinInt64 / 2

// acquire blocks until this relay may become active, or ctx ends. If another relay is active, it calls standby once.
func (t Table) acquire(ctx, statements context.Context, db *sql.DB, relaxed bool, standby func(relay, warning string)) (*lease, error) {
	l := &lease{Table: t, db: db, relaxed: relaxed}
	err := l.loadTables(statements)
	var warning string
	if err == nil {
		warning, err = l.dialect.connect(statements, l)
	}
	if err == nil {
		err = l.waitForTakeover(ctx, statements, func(relay string) { standby(relay, warning) })
	}
	if err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}

// loadTables sets the dialect for an outbox that exists.
func (l *lease) loadTables(ctx context.Context) error {
	if err := l.detectDialect(ctx); err != nil {
		return err
	}
	return l.dialect.loadTable(ctx, l)
}

// useLayout makes the lease read rows through the view if {_relay} says that the outbox has one, or else by the columns that the table has.
// A takeover must call it after it has read the state: a conversion of the table then keeps the takeover from succeeding.
func (l *lease) useLayout(ctx context.Context, hasView bool) error {
	if !hasView {
		return l.dialect.loadRecordColumns(ctx, l)
	}
	settings, err := loadDebezium(ctx, l)
	if err != nil {
		return err
	}
	return l.dialect.loadView(ctx, l, settings)
}

// withIdentity returns the lease for the rows of the outbox with a given identity.
func (l *lease) withIdentity(noted string) *lease {
	same := *l
	same.savedIdentity, same.names = noted, l.replacer(l.dialect, noted)
	return &same
}

// openSession opens the session that takes the lock.
func (l *lease) openSession(ctx context.Context) (err error) {
	if l.db.Stats().MaxOpenConnections == 1 {
		return fatalError{errors.New("Relay.DB has SetMaxOpenConns(1): want 2 or more, or 0 for no limit")}
	}
	l.session, err = l.db.Conn(ctx)
	return err
}

// waitForTakeover blocks until this relay may become active, and begins its generation.
func (l *lease) waitForTakeover(ctx, statements context.Context, standby func(relay string)) error {
	var seen relayState
	var since time.Time
	for {
		if err := l.tryLock(statements); err != nil {
			return err
		}
		now, err := l.readState(statements)
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if now != seen || since.IsZero() {
			if since.IsZero() && (!l.locked || !now.holdsLock()) && !now.resigned {
				standby(now.relay)
			}
			seen, since = now, time.Now()
		}
		if now.resigned || time.Since(since) > leaseTimeout || l.locked && now.holdsLock() {
			if err := l.dialect.checkNotReplica(statements, l, l.db); err != nil { // it may have become one while this relay stood by
				return err
			}
			if err := l.useLayout(statements, now.hasView); err != nil {
				return err
			}
			if err := l.dialect.checkIDsMonotonic(statements, l); err != nil {
				return err
			}
			err = l.takeOver(statements, now)
			if !errors.Is(err, errTakenOver) {
				return err
			}
		} else if l.locked { // the active relay may be waiting for the lock
			if err := l.unlock(statements); err != nil {
				return err
			}
		}
		if err := sleep(ctx, standbyPollInterval); err != nil {
			return err
		}
	}
}

// tryLock takes the lock if the database has locks and it is free.
func (l *lease) tryLock(ctx context.Context) error {
	if l.locked || l.session == nil || l.pooled {
		return nil
	}
	return l.queryRow(ctx, l.session, []any{&l.locked, &l.lockSession.session}, `select {lock}`, lockClass, l.quotedName("_relay"))
}

func (l *lease) unlock(ctx context.Context) error {
	_, err := l.exec(ctx, l.session, `select {unlock}`, lockClass, l.quotedName("_relay"))
	l.locked = err != nil
	return err
}

// reacquireLock takes the lock for the active relay once it is free.
func (l *lease) reacquireLock(ctx context.Context) error {
	if l.locked {
		return nil
	}
	if err := l.tryLock(ctx); err != nil || !l.locked {
		return err
	}
	return l.updateState(ctx, l.session, `update {_relay} set beat = 0{touch} where generation = $1`, l.generation)
}

func (l *lease) readState(ctx context.Context) (s relayState, err error) {
	err = l.queryRow(ctx, l.pinnedConnection(), []any{&s.version, &s.hasView, &s.generation, &s.beat, &s.relay, &s.resigned, &s.elsewhere},
		`select version, has_view, generation, beat, relay, beat_at = {never}, {elsewhere} from {_relay}`)
	if err == nil && s.version > formatVersion {
		err = fmt.Errorf("%s belongs to a newer relay (version %d, this one supports %d): use the newer relay", l.Table, s.version, formatVersion)
	}
	return s, l.explainMissingStateRow(ctx, l.pinnedConnection(), err)
}

// explainMissingStateRow explains sql.ErrNoRows from a query of {_relay}. It returns other errors as they are.
func (l *lease) explainMissingStateRow(ctx context.Context, on connection, err error) error {
	if !errors.Is(err, sql.ErrNoRows) {
		return err
	}
	if err := l.checkNotHidden(ctx, on); err != nil {
		return err
	}
	return fmt.Errorf("%s_relay has no visible row: it was deleted or not restored (run omnibus relay init again), or a row level security policy hides it", l.Table)
}

// relayName returns the name of this relay in the status and the log.
func relayName() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%s, process %d", host, os.Getpid())
}

// takeOver begins a generation, unless another relay did so since the state was read.
func (l *lease) takeOver(ctx context.Context, seen relayState) error {
	l.generation = seen.generation + 1
	l.version = max(seen.version, checksumsVersion)
	beat := int64(0)
	if !l.locked {
		beat = firstBeatWithoutLock
	}
	l.swept = seen.version == 1 && seen.resigned
	n, err := l.exec(ctx, l.db, `update {_relay} set generation = generation + 1, beat = $1, beat_at = {now}, trouble = '', relay = $2,
		version = $3 where generation = $4 and beat = $5`,
		beat, relayName(), l.version, seen.generation, seen.beat)
	if err != nil {
		return err
	}
	switch now, err := l.readState(ctx); {
	case err != nil:
		return err
	case now == seen:
		if err := l.checkNotHidden(ctx, l.db); err != nil {
			return err
		}
		return l.noRowsAffectedError("update", "_relay")
	case n == 0:
		return errTakenOver
	}
	return nil
}

// heartbeatLoop updates the heartbeat every second, with the rate of sent rows and the current error. It returns errTakenOver, the
// context's cause, or an error if the database did not respond for leaseTimeout, after which other relays take over. While
// this relay is moving rows, it waits for moveTimeout instead.
func (l *lease) heartbeatLoop(ctx, statements context.Context, report func() (sent int64, lastErr string), moving func() bool) error {
	const query = `update {_relay} set beat = beat + 1, beat_at = {now}, rate = $1, trouble = $2
		where generation = $3 and beat_at <> {never}` // a late heartbeat must not undo resign
	heard := time.Now()
	before, _ := report()
	for {
		if err := sleep(ctx, heartbeatInterval); err != nil {
			return err
		}
		sent, lastErr := report()
		rate := max(0, sent-before) * int64(time.Second) / int64(max(time.Since(heard), heartbeatInterval))
		bounded, cancel := context.WithTimeout(statements, leaseTimeout)
		err := l.updateState(bounded, l.db, query, rate, lastErr, l.generation)
		cancel()
		switch {
		case err == nil:
			heard, before = time.Now(), sent
		case errors.Is(err, errTakenOver), errors.Is(err, errRestarted), isFatal(err):
			return err
		case time.Since(heard) > moveTimeout, time.Since(heard) > leaseTimeout && !moving():
			return err
		}
	}
}

// execWhileActive runs a statement that changes a row only during this relay's generation. It returns errTakenOver if that has ended.
// verb and ending are for noRowsAffectedError.
func (l *lease) execWhileActive(ctx context.Context, on querier, verb, ending, statement string, args ...any) error {
	return l.withTx(ctx, on, func(tx querier) error {
		if n, err := l.exec(ctx, tx, statement, args...); err != nil || n > 0 {
			return err
		}
		if err := l.checkNotHidden(ctx, tx); err != nil {
			return err
		}
		generation, err := queryValue[int64](ctx, l, tx, `select generation from {_relay}`)
		if errors.Is(err, sql.ErrNoRows) || err == nil && generation != l.generation {
			return errTakenOver
		}
		return cmp.Or(err, l.noRowsAffectedError(verb, ending))
	})
}

// updateState is execWhileActive for an update of {_relay}.
func (l *lease) updateState(ctx context.Context, on querier, statement string, args ...any) error {
	return l.execWhileActive(ctx, on, "update", "_relay", statement, args...)
}

// lockState locks the row of {_relay}, so that no other relay takes over until the transaction ends.
func (l *lease) lockState(ctx context.Context, tx querier) error {
	return l.updateState(ctx, tx, `update {_relay} set generation = generation{touch} where generation = $1`, l.generation)
}

// wasConverted reports whether the tables have got the version of the order of commits since the takeover.
func (l *lease) wasConverted(ctx context.Context) bool {
	now, err := l.readState(ctx)
	return err == nil && l.version < orderVersion && now.version == orderVersion
}

// resign records that this relay is no longer active, so that others need not wait for leaseTimeout. If it ends with an
// error, that replaces the error in the status.
func (l *lease) resign(ctx context.Context, lastErr string) {
	last := *l
	last.lockSession.server = 0 // the server may have been restarted
	last.exec(ctx, l.db, `update {_relay} set beat_at = {never}, trouble = coalesce(nullif($1, ''), trouble) where generation = $2`,
		lastErr, l.generation)
}

// close closes the database session and thereby releases the lock, so that another relay can take over at once.
func (l *lease) close() {
	if l.session == nil {
		return
	}
	l.session.Raw(func(any) error { return driver.ErrBadConn })
	l.session.Close()
}
