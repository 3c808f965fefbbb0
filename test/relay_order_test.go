package test

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/lib/pq"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

const (
	shopWriters = 16
	shopOrders  = 20
	shopTopic   = "orders"
)

// shop is a database whose writers contend for a few orders. Each transaction sets a state that no other one has, and inserts it as
// an event. A trigger adds the state to a history while the order is locked, so the history has the order of commits.
type shop struct {
	*testing.T
	program string
	kafka   *kafkatest.Kafka
	admin   *kadm.Client
	db      *sql.DB
	url     string            // for relays
	mysql   *mysqltest.Server // nil in Postgres
	states  atomic.Int64      // that writers in Go have used
}

// shopMaker creates the tables of a shop.
type shopMaker func(t *testing.T, db *sql.DB, url string, historyStatements ...string) *shop

// newShops returns a function that creates the tables of a shop and an empty topic. The shops of a test share a broker, one after the other.
func newShops(t *testing.T) shopMaker {
	if testing.Short() {
		t.Skip("it needs Kafka and a database")
	}
	kafka, program := kafkatest.StartKafka(t, 1), buildCommand(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.Brokers()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	kafka.CreateTopic(shopTopic, 3, nil)

	return func(t *testing.T, db *sql.DB, url string, historyStatements ...string) *shop {
		s := &shop{T: t, program: program, kafka: kafka, admin: kadm.NewClient(client), db: db, url: url}
		t.Cleanup(func() { db.Close() })
		s.exec(`create table orders (id bigint primary key, state text)`, `create table history (n serial, id bigint, state text)`)
		for id := range shopOrders {
			s.exec(fmt.Sprintf(`insert into orders (id) values (%d)`, id))
		}
		s.exec(historyStatements...)
		return s
	}
}

// postgresHistory fills the history, and creates the application's role.
const postgresHistory = `
	create function remember() returns trigger language plpgsql security definer as $$ begin
		insert into history (id, state) values (new.id, new.state);
		return null;
	end $$;
	create trigger remember after update on orders for each row execute function remember();
	create role app login;
	grant select, update on orders to app`

const mysqlHistory = `create trigger remember after update on orders for each row insert into history (id, state) values (new.id, new.state)`

// inEachShop runs a subtest with a shop in Postgres, and in each installation of MySQL. They share the topic, so they run in turns.
func inEachShop(t *testing.T, newShop shopMaker, test func(*shop)) {
	t.Run("Postgres", func(t *testing.T) {
		server := startShopServer(t)
		db := server.Open()
		db.SetMaxIdleConns(shopWriters)
		test(newShop(t, db, server.URL(), postgresHistory))
	})

	products, err := mysqltest.Installed()
	if err != nil {
		t.Fatal(err)
	}
	for _, product := range products {
		t.Run(product.Name, func(t *testing.T) {
			server := product.Start(t, "--character-set-server=utf8mb4")
			name, db := server.NewDatabase(t)
			db.SetMaxIdleConns(shopWriters)
			s := newShop(t, db, server.URL(name), mysqlHistory)
			s.mysql = server
			test(s)
		})
	}
}

func startShopServer(t *testing.T) *pgtest.Server { return pgtest.Start(t, "fsync=off") }

func asApplication(url string) string { return strings.Replace(url, "test@", "app@", 1) }

func (s *shop) exec(statements ...string) {
	s.Helper()
	for _, statement := range statements {
		if _, err := s.db.Exec(statement); err != nil {
			s.Fatalf("%s: %v", statement, err)
		}
	}
}

func (s *shop) count(query string) (n int) {
	s.Helper()
	if err := s.db.QueryRow(query).Scan(&n); err != nil {
		s.Fatal(err)
	}
	return n
}

func (s *shop) commits() int { return s.count(`select coalesce(max(n), 0) from history`) }
func (s *shop) waiting() int {
	status, err := sqloutbox.DefaultTable.Status(s.Context(), s.db)
	if err != nil {
		s.Fatal(err)
	}
	return int(status.Rows)
}

func (s *shop) init(program string, flags ...string) {
	s.Helper()
	if out, err := exec.Command(program, append([]string{"relay", "init", s.url}, flags...)...).CombinedOutput(); err != nil {
		s.Fatalf("relay init: %v\n%s", err, out)
	}
}

// grantAsDocumented executes the grants for the application that pages of the manual have.
func (s *shop) grantAsDocumented(pages ...string) {
	for _, page := range pages {
		blocks := documentNamed(s.T, page).blocks
		i := slices.IndexFunc(blocks, func(b block) bool { return b.lang == "sql" && strings.HasPrefix(b.body, "grant ") })
		if i < 0 {
			s.Fatalf("%s has no grant", page)
		}
		s.exec(blocks[i].body)
	}
}

// startRelay starts a relay, and returns the function that kills it.
func (s *shop) startRelay(program string) (kill func()) {
	cmd := exec.CommandContext(s.Context(), program, "relay", s.url, "--brokers", strings.Join(s.kafka.Brokers(), ","))
	said := new(tailWriter)
	cmd.Stderr = said
	if err := cmd.Start(); err != nil {
		s.Fatal(err)
	}
	kill = sync.OnceFunc(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if s.Failed() || cmd.ProcessState.ExitCode() > 0 {
			s.Errorf("a relay ended with %v:\n%s", cmd.ProcessState, said)
		}
	})
	s.Cleanup(kill)
	return kill
}

