package sqloutbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Users may replace the view of an outbox. It must return each row of the table once.

// errRepeatedID means that an id does not identify a row. Only one of its rows would be sent before all are deleted.
var errRepeatedID = errors.New("the outbox has several rows with one id")

func (t *outboxTables) repeatedIDError(id int64) error {
	return fmt.Errorf("%w (id %d of %s): a view must return one row for each event, so insert a row for each topic; give a copied row a new id",
		errRepeatedID, id, t.Table)
}

// omittedRowWarning returns a warning if the view lacks the oldest row of its table. A row that it omits soon is the oldest.
func (l *lease) omittedRowWarning(ctx context.Context, on connection) (string, error) {
	if !l.hasView {
		return "", nil
	}
	var id int64
	err := l.queryRow(ctx, on, []any{&id}, `select oldest from (select min(`+l.dialect.serial+`) as oldest from {table} where {table has event}) o
		where oldest is not null and not exists (select 1 from {rows} where id = oldest)`)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("the view omits row %d of %s, so later rows of its key are sent before it: correct the view, or delete the row",
		id, l.Table), nil
}
