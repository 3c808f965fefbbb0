package sqloutbox

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// replacer returns the replacer of the names and phrases in braces, for a database. savedIdentity is as in lease.
func (t Table) replacer(d dialect, savedIdentity string) *strings.Replacer {
	phrases := append(d.phrases(t), "{noted}", quoteLiteral(savedIdentity))
	phrases = append(phrases, d.identity().phrases(strings.NewReplacer(phrases...), savedIdentity != "")...)
	return strings.NewReplacer(phrases...)
}

func (l *lease) setDialect(d dialect) { l.dialect, l.names = d, l.replacer(d, l.savedIdentity) }

// expandSQL returns a statement in which the names and phrases in braces are replaced.
func (l *lease) expandSQL(statement string) string { return l.names.Replace(statement) }

// idListArgument returns the ids of rows as an argument for {listed}.
func (l *lease) idListArgument(rows []outboxRowRef) string { return l.dialect.formatArray(idsOf(rows)) }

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
	// establish gives the table an identity. It is nil if every table has one.
	establish func(ctx context.Context, l *lease, tx querier) error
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

// errTableReplaced means that the ids with positions may belong to other rows.
var errTableReplaced = errors.New("the outbox was recreated, or its ids restarted")