func (s *shop) awaitRecords() {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), testutil.Timeout)
	defer cancel()
	if !awaitGrowth(ctx, s.admin, shopTopic) {
		s.Fatal("no records arrive")
	}
}

// awaitCommits waits for a number of commits. It fails the test if the writers stop.
func (s *shop) awaitCommits(want int) {
	s.Helper()
	for before := s.commits(); before < want; before = s.commits() {
		testutil.Eventually(s, "more transactions commit", func() bool { return s.commits() >= min(before+100, want) })
	}
}

// killRelays runs relays one after the other, and kills each while it sends.
func (s *shop) killRelays() {
	s.Helper()
	commits := numberFromEnvironment(s.T, "OMNIBUS_TEST_COMMITS", 1000)
	kills := numberFromEnvironment(s.T, "OMNIBUS_TEST_KILLS", 2)
	for i := range kills {
		kill := s.startRelay(s.program)
		s.awaitRecords()
		s.awaitCommits(commits * (i + 1) / kills)
		kill()
	}
	s.Logf("%d kills", kills)
}

func numberFromEnvironment(t *testing.T, name string, byDefault int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(byDefault)))
	if err != nil {
		t.Fatal(name, ": ", err)
	}
	return n
}

// awaitSent waits until the outbox is empty. It fails the test if the number of rows stops falling.
func (s *shop) awaitSent() {
	s.Helper()
	for left := s.waiting(); left > 0; left = s.waiting() {
		testutil.Eventually(s, "the outbox has fewer rows", func() bool { return s.waiting() < left })
	}
}

// wrongOrders sends the remaining rows, and empties the topic. It returns for how many orders the events differed from the history.
func (s *shop) wrongOrders() (wrong int) {
	s.Helper()
	kill := s.startRelay(s.program)
	s.awaitSent()
	kill()

	sent, committed := s.takeEvents(), s.history()
	for id, states := range committed {
		if !slices.Equal(sent[id], states) {
			wrong++
		}
		if !slices.Equal(slices.Sorted(slices.Values(sent[id])), slices.Sorted(slices.Values(states))) {
			s.Errorf("order %s has %d events for %d commits, or other ones", id, len(sent[id]), len(states))
		}
	}
	s.Logf("%d commits; %d of %d orders have wrong events", s.count(`select count(*) from history`), wrong, len(committed))
	return wrong
}

