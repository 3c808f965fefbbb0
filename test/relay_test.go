package test

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/sim/restartsim"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

const (
	relayKeys    = 60
	relayWriters = 6
	// relayCrashEvery is the number of relay processes for each crash of the database.
	relayCrashEvery = 8
	// relayPace is the pause of a writer between two transactions, where other sources need the processors too.
	relayPace = 50 * time.Millisecond
)

// relayed is an outbox that `omnibus relay` sends while transactions write to it. Each transaction increments the numbers
// of some accounts and inserts the new numbers as events. So the topic must have the events 1, 2, 3 … of each account.
type relayed struct {
	program string
	brokers []string
	names   []string // the topics
	relayDatabase
	proxy *kafkatest.Proxy // between relay and database

	flags   []string // of the command
	burst   int      // most events of an account in one transaction
	spoils  bool     // some events are too large until they are mended
	lives   int
	keyless bool // a process ignored keys
	writing sync.WaitGroup
	stop    context.CancelFunc
}

// relayDatabase is the database of an outbox, and how an application writes to it.
type relayDatabase struct {
	db        *sql.DB
	url, addr string
	crash     func()
	writers   int
	transact  func(*relayed, *rand.Rand) error
}

func newRelayed(t *testing.T, program string, brokers []string, n int, pace time.Duration, flags ...string) *relayed {
	t.Helper()
	server := pgtest.Start(t)
	d := relayDatabase{server.Open(), server.URL(), "127.0.0.1:" + server.Port(), server.KillAndRestart, relayWriters, (*relayed).transactInPostgres}
	return newRelayedOn(t, d, program, brokers, n, pace, flags...)
}

func newRelayedOn(t *testing.T, d relayDatabase, program string, brokers []string, n int, pace time.Duration, flags ...string) *relayed {
	t.Helper()
	r := &relayed{program: program, brokers: brokers, names: topicsOf("table", n), relayDatabase: d, burst: 2}
	r.proxy = kafkatest.NewProxy(t, d.addr)
	if r.flags, r.spoils = flags, slices.Contains(flags, "--on-refused"); r.spoils {
		r.burst = spoiledBurst
	}
	t.Cleanup(func() { r.db.Close() })
	if out, err := exec.Command(program, "relay", "init", r.url).CombinedOutput(); err != nil {
		t.Fatalf("relay init: %v\n%s", err, out)
	}
	var accounts []string
	for i := range relayKeys {
		accounts = append(accounts, fmt.Sprintf("(%d, 0)", i))
	}
	for _, statement := range []string{
		`create table accounts (id integer primary key, n bigint not null)`,
		`insert into accounts values ` + strings.Join(accounts, ","),
	} {
		if _, err := r.db.Exec(statement); err != nil {
			t.Fatal(err)
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	r.stop = stop
	t.Cleanup(func() { stop(); r.writing.Wait() })
	for i := range r.writers {
		random := rand.New(rand.NewPCG(uint64(n), uint64(i)))
		r.writing.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pace) {
				r.transact(r, random) // fails, without any effect, while the database is not available
			}
		})
	}
	return r
}

// transactInPostgres increments the numbers of some accounts. One in ten transactions is rolled back. Some take long, and some
// begin long before they lock any row, so that they commit after transactions that began later.
func (r *relayed) transactInPostgres(random *rand.Rand) error {
	tx, err := r.db.Begin()
	if err != nil {
		time.Sleep(10 * time.Millisecond)
		return err
	}
	defer tx.Rollback()
	if random.IntN(10) == 0 {
		if _, err := tx.Exec(`select pg_current_xact_id()`); err != nil {
			return err
		}
		time.Sleep(time.Duration(random.IntN(50)) * time.Millisecond)
	}
	accounts := random.Perm(relayKeys)[:1+random.IntN(8)]
	slices.Sort(accounts) // a fixed order prevents deadlocks
	for _, account := range accounts {
		events := make([]omnibus.Record, 1+random.IntN(r.burst))
		n := 0
		if err := tx.QueryRow(`update accounts set n = n + $1 where id = $2 returning n`, len(events), account).Scan(&n); err != nil {
			return err
		}
		n -= len(events)
		for i := range events {
			events[i] = omnibus.Record{
				Topic: r.names[account%len(r.names)], Key: strconv.AppendInt(nil, int64(account), 10), Value: strconv.AppendInt(nil, int64(n+i+1), 10),
			}
			if r.spoils && random.IntN(spoiledEvery) == 0 {
				events[i].Value = append(events[i].Value, bytes.Repeat([]byte{' '}, spoiledBytes)...)
			}
		}
		if err := sqloutbox.Insert(context.Background(), tx, events...); err != nil {
			return err
		}
	}
	switch random.IntN(20) {
	case 0, 1:
		return nil
	case 2:
		time.Sleep(time.Duration(random.IntN(100)) * time.Millisecond)
	case 3:
		if random.IntN(20) == 0 {
			time.Sleep(time.Duration(1000+random.IntN(1000)) * time.Millisecond)
		}
	}
	return tx.Commit()
}

