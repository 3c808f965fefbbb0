package sqloutbox_test

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// slowNetwork holds back the third Produce request, which the producer considers sent, and delivers it even after the producer
// has closed the connection. The answer to the second request is delayed until the third arrives.
type slowNetwork struct {
	produced  atomic.Int32
	kept      chan struct{} // closed when it has the third request
	deliver   chan struct{} // closed when the request is to be delivered
	delivered chan struct{} // closed when the broker has answered it
	severed   bool          // no connections can be made from the third request on
}

func newSlowNetwork() *slowNetwork {
	return &slowNetwork{kept: make(chan struct{}), deliver: make(chan struct{}), delivered: make(chan struct{})}
}

// config returns settings with which a row that the topic refuses shares its batch with no other row.
func (n *slowNetwork) config() omnibus.Config {
	return omnibus.Config{BatchBytes: 1, BatchBytesMax: 2000, Dial: n.dial}
}

// newNarrowOutbox returns an outbox whose topic refuses rows of 4,000 bytes. Requests behind such a small one leave at once,
// however slow the machine is.
func newNarrowOutbox(t *testing.T) *outbox {
	t.Helper()
	o := newOutbox(t)
	o.create()
	client, err := kgo.NewClient(kgo.SeedBrokers(o.broker.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 2, 1, map[string]*string{"max.message.bytes": new("3000")}, "orders"); err != nil {
		t.Fatal(err)
	}
	return o
}

type slowConn struct {
	net.Conn
	network *slowNetwork
	asked   atomic.Bool // the second request was sent
	left    int         // number of bytes left of the request that is being written
	kept    struct {
		sync.Mutex
		request []byte // the third request, and all later data of its connection
	}
}

func (n *slowNetwork) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if n.severed && n.produced.Load() > 2 {
		return nil, errors.New("severed")
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	return &slowConn{Conn: conn, network: n}, err
}

func (c *slowConn) Write(piece []byte) (int, error) {
	c.kept.Lock()
	defer c.kept.Unlock()
	begins := c.left == 0
	if begins {
		c.left = 4 + int(binary.BigEndian.Uint32(piece))
	}
	c.left -= len(piece)
	if isProduce := begins && binary.BigEndian.Uint16(piece[4:]) == 0; isProduce {
		number := c.network.produced.Add(1)
		if c.asked.Store(number == 2); number == 3 {
			c.kept.request = []byte{}
			close(c.network.kept)
			go c.deliver()
		}
	}
	if c.kept.request == nil {
		return c.Conn.Write(piece)
	}
	c.kept.request = append(c.kept.request, piece...)
	return len(piece), nil
}

func (c *slowConn) deliver() {
	defer close(c.network.delivered)
	defer c.Conn.Close()
	<-c.network.deliver
	c.kept.Lock()
	defer c.kept.Unlock()
	c.Conn.SetDeadline(time.Now().Add(testutil.Timeout))
	if _, err := c.Conn.Write(c.kept.request); err == nil {
		c.Conn.Read(make([]byte, 1<<10))
	}
}

func (c *slowConn) Read(answer []byte) (int, error) {
	n, err := c.Conn.Read(answer)
	if c.asked.Load() {
		<-c.network.kept
	}
	return n, err
}

func (c *slowConn) Close() error {
	c.kept.Lock()
	defer c.kept.Unlock()
	if c.kept.request != nil {
		return c.SetReadDeadline(time.Now())
	}
	return c.Conn.Close()
}

func TestWhatWasUnderWayBehindARefusedRowIsNotWritten(t *testing.T) {
	t.Parallel()
	o := newNarrowOutbox(t)
	network := newSlowNetwork()
	defer o.run(&sqloutbox.Relay{HoldKeys: true, Config: network.config()})()
	o.exec(`insert into omnibus_outbox (topic, key, value, partition) values ('orders', 'other', 'first', 0)`) // after it, several requests may be in flight
	o.awaitEmpty()
	o.exec(`insert into omnibus_outbox (topic, key, value, partition)
		values ('orders', 'held', decode(repeat('00', 4000), 'hex'), 0), ('orders', 'held', 'waits', 0)`)
	o.awaitEmpty()
	o.exec(`insert into omnibus_outbox (topic, key, value, partition) values ('orders', 'other', 'next', 0)`)
	o.awaitEmpty()
	close(network.deliver)
	<-network.delivered
	o.exec(`insert into omnibus_outbox (topic, key, value, partition) values ('orders', 'other', 'last', 0)`)
	o.awaitEmpty()
	for i, r := range o.read("orders", 3) {
		if want := []string{"first", "next", "last"}[i]; string(r.Value) != want {
			t.Errorf("record %d is %q, want %q", i, r.Value, want)
		}
	}
	if refused := o.count("omnibus_outbox_refused"); refused != 2 {
		t.Errorf("%d rows are held, want 2", refused)
	}
}

// The relay ends after it has moved the row, and before it can begin an epoch.
func TestWhatADeadRelaySentBehindARefusedRowIsNotWritten(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hold    bool
		refused int
		want    []string
	}{
		"its key waits":   {true, 2, []string{"first", "next", "last"}},
		"its key goes on": {false, 1, []string{"first", "behind", "next", "last"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := newNarrowOutbox(t)
			network := newSlowNetwork()
			network.severed = true
			end := o.run(&sqloutbox.Relay{HoldKeys: c.hold, Config: network.config()})
			o.exec(`insert into omnibus_outbox (topic, key, value, partition) values ('orders', 'other', 'first', 0)`) // after it, several requests may be in flight
			o.awaitEmpty()
			o.exec(`insert into omnibus_outbox (topic, key, value, partition) values
				('orders', 'held', decode(repeat('00', 4000), 'hex'), 0), ('orders', 'held', 'behind', 0), ('orders', 'other', 'next', 0)`)
			testutil.Eventually(t, "the row is refused", func() bool { return o.count("omnibus_outbox_refused") > 0 })
			end()
			defer o.run(&sqloutbox.Relay{HoldKeys: c.hold, Config: omnibus.Config{BatchBytes: 1}})()
			o.awaitEmpty()
			close(network.deliver)
			<-network.delivered
			o.exec(`insert into omnibus_outbox (topic, key, value, partition) values ('orders', 'other', 'last', 0)`)
			o.awaitEmpty()
			for i, r := range o.read("orders", len(c.want)) {
				if string(r.Value) != c.want[i] {
					t.Errorf("record %d is %q, want %q", i, r.Value, c.want[i])
				}
			}
			if refused := o.count("omnibus_outbox_refused"); refused != c.refused {
				t.Errorf("%d rows are in the table of refused ones, want %d", refused, c.refused)
			}
		})
	}
}

