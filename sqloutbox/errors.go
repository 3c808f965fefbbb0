package sqloutbox

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// fatalError is an error that only a change of the database or of the configuration ends. The relay retries after other errors.
type fatalError struct{ error }

func (e fatalError) Unwrap() error { return e.error }

// isFatal reports whether the configuration or the outbox must be changed first.
func isFatal(err error) bool {
	return errors.As(err, new(fatalError)) || errors.As(err, new(*omnibus.ConfigError))
}

// isFatalDBError reports whether the database will return the same error until it is changed: there is no such table or role, or a
// right is missing.
func isFatalDBError(err error) bool {
	if err == nil {
		return false
	}
	text, state := err.Error(), sqlState(err)
	return errors.Is(err, errUnknownDatabase) || errors.Is(err, errNoSerial) ||
		fatalMySQLErrors.MatchString(text) || fatalErrorTexts.MatchString(text) ||
		strings.HasPrefix(state, "28") || strings.HasPrefix(state, "3D") || strings.HasPrefix(state, "42")
}

// fatalMySQLErrors are MySQL's errors for a missing database, table, column or right, a rejected login and an invalid view. Drivers
// have no common interface for the number, so this is the text of go-sql-driver/mysql.
var fatalMySQLErrors = regexp.MustCompile(`\bError (1044|1045|1046|1049|1054|1130|1142|1143|1146|1356|1449|1698|1820|1862|3118|3159|4151)\b`)

var (
	// mysqlPrivilegeErrors are those for a missing right to a database, a table or a column, and for one that a binary log demands.
	mysqlPrivilegeErrors = regexp.MustCompile(`\bError (1044|1142|1143|1227|1419)\b`)
	// mysqlLockErrors are those for a timeout, a deadlock, and a lock that "nowait" did not get.
	mysqlLockErrors = regexp.MustCompile(`\bError (1205|1213|3572)\b`)
)

// isLockError reports whether a statement failed because another transaction has a lock.
func isLockError(err error) bool {
	const notAvailable, deadlock = "55P03", "40P01"
	return err != nil && (mysqlLockErrors.MatchString(err.Error()) || sqlState(err) == notAvailable || sqlState(err) == deadlock)
}

// errOutboxInUse means that a change of the order has given up, because inserts wait while it waits.
var errOutboxInUse = errors.New("another transaction has used the outbox for seconds, so its order was not changed: try again when that has ended")

// fatalErrorTexts are the errors for which SQLite, PgBouncer, lib/pq and pgx return no SQLSTATE.
var fatalErrorTexts = regexp.MustCompile(`no such table|no such database|SSL is not enabled|server refused TLS connection`)

// sqlStateNoColumn is the SQLSTATE for a column that does not exist.
const sqlStateNoColumn = "42703"

// sqlState returns the SQLSTATE of a response from Postgres, which all its drivers have, or "".
func sqlState(err error) string {
	var response interface{ SQLState() string }
	if !errors.As(err, &response) {
		return ""
	}
	return response.SQLState()
}

// errUnsupported means that a setting of the server, or a property of a table, would break the relay's promise.
var errUnsupported = fatalError{errors.New("the relay cannot work with this database")}

// errHidden means that row level security hides all rows of a table from a statement of the relay.
var errHidden = fatalError{errors.New("row level security hides rows")}

// noRowsAffectedError is the error of a statement that succeeded, and left rows unchanged that it should have changed. These are in
// the outbox, or in the relay's table with an ending.
func (t Table) noRowsAffectedError(verb, ending string) error {
	return fatalError{fmt.Errorf("a relay statement changed fewer rows than expected (%s, table %s%s): "+
		"remove the trigger, rule or row level security policy that prevents it", verb, t, ending)}
}

// repeatedIDError means that an id does not identify a row. Only one of its rows would be sent before all are deleted.
func (t Table) repeatedIDError(id int64) error {
	return fatalError{fmt.Errorf("the outbox has several rows with one id (id %d of %s): a view must return one row for each event, "+
		"so insert a row for each topic; give a copied row a new id", id, t)}
}

// cascadeError returns the error for a foreign key by which the deletion of a sent row deletes other rows of the outbox.
func (t Table) cascadeError(name string) error {
	return fmt.Errorf("%w: its foreign key %s would delete unsent rows of %s with the sent ones: drop that constraint", errUnsupported, name, t)
}

// troubleReminder is how long a trouble must have lasted before another cause of it is logged. A restart of the database goes
// through several errors within seconds.
const troubleReminder = time.Minute

// troubleLog logs when the database begins to fail, and when it works again. It belongs to the goroutine of Relay.Run.
type troubleLog struct {
	log           *slog.Logger
	since, logged time.Time // since is zero while the database works
	cause         string    // as it was logged
	err           atomic.Pointer[error]
}

// current returns the error of the last attempt. Any goroutine may call it.
func (t *troubleLog) current() error {
	if err := t.err.Load(); err != nil {
		return *err
	}
	return nil
}

// failed records a failed attempt to use the database.
func (t *troubleLog) failed(err error) {
	t.err.Store(&err)
	switch now := time.Now(); {
	case t.since.IsZero():
		t.since, t.logged, t.cause = now, now, err.Error()
		t.log.Warn("cannot use the database; retrying", "trouble", "database", "event", "began", "error", err)
	case err.Error() != t.cause && now.Sub(t.logged) >= troubleReminder:
		t.logged, t.cause = now, err.Error()
		t.log.Warn("still cannot use the database", "error", err)
	default:
		t.log.Debug("still cannot use the database", "error", err)
	}
}

// worked records a successful attempt.
func (t *troubleLog) worked() {
	t.err.Store(nil)
	if !t.since.IsZero() {
		t.log.Info("the database works again", "trouble", "database", "event", "ended", "lasted", time.Since(t.since).Round(time.Millisecond))
		t.since = time.Time{}
	}
}