func (r *relayed) topics() []string { return r.names }

// live also crashes the database at times, or loses its answers.
func (r *relayed) live(t *testing.T, life *restartsim.Process, run func(*exec.Cmd)) {
	t.Helper()
	var breaking sync.WaitGroup
	defer breaking.Wait()
	switch r.lives++; r.lives % relayCrashEvery {
	case 0:
		breaking.Go(r.crash)
	case 2, 5:
		after := time.Duration(50+r.lives*37%200) * time.Millisecond
		breaking.Go(func() {
			time.Sleep(after)
			r.proxy.SwallowResponses(true)
			time.Sleep(50 * time.Millisecond)
			r.proxy.SwallowResponses(false)
			r.proxy.CutAll()
		})
	}
	r.relay(t, life.Settings, run)
}

// relay makes a process of the relay, and calls run.
func (r *relayed) relay(t *testing.T, settings map[string]string, run func(*exec.Cmd)) {
	t.Helper()
	r.keyless = r.keyless || settings["partitioner.ignore.keys"] == "true"
	args := []string{"relay", strings.Replace(r.url, r.proxy.Target(), r.proxy.Addr(), 1), "--brokers", strings.Join(r.brokers, ",")}
	cmd, said := exec.CommandContext(t.Context(), r.program, slices.Concat(args, r.flags, setFlags(settings))...), new(tailWriter)
	cmd.Stderr = said
	run(cmd)
	if code := cmd.ProcessState.ExitCode(); code > 0 {
		t.Errorf("%v: exit code %d:\n%s", cmd, code, said)
	}
}

func (r *relayed) finish(t *testing.T) (records int) {
	t.Helper()
	r.stop()
	r.writing.Wait()
	r.relay(t, nil, func(cmd *exec.Cmd) {
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		r.awaitEmpty(t)
		cmd.Process.Kill()
		cmd.Wait()
	})
	return r.judge(t)
}

// awaitEmpty waits until the outbox is empty. It fails the test if the number of rows stops falling.
func (r *relayed) awaitEmpty(t *testing.T) {
	t.Helper()
	for left := math.MaxInt; left > 0; {
		before := left
		testutil.Eventually(t, fmt.Sprintf("the outbox has fewer than %d rows", before), func() bool {
			return r.db.QueryRow(`select count(*) from omnibus_outbox where id > 0`).Scan(&left) == nil && left < before
		})
	}
}

// judge reads the topics with another client. The events of an account must be 1, 2, 3 … in one partition, until the
// account moves to another. If keys were ignored, a mended event may follow later ones.
func (r *relayed) judge(t *testing.T) (total int) {
	t.Helper()
	type accountPartition struct {
		account   string
		partition int32
	}
	last, seen, wrong := make(map[accountPartition]int), make(map[string]map[int]bool), 0
	read := func(record *kgo.Record) {
		n, err := strconv.Atoi(strings.TrimSpace(string(record.Value))) // with compression a topic accepts some spoiled events
		if err != nil {
			t.Fatalf("the topic has %q: %q", record.Key, record.Value)
		}
		at := accountPartition{string(record.Key), record.Partition}
		if seen[at.account] == nil {
			seen[at.account] = make(map[int]bool)
		}
		if seen[at.account][n] || n <= last[at] && !(r.spoils && r.keyless) {
			if wrong++; wrong < 10 {
				t.Errorf("account %s has event %d behind %d in partition %d (twice: %v)", at.account, n, last[at], at.partition, seen[at.account][n])
			}
		}
		seen[at.account][n], last[at] = true, n
		total++
	}
	for _, topic := range r.names {
		kafkatest.EachRecord(t, r.brokers, topic, read)
	}
	rows, err := r.db.Query(`select id, n from accounts`)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	for rows.Next() {
		account, n := "", 0
		if err := rows.Scan(&account, &n); err != nil {
			t.Fatal(err)
		}
		for event := range n {
			if !seen[account][event+1] {
				t.Errorf("account %s lacks event %d of %d", account, event+1, n)
				break
			}
		}
		if len(seen[account]) > n {
			t.Errorf("account %s was counted up to %d, and has %d events", account, n, len(seen[account]))
		}
	}
	if wrong > 0 {
		t.Errorf("%d of %d events are there twice or out of order", wrong, total)
	}
	return total
}

func TestARelayThatFreezesIsReplacedAndDoesNoHarmWhenItWakes(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for relays to be given up")
	}
	t.Parallel()
	freezeRelays(t, 2)
}

