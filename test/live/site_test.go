package live

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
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

// site has one service of each sort. All of them write to three real brokers, each to a topic of its own.
type site struct {
	*testing.T
	program  string
	kafka    *kafkatest.Kafka
	source   *kafkatest.Cluster // of the copy
	postgres *pgtest.Server

	agent, relay, log, folder, copy *service
	agentURL, logDir, folderDir     string
}

const (
	// journalBytes is --bytes-max of the agent.
	journalBytes = "4194304"
	// recordBytesMax is max.request.size of the copy.
	recordBytesMax = 100_000
)

// needsAllReplicas makes a topic reject records while a broker is stopped.
var needsAllReplicas = map[string]string{"min.insync.replicas": "3"}

func startSite(t *testing.T) *site {
	s := &site{T: t, program: buildCommand(t), postgres: pgtest.Start(t), logDir: t.TempDir(), folderDir: t.TempDir()}
	s.kafka = kafkatest.StartKafka(t, 3, kafkatest.BehindProxies(), kafkatest.Property("auto.create.topics.enable", "false"))
	s.source = kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("copy", 3))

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
	return s.newService("agent", feed, "agent", "--dir", s.TempDir(), "--topics=agent", "--listen=127.0.0.1:0", "--http", address, "--bytes-max", journalBytes)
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
	db := s.postgres.Open()
	s.Cleanup(func() { db.Close() })
	if err := sqloutbox.DefaultTable.CreateWith(s.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		s.Fatal(err)
	}

	feed := func(key, value string) {
		_, _ = db.ExecContext(s.Context(), `insert into omnibus_outbox (topic, key, value) values ('relay', $1, $2)`, []byte(key), []byte(value))
	}
	return s.newService("relay", feed, "relay", s.postgres.URL())
}

func (s *site) newCopy() *service {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.source.Brokers()...), kgo.DefaultProduceTopic("copy"))
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(client.Close)

	feed := func(key, value string) { client.Produce(s.Context(), kgo.KeyStringRecord(key, value), nil) }
	return s.newService("copy", feed, "copy", "copy", "--from-brokers", s.source.Brokers()[0], "--follow", "--resume="+s.TempDir(),
		"--on-bad-input=skip", "-X", fmt.Sprint("max.request.size=", recordBytesMax))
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
