//go:build perf

package test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const (
	stuckJournalBytes   = 64 << 20
	defaultJournalBytes = 1 << 30
	healthyRate         = 1000 // records a second
	healthySeconds      = 6
)

// A sendFunc sends a record. It waits for the confirmation if wait is set.
type sendFunc func(topic string, value []byte, wait bool) error

// libraryWith opens a producer. With mayBlock, a record whose confirmation is awaited may also wait for room.
func libraryWith(t *testing.T, brokers []string, j omnibus.Journal, mayBlock bool) sendFunc {
	p, err := omnibus.Open(t.Context(), omnibus.Config{
		Brokers: brokers, Journal: j, DisableTopicCreation: true, CloseTimeout: time.Second, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })

	return func(topic string, value []byte, wait bool) error {
		enqueue := p.TryEnqueue
		if wait && mayBlock {
			enqueue = p.Enqueue
		}

		d, err := enqueue(t.Context(), omnibus.Record{Topic: topic, Value: value})
		if err == nil && wait {
			_, err = d.Wait(patient(t))
		}
		return err
	}
}

func agentOn(t *testing.T, brokers []string, journalBytes int64) sendFunc {
	agent := exec.CommandContext(t.Context(), buildCommand(t), "agent", "--dir", t.TempDir(), "--topics", "*", "--bytes-max", fmt.Sprint(journalBytes),
		"--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--brokers", strings.Join(brokers, ","))
	out, err := agent.StdoutPipe()
	if err == nil {
		err = agent.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { agent.Wait() })

	addresses := bufio.NewScanner(out)
	addresses.Scan()
	addresses.Scan()
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
	url := addresses.Text() + "/topics/"
	return func(topic string, value []byte, _ bool) error {
		response, err := client.Post(url+topic, "application/octet-stream", bytes.NewReader(value))
		if err != nil {
			return err
		}
		defer response.Body.Close()

		text, err := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("status %d: %s", response.StatusCode, text)
		}
		return err
	}
}

// openers returns the ways to send, by name.
func openers(brokers []string, journalBytes int64, mayBlock bool) map[string]func(t *testing.T) sendFunc {
	return map[string]func(t *testing.T) sendFunc{
		"memory": func(t *testing.T) sendFunc { return libraryWith(t, brokers, nil, mayBlock) },
		"journal": func(t *testing.T) sendFunc {
			return libraryWith(t, brokers, &journal.Journal{Dir: t.TempDir(), BytesMax: journalBytes}, mayBlock)
		},
		"agent": func(t *testing.T) sendFunc { return agentOn(t, brokers, journalBytes) },
	}
}

// steadyP99 sends to a topic at healthyRate, and returns the 99th percentile of the latency. No record may be rejected.
func steadyP99(t *testing.T, send sendFunc, topic string) time.Duration {
	latencies := make([]time.Duration, healthyRate*healthySeconds)
	var sending sync.WaitGroup
	var rejected sync.Once
	began := time.Now()
	for i := range latencies {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / healthyRate)))
		sending.Go(func() {
			sent := time.Now()
			if err := send(topic, make([]byte, 200), true); err != nil {
				rejected.Do(func() { t.Errorf("record %d of the healthy topic: %v", i, err) })
			}
			latencies[i] = time.Since(sent)
		})
	}
	sending.Wait()

	slices.Sort(latencies)
	return latencies[len(latencies)*99/100]
}

// floodUntilFull sends to a topic until ctx ends, and returns when a record was rejected. After that it still tries 500 times a second.
func floodUntilFull(ctx context.Context, flooding *sync.WaitGroup, send sendFunc, topic string) error {
	full := make(chan error, 1)
	flooding.Go(func() {
		value := make([]byte, 50_000)
		for ctx.Err() == nil {
			if err := send(topic, value, false); err != nil && len(full) == 0 {
				full <- err
			}
			time.Sleep(2 * time.Millisecond)
		}
	})

	select {
	case err := <-full:
		return err
	case <-time.After(10 * time.Second): // records in memory go on after their topic was recreated
		return nil
	}
}

