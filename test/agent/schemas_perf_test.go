//go:build perf && linux

package agent

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const orderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"customer","type":"string"},
	{"name":"state","type":"string"},{"name":"total","type":"double"},{"name":"express","type":"boolean"},{"name":"note","type":"string"},
	{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[{"name":"sku","type":"string"},{"name":"count","type":"int"}]}}}]}`

// orderLine returns a line of JSON with about 170 bytes, and 30 more for each item.
func orderLine(items int) string {
	list := make([]string, items)
	for i := range list {
		list[i] = fmt.Sprintf(`{"sku":"sku-%06d","count":%d}`, i, i%9)
	}
	return fmt.Sprintf(`{"id":4711,"customer":"customer-4711","state":"paid","total":19.5,"express":true,"note":%q,"items":[%s]}`+"\n",
		strings.Repeat("x", 65), strings.Join(list, ","))
}

// TestPerfAgent_Encoding compares what a schema adds to a record's CPU time in the agent and in produce. The topic t has none.
func TestPerfAgent_Encoding(t *testing.T) {
	const pairs = 9
	cluster := kafkatest.StartKafka(t, 1, kafkatest.FullSpeed())
	for _, topic := range []string{"t", "avro"} {
		cluster.CreateTopic(topic, 3, map[string]string{"retention.bytes": "100000000", "segment.bytes": "100000000"})
	}
	flags := []string{"--brokers", cluster.Brokers()[0], "--registry", startRegistry(t, "avro-value", orderSchema)}
	a := newAgent(t, append(flags, "--value-schema", "avro=latest")...)
	a.start()

	for _, load := range []struct{ items, perRequest, requests, lines int }{{1, 1, 6000, 150_000}, {1, 100, 1000, 150_000}, {3200, 1, 200, 200}} {
		line := orderLine(load.items)
		file := filepath.Join(t.TempDir(), "orders.ndjson")
		if err := os.WriteFile(file, []byte(strings.Repeat(line, load.lines)), 0o600); err != nil {
			t.Fatal(err)
		}
		post := func(topic string) time.Duration {
			return postingCost(t, a, topic, strings.Repeat(line, load.perRequest), load.requests) / time.Duration(load.requests*load.perRequest)
		}
		produce := func(args ...string) time.Duration {
			return commandCost(t, append([]string{"produce"}, args...)) / time.Duration(load.lines)
		}

		var plain, inAgent, inProduce []time.Duration
		for i := range pairs {
			plain = append(plain, post("t"))
			inAgent = append(inAgent, post("avro")-plain[i])
			without := produce("t", file, flags[0], flags[1])
			inProduce = append(inProduce, produce(append([]string{"avro", file, "--value-schema", "latest"}, flags...)...)-without)
		}

		for _, costs := range [][]time.Duration{plain, inAgent, inProduce} {
			slices.Sort(costs)
		}
		t.Logf("%d bytes, %d in a request: the agent takes %v, and with Avro %v more (%v to %v); produce takes %v more (%v to %v)", len(line),
			load.perRequest, plain[pairs/2], inAgent[pairs/2], inAgent[0], inAgent[pairs-1], inProduce[pairs/2], inProduce[0], inProduce[pairs-1])

		quartile := inAgent[pairs/4] // a request's own time varies by more than the encoding takes
		testutil.Goal(t, quartile <= inProduce[pairs/2], "%v more in the agent, want at most the %v of produce", quartile, inProduce[pairs/2])
	}
}

// startRegistry runs the command's registry with one schema, and returns its address.
func startRegistry(t *testing.T, subject, schema string) string {
	address := testutil.FreeAddr(t)
	serve := exec.CommandContext(t.Context(), command(t), "serve", "--listen", "127.0.0.1:0", "--data", t.TempDir(), "--registry="+address)
	if err := serve.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { serve.Wait() })

	testutil.Eventually(t, "the schema is registered", func() bool {
		body := strings.NewReader(`{"schema":` + strconv.Quote(schema) + `}`)
		response, err := http.Post("http://"+address+"/subjects/"+subject+"/versions", "application/json", body)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
	return "http://" + address
}

// postingCost returns the agent's CPU time for a number of requests on 20 connections.
func postingCost(t *testing.T, a *agent, topic, body string, requests int) time.Duration {
	const connections = 20
	client := http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: connections}}
	defer client.CloseIdleConnections()
	before := exactCPUTime(t, a.process.Process.Pid)

	var posting sync.WaitGroup
	for range connections {
		posting.Go(func() {
			for range requests / connections {
				response, err := client.Post("http://"+a.http+"/topics/"+topic, "application/x-ndjson", strings.NewReader(body))
				if err != nil {
					t.Error(err)
					return
				}
				text, _ := io.ReadAll(response.Body)
				response.Body.Close()
				if response.StatusCode != http.StatusOK {
					t.Errorf("status %d: %s", response.StatusCode, text)
					return
				}
			}
		})
	}
	posting.Wait()
	awaitEmpty(t, a)
	return exactCPUTime(t, a.process.Process.Pid) - before
}

// exactCPUTime is like cpuTime, but in nanoseconds instead of ticks.
func exactCPUTime(t *testing.T, pid int) (total time.Duration) {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, thread := range threads {
		running, _ := strconv.Atoi(strings.Fields(procFile(t, pid, "task/"+thread.Name()+"/schedstat"))[0])
		total += time.Duration(running)
	}
	return total
}

func commandCost(t *testing.T, args []string) time.Duration {
	cmd := exec.Command(command(t), args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, tail(out))
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}
