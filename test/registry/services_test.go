package registry

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// services is an agent and a relay, each with a topic for each type of schema.
type services struct {
	*testing.T
	kafka    *kafkatest.Kafka
	admin    *kadm.Client
	registry *server
	db       *sql.DB
	http     string // the agent's address

	agent, relay *service
	version      int         // the latest one
	versionOf    map[int]int // for which each event was written
}

const eventsPerRequest = 100

// OMNIBUS_TEST_RECORDS is the number of records of each topic, and OMNIBUS_TEST_KILLS the number of kills of each service, from 8.
func TestAgentAndRelayEncodeEachRecordOnceThroughKillsNewVersionsAndAnOutage(t *testing.T) {
	records, kills := numberFromEnv(t, "OMNIBUS_TEST_RECORDS", 3000), numberFromEnv(t, "OMNIBUS_TEST_KILLS", 8)
	python := python(t)
	s := startServices(t)

	for life := range kills {
		registryIsDown := life == kills/2 || life == kills/2+1
		if life == kills/2 {
			s.registry.kill()
		}

		whileDead := func() {}
		switch life {
		case 0, kills/2 - 2, kills - 2: // so the relay finds a newer version than that of its rows in Kafka
			whileDead = s.registerNextVersion
		case kills/2 + 1:
			whileDead = func() { s.registry.start(t) }
		}
		s.live(life*records/kills, (life+1)*records/kills, registryIsDown, whileDead)
		t.Logf("%d of %d kills, version %d", life+1, kills, s.version)
	}

	testutil.Eventually(t, "all records have arrived", func() bool { return min(s.arrived("agent"), s.arrived("relay")) >= 3*records })
	testutil.Eventually(t, "the outbox is empty", func() bool { return s.count("omnibus_outbox") == 0 })
	if rejected := s.count("omnibus_outbox_refused"); rejected > 0 {
		t.Errorf("%d rows were rejected", rejected)
	}
	s.judge(python, records)
}

func numberFromEnv(t *testing.T, variable string, otherwise int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(variable), strconv.Itoa(otherwise)))
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

func topicsOf(services ...string) (topics []string) {
	for _, service := range services {
		for _, kind := range eventKinds {
			topics = append(topics, service+"."+kind)
		}
	}
	return topics
}

func startServices(t *testing.T) *services {
	program, database := buildCommand(t), pgtest.Start(t)
	s := &services{
		T: t, kafka: kafkatest.StartKafka(t, 1), registry: ownApicurio(t), db: database.Open(), http: testutil.FreeAddr(t), versionOf: make(map[int]int),
	}
	t.Cleanup(func() { s.db.Close() })
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Brokers()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	s.admin = kadm.NewClient(client)

	for _, topic := range topicsOf("agent", "relay") {
		s.kafka.CreateTopic(topic, 3, nil)
		mustRegister(t, s.registry.client(t, registry.Config{}), topic+"-key", &registry.Schema{Text: `{"type":"string"}`})
	}
	s.registerNextVersion()
	if err := run(".", program, "relay", "init", database.URL()); err != nil {
		t.Fatal(err)
	}

	flags := []string{"--brokers", s.kafka.Brokers()[0], "--registry", s.registry.url(), "--value-schema", "latest", "--key-schema", "1"}
	s.relay = startService(t, append([]string{program, "relay", database.URL()}, flags...))
	s.agent = startService(t, append([]string{
		program, "agent", "--dir", t.TempDir(), "--topics", "agent.*", "--listen", "127.0.0.1:0", "--http", s.http,
	}, flags...))
	return s
}

func (s *services) registerNextVersion() {
	s.version++
	client := s.registry.client(s.T, registry.Config{})
	for _, kind := range eventKinds {
		for _, service := range []string{"agent", "relay"} {
			mustRegister(s.T, client, service+"."+kind+"-value", eventSchema(s.T, kind, s.version))
		}
	}
}

// live writes the events in (from, to] to every topic, and kills both services in the middle of them. While the registry is down, the
// agent must go on accepting them, also after its restart.
func (s *services) live(from, to int, registryIsDown bool, whileDead func()) {
	version := s.version
	for n := from + 1; n <= to; n++ {
		s.versionOf[n] = version
	}

	var writing sync.WaitGroup
	defer writing.Wait()
	var posted atomic.Int64
	for _, topic := range topicsOf("agent") {
		writing.Go(func() {
			for first := from + 1; first <= to; first += eventsPerRequest {
				s.post(topic, first, min(first+eventsPerRequest-1, to), version)
				posted.Add(eventsPerRequest)
			}
		})
	}
	testutil.Eventually(s, "the agent has accepted half of the events", func() bool { return int(posted.Load()) >= 3*(to-from)/2 })
	s.agent.kill()
	s.agent.start()

	writing.Go(func() { s.insert(from+1, to, version) })
	if registryIsDown {
		writing.Wait()
	} else {
		testutil.Eventually(s, "the relay is sending the events", func() bool { return s.arrived("relay") > 3*from+(to-from) })
	}
	s.relay.kill()
	whileDead()
	s.relay.start()
}

