package sqloutbox_test

import (
	"context"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// Each session that inserts rows reserves several ids, so a later row may have a smaller id.
func TestASequenceWithACacheIsRefusedWithTheStatementThatMendsIt(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	for name, c := range map[string]struct {
		layout  sqloutbox.Layout
		prepare string
		mend    string
	}{
		"of the outbox": {prepare: `alter table omnibus_outbox alter id set cache 50`, mend: "alter sequence omnibus_outbox_id_seq cache 1"},
		"of Debezium's table": {
			layout:  sqloutbox.LayoutDebezium,
			prepare: `alter table omnibus_outbox alter omnibus_id set cache 50`,
			mend:    "alter sequence omnibus_outbox_omnibus_id_seq cache 1",
		},
		"made by hand": {
			layout: sqloutbox.LayoutDebezium,
			prepare: `create sequence numbers cache 20; alter table omnibus_outbox alter omnibus_id drop identity,
				alter omnibus_id set default nextval('numbers')`,
			mend: "alter sequence numbers cache 1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := &outbox{T: t, db: openOther(t, server)}
			if err := sqloutbox.DefaultTable.CreateWith(t.Context(), o.db, sqloutbox.CreateOptions{Layout: c.layout}); err != nil {
				t.Fatal(err)
			}
			o.exec(c.prepare)
			r := &sqloutbox.Relay{DB: o.db, Config: omnibus.Config{Brokers: kafkatest.Start(t, kafkatest.Nodes(1)).Brokers()}}
			ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
			defer cancel()
			if err := r.Run(ctx); err == nil || !strings.Contains(err.Error(), c.mend) {
				t.Errorf("got %v, want an error with %s", err, c.mend)
			}
			o.exec(c.mend)
			defer o.run(r)()
			testutil.Eventually(t, "the relay is active", func() bool { return r.Producer() != nil })
		})
	}
}
