package sqloutbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/serde"
)

// Relay sends the committed rows of a table to Kafka, each exactly once. Rows with the same key are sent in order.
type Relay struct {
	// DB is a database of Postgres, MySQL or MariaDB, of which the relay uses a few connections, or an SQLite database.
	DB *sql.DB
	// Table is the outbox. The default is [DefaultTable].
	Table Table
	// Config is the configuration of the producer. Its Journal must be nil. Of its Interceptors only that of package telemetry has an
	// effect: it records a span for each row of a sampled trace. Others belong in [ForTopic], because a row must be sent as it is.
	Config omnibus.Config
	// Again makes the relay send records again from the last saved position if it is not known which of them a partition has.
	// By default, the records of that topic wait, and the log has the reason.
	Again bool
	// HoldKeys makes a rejected row hold back later rows with the same topic and key: they are moved to the table of rejected
	// rows, too. By default they are sent without it.
	HoldKeys bool
	// RelaxedDurability lets the relay work although MySQL or MariaDB does not sync each commit. After a crash of the database,
	// rows may then be sent twice. By default, Run returns an error.
	RelaxedDurability bool
	// Schemas encodes the keys and values of rows, which are JSON then: see registry.NewTopicSchemas. Null stays null. A row that does not
	// fit is rejected. While Schemas fails, the rows that need it wait. By default, rows are sent as they are.
	Schemas serde.Schemas
	// SchemaRefresh is how often Schemas is asked for new versions. It is also asked before a row is rejected. Default 1 minute.
	SchemaRefresh time.Duration

	producer atomic.Pointer[omnibus.Producer]
	working  atomic.Bool
	trouble  atomic.Pointer[troubleLog]
	// generation is that of the last lease. A later one is not higher only if the database has gone back.
	generation atomic.Int64
	// orderWarning outlasts leases, so that it is logged once.
	orderWarning sync.Once
	// waitingMax replaces the constant in tests.
	waitingMax int64
	// polls are the calls of Backlog.
	polls struct {
		sync.Mutex
		history pollHistory
	}
}

const (
	// drainTimeout is how long a relay that ends waits for the outcome of sent records.
	drainTimeout = 2 * time.Second
	// shutdownTimeout is how long it may then still run statements. A database that hangs must not keep it from ending.
	shutdownTimeout = 2 * drainTimeout
	// retryMin and retryMax bound the pause between attempts to reach a database that does not respond.
	retryMin = 100 * time.Millisecond
	retryMax = 5 * time.Second
)

// Run sends rows until ctx ends, and then returns nil. Only one relay of a table is active; others stand by and take over
// within 5 s. While the database or Kafka is not reachable, Run retries. It returns an error only for problems that need a
// change by a person.
func (r *Relay) Run(ctx context.Context) error {
	if r.Config.Journal != nil {
		return errors.New("Relay.Config.Journal must be nil: the outbox is the journal")
	}
	table := cmp.Or(r.Table, DefaultTable)
	if err := table.Validate(); err != nil {
		return err
	}
	log := cmp.Or(r.Config.Logger, slog.Default()).With("outbox", string(table))
	if r.Config.IgnoreKeys {
		log.Warn("the partitioner ignores keys, so the rows of a key do not stay in order")
	}
	trouble := &troubleLog{log: log}
	r.trouble.Store(trouble)
	for failures := 0; ; {
		began := time.Now()
		err := explainPreparedStatementError(r.runLease(ctx, table, log, trouble))
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, errConverted) {
			continue
		}
		wait := time.Duration(0)
		if isFatal(err) || r.producer.Load() == nil && isFatalDBError(err) {
			return err
		}
		if errors.Is(err, errTakenOver) {
			wait = handoverDelay
		} else {
			if time.Since(began) > retryMax {
				failures = 0
			}
			failures++
			wait = retryPause(failures)
			if !errors.Is(err, errTableReplaced) && !errors.Is(err, errUnackedRowChanged) {
				trouble.failed(err)
			}
		}
		if sleep(ctx, wait) != nil {
			return nil
		}
	}
}

// Stats returns the statistics of the producer that sends the rows. JournalRecords is the number of rows that Kafka does not
// have yet. Stats returns the zero value until this relay is active.
func (r *Relay) Stats() omnibus.Stats {
	p := r.producer.Load()
	if p == nil {
		return omnibus.Stats{}
	}
	return p.Stats()
}

// Producer returns the producer that sends the rows. It returns nil while this relay stands by, and another producer after each
// pause. For Prometheus, metrics.NewRelayCollector follows these changes.
func (r *Relay) Producer() *omnibus.Producer {
	if !r.working.Load() {
		return nil
	}
	return r.producer.Load()
}

