//go:build perf && linux

package agent

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const (
	valueBytes = 200
	rounds     = 3
)

// cost is the best of several rounds.
type cost struct {
	cpu  time.Duration // per record
	rate float64       // records per second
}

// measure runs a round, in which a process handles the records that send returns.
func (c *cost) measure(t *testing.T, pid int, send func() (records int)) {
	cpu, began := cpuTime(t, pid), time.Now()
	records := send()
	c.rate = max(c.rate, float64(records)/time.Since(began).Seconds())
	if each := (cpuTime(t, pid) - cpu) / time.Duration(records); c.cpu == 0 || each < c.cpu {
		c.cpu = each
	}
}

func (c cost) String() string {
	return fmt.Sprintf("%v of CPU time per record, %.0f records/s", c.cpu, c.rate)
}

func cpuTime(t *testing.T, pid int) time.Duration {
	const tick, userAt = 10 * time.Millisecond, 11
	_, stat, _ := strings.Cut(procFile(t, pid, "stat"), ") ")
	fields := strings.Fields(stat)
	user, _ := strconv.Atoi(fields[userAt])
	system, _ := strconv.Atoi(fields[userAt+1])
	return time.Duration(user+system) * tick
}

func peakMB(t *testing.T, pid int) int {
	kiB, _ := strconv.Atoi(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindStringSubmatch(procFile(t, pid, "status"))[1])
	return kiB * 1024 / 1e6
}

func procFile(t *testing.T, pid int, name string) string {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func startMeasured(t *testing.T) (*kafkatest.Kafka, *agent) {
	cluster := kafkatest.StartKafka(t, 1, kafkatest.FullSpeed())
	cluster.CreateTopic("t", 3, map[string]string{"retention.bytes": "100000000", "segment.bytes": "100000000"})
	a := newAgent(t, "--brokers", cluster.Brokers()[0])
	a.start()
	return cluster, a
}

func awaitEmpty(t *testing.T, a *agent) {
	testutil.Eventually(t, "the journal is empty", func() bool { return waiting(t, a) == 0 })
}

// TestPerfAgent_KafkaProtocol compares the agent, fed by franz-go, with this process and its own journal.
func TestPerfAgent_KafkaProtocol(t *testing.T) {
	const records = 1_000_000
	defer debug.SetGCPercent(debug.SetGCPercent(100)) // Go's default, also under make
	cluster, a := startMeasured(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(a.kafka), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	producer, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: cluster.Brokers(), Journal: journal.Dir(t.TempDir())})
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	var failed firstError
	var throughAgent, direct cost
	value := bytes.Repeat([]byte("x"), valueBytes)
	for range rounds {
		throughAgent.measure(t, a.process.Process.Pid, func() int {
			for range records {
				client.Produce(t.Context(), &kgo.Record{Topic: "t", Value: value}, func(_ *kgo.Record, err error) { failed.add(err) })
			}
			failed.add(client.Flush(t.Context()))
			awaitEmpty(t, a)
			return records
		})
		direct.measure(t, os.Getpid(), func() int {
			for range records {
				failed.add(producer.EnqueueFunc(t.Context(), omnibus.Record{Topic: "t", Value: value}, nil))
			}
			failed.add(producer.Flush(t.Context()))
			return records
		})
	}
	t.Logf("agent: %v, %d MB; Go with a journal: %v", throughAgent, peakMB(t, a.process.Process.Pid), direct)
	if failed.err != nil {
		t.Error(failed.err)
	}

	cpuShare := float64(throughAgent.cpu) / float64(direct.cpu)
	rateShare := float64(throughAgent.rate) / float64(direct.rate)
	testutil.Goal(t, cpuShare <= 3, "%.2f of the program's CPU time, want at most 3", cpuShare)
	testutil.Goal(t, rateShare >= 1.0/3, "%.2f of the program's rate, want at least a third", rateShare)
}

