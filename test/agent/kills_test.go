//go:build unix

package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const (
	killsDefault = 12
	// A broker fails once in every killsPerFault kills, but at most faultsMax times. The default has both kinds of fault.
	killsPerFault = killsDefault / 2
	faultsMax     = 30
)

// TestAgent_DeliversOnceOverKills lets all clients send while the agent is killed, its responses are lost, and brokers fail.
func TestAgent_DeliversOnceOverKills(t *testing.T) {
	kafkatest.RequireKafka(t)
	clients := slices.DeleteFunc(allClients(t), func(c client) bool { return !isChosen(c.name) })
	kills, random := number(t, "OMNIBUS_TEST_KILLS", killsDefault), rand.New(rand.NewPCG(testutil.Seed(t), 0))
	cluster := kafkatest.StartKafka(t, number(t, "OMNIBUS_TEST_NODES", 3))
	to := target{abandoned: new(sync.Map)}
	for i := range 8 {
		to.topics = append(to.topics, fmt.Sprint("topic", i))
		cluster.CreateTopic(to.topics[i], 3, nil)
	}
	// The journal is small, so that segments are removed and notes must outlive them.
	a := newAgent(t, "--brokers", strings.Join(cluster.Brokers(), ","), "--bytes-max", "16777216")
	proxies := []*kafkatest.Proxy{kafkatest.NewProxy(t, a.kafka), kafkatest.NewProxy(t, a.http)}
	to.kafka, to.http = proxies[0].Addr(), proxies[1].Addr()
	a.command = append(a.command, "--advertise", to.kafka)
	a.start()

	finish := startClients(t, clients, to)
	testutil.Eventually(t, "all clients have started", func() bool { // some cannot start while the agent is down
		return t.Failed() || len(readStreams(t, cluster, to.topics[7:])) == countStreams(clients)
	})
	var repair func()
	for kill, period := 0, max(killsPerFault, kills/faultsMax); kill < kills && !t.Failed(); kill++ {
		switch kill % period {
		case 1:
			repair = breakNode(cluster, random, kill/period)
		case period / 2:
			repair()
			repair = nil
		}
		disturb(a, proxies, random)
	}
	if repair != nil {
		repair()
	}
	lengths := finish()
	testutil.Eventually(t, "the journal is empty", func() bool { return waiting(t, a) == 0 })
	a.end(syscall.SIGTERM)
	streams := readStreams(t, cluster, to.topics)
	for stream, length := range lengths {
		judge(t, stream, length, streams[stream], to.abandonedOf(stream, length)...)
	}
	t.Logf("%d kills; records of each stream: %v", kills, lengths)
}

// disturb ends one process of the agent. Sometimes its last responses are lost, so that clients must repeat stored requests.
func disturb(a *agent, proxies []*kafkatest.Proxy, random *rand.Rand) {
	time.Sleep(time.Duration(50+random.IntN(600)) * time.Millisecond)
	if random.IntN(3) == 0 {
		for _, proxy := range proxies {
			proxy.SwallowResponses(true)
		}
		time.Sleep(50 * time.Millisecond)
	}
	a.end(syscall.SIGKILL)
	for _, proxy := range proxies {
		proxy.CutAll()
		proxy.SwallowResponses(false)
	}
	a.start()
}

// breakNode kills or freezes a broker, in turn.
func breakNode(cluster *kafkatest.Kafka, random *rand.Rand, fault int) (repair func()) {
	node := cluster.Nodes()[random.IntN(len(cluster.Nodes()))]
	if fault%2 == 1 {
		node.Pause()
		return node.Resume
	}
	node.Kill()
	return node.Start
}

// startClients starts the clients. finish stops them, and returns the length of each stream.
func startClients(t *testing.T, clients []client, to target) (finish func() map[string]int) {
	stop, cancel := context.WithCancel(t.Context())
	var mu sync.Mutex
	lengths, running := make(map[string]int), len(clients)
	for _, c := range clients {
		go func() {
			length, err := 0, context.Canceled
			defer func() { // deferred, because the Java client ends its goroutine after a failure
				mu.Lock()
				defer mu.Unlock()
				if running--; err != nil && t.Context().Err() == nil {
					t.Errorf("%s: %v", c.name, err)
				}
				for _, codec := range c.codecs {
					lengths[c.name+"/"+codec] = length
				}
			}()
			length, err = c.run(stop, to, c.codecs)
		}()
	}
	return func() map[string]int {
		cancel()
		testutil.Eventually(t, "all clients have ended", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return running == 0
		})
		return lengths
	}
}

func countStreams(clients []client) (n int) {
	for _, c := range clients {
		n += len(c.codecs)
	}
	return n
}

func waiting(t *testing.T, a *agent) int {
	response, err := http.Get("http://" + a.http + "/health")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var health struct{ Waiting int }
	if err := json.NewDecoder(response.Body).Decode(&health); err != nil {
		t.Fatal(err)
	}
	return health.Waiting
}

// readStreams returns the numbers of each stream's records, in the order of each partition.
func readStreams(t *testing.T, cluster *kafkatest.Kafka, topics []string) map[string][]int {
	streams := make(map[string][]int)
	for _, topic := range topics {
		kafkatest.EachRecord(t, cluster.Brokers(), topic, func(r *kgo.Record) {
			fields := strings.Fields(strings.Trim(string(r.Value), `"`))
			n, _ := strconv.Atoi(fields[1])
			streams[fields[0]] = append(streams[fields[0]], n)
		})
	}
	return streams
}

// abandonedOf returns the numbers of a stream's records that its client reported as failed.
func (to target) abandonedOf(stream string, length int) (numbers []int) {
	for n := range length {
		_, _, value := to.record(stream, n)
		if _, ok := to.abandoned.Load(value); ok {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// judge checks that each record of a stream arrived once and in order. Abandoned ones may be missing.
func judge(t *testing.T, stream string, length int, numbers []int, abandoned ...int) {
	seen, last := make(map[int]bool), make(map[int]int)
	var twice, reordered int
	for _, n := range numbers {
		if seen[n] {
			twice++
		} else if n < last[n%keys] {
			reordered++
		}
		seen[n], last[n%keys] = true, max(last[n%keys], n)
	}
	if len(abandoned) > 0 {
		t.Logf("%s: the client reported %d of %d records as failed", stream, len(abandoned), length)
	}
	for _, n := range abandoned {
		seen[n] = true
	}
	if twice > 0 || reordered > 0 || len(seen) != length || 2*len(abandoned) >= length {
		t.Errorf("%s: of %d records, %d arrived, %d twice and %d out of order", stream, length, len(seen), twice, reordered)
	}
}
