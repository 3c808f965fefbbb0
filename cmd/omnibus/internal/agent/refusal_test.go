package agent_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/sim/front"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// awaitHealth waits until /health has the status, and a text.
func (r *rig) awaitHealth(status int, text string) {
	r.Helper()
	testutil.Eventually(r, "/health has "+text, func() bool {
		got, health := r.do(http.MethodGet, r.http+"/health", nil)
		return got == status && strings.Contains(health, text)
	})
}

func TestAgent_ConfirmsNothingOnAClusterWithoutExactlyOnce(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1), kafkatest.Kfake(kfake.MaxVersions(front.VersionsWithout(kmsg.OffsetForLeaderEpoch))))
	r := &rig{T: t, cluster: cluster, dir: t.TempDir()}
	r.start()

	r.awaitHealth(http.StatusServiceUnavailable, "OffsetForLeaderEpoch")
	if status, text := r.post("orders", "paid"); status != http.StatusServiceUnavailable || !strings.Contains(text, "OffsetForLeaderEpoch") {
		t.Errorf("status %d: %s: want 503 with the missing request", status, text)
	}
}

func TestAgent_RefusesOnlyTheTopicThatItMayNotRead(t *testing.T) {
	r := newRig(t)
	denial := r.cluster.Fail(kafkatest.DescribeProducers, kerr.TopicAuthorizationFailed.Code, kafkatest.Always, kafkatest.OnTopic("small"))

	testutil.Eventually(t, "a record is refused", func() bool {
		status, text := r.post("small", "a")
		return status == http.StatusServiceUnavailable && strings.Contains(text, "--operation Read --topic small")
	})
	r.mustPost("orders", "b")
	r.awaitHealth(http.StatusOK, `"kind":"journal","topic":"small"`)

	denial.Remove()
	testutil.Eventually(t, "a record is accepted", func() bool {
		status, _ := r.post("small", "c")
		return status == http.StatusOK
	})
}

func TestAgent_AStuckTopicLeavesTheOthersRoom(t *testing.T) {
	r := newRig(t, "--bytes-max", "4194304")
	r.cluster.Fail(kafkatest.Produce, kerr.NotEnoughReplicas.Code, kafkatest.Always, kafkatest.OnTopic("orders"))

	r.fill("orders")
	testutil.Eventually(t, "the rejection names the topic and its trouble", func() bool {
		status, text := r.post("orders", strings.Repeat("x", 1_000))
		return status == http.StatusServiceUnavailable && strings.Contains(text, "NOT_ENOUGH_REPLICAS") && strings.Contains(text, "orders")
	})

	for range 20 {
		r.mustPost("small", strings.Repeat("x", 500))
	}
	r.awaitHealth(http.StatusOK, `"kind":"journal","topic":"orders"`)
	testutil.Eventually(t, "the other topic has its records", func() bool { return len(r.cluster.Records("small")[0]) == 20 })
}

// stuckRig starts an agent for some topics, with a journal of 1 MiB. No record can be sent.
func stuckRig(t *testing.T, topics string) *rig {
	t.Parallel()
	r := &rig{T: t, cluster: kafkatest.Start(t, kafkatest.Nodes(1)), dir: t.TempDir(), topics: topics}
	for _, topic := range []string{"a", "b"} {
		r.cluster.CreateTopic(topic, 1, nil)
	}
	r.cluster.Fail(kafkatest.Produce, kerr.NotEnoughReplicas.Code, kafkatest.Always)
	r.start("--bytes-max", "1048576")
	return r
}

// fill posts to a topic until even a small record is rejected.
func (r *rig) fill(topic string) {
	for _, size := range []int{100_000, 10_000, 1_000} {
		for status := http.StatusOK; status == http.StatusOK; {
			status, _ = r.post(topic, strings.Repeat("x", size))
		}
	}
}

func TestAgent_FailsItsHealthWhenEachAllowedTopicIsFull(t *testing.T) {
	r := stuckRig(t, "a,b")
	r.fill("a")
	r.awaitHealth(http.StatusOK, `"kind":"journal","topic":"a"`)

	r.fill("b")
	r.awaitHealth(http.StatusServiceUnavailable, "--bytes-max")
}

func TestAgent_FailsItsHealthWhenNotEvenAnIdleTopicHasRoom(t *testing.T) {
	r := stuckRig(t, "*")
	r.fill("a")

	topics := 0
	testutil.Eventually(t, "/health fails", func() bool {
		topics++
		topic := fmt.Sprint("stuck-", topics)
		r.cluster.CreateTopic(topic, 1, nil)
		r.post(topic, strings.Repeat("x", 1_900))

		status, _ := r.do(http.MethodGet, r.http+"/health", nil)
		return status == http.StatusServiceUnavailable
	})
}

func TestAgent_ABurstOfAHealthyTopicWaitsForRoom(t *testing.T) {
	r := newRig(t, "--bytes-max", "4194304")
	for range 100 {
		r.mustPost("orders", strings.Repeat("x", 100_000))
	}
}
