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
