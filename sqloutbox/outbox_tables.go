package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// outboxTables are an outbox and the relay's tables for it, in a given database.
type outboxTables struct {
	Table
	dialect       dialect
	savedIdentity string // the identity of the outbox that statements apply to, or "" for any
	names         *strings.Replacer
}

// forDialect returns the tables with the names and phrases of a database.
func (t Table) forDialect(d dialect, savedIdentity string) *outboxTables {
	phrases := append(d.phrases(t), "{noted}", quoteLiteral(savedIdentity))
	phrases = append(phrases, d.identity().phrases(strings.NewReplacer(phrases...), savedIdentity != "")...)
	return &outboxTables{Table: t, dialect: d, savedIdentity: savedIdentity, names: strings.NewReplacer(phrases...)}
}

// expandSQL returns a statement in which the names and phrases in braces are replaced.
func (t *outboxTables) expandSQL(statement string) string { return t.names.Replace(statement) }

// idListArgument returns the ids of rows as an argument for {listed}.
func (t *outboxTables) idListArgument(rows []outboxRowRef) string {
	ids := make([]int64, len(rows))
	for i, r := range rows {
		ids[i] = r.id
	}
	return t.dialect.formatArray(ids)
}

var (
	// errNoEffect means that a statement succeeded, and left rows unchanged that it should have changed.
	errNoEffect = errors.New("a relay statement changed fewer rows than expected")
	// errHidden means that row level security hides all rows of a table from a statement of the relay.
	errHidden = errors.New("row level security hides rows")
)

// noRowsAffectedError returns errNoEffect for the outbox, or the relay's table with an ending.
func (t *outboxTables) noRowsAffectedError(verb, ending string) error {
	return fmt.Errorf("%w (%s, table %s%s): remove the trigger, rule or row level security policy that prevents it",
		errNoEffect, verb, t.Table, ending)
}

// errRepeatedID means that an id does not identify a row. Only one of its rows would be sent before all are deleted.
var errRepeatedID = errors.New("the outbox has several rows with one id")

func (t *outboxTables) repeatedIDError(id int64) error {
	return fmt.Errorf("%w (id %d of %s): a view must return one row for each event, so insert a row for each topic; give a copied row a new id",
		errRepeatedID, id, t.Table)
}

// cascadeError returns the error for a foreign key by which the deletion of a sent row deletes other rows of the outbox.
func (t *outboxTables) cascadeError(name string) error {
	return fmt.Errorf("%w: its foreign key %s would delete unsent rows of %s with the sent ones: drop that constraint", errUnsupported, name, t.Table)
}

// tableIdentity distinguishes an outbox from an earlier table with the same name. Positions refer to ids, and a table that was
// recreated, or truncated with its ids, gives the same ids to other rows. So the relay saves the identity of the table that its
// positions belong to, and each statement that selects rows by their ids checks that the table is still {same}. If it is not,
// the relay starts again: it drops the positions, and all rows in the table get new ones.
type tableIdentity struct {
	// current is an expression for the identity of the current table. same is a condition that it is the saved one.
	current, same string
	// renamedQuery is a query for the saved table's new name, if it was renamed, and whether the outbox's view still shows that
	// table. It may be "".
	renamedQuery string
	// uniqueIDs is a condition that ids are not used again all the time. begin are the statements that give a table its identity.
	uniqueIDs string
	begin     []string
	// repair is called if the identity is still "" after these, and returns it. It is nil if that cannot happen.
	repair func(ctx context.Context, l *lease, tx querier) (string, error)
	// comparable is set if checksums distinguish a row from every later one with its id. Then positions outlast the identity.
	comparable bool
}

// phrases returns the phrases for a table with a saved identity, or for any table. The identity's expressions may use other names.
func (i tableIdentity) phrases(names *strings.Replacer, saved bool) []string {
	same := "true"
	if saved {
		same = names.Replace(i.same)
	}
	comparable := same
	if i.comparable { // otherwise the loss of the identity would hide rows that are still there, and they would be sent again
		comparable = "true"
	}
	return []string{"{identity}", names.Replace(i.current), "{same}", same, "{comparable}", comparable}
}

var (
	// errTableReplaced means that the ids with positions may belong to other rows.
	errTableReplaced = errors.New("the outbox was recreated, or its ids restarted")

	errReusedIDs = errors.New("the outbox reuses the ids of deleted rows: recreate it with `id integer primary key autoincrement`")
	errStaleView = errors.New("the view of the outbox refers to a table that was renamed: drop the view, and recreate it with omnibus relay init")
)
