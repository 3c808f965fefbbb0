package agent_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kversion"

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
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1), kafkatest.Kfake(kfake.MaxVersions(kversion.V2_7_0())))
	r := &rig{T: t, cluster: cluster, dir: t.TempDir()}
	r.start()

	r.awaitHealth(http.StatusServiceUnavailable, "DescribeProducers")
	if status, text := r.post("orders", "paid"); status != http.StatusServiceUnavailable || !strings.Contains(text, "DescribeProducers") {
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

	for _, size := range []int{500_000, 50_000, 5_000, 500} {
		for status := http.StatusOK; status == http.StatusOK; {
			status, _ = r.post("orders", strings.Repeat("x", size))
		}
	}
	testutil.Eventually(t, "the rejection names the topic and its trouble", func() bool {
		status, text := r.post("orders", strings.Repeat("x", 500))
		return status == http.StatusServiceUnavailable && strings.Contains(text, "NOT_ENOUGH_REPLICAS") && strings.Contains(text, "orders")
	})

	for range 20 {
		r.mustPost("small", strings.Repeat("x", 500))
	}
	r.awaitHealth(http.StatusOK, `"kind":"journal","topic":"orders"`)
	testutil.Eventually(t, "the other topic has its records", func() bool { return len(r.cluster.Records("small")[0]) == 20 })
}

func TestAgent_FailsItsHealthWhenNoTopicHasRoom(t *testing.T) {
	t.Parallel()
	r := &rig{T: t, cluster: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1)), dir: t.TempDir()}
	r.cluster.Fail(kafkatest.Produce, kerr.NotEnoughReplicas.Code, kafkatest.Always)
	r.start("--bytes-max", "1048576")

	for status := http.StatusOK; status == http.StatusOK; {
		status, _ = r.post("orders", strings.Repeat("x", 100_000))
	}
	r.awaitHealth(http.StatusServiceUnavailable, "--bytes-max")
}