// DatabaseErr returns why Run could not use the database at its last attempt, or nil if it could.
func (r *Relay) DatabaseErr() error {
	if trouble := r.trouble.Load(); trouble != nil {
		return trouble.current()
	}
	return nil
}

// waitReason returns why rows wait, or "".
func (r *Relay) waitReason(q *queue) string {
	if q == nil {
		return ""
	}
	if err := q.lastErr.Load(); err != nil {
		return (*err).Error()
	}
	switch s := r.Stats(); {
	case s.JournalTrouble != "" && s.JournalRecords > 0: // the rows that it was about may have been updated or deleted
		return s.JournalTrouble
	case s.DataLosses > 0:
		return "Kafka has lost rows after it acknowledged them: the relay's log has the offsets"
	}
	return *q.warning.Load()
}

// withShutdownGrace returns a context for statements, which ends shutdownTimeout after ctx, because the last checkpoints must still be saved.
// Also, some versions of PgBouncer crash if a process ends that has just cancelled a statement.
func withShutdownGrace(ctx context.Context) (statements context.Context, end context.CancelFunc) {
	statements, end = context.WithCancel(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() { time.AfterFunc(shutdownTimeout, end) })
	return statements, end
}

// runLease waits until this relay may become active, and then relays rows until ctx ends, another relay takes over, or an error
// occurs.
func (r *Relay) runLease(ctx context.Context, table Table, log *slog.Logger, trouble *troubleLog) (err error) {
	working, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	statements, end := withShutdownGrace(working)
	defer end()
	l, err := table.acquire(ctx, statements, r.DB, r.RelaxedDurability, func(relay, warning string) {
		trouble.worked()
		log.Info("standing by", "relay", relayName(), "working", relay)
		if warning != "" {
			log.Warn(warning)
		}
	})
	if err != nil {
		return err
	}
	defer l.close()
	l.rowBytesMax = requestBytesMax(r.Config)
	l.orderWarning = &r.orderWarning
	l.holdsKeys = r.HoldKeys
	l.encodes = r.Schemas != nil
	l.waitingMax = cmp.Or(r.waitingMax, waitingMax)
	defer func() {
		stop(nil) // limits the time for resign
		lastErr := ""
		if err != nil && ctx.Err() == nil {
			lastErr = err.Error()
		}
		l.resign(statements, lastErr)
	}()
	if before := r.generation.Swap(l.generation); l.generation <= before {
		log.Warn("the database went back to an earlier state: "+resendWarning, "generation", l.generation, "before", before)
	}
	var opened atomic.Pointer[queue]
	go func() {
		moving := func() bool { return opened.Load() != nil && opened.Load().moving.Load() }
		stop(l.heartbeatLoop(working, statements, func() (int64, string) { return r.Stats().Acked, r.waitReason(opened.Load()) }, moving))
	}()
	q, err := l.openQueue(statements, r.Again, log)
	if err != nil {
		return err
	}
	opened.Store(q)
	q.encoder = newRowEncoder(working, q, r.Schemas, r.SchemaRefresh)
	if r.HoldKeys {
		err = q.enableKeyHolding(r.Config.IgnoreKeys)
	} else {
		err = q.reportHeldKeys()
	}
	if err != nil {
		return err
	}
	p, err := q.openProducer(working, r.Config)
	if err != nil {
		return err
	}
	r.producer.Store(p)
	r.working.Store(true)
	defer r.working.Store(false)
	log.Info("relaying", "relay", relayName(), "generation", l.generation)
	upkeep, endUpkeep := context.WithCancel(working)
	var keeping sync.WaitGroup
	keeping.Go(func() { q.lease.dialect.runUpkeep(upkeep, q) })
	err = q.runPositionAssigner(working, trouble)
	endUpkeep()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
	defer cancel()
	defer time.AfterFunc(shutdownTimeout, end).Stop()
	if errors.Is(err, errTakenOver) {
		cancel()
	}
	p.Shutdown(last) // records without an outcome are left to the next relay
	keeping.Wait()
	if errors.Is(err, errTakenOver) && l.wasConverted(statements) {
		err = errConverted
	}
	if ctx.Err() != nil || isFatal(err) || errors.Is(err, errConverted) {
		log.Info("stopped relaying", "relay", relayName(), "generation", l.generation)
	} else {
		log.Warn("lost the lease", "relay", relayName(), "generation", l.generation, "error", err)
	}
	return err
}

// retryPause returns the pause after a number of consecutive failures.
func retryPause(failures int) time.Duration { return min(retryMin<<min(failures, 10), retryMax) }

// sleep returns the cause of ctx if that ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