func (s *shop) wantOrderOfCommits() {
	s.Helper()
	if s.wrongOrders() > 0 {
		s.Error("events are not in the order of their commits")
	}
}

// takeEvents returns the states in the topic by order, and deletes the records.
func (s *shop) takeEvents() map[string][]string {
	states := make(map[string][]string)
	s.takeRecords(func(r *kgo.Record) {
		var event struct{ State string }
		if err := json.Unmarshal(r.Value, &event); err != nil {
			s.Fatalf("%s: %v", r.Value, err)
		}
		states[string(r.Key)] = append(states[string(r.Key)], event.State)
	})
	return states
}

// takeRecords reads the topic, and deletes its records.
func (s *shop) takeRecords(each func(*kgo.Record)) {
	kafkatest.EachRecord(s, s.kafka.Brokers(), shopTopic, each)

	ends, err := s.admin.ListEndOffsets(s.Context(), shopTopic)
	if err == nil {
		_, err = s.admin.DeleteRecords(s.Context(), ends.Offsets())
	}
	if err != nil {
		s.Fatal(err)
	}
}

func (s *shop) history() map[string][]string {
	rows, err := s.db.Query(`select id, state from history order by n`)
	if err != nil {
		s.Fatal(err)
	}
	defer rows.Close()

	states := make(map[string][]string)
	for rows.Next() {
		var id, state string
		if err := rows.Scan(&id, &state); err != nil {
			s.Fatal(err)
		}
		states[id] = append(states[id], state)
	}
	if err := rows.Err(); err != nil {
		s.Fatal(err)
	}
	return states
}

// shopLayout is a layout of the outbox.
type shopLayout struct {
	flags  []string
	insert string // takes the key and the value
}

var (
	shopRecords  = shopLayout{insert: `insert into omnibus_outbox (topic, key_text, value_text) values ('orders', $1, $2)`}
	shopDebezium = shopLayout{
		flags:  []string{"--layout", "debezium", "--topic-pattern", shopTopic},
		insert: `insert into omnibus_outbox (aggregatetype, type, aggregateid, payload) values ('order', 'Changed', $1, $2)`,
	}
	shopLayouts = map[string]shopLayout{"records": shopRecords, "Debezium": shopDebezium}
)

// translate returns a statement of Postgres for the shop's database. Its parameters must be in order.
func (s *shop) translate(statement string) string {
	if s.mysql == nil {
		return statement
	}
	return strings.NewReplacer("$1", "?", "$2", "?", "key_text", "`key`", "value_text", "value").Replace(statement)
}

// shopWriting is how writers in Go use the database.
type shopWriting struct {
	shopLayout
	isolation   sql.IsolationLevel
	updateFirst bool
}

// open connects to the shop's database at an address.
func (s *shop) open(url string) *sql.DB {
	if s.mysql != nil {
		return mysqltest.Open(s.mysql.Config(path.Base(url)))
	}
	db, err := sql.Open("postgres", url)
	if err != nil {
		s.Fatal(err)
	}
	return db
}

// write starts the writers, and returns the function that stops them.
func (s *shop) write(url string, w shopWriting) (stop func()) {
	db := s.open(url)
	db.SetMaxIdleConns(shopWriters)
	ctx, cancel := context.WithCancel(s.Context())
	var writing sync.WaitGroup
	stop = func() {
		cancel()
		writing.Wait()
		db.Close()
	}
	s.Cleanup(stop)

	for writer := range shopWriters {
		random := rand.New(rand.NewPCG(1, uint64(writer)))
		writing.Go(func() {
			for ctx.Err() == nil {
				err := s.setState(db, w, random.IntN(shopOrders))
				failure, ok := errors.AsType[*pq.Error](err)
				conflicted := ok && failure.Code == "40001" && w.isolation == sql.LevelSerializable
				if err != nil && !conflicted {
					s.Error(err)
					return
				}
			}
		})
	}
	return stop
}

