package sqloutbox

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math"
	"os"
	"time"
)

const (
	// beatEvery is the interval at which the active relay updates its heartbeat.
	beatEvery = time.Second
	// silenceMax is the age of the last heartbeat after which another relay takes over.
	silenceMax = 4 * time.Second
	// lockedWithin is how long a replaced relay waits, so that its successor has the lock by then.
	lockedWithin = 2 * beatEvery
	// standbyEvery is the interval at which a standby relay checks the active one.
	standbyEvery = 250 * time.Millisecond
)

// lockClass distinguishes these advisory locks from those of other programs: "omni".
const lockClass = 1869442674

// errTakenOver means that another relay is active now.
var errTakenOver = errors.New("another relay took over")

// lease is the right to relay a table. Each lease has a generation: statements of an earlier generation change nothing. In
// Postgres, the relay also holds a lock that ends with the database session, so that another relay need not wait for silenceMax
// if this one was killed. Behind a pooler that shares sessions there is no lock.
type lease struct {
	*tables
	db         *sql.DB
	generation int64
	session    *sql.Conn // nil in databases without session locks
	pooled     bool      // a pooler shares the session with other clients
	locked     bool      // the session has the lock
	at         home      // the session at the time when it got the lock
	settle     string    // the first statement of each transaction
	swept      bool      // the earlier relay was of format 1, and has resigned
	reads      bool      // transactions are read-only, and can run on a standby server
}

// state is the state of the active relay, as in the table.
type state struct {
	version    int
	hasView    bool
	generation int64
	beat       int64 // number of heartbeats; negative while the active relay has no lock
	relay      string
	resigned   bool // no relay has been active yet, or the last one has resigned
}

// unlocked is the first beat of a relay without a lock. A free lock then does not mean that the relay is dead.
const unlocked = math.MinInt64 / 2

// acquire blocks until this relay may become active, or ctx ends. If another relay is active, it calls standby once.
func (t Table) acquire(ctx, statements context.Context, db *sql.DB, standby func(relay string)) (*lease, error) {
	d, err := dialectOf(statements, db)
	if err != nil {
		return nil, err
	}
	l := &lease{tables: t.in(d, false, ""), db: db}
	if d.locks {
		err = l.connect(statements)
	}
	if err == nil {
		err = l.await(ctx, statements, standby)
	}
	if err != nil {
		l.end()
		return nil, err
	}
	return l, nil
}