// TestPerfAgent_HTTP compares the agent with Strimzi's bridge. OMNIBUS_TEST_BRIDGE is the bridge's bin/kafka_bridge_run.sh.
func TestPerfAgent_HTTP(t *testing.T) {
	const warmUp, round = 45 * time.Second, 8 * time.Second
	script := os.Getenv("OMNIBUS_TEST_BRIDGE")
	if script == "" {
		t.Skip("OMNIBUS_TEST_BRIDGE is not set")
	}
	cluster, a := startMeasured(t)
	bridgeAddress, bridgePid := startBridge(t, script, cluster.Brokers()[0])
	postFor(t, bridgeAddress, warmUp)
	postFor(t, a.http, round)
	awaitEmpty(t, a)
	var ours, bridge cost
	for range rounds {
		bridge.measure(t, bridgePid, func() int { return postFor(t, bridgeAddress, round) })
		ours.measure(t, a.process.Process.Pid, func() int {
			defer awaitEmpty(t, a)
			return postFor(t, a.http, round)
		})
	}
	ourMB, bridgeMB := peakMB(t, a.process.Process.Pid), peakMB(t, bridgePid)
	t.Logf("agent: %v, %d MB; bridge: %v, %d MB", ours, ourMB, bridge, bridgeMB)
	if ourMB > bridgeMB/3 {
		t.Error("want at most a third of the memory")
	}

	cpuShare := float64(ours.cpu) / float64(bridge.cpu)
	testutil.Goal(t, cpuShare <= 1.0/3, "%.2f of the bridge's CPU time, want at most a third", cpuShare)
}

func startBridge(t *testing.T, script, broker string) (address string, pid int) {
	port, config := testutil.FreePort(t), filepath.Join(t.TempDir(), "bridge.properties")
	text := fmt.Sprintf("bridge.id=b\nkafka.bootstrap.servers=%s\nkafka.producer.acks=all\nhttp.host=127.0.0.1\nhttp.port=%d\n"+
		"http.management.port=%d\n", broker, port, testutil.FreePort(t))
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	bridge := exec.CommandContext(t.Context(), script, "--config-file="+config)
	if err := bridge.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { bridge.Wait() })
	address = fmt.Sprint("127.0.0.1:", port)
	testutil.Eventually(t, "the bridge listens", func() bool {
		c, err := net.Dial("tcp", address)
		return err == nil && c.Close() == nil
	})
	return address, bridge.Process.Pid
}

// postFor sends requests of 100 records on 16 connections, and returns the number of records.
func postFor(t *testing.T, address string, duration time.Duration) int {
	const connections, perRequest = 16, 100
	record := fmt.Sprintf(`{"value":%q}`, strings.Repeat("x", valueBytes-2))
	body := `{"records":[` + strings.Repeat(record+",", perRequest-1) + record + `]}`
	client := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: connections}}
	defer client.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(t.Context(), duration)
	defer cancel()
	var records atomic.Int64
	var posting sync.WaitGroup
	for range connections {
		posting.Go(func() {
			for ctx.Err() == nil {
				request, _ := http.NewRequest(http.MethodPost, "http://"+address+"/topics/t", strings.NewReader(body))
				request.Header = http.Header{"Idempotency-Key": {fmt.Sprint(rand.Uint64())}, "Content-Type": {"application/vnd.kafka.json.v2+json"}}
				response, err := client.Do(request)
				if err != nil {
					t.Error(err)
					return
				}
				text, _ := io.ReadAll(response.Body)
				response.Body.Close()
				if response.StatusCode == http.StatusOK && bytes.Count(text, []byte(`"offset"`)) == perRequest {
					records.Add(perRequest)
				}
			}
		})
	}
	posting.Wait()
	return int(records.Load())
}

// TestPerfAgent_StalledConnections opens 1,000 connections that each send the beginning of a large request.
func TestPerfAgent_StalledConnections(t *testing.T) {
	for _, sent := range []int{100, 100_000} {
		a := newAgent(t, "--brokers", kafkatest.Start(t, kafkatest.Topic("t", 1)).Brokers()[0])
		a.start()
		const produce = "\x00\x70\x00\x00" + "\x00\x00\x00\x03\x00\x00\x00\x01\x00\x00" + "\xff\xff\xff\xff\x00\x00\x00\x00" +
			"\x00\x00\x00\x01\x00\x01t\x00\x00\x00\x01\x00\x00\x00\x00" + "\x00\x60\x00\x00" // of 7 MiB, with a batch of 6 MiB
		const post = "POST /topics/t HTTP/1.1\r\nHost: a\r\nContent-Length: 8000000\r\n\r\n"
		for i := range 1000 {
			c, err := net.Dial("tcp", []string{a.kafka, a.http}[i%2])
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			go io.WriteString(c, []string{produce, post}[i%2]+strings.Repeat("x", sent))
		}
		time.Sleep(5 * time.Second)
		err := postUntilAnswered("http://"+a.http+"/topics/t", "key", `{"records":[{"value":1}]}`)
		peak := peakMB(t, a.process.Process.Pid)
		if t.Logf("%d bytes on each connection: %d MB", sent, peak); err != nil || peak > 128 {
			t.Errorf("want at most 128 MB; another request: %v", err)
		}
	}
}