// setState gives an order a new state, and inserts its event.
func (s *shop) setState(db *sql.DB, w shopWriting, id int) error {
	tx, err := db.BeginTx(context.Background(), &sql.TxOptions{Isolation: w.isolation})
	if err != nil {
		return err
	}
	defer tx.Rollback()

	state := strconv.FormatInt(s.states.Add(1), 10)
	statements := []struct {
		text string
		args []any
	}{
		{w.insert, []any{strconv.Itoa(id), fmt.Sprintf(`{"state": %q}`, state)}},
		{`update orders set state = $1 where id = $2`, []any{state, id}},
	}
	if w.updateFirst {
		slices.Reverse(statements)
	}
	for _, statement := range statements {
		if _, err := tx.Exec(s.translate(statement.text), statement.args...); err != nil {
			return err
		}
	}
	return tx.Commit()
}

func TestRelay_SendsInTheOrderOfCommits(t *testing.T) {
	t.Parallel()
	newShop := newShops(t)
	for _, c := range []struct {
		name string
		shopWriting
		pooled bool
	}{
		{name: "records", shopWriting: shopWriting{shopLayout: shopRecords}},
		{name: "Debezium", shopWriting: shopWriting{shopLayout: shopDebezium}},
		{name: "PgBouncer", shopWriting: shopWriting{shopLayout: shopRecords}, pooled: true},
		{name: "serializable", shopWriting: shopWriting{shopLayout: shopRecords, isolation: sql.LevelSerializable}},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := startShopServer(t)
			url := server.URL()
			if c.pooled {
				url = server.StartPooler("transaction", 8).URL()
			}
			s := newShop(t, server.Open(), url, postgresHistory)
			s.init(s.program, c.flags...)
			s.exec(`grant insert on omnibus_outbox to app`)

			stop := s.write(asApplication(url), c.shopWriting)
			s.killRelays()
			stop()
			s.wantOrderOfCommits()
		})
	}

	t.Run("not with --order insert", func(t *testing.T) {
		server := startShopServer(t)
		s := newShop(t, server.Open(), server.URL(), postgresHistory)
		s.init(s.program, "--order", "insert")

		stop := s.write(server.URL(), shopWriting{shopLayout: shopRecords})
		s.awaitCommits(2000)
		stop()
		if s.wrongOrders() == 0 {
			t.Error("the writers do not contend, so the other cases prove nothing")
		}
	})
}

// The writers lock their order first, as they must until the conversion. OMNIBUS_TEST_EARLIER may name an earlier command, which then
// creates the table and is the relay during the conversion.
func TestRelay_GoesOnWhileItsTableIsConverted(t *testing.T) {
	t.Parallel()
	newShop := newShops(t)
	for name, layout := range shopLayouts {
		t.Run(name, func(t *testing.T) {
			inEachShop(t, newShop, func(s *shop) { s.convertUnderLoad(layout) })
		})
	}
}

func (s *shop) convertUnderLoad(layout shopLayout) {
	earlier := os.Getenv("OMNIBUS_TEST_EARLIER")
	if earlier != "" {
		s.init(earlier, layout.flags...)
	} else {
		earlier = s.program
		s.init(earlier, slices.Concat(layout.flags, []string{"--order", "insert"})...)
	}

	stop := s.write(s.url, shopWriting{shopLayout: layout, updateFirst: true})
	s.awaitCommits(3000)
	kill := s.startRelay(earlier)
	s.awaitRecords()
	s.Logf("%d rows wait", s.waiting())
	s.init(s.program, "--order", "commit")
	s.awaitCommits(s.commits() + 1000)
	kill()
	stop()

	stop = s.write(s.url, shopWriting{shopLayout: layout})
	s.killRelays()
	s.awaitCommits(s.commits() + 1000)
	stop()
	s.wantOrderOfCommits()
}