// await blocks until this relay may become active, and begins its generation.
func (l *lease) await(ctx, statements context.Context, standby func(relay string)) error {
	var seen state
	var since time.Time
	for {
		now, err := l.look(statements)
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if now != seen || since.IsZero() {
			if since.IsZero() && (!l.locked || now.beat < 0) && !now.resigned {
				standby(now.relay)
			}
			seen, since = now, time.Now()
		}
		if now.resigned || time.Since(since) > silenceMax || l.locked && now.beat >= 0 {
			if err := l.checkOrder(statements, now.hasView); err != nil {
				return err
			}
			err = l.take(statements, now)
			if !errors.Is(err, errTakenOver) {
				return err
			}
		} else if l.locked { // the active relay may be waiting for the lock
			if err := l.unlock(statements); err != nil {
				return err
			}
		}
		select {
		case <-time.After(standbyEvery):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// look takes the lock if it is free, and returns the state of the active relay.
func (l *lease) look(ctx context.Context) (state, error) {
	if err := l.lock(ctx); err != nil {
		return state{}, err
	}
	return l.state(ctx)
}

// lock takes the lock if the database has locks and it is free.
func (l *lease) lock(ctx context.Context) error {
	if l.locked || l.session == nil || l.pooled {
		return nil
	}
	return l.row(ctx, l.session, []any{&l.locked, &l.at.session},
		`select pg_try_advisory_lock($1::integer, $2::regclass::oid::integer), pg_backend_pid()`, lockClass, l.quoted("_relay"))
}

func (l *lease) unlock(ctx context.Context) error {
	_, err := l.exec(ctx, l.session, `select pg_advisory_unlock($1::integer, $2::regclass::oid::integer)`, lockClass, l.quoted("_relay"))
	l.locked = err != nil
	return err
}

// relock takes the lock for the active relay once it is free.
func (l *lease) relock(ctx context.Context) error {
	if l.locked {
		return nil
	}
	if err := l.lock(ctx); err != nil || !l.locked {
		return err
	}
	return l.updateAlone(ctx, l.session, `update {_relay} set beat = 0 where generation = $1`, l.generation)
}

func (l *lease) state(ctx context.Context) (s state, err error) {
	err = l.row(ctx, l.only(), []any{&s.version, &s.hasView, &s.generation, &s.beat, &s.relay, &s.resigned},
		`select version, has_view, generation, beat, relay, beat_at = {never} from {_relay}`)
	if err == nil && s.version > formatVersion {
		err = fmt.Errorf("%s belongs to a newer relay (version %d, this one knows %d): use that one", l.Table, s.version, formatVersion)
	}
	return s, l.explainNoState(ctx, l.only(), err)
}

// take begins a generation, unless another relay did so since the state was read.
func (l *lease) take(ctx context.Context, seen state) error {
	host, _ := os.Hostname()
	l.tables, l.generation = l.in(l.dialect, seen.hasView, ""), seen.generation+1
	beat := int64(0)
	if !l.locked {
		beat = unlocked
	}
	l.swept = seen.version == 1 && seen.resigned
	n, err := l.exec(ctx, l.db, `update {_relay} set generation = generation + 1, beat = $1, beat_at = {now}, trouble = '', relay = $2,
		version = $3 where generation = $4 and beat = $5`,
		beat, fmt.Sprintf("%s, process %d", host, os.Getpid()), formatVersion, seen.generation, seen.beat)
	if err != nil {
		return err
	}
	switch now, err := l.state(ctx); {
	case err != nil:
		return err
	case now == seen:
		if _, err := l.policyWarning(ctx, l.db); err != nil {
			return err
		}
		return l.noEffect("update", "_relay")
	case n == 0:
		return errTakenOver
	}
	return nil
}

// only returns the connection for the goroutine that remembers which rows exist. Its session ends if the server crashes, after
// which the database may have fewer rows.
func (l *lease) only() connection {
	if l.session != nil {
		return l.session
	}
	return l.db
}

// lost reports whether an error means that the session is lost: it is not an answer of the server.
func (l *lease) lost(err error) bool {
	var answer interface{ SQLState() string }
	return l.session != nil && !errors.As(err, &answer)
}

// keep updates the heartbeat every second, with the rate of sent rows and the current trouble. It returns errTakenOver, the
// context's cause, or an error if the database did not answer for silenceMax, after which other relays take over.
func (l *lease) keep(ctx, statements context.Context, report func() (sent int64, trouble string)) error {
	const query = `update {_relay} set beat = beat + 1, beat_at = {now}, rate = $1, trouble = $2
		where generation = $3 and beat_at <> {never}` // a late heartbeat must not undo resign
	heard := time.Now()
	before, _ := report()
	for {
		select {
		case <-time.After(beatEvery):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		sent, trouble := report()
		rate := max(0, sent-before) * int64(time.Second) / int64(max(time.Since(heard), beatEvery))
		bounded, cancel := context.WithTimeout(statements, silenceMax)
		err := l.updateAlone(bounded, l.db, query, rate, trouble, l.generation)
		cancel()
		switch {
		case err == nil:
			heard, before = time.Now(), sent
		case errors.Is(err, errTakenOver), errors.Is(err, errRestarted), wrong(err), time.Since(heard) > silenceMax:
			return err
		}
	}
}

// resign notes that this relay is no longer active, so that others need not wait for silenceMax. If it ends with an
// error, that replaces the trouble in the status.
func (l *lease) resign(ctx context.Context, trouble string) {
	last := *l
	last.at.server = 0 // the server may have been restarted
	last.exec(ctx, l.db, `update {_relay} set beat_at = {never}, trouble = coalesce(nullif($1, ''), trouble) where generation = $2`,
		trouble, l.generation)
}

// end closes the database session and thereby releases the lock, so that another relay can take over at once.
func (l *lease) end() {
	if l.session == nil {
		return
	}
	l.session.Raw(func(any) error { return driver.ErrBadConn })
	l.session.Close()
}
