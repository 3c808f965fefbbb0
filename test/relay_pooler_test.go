package test

import (
	"context"
	"database/sql"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

const (
	pooledEvery = 50 * time.Millisecond
	pooledKeys  = 10
)

// pooled is a database behind PgBouncer, with two outboxes and the accounts of an application.
type pooled struct {
	*testing.T
	db     *sql.DB // a direct connection
	pooler *pgtest.Pooler
	broker string
	relays map[string]*exec.Cmd // by backend process
}

var pooledOutboxes = [...]sqloutbox.Table{"orders", "payments"}

// TestRelaysShareAPoolerWithAnApplication runs two relays for each outbox. The application's statements change nothing,
// unless they get the arguments of another client.
func TestRelaysShareAPoolerWithAnApplication(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for killed relays to be given up")
	}
	t.Parallel()
	for mode, connections := range poolerModes() {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			sharePooler(t, mode, connections, 3*time.Second)
		})
	}
}

// poolerModes returns the number of connections to the database for each mode of PgBouncer.
func poolerModes() map[string]int { return map[string]int{"transaction": 4, "session": 40} }

// sharePooler runs relays and application for a time, then kills the active relays, and checks the topics. It returns
// the most generations of an outbox before the kills, and how long the replacement took. Both depend on the machine's load.
func sharePooler(t *testing.T, mode string, connections int, lasts time.Duration) (generations int, replacedIn time.Duration) {
	program := buildCommand(t)
	s := startServe(t, program, "--listen", "127.0.0.1:0", "--data", t.TempDir(), "--no-sync")
	server := pgtest.Start(t)
	p := &pooled{T: t, db: server.Open(), pooler: server.StartPooler(mode, connections), broker: s.addr, relays: make(map[string]*exec.Cmd)}
	defer p.db.Close()
	p.exec(`create table accounts (id bigint primary key, balance bigint not null)`,
		`insert into accounts select i, 0 from generate_series(1, 20000) i`)
	for _, outbox := range pooledOutboxes {
		if err := outbox.CreateWith(t.Context(), p.db, sqloutbox.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			p.start(program, outbox)
		}
	}
	sent := p.insertBesideApplication(lasts)
	for _, outbox := range pooledOutboxes {
		p.awaitEmpty(outbox)
		generations = max(generations, p.number(`select generation from `+string(outbox)+`_relay`))
	}
	if n := p.number(`select count(*) from accounts where balance <> 0`); n != 0 {
		t.Errorf("%d accounts have changed", n)
	}
	replacedIn = p.replaceKilled(sent)
	for _, outbox := range pooledOutboxes {
		p.judge(outbox, sent+1)
	}
	return generations, replacedIn
}

func (p *pooled) exec(statements ...string) {
	p.Helper()
	for _, statement := range statements {
		if _, err := p.db.Exec(statement); err != nil {
			p.Fatalf("%s: %v", statement, err)
		}
	}
}

func (p *pooled) number(query string) (n int) {
	p.Helper()
	if err := p.db.QueryRow(query).Scan(&n); err != nil {
		p.Fatalf("%s: %v", query, err)
	}
	return n
}

// start starts a relay. It is killed when the test ends.
func (p *pooled) start(program string, outbox sqloutbox.Table) {
	p.Helper()
	cmd := exec.Command(program, "relay", p.pooler.URL(), "--table", string(outbox), "--brokers", p.broker)
	said := new(tailWriter)
	cmd.Stderr = said
	if err := cmd.Start(); err != nil {
		p.Fatal(err)
	}
	p.relays[strconv.Itoa(cmd.Process.Pid)] = cmd
	p.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if p.Failed() {
			p.Logf("a relay of %s said: %s", outbox, said)
		}
	})
}

// insertBesideApplication inserts events for a time. It returns how many events each key has.
func (p *pooled) insertBesideApplication(lasts time.Duration) (events int) {
	p.Helper()
	application, err := sql.Open("postgres", p.pooler.URL()+"&binary_parameters=yes") // one message has statement and arguments
	if err != nil {
		p.Fatal(err)
	}
	defer application.Close()
	ctx, cancel := context.WithTimeout(p.Context(), lasts)
	defer cancel()
	var working sync.WaitGroup
	defer working.Wait()
	for range 4 {
		working.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				_, err := application.Exec(`update accounts set balance = balance + $1::bigint where id = $2::bigint`, 0, 1+i%100)
				if err != nil {
					p.Errorf("the application: %v", err)
				}
				time.Sleep(2 * time.Millisecond)
			}
		})
	}
	for ; ctx.Err() == nil; time.Sleep(pooledEvery) {
		p.insert(events)
		events++
	}
	return events
}

// insert inserts an event for each key into each outbox.
func (p *pooled) insert(event int) {
	p.Helper()
	for _, outbox := range pooledOutboxes {
		p.exec(fmt.Sprintf(`insert into %s (topic, key, value) select '%[1]s', i::text::bytea, '%d' from generate_series(1, %d) i`,
			outbox, event, pooledKeys))
	}
}

// replaceKilled kills the active relay of each outbox, and inserts another event for each key. It returns how
// long these took.
func (p *pooled) replaceKilled(events int) time.Duration {
	p.Helper()
	for _, outbox := range pooledOutboxes {
		status, err := outbox.Status(p.Context(), p.db)
		if err != nil {
			p.Fatal(err)
		}
		_, process, _ := strings.Cut(status.Relay, ", process ")
		p.relays[process].Process.Kill()
	}
	began := time.Now()
	p.insert(events)
	for _, outbox := range pooledOutboxes {
		p.awaitEmpty(outbox)
	}
	return time.Since(began)
}

func (p *pooled) awaitEmpty(outbox sqloutbox.Table) {
	p.Helper()
	testutil.Eventually(p, string(outbox)+" is empty", func() bool { return p.number(`select count(*) from `+string(outbox)) == 0 })
}

// judge reads a topic. It must have the events of each key, from 0 on.
func (p *pooled) judge(outbox sqloutbox.Table, events int) {
	p.Helper()
	next := make(map[string]int)
	kafkatest.EachRecord(p, []string{p.broker}, string(outbox), func(r *kgo.Record) {
		if string(r.Value) != strconv.Itoa(next[string(r.Key)]) {
			p.Errorf("%s: key %s has event %s, want %d", outbox, r.Key, r.Value, next[string(r.Key)])
		}
		next[string(r.Key)]++
	})
	for key := range pooledKeys {
		if n := next[strconv.Itoa(key+1)]; n != events {
			p.Errorf("%s: key %d has %d events, want %d", outbox, key+1, n, events)
		}
	}
}