// post repeats a request until the agent has stored it.
func (s *services) post(topic string, first, last, version int) {
	var body bytes.Buffer
	for n := first; n <= last; n++ {
		json.NewEncoder(&body).Encode(map[string]any{"key": eventKey(n), "value": newEvent(n, version)})
	}

	ctx, cancel := context.WithTimeout(s.Context(), testutil.Timeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+s.http+"/topics/"+topic, bytes.NewReader(body.Bytes()))
		request.Header = http.Header{"Idempotency-Key": {strconv.Itoa(first)}, "Content-Type": {"application/vnd.omnibus.envelope+ndjson"}}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			continue
		}
		text, _ := io.ReadAll(response.Body)
		response.Body.Close()

		if response.StatusCode == http.StatusServiceUnavailable {
			continue
		}
		if response.StatusCode != http.StatusOK {
			s.Errorf("%s, event %d: status %d: %s", topic, first, response.StatusCode, text)
		}
		return
	}
	s.Errorf("%s: the agent did not accept event %d", topic, first)
}

func (s *services) insert(first, last, version int) {
	var rows []omnibus.Record
	for n := first; n <= last; n++ {
		value, _ := json.Marshal(newEvent(n, version))
		for _, topic := range topicsOf("relay") {
			rows = append(rows, omnibus.Record{Topic: topic, Key: []byte(eventKey(n)), Value: value})
		}

		if n%eventsPerRequest == 0 || n == last {
			if err := sqloutbox.Insert(s.Context(), s.db, rows...); err != nil {
				s.Error(err)
			}
			rows = nil
		}
	}
}

// arrived returns the number of records in the topics of a service.
func (s *services) arrived(service string) (records int) {
	ends, _ := s.admin.ListEndOffsets(s.Context(), topicsOf(service)...) // the caller asks again
	ends.Each(func(end kadm.ListedOffset) { records += int(max(end.Offset, 0)) })
	return records
}

func (s *services) count(table string) (rows int) {
	if err := s.db.QueryRow(`select count(*) from ` + table).Scan(&rows); err != nil {
		s.Fatal(err)
	}
	return rows
}

// judge has Confluent's Python client read the topics.
func (s *services) judge(python string, records int) {
	topics := topicsOf("agent", "relay")
	consume := exec.CommandContext(s.Context(), python, append([]string{"testdata/consume.py", s.kafka.Brokers()[0], s.registry.url()}, topics...)...)
	consume.Stderr = os.Stderr
	out, err := consume.StdoutPipe()
	if err = cmp.Or(err, consume.Start()); err != nil {
		s.Fatal(err)
	}

	read, lastOfKey, ids := make(map[string]int), make(map[string]int), make(map[string]map[int]int)
	for lines := json.NewDecoder(out); lines.More(); {
		var r struct {
			Topic, Key string
			ID         int
			Value      jsonEvent
		}
		if err := lines.Decode(&r); err != nil {
			s.Fatal(err)
		}

		n := r.Value.N
		if s.versionOf[n] == 0 || r.Key != eventKey(n) || !reflect.DeepEqual(r.Value, newEvent(n, s.versionOf[n])) {
			s.Fatalf("%s has %s: %+v, which was not written", r.Topic, r.Key, r.Value)
		}
		if last := lastOfKey[r.Topic+r.Key]; n <= last {
			s.Fatalf("%s has event %d behind event %d of %s", r.Topic, n, last, r.Key)
		}
		lastOfKey[r.Topic+r.Key] = n
		read[r.Topic]++
		if ids[r.Topic] == nil {
			ids[r.Topic] = make(map[int]int)
		}
		ids[r.Topic][r.ID]++
	}
	if err := consume.Wait(); err != nil {
		s.Fatal(err)
	}

	for _, topic := range topics {
		s.Logf("%s: %d records, by schema id %v", topic, read[topic], ids[topic])
		if read[topic] != records || len(ids[topic]) != eventVersions {
			s.Errorf("%s: want %d records with %d schemas", topic, records, eventVersions)
		}
	}
}

// service is a command line, and its current process.
type service struct {
	t       *testing.T
	command []string
	log     *os.File
	process *exec.Cmd
}

func startService(t *testing.T, command []string) *service {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	s := &service{t: t, command: command, log: log}
	s.start()

	t.Cleanup(func() {
		s.kill()
		log.Close()
		if text, _ := os.ReadFile(log.Name()); t.Failed() || testing.Verbose() {
			t.Logf("the %s logged:\n%s", command[1], text[max(len(text)-20_000, 0):])
		}
	})
	return s
}

func (s *service) start() {
	s.process = exec.Command(s.command[0], s.command[1:]...)
	s.process.Stderr = s.log
	if err := s.process.Start(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *service) kill() {
	s.process.Process.Kill()
	s.process.Wait()
}
