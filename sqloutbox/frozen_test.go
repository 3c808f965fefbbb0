package sqloutbox_test

import (
	"bytes"
	"context"
	"database/sql"
	"net"
	"sync/atomic"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// freezer dials connections that stop sending before the removal of rows is committed, like those of a process that was
// stopped.
type freezer struct {
	armed          atomic.Bool
	frozen, thawed chan struct{}
}

func newFreezer() *freezer {
	return &freezer{frozen: make(chan struct{}), thawed: make(chan struct{})}
}

func (f *freezer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &freezing{Conn: conn, by: f}, nil
}

type freezing struct {
	net.Conn
	by      *freezer
	removes bool // this transaction removes rows
}

func (c *freezing) Write(request []byte) (int, error) {
	commits := bytes.HasSuffix(request, pgxCommit) || bytes.Contains(request, []byte("commit and")) // Postgres, MySQL
	if commits && c.removes && c.by.armed.CompareAndSwap(true, false) {
		close(c.by.frozen)
	}
	c.removes = !commits && (c.removes || bytes.Contains(request, []byte("delete ")))
	select {
	case <-c.by.frozen:
		<-c.by.thawed
	default:
	}
	return c.Conn.Write(request)
}

// A process may be stopped during a transaction. The database then keeps its locks.
func TestARelayThatFreezesWithinATransactionIsReplaced(t *testing.T) {
	t.Parallel()
	for name, value := range map[string]string{
		"removes rows": `'1'`,
		"refuses one":  `decode(repeat('00', 2000000), 'hex')`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newOutbox(t)
			o.create()
			f := newFreezer()
			healthy := o.db
			o.db = sql.OpenDB(o.server.Connector(f.dial))
			defer o.db.Close()
			o.exec(`insert into omnibus_outbox (topic, value) values ('orders', '0')`)
			config := omnibus.Config{MaxRequestBytes: 4 << 20}
			end := o.run(&sqloutbox.Relay{Config: config})
			defer end()
			defer close(f.thawed)
			o.awaitEmpty()
			f.armed.Store(true)
			o.db = healthy
			o.exec(`insert into omnibus_outbox (topic, value) values ('orders', ` + value + `)`)
			<-f.frozen
			defer o.run(&sqloutbox.Relay{Config: config})()
			o.exec(`insert into omnibus_outbox (topic, value) values ('orders', '2')`)
			o.awaitEmpty()
		})
	}
}