// Rows of a key may have different partitions. The next record in the held row's partition must not be mistaken for that row.
func TestNothingIsLostBehindAHeldRowThatWasUnderWay(t *testing.T) {
	t.Parallel()
	o := newNarrowOutbox(t)
	network := newSlowNetwork()
	config := omnibus.Config{MaxRequestBytes: 4500, Dial: network.dial}
	defer o.run(&sqloutbox.Relay{HoldKeys: true, Config: config})()
	o.exec(`insert into omnibus_outbox (topic, key, value, partition) values ('orders', 'other', 'first', 0)`) // after it, several requests may be in flight
	o.awaitEmpty()
	o.exec(`insert into omnibus_outbox (topic, key, value, partition) values
		('orders', 'held', decode(repeat('00', 4000), 'hex'), 0), ('orders', 'held', decode(repeat('00', 1000), 'hex'), 1)`)
	o.awaitEmpty()
	close(network.deliver)
	<-network.delivered
	o.exec(`insert into omnibus_outbox (topic, key, value, partition) values ('orders', 'other', 'next', 1)`)
	o.awaitEmpty()
	for _, r := range o.read("orders", 3) {
		if string(r.Value) == "next" {
			return
		}
	}
	t.Error("the row behind the held one is lost")
}

// Relays on two copies of a database would otherwise both take the next epoch of the same producer id.
func TestRowsAfterARefusedOneHaveTheProducerIDOfTheirRelay(t *testing.T) {
	t.Parallel()
	o := newNarrowOutbox(t)
	for _, values := range [][]string{{"'first'", "decode(repeat('00', 4000), 'hex')"}, {"'next'"}} {
		end := o.run(&sqloutbox.Relay{})
		for _, value := range values {
			o.exec(`insert into omnibus_outbox (topic, value, partition) values ('orders', ` + value + `, 0)`)
			o.awaitEmpty()
		}
		end()
	}
	if records := o.read("orders", 2); records[0].ProducerID == records[1].ProducerID {
		t.Errorf("both relays sent as producer %d", records[0].ProducerID)
	}
}