// freezeRelays freezes the active relays, one after another, and checks the topics. It returns the longest time until
// records arrived again, and whether a relay that woke became active again. Both depend on the machine's load.
func freezeRelays(t *testing.T, times int) (longest time.Duration, tookBack bool) {
	program := buildCommand(t)
	s := startServe(t, program, "--listen", "127.0.0.1:0", "--data", t.TempDir(), "--no-sync")
	r := newRelayed(t, program, []string{s.addr}, 0, relayPace)
	admin := kadm.NewClient(s.client(t))
	createTopics(t, admin, restartsim.RecordBytesMax, r.topics()...)
	var relays []*exec.Cmd
	for range 2 {
		cmd := exec.Command(program, "relay", r.url, "--brokers", s.addr)
		said := new(bytes.Buffer)
		cmd.Stderr = said
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			cmd.Process.Kill()
			cmd.Wait()
			if t.Failed() {
				t.Logf("process %d said: %s", cmd.Process.Pid, said)
			}
		})
		relays = append(relays, cmd)
	}
	arrive := func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
		defer cancel()
		return awaitGrowth(ctx, admin, r.topics()...)
	}
	working := r.awaitOther(t, "")
	for range times {
		if !arrive() {
			t.Fatalf("process %s works, and nothing arrives", working)
		}
		sendSignal(t, "STOP", working)
		began := time.Now()
		successor := r.awaitOther(t, working)
		if !arrive() {
			t.Fatalf("process %s took over, and nothing arrived", successor)
		}
		longest = max(longest, time.Since(began))
		sendSignal(t, "CONT", working)

		time.Sleep(3 * time.Second) // the relay that woke is a standby by then, unless it has become active again
		working = r.awaitOther(t, "")
		tookBack = tookBack || working != successor
	}

	for _, cmd := range relays {
		cmd.Process.Kill()
	}
	t.Logf("%d records", r.finish(t))
	return longest, tookBack
}

// awaitOther waits until another process than the given one is active, and returns it.
func (r *relayed) awaitOther(t *testing.T, than string) (process string) {
	t.Helper()
	testutil.Eventually(t, "another relay is active", func() bool {
		status, err := sqloutbox.DefaultTable.Status(t.Context(), r.db)
		if err != nil {
			t.Fatal(err)
		}
		_, process, _ = strings.Cut(status.Relay, ", process ")
		return process != "" && process != than
	})
	return process
}

func sendSignal(t *testing.T, name, process string) {
	t.Helper()
	if out, err := exec.Command("kill", "-"+name, process).CombinedOutput(); err != nil {
		t.Fatalf("kill -%s: %v %s", name, err, out)
	}
}

func TestARelaySendsWhatWaitsDuringALongTransaction(t *testing.T) {
	if testing.Short() {
		t.Skip("it relays 40 MB")
	}
	t.Parallel()
	relayBacklog(t, 20_000)
}

// backlog is a relay that has sent a backlog and still runs.
type backlog struct {
	db      *sql.DB
	process string
	first   time.Duration // from the start of the relay until its first record
	longest time.Duration // that 1,000 later rows took
}

// relayBacklog relays waiting rows, and some large ones, during a long transaction.
func relayBacklog(t *testing.T, rows int) backlog {
	const large = 40
	program := buildCommand(t)
	s := startServe(t, program, "--listen", "127.0.0.1:0", "--data", t.TempDir(), "--no-sync")
	server := pgtest.Start(t)
	db := server.Open()
	t.Cleanup(func() { db.Close() })
	if out, err := exec.Command(program, "relay", "init", server.URL()).CombinedOutput(); err != nil {
		t.Fatalf("relay init: %v\n%s", err, out)
	}
	business, err := db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	defer business.Rollback()
	const event = `insert into omnibus_outbox (topic, key, value) select $1, (i % 1000)::text::bytea, decode(repeat('78', $2::integer), 'hex')
		from generate_series(1, $3::integer) i`
	insert := func(tx sqloutbox.Execer, topic string, bytes, rows int) {
		if _, err := tx.ExecContext(t.Context(), event, topic, bytes, rows); err != nil {
			t.Fatal(err)
		}
	}
	insert(business, "first", 100, 1)
	insert(db, "many", 100, rows/2)
	insert(db, "large", 1_000_000, large)
	insert(db, "many", 100, rows/2)

	cmd := exec.Command(program, "relay", server.URL(), "--brokers", s.addr)
	cmd.Stderr = os.Stderr
	began := time.Now()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	admin := kadm.NewClient(s.client(t))
	await := func(topic string, records int) {
		t.Helper()
		testutil.Eventually(t, fmt.Sprintf("%s has %d records", topic, records), func() bool {
			there := 0
			if ends, err := admin.ListEndOffsets(t.Context(), topic); err == nil {
				ends.Each(func(end kadm.ListedOffset) { there += int(max(end.Offset, 0)) })
			}
			return there >= records
		})
	}
	await("many", 1)
	first := time.Since(began)
	t.Logf("the first record came after %v", first)
	await("large", large)
	await("many", rows)
	t.Logf("all came after %v", time.Since(began))
	var longest time.Duration
	for n, end := 1, time.Now().Add(testutil.TransactionTime(t)); n == 1 || time.Now().Before(end); n++ {
		began = time.Now()
		insert(db, "late", 100, 1000)
		await("late", n*1000)
		longest = max(longest, time.Since(began))
	}
	t.Logf("while the transaction lasted, 1,000 more took %v at most", longest)
	if err := business.Commit(); err != nil {
		t.Fatal(err)
	}
	await("first", 1)
	return backlog{db, strconv.Itoa(cmd.Process.Pid), first, longest}
}
