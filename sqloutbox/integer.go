package sqloutbox

import (
	"database/sql"
	"errors"
)

var errNullInteger = errors.New("it is null, want an integer")

// integer is a destination for Scan that avoids the reflection of database/sql, for columns that are read of every row.
type integer[T int32 | int64] struct{ to *T }

// Scan implements sql.Scanner.
func (i integer[T]) Scan(column any) error {
	if n, ok := column.(int64); ok && int64(T(n)) == n {
		*i.to = T(n)
		return nil
	}
	if column == nil {
		return errNullInteger
	}
	var n sql.Null[T]
	err := n.Scan(column)
	*i.to = n.V
	return err
}
