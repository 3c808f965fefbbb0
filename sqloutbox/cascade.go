package sqloutbox

import (
	"context"
	"fmt"
	"regexp"
	"strings"
)

// mysqlCascade matches the name of a foreign key and the table that it refers to.
var mysqlCascade = regexp.MustCompile(`(?m)^ *CONSTRAINT (.+) FOREIGN KEY \(.+\) REFERENCES (.+) \(.+\) ON DELETE CASCADE`)

// checkNoCascade returns errUnsupported if the deletion of a sent row can delete other rows of the outbox.
func (l *lease) checkNoCascade(ctx context.Context, on connection) error {
	reject := func(name string) error {
		return fmt.Errorf("%w: its foreign key %s would delete unsent rows of %s with the sent ones: drop that constraint", errUnsupported, name, l.Table)
	}
	name, definition := "", ""
	switch {
	case l.isPostgres():
		return l.queryInTx(ctx, on, func() error { return reject(name) }, []any{&name},
			`select conname::text from pg_constraint where conrelid = {regclass} and confrelid = conrelid and confdeltype = 'c'`)
	case l.isMySQL(): // MariaDB's information_schema hides foreign keys from an account with rights only to tables
		if err := l.queryRow(ctx, on, []any{&name, &definition}, `show create table {table}`); err != nil {
			return err
		}
		for _, key := range mysqlCascade.FindAllStringSubmatch(definition, -1) {
			if strings.Trim(key[2], "`\"") == name {
				return reject(key[1])
			}
		}
	}
	return nil
}
