package sqloutbox

import (
	"context"
	"errors"
	"fmt"
)

// errTextNotMoved means that rows have text that the relay does not read, because the table was recreated without its trigger and check.
var errTextNotMoved = errors.New("the outbox lacks the trigger for key_text and value_text")

// checkTextColumns returns errTextNotMoved unless a row without a key or a value may be sent as it is.
func (l *lease) checkTextColumns(ctx context.Context) error {
	if !l.isPostgres() || l.hasView {
		return nil
	}
	unchecked, hasText := false, false
	err := l.queryRow(ctx, l.db, []any{&unchecked}, `select count(*) = 2 and not exists (
			select from pg_constraint where conrelid = {regclass} and conname = 'omnibus_text_or_bytes' and convalidated)
		from pg_attribute where attrelid = {regclass} and attname in ('key_text', 'value_text')`)
	if err != nil || !unchecked {
		return err
	}
	err = l.queryRow(ctx, l.db, []any{&hasText}, `select exists (
		select from {table} where key is null and key_text is not null or value is null and value_text is not null)`)
	if err != nil || !hasText {
		return err
	}
	return fmt.Errorf(`%w: run "alter table %s add constraint omnibus_text_or_bytes check (key_text is null and value_text is null) not valid", `+
		`then omnibus relay init, then "update %[2]s set topic = topic; alter table %[2]s validate constraint omnibus_text_or_bytes"`, errTextNotMoved, l.Table)
}
