package sqloutbox_test

import (
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// MySQL reads a whole value to return its length.
func TestMySQLLargeRows_AreMeasuredOnlyAFewTimes(t *testing.T) {
	t.Parallel()
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		const rows = 80
		o := newMyOutbox(t, product.Start(t, "--general-log", "--log-output=TABLE"))
		o.create()
		for range rows {
			o.exec(`insert into omnibus_outbox (topic, value) values ('orders', repeat('x', 600000))`)
		}
		o.start(&sqloutbox.Relay{})
		o.awaitRows(0)
		var measured float64 // each statement ends with "(id between 1 and 2)"
		o.must(o.db.QueryRow(`select sum(substring_index(argument, ' and ', -1) - substring_index(argument, 'between ', -1) + 1)
			from mysql.general_log where command_type <> 'Prepare' and argument like 'select id, coalesce(length(%'`).Scan(&measured))
		if measured < rows || measured > 10*rows {
			t.Errorf("the relay asked for %v lengths of %d rows", measured, rows)
		}
	})
}
