package sqloutbox_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

const (
	orderV1 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":"string","default":""}]}`
	orderV2 = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"state","type":"string","default":"new"}]}`
)

// governed is an outbox whose topic orders has schemas.
type governed struct {
	*outbox
	url     string // of the registry
	client  *registry.Client
	network *kafkatest.Proxy // between relays and the registry
}

func newGoverned(t *testing.T) *governed {
	t.Parallel()
	server, err := embedded.Open(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })

	g := &governed{outbox: newOutboxOn(t, pgtest.Start(t)), network: kafkatest.NewProxy(t, strings.TrimPrefix(server.URL(), "http://"))}
	g.url = server.URL()
	g.client = g.newClient(g.url)
	g.createOrders()
	g.register("orders-key", `"string"`)
	g.register("orders-value", orderV1)
	return g
}

// createOrders creates the topic with one partition, so that it keeps the order of all rows.
func (g *governed) createOrders() {
	client, err := kgo.NewClient(kgo.SeedBrokers(g.broker.Addr()))
	if err != nil {
		g.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(g.Context(), 1, 1, nil, "orders"); err != nil {
		g.Fatal(err)
	}
}

func (g *governed) newClient(url string) *registry.Client {
	client, err := registry.New(registry.Config{URLs: []string{url}, Timeout: testutil.Timeout})
	if err != nil {
		g.Fatal(err)
	}
	return client
}

func (g *governed) register(subject, text string) {
	if _, err := g.newClient(g.url).Register(g.Context(), subject, &registry.Schema{Text: text}); err != nil {
		g.Fatal(err)
	}
}

// deleteForGood deletes a subject, so that nobody can read records with its ids.
func (g *governed) deleteForGood(subject string) {
	for _, query := range []string{"", "?permanent=true"} {
		request, err := http.NewRequestWithContext(g.Context(), http.MethodDelete, g.url+"/subjects/"+subject+query, nil)
		if err != nil {
			g.Fatal(err)
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			g.Fatal(err)
		}
		response.Body.Close()
	}
}

// newRelay returns a relay that knows no schema yet.
func (g *governed) newRelay() *sqloutbox.Relay {
	rules := []registry.TopicRule{{Topics: "ord*"}, {Topics: "orders", IsKey: true}}
	return &sqloutbox.Relay{Schemas: registry.NewTopicSchemas(g.newClient("http://"+g.network.Addr()), rules...)}
}

// write inserts rows with one key. The value "" is null.
func (g *governed) write(topic, key string, values ...string) {
	g.Helper()
	var rows []omnibus.Record
	for _, value := range values {
		row := omnibus.Record{Topic: topic, Key: []byte(key)}
		if value != "" {
			row.Value = []byte(value)
		}
		rows = append(rows, row)
	}
	if err := sqloutbox.Insert(g.Context(), g.db, rows...); err != nil {
		g.Fatal(err)
	}
}

// wantOrders compares the values of the topic.
func (g *governed) wantOrders(want ...string) {
	g.Helper()
	g.awaitEmpty()
	var got []string
	kafkatest.EachRecord(g, []string{g.broker.Addr()}, "orders", func(r *kgo.Record) {
		value, err := g.client.Decode(serde.Meta{}, r.Value)
		if err != nil {
			value = fmt.Appendf(nil, "as it is: %s", r.Value)
		}
		got = append(got, string(value))
	})
	if !slices.Equal(got, want) {
		g.Errorf("the topic has %q, want %q", got, want)
	}
}

func (g *governed) format() (version int) {
	if err := g.db.QueryRow(`select version from omnibus_outbox_relay`).Scan(&version); err != nil {
		g.Fatal(err)
	}
	return version
}

func TestRowsAreEncodedWithTheVersionThatTheyFit(t *testing.T) {
	g := newGoverned(t)
	g.create()
	g.write("orders", "17", `{"id":1,"note":"a"}`, `{"id":"x"}`, `{"id":1,"\u0000":1}`, "")
	g.write("plain", "17", "text")
	end := g.run(g.newRelay())
	g.awaitEmpty()

	g.register("orders-value", orderV2)
	g.write("orders", "17", `{"id":2,"state":"paid"}`, `{"id":3}`)
	g.awaitEmpty()
	end()

	defer g.run(g.newRelay())()
	g.write("orders", "17", `{"id":4,"note":"b"}`)
	g.wantOrders(`{"id":1,"note":"a"}`, "as it is: ", `{"id":2,"state":"paid"}`, `{"id":3,"state":"new"}`, `{"id":4,"note":"b"}`)
	if key := g.read("orders", 5)[0].Key; string(key) != "\x00\x00\x00\x00\x01\x0417" {
		t.Errorf("the key is %q", key)
	}
	if r := g.read("plain", 1)[0]; string(r.Key) != "17" || string(r.Value) != "text" {
		t.Errorf("a topic without schemas has %q: %q", r.Key, r.Value)
	}

	const asWritten = `omnibus_outbox_refused where value = '{"id":"x"}' and key = '17' and error like 'its value: %at id: want long%'`
	if g.count("omnibus_outbox_refused") != 2 || g.count(asWritten) != 1 || g.format() != 4 {
		t.Errorf("%d rows were rejected, and the format is %d", g.count("omnibus_outbox_refused"), g.format())
	}
}

func TestARowThatDoesNotFitHoldsBackItsKey(t *testing.T) {
	g := newGoverned(t)
	g.create()
	g.write("orders", "17", `{"id":"x"}`, `{"id":2}`)
	g.write("orders", "18", `{"id":3}`)
	relay := g.newRelay()
	relay.HoldKeys = true
	defer g.run(relay)()

	g.wantOrders(`{"id":3,"note":""}`)
	if held := g.count("omnibus_outbox_refused where error like 'it waits behind row%'"); held != 1 {
		t.Errorf("%d rows wait behind the rejected one, want 1", held)
	}
}

// A relay ends while the registry is down, after it has given positions to rows. They must not count as rows of a relay without schemas.
func TestOnlyRowsThatNeedTheRegistryWaitForIt(t *testing.T) {
	g := newGoverned(t)
	g.create()
	g.network.Refuse(true)
	g.write("orders", "17", `{"id":1}`, `{"id":2}`)
	g.write("plain", "17", "text")

	relay := new(sqloutbox.Relay)
	impatient, err := registry.New(registry.Config{URLs: []string{"http://" + g.network.Addr()}, Timeout: 1})
	if err != nil {
		t.Fatal(err)
	}
	relay.Schemas = registry.NewTopicSchemas(impatient, registry.TopicRule{Topics: "orders"})
	end := g.run(relay)
	g.read("plain", 1)
	testutil.Eventually(t, "the relay says why the rows wait", func() bool {
		return strings.Contains(relay.Stats().JournalTrouble, "the registry is unavailable")
	})
	end()
	g.forgetCleanEnd()

	defer g.run(g.newRelay())()
	g.write("plain", "17", "more")
	g.read("plain", 2)
	g.network.Refuse(false)
	g.wantOrders(`{"id":1,"note":""}`, `{"id":2,"note":""}`)
}

// forgetCleanEnd leaves the tables as a killed relay does, which may have sent every row with a position.
func (g *governed) forgetCleanEnd() {
	if _, err := g.db.Exec(`update omnibus_outbox_relay set marks = (marks::jsonb - 'closed' - 'unsent')::text`); err != nil {
		g.Fatal(err)
	}
}

// Kafka has rows of which the first relay knows nothing. Its successor must make the same bytes of them, whatever it is told for new rows.
func TestASuccessorRecognizesRowsThatWereSentWithOtherSchemas(t *testing.T) {
	plain := func(*governed) *sqloutbox.Relay { return new(sqloutbox.Relay) }
	for name, c := range map[string]struct {
		first, second func(*governed) *sqloutbox.Relay
		want          []string
	}{
		"a new version": {(*governed).newRelay, (*governed).newRelay, []string{`{"id":1,"note":""}`, `{"id":2,"note":""}`, `{"id":3,"state":"new"}`}},
		"new flags":     {plain, (*governed).newRelay, []string{`as it is: {"id":1}`, `as it is: {"id":2}`, `{"id":3,"state":"new"}`}},
		"no more flags": {(*governed).newRelay, func(g *governed) *sqloutbox.Relay {
			return &sqloutbox.Relay{Schemas: registry.NewTopicSchemas(g.client)}
		}, []string{`{"id":1,"note":""}`, `{"id":2,"note":""}`, `as it is: {"id":3}`}},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGoverned(t)
			g.create()
			g.sendUnacknowledged(c.first(g))
			g.register("orders-value", orderV2)

			defer g.run(c.second(g))()
			g.write("orders", "17", `{"id":3}`)
			g.wantOrders(c.want...)
		})
	}
}

func TestRowsThatMayHaveASchemaWaitAtARelayWithout(t *testing.T) {
	g := newGoverned(t)
	g.create()
	g.sendUnacknowledged(g.newRelay())

	relay := new(sqloutbox.Relay)
	end := g.run(relay)
	testutil.Eventually(t, "the relay says why the rows wait", func() bool { return strings.Contains(relay.Stats().JournalTrouble, "--registry") })
	end()

	defer g.run(g.newRelay())()
	g.wantOrders(`{"id":1,"note":""}`, `{"id":2,"note":""}`)
}

// A relay that has sent nothing to a topic leaves no mark on its rows, however it ends.
func TestRowsThatNoRelayCouldSendGetTheSchemasOfTheNextOne(t *testing.T) {
	withOtherFlags := func(g *governed) serde.Schemas { return registry.NewTopicSchemas(g.client) }
	for name, schemas := range map[string]func(*governed) serde.Schemas{
		"no flags":    func(*governed) serde.Schemas { return nil },
		"other flags": withOtherFlags,
	} {
		t.Run(name, func(t *testing.T) {
			g := newGoverned(t)
			g.create()
			g.write("orders", "17", `{"id":1}`)

			first := &sqloutbox.Relay{Schemas: schemas(g)}
			first.Config.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
			end := g.run(first)
			testutil.Eventually(t, "the row has a position", func() bool { return g.count("omnibus_outbox_order") > 0 })
			end()
			g.forgetCleanEnd()

			defer g.run(g.newRelay())()
			g.wantOrders(`{"id":1,"note":""}`)
		})
	}
}

// countedSchemas counts the choices for values.
type countedSchemas struct {
	serde.Schemas
	begun atomic.Int64
}

func (s *countedSchemas) Choose(m serde.Meta, previous string) (string, error) {
	if !m.IsKey {
		s.begun.Add(1)
	}
	return s.Schemas.Choose(m, previous)
}

// awaitLookup returns when a lookup that began after the call has ended.
func (s *countedSchemas) awaitLookup(t *testing.T) {
	before := s.begun.Load()
	testutil.Eventually(t, "the relay asks the registry", func() bool { return s.begun.Load() >= before+2 })
}

func TestTheFirstRowAfterAPauseGetsNoSchemaThatWasDeleted(t *testing.T) {
	g := newGoverned(t)
	g.create()
	relay := g.newRelay()
	schemas := &countedSchemas{Schemas: relay.Schemas}
	relay.Schemas = schemas
	relay.SchemaRefresh = 10 * time.Millisecond
	defer g.run(relay)()
	g.write("orders", "17", "")
	g.awaitEmpty()

	g.deleteForGood("orders-value")
	schemas.awaitLookup(t)
	g.write("orders", "17", `{"id":1}`)
	testutil.Eventually(t, "the row waits", func() bool { return strings.Contains(relay.Stats().JournalTrouble, "not found") })

	g.register("orders-value", orderV2)
	g.wantOrders("as it is: ", `{"id":1,"state":"new"}`)
}

// The sample is from a relay that was killed with two rows under way.
func TestTheRowsOfFormat4KeepTheirSchemas(t *testing.T) {
	g := newGoverned(t)
	sample, err := os.ReadFile("testdata/format-4.sql")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := g.db.Exec(string(sample)); err != nil {
		t.Fatal(err)
	}
	g.register("orders-value", orderV2)
	g.write("orders", "17", `{"id":5}`)

	relay := g.newRelay()
	relay.Again = true // it sends to another cluster
	defer g.run(relay)()
	g.wantOrders(`{"id":3,"note":""}`, `{"id":4,"note":""}`, `{"id":5,"state":"new"}`)
}

// sendUnacknowledged has a relay send two orders. It ends without the acknowledgement of the second.
func (g *governed) sendUnacknowledged(r *sqloutbox.Relay) {
	var link responseCutter
	r.Config.Dial = link.dial
	defer g.run(r)()
	g.write("orders", "17", `{"id":1}`)
	g.awaitEmpty()

	link.cut.Store(true)
	g.write("orders", "17", `{"id":2}`)
	g.read("orders", 2)
}

// responseCutter makes connections that lose all responses once cut is set.
type responseCutter struct{ cut atomic.Bool }

type cutConn struct {
	net.Conn
	cut *atomic.Bool
}

func (c *responseCutter) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return cutConn{conn, &c.cut}, nil
}

func (c cutConn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.cut.Load() {
			return n, err
		}
	}
}