func TestPerfAStuckTopicLeavesAHealthyOneItsLatency(t *testing.T) {
	kafka := kafkatest.StartKafka(t, 3, kafkatest.Property("offsets.topic.replication.factor", "1"))
	for _, topic := range []string{"healthy", "recreated-memory", "recreated-journal", "recreated-agent"} {
		kafka.CreateTopic(topic, 3, map[string]string{"min.insync.replicas": "1"})
	}
	kafka.CreateTopic("short", 3, map[string]string{"min.insync.replicas": "3"})
	brokers := kafka.Brokers()[:2]

	for _, trouble := range []string{"missing", "recreated", "short"} {
		if trouble == "short" {
			kafka.Nodes()[2].Stop()
		}
		for _, mode := range []string{"memory", "journal", "agent"} {
			t.Run(trouble+" in "+mode, func(t *testing.T) {
				send, stuck := openers(brokers, stuckJournalBytes, false)[mode](t), trouble
				steadyP99(t, send, "healthy") // warms the brokers up
				usual := steadyP99(t, send, "healthy")

				if trouble == "recreated" {
					stuck += "-" + mode
					if err := send(stuck, nil, true); err != nil {
						t.Fatal(err)
					}
					time.Sleep(2 * time.Second) // until the checkpoint has the record
					kafka.DeleteTopic(stuck)
					kafka.CreateTopic(stuck, 3, nil)
				}

				var flooding sync.WaitGroup
				defer flooding.Wait()
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				rejection := floodUntilFull(ctx, &flooding, send, stuck)

				beside := steadyP99(t, send, "healthy")
				t.Logf("p99 %v, and beside the flood %v; the flood's rejection: %v", usual, beside, rejection)
				testutil.Goal(t, beside <= 2*usual, "p99 is %v, want at most twice %v", beside, usual)
			})
		}
	}
}

// fill sends ever smaller records to a topic, each size until it is rejected again after a pause. A journal's disk may only be behind.
func fill(send sendFunc, topic string) {
	for _, size := range []int{500_000, 20_000, 1000} {
		value := make([]byte, size)
		for rejections := 0; rejections < 2; {
			if send(topic, value, false) == nil {
				rejections = 0
				continue
			}
			rejections++
			time.Sleep(30 * time.Millisecond)
		}
	}
}

// The stuck topics take their parts one after the other, which leaves the least.
func TestPerfFiftyStuckTopicsRejectNoRecordOfAHealthyOne(t *testing.T) {
	kafka := kafkatest.StartKafka(t, 3, kafkatest.Property("offsets.topic.replication.factor", "1"))
	kafka.CreateTopic("healthy", 3, map[string]string{"min.insync.replicas": "1"})
	var stuck []string
	for n := range 50 {
		stuck = append(stuck, fmt.Sprint("short-", n))
		kafka.CreateTopic(stuck[n], 1, map[string]string{"min.insync.replicas": "3"})
	}
	kafka.Nodes()[2].Stop()
	brokers := kafka.Brokers()[:2]

	for _, mode := range []string{"memory", "journal", "agent"} {
		t.Run(mode, func(t *testing.T) {
			send := openers(brokers, defaultJournalBytes, true)[mode](t)
			for _, topic := range stuck {
				if err := send(topic, nil, false); err != nil {
					t.Fatal(err)
				}
			}
			usual := steadyP99(t, send, "healthy")

			for _, topic := range stuck {
				fill(send, topic)
			}
			beside := steadyP99(t, send, "healthy")
			rejection := send(stuck[len(stuck)-1], make([]byte, 20_000), false)
			if rejection == nil {
				t.Error("the last stuck topic still has room")
			}
			t.Logf("p99 %v, and beside the stuck topics %v; their rejection: %v", usual, beside, rejection)
		})
	}
}
