package live

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// site has one service of each sort. All of them write to three real brokers, each to a topic of its own.
type site struct {
	*testing.T
	program  string
	kafka    *kafkatest.Kafka
	source   *kafkatest.Cluster // of the copy
	postgres *pgtest.Server
	db       *sql.DB

	schemas         *registry.Client // of the registry that the services read
	registryNetwork *kafkatest.Proxy // between them and it

	agent, relay, log, folder, copy *service
	agentURL, logDir, folderDir     string
}

const (
	// journalBytes is --bytes-max of the agent.
	journalBytes = "4194304"
	// recordBytesMax is max.request.size of the copy.
	recordBytesMax = 100_000
	// typedTopic is the topic whose values the agent and the relay encode. It has no schema at first.
	typedTopic = "typed"
)

// needsAllReplicas makes a topic reject records while a broker is stopped.
var needsAllReplicas = map[string]string{"min.insync.replicas": "3"}

func startSite(t *testing.T) *site {
	s := &site{T: t, program: buildCommand(t), postgres: pgtest.Start(t), logDir: t.TempDir(), folderDir: t.TempDir()}
	s.kafka = kafkatest.StartKafka(t, 3, kafkatest.BehindProxies(), kafkatest.Property("auto.create.topics.enable", "false"))
	s.source = kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("copy", 3))

	s.kafka.CreateTopic(typedTopic, 1, nil)
	s.startSchemas()

	s.agent = s.newAgent()
	s.relay = s.newRelay()
	s.copy = s.newCopy()
	s.log = s.newFollower("log", s.logDir, filepath.Join(s.logDir, "app.log"))
	s.folder = s.newFollower("folder", s.folderDir, s.folderDir)

	for _, each := range s.all() {
		s.kafka.CreateTopic(each.topic, 3, needsAllReplicas)
		each.start(t)
	}
	s.feedSteadily()
	return s
}

// startRegistry returns the URL of a new schema registry.
func (s *site) startRegistry() string {
	server, err := embedded.Open(embedded.Config{})
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { server.Close() })
	return server.URL()
}

func (s *site) startSchemas() {
	url := s.startRegistry()
	s.registryNetwork = kafkatest.NewProxy(s, strings.TrimPrefix(url, "http://"))

	var err error
	if s.schemas, err = registry.New(registry.Config{URLs: []string{url}}); err != nil {
		s.Fatal(err)
	}
}

func (s *site) registryURL() string { return "http://" + s.registryNetwork.Addr() }

// register gives a topic's values the schema of a number, and returns such a value.
func (s *site) register(topic string) (encoded string) {
	schema, err := s.schemas.Register(s.Context(), topic+"-value", &registry.Schema{Text: `"long"`})
	if err != nil {
		s.Fatal(err)
	}
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(schema.ID))) + "\x02"
}

func (s *site) all() []*service { return []*service{s.agent, s.relay, s.log, s.folder, s.copy} }

func (s *site) newService(name string, feed func(key, value string), args ...string) *service {
	args = append(args, "--brokers", strings.Join(s.kafka.Brokers(), ","))
	return &service{name: name, topic: name, program: s.program, args: args, feed: feed}
}

// The feeds ignore errors, because the faults cause them.

func (s *site) newAgent() *service {
	address := testutil.FreeAddr(s)
	s.agentURL = "http://" + address + "/topics/"
	feed := func(key, value string) { s.post("agent?key="+key, value) }
	return s.newService("agent", feed, "agent", "--dir", s.TempDir(), "--topics=agent,"+typedTopic, "--listen=127.0.0.1:0", "--http", address,
		"--bytes-max", journalBytes, "--registry", s.registryURL(), "--value-schema", typedTopic+"=latest")
}

func (s *site) post(path, value string) {
	request, err := http.NewRequestWithContext(s.Context(), http.MethodPost, s.agentURL+path, strings.NewReader(value))
	if err != nil {
		s.Error(err)
		return
	}
	request.Header.Set("Content-Type", "text/plain")
	request.Header.Set("Idempotency-Key", rand.Text())

	if response, err := http.DefaultClient.Do(request); err == nil {
		response.Body.Close()
	}
}

func (s *site) newRelay() *service {
	s.db = s.postgres.Open()
	s.Cleanup(func() { s.db.Close() })
	if err := sqloutbox.DefaultTable.CreateWith(s.Context(), s.db, sqloutbox.CreateOptions{}); err != nil {
		s.Fatal(err)
	}

	feed := func(key, value string) { s.insert("relay", key, value) }
	return s.newService("relay", feed, "relay", s.postgres.URL(), "--registry", s.registryURL(), "--value-schema", typedTopic+"=latest")
}

func (s *site) insert(topic, key, value string) {
	_, _ = s.db.ExecContext(s.Context(), `insert into omnibus_outbox (topic, key, value) values ($1, $2, $3)`, topic, []byte(key), []byte(value))
}

func (s *site) newCopy() *service {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.source.Brokers()...), kgo.DefaultProduceTopic("copy"))
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(client.Close)

	feed := func(key, value string) { client.Produce(s.Context(), kgo.KeyStringRecord(key, value), nil) }
	return s.newService("copy", feed, "copy", "copy", "--from-brokers", s.source.Brokers()[0], "--follow", "--resume="+s.TempDir(),
		"--on-bad-input=skip", "-X", fmt.Sprint("max.request.size=", recordBytesMax),
		"--from-registry", s.registryURL(), "--registry", s.startRegistry(), "--register")
}

func (s *site) newFollower(name, dir, input string) *service {
	feed := func(key, value string) { s.appendText(filepath.Join(dir, "app.log"), key+"="+value+"\n") }
	feed("first", "v")
	args := []string{"produce", name, input, "--follow", "--resume=" + filepath.Join(s.TempDir(), "state"), "-K", "=", "--on-bad-input=skip"}
	return s.newService(name, feed, args...)
}

func (s *site) appendText(path, text string) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		s.Error(err)
		return
	}
	defer file.Close()
	if _, err := file.WriteString(text); err != nil {
		s.Error(err)
	}
}

// feedSteadily gives each service five records a second, until the test ends.
func (s *site) feedSteadily() {
	ctx, stop := context.WithCancel(s.Context())
	var feeding sync.WaitGroup
	for _, each := range s.all() {
		feeding.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				each.feed(fmt.Sprint(n), "v")
				time.Sleep(200 * time.Millisecond)
			}
		})
	}
	s.Cleanup(func() {
		stop()
		feeding.Wait()
	})
}

// cutOff makes the brokers refuse connections, or accept them again.
func (s *site) cutOff(on bool) {
	for _, node := range s.kafka.Nodes() {
		proxy := s.kafka.Proxy(node.ID())
		proxy.Refuse(on)
		if on {
			proxy.CutAll()
		}
	}
}
