package livepage

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// rig has a producer with its handler and a cluster, all in simulated time.
type rig struct {
	*testing.T
	cluster  *kafkatest.Cluster
	producer *omnibus.Producer
	handler  *handler
}

func inBubble(t *testing.T, partitions int, config omnibus.Config, test func(r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		cluster := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Topic("orders", partitions))
		config.Brokers, config.Dial, config.Logger = cluster.Brokers(), cluster.Dial, slog.New(slog.DiscardHandler)
		config.DisableMetricsPush = true // kfake wants all metrics, which takes a connection and its goroutines
		p, err := omnibus.Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		r := &rig{t, cluster, p, New(Config{Producer: func() *omnibus.Producer { return p }}).(*handler)}
		test(r)
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // gives up records that the test left without an outcome
		_ = p.Shutdown(ctx)
		time.Sleep(5 * time.Second) // a check of the cluster may be in its backoff
	})
}

// get requests a path, which must exist, and decodes the answer.
func get[T any](r *rig, path string) (answer T) {
	r.Helper()
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, request(path))
	if w.Code != 200 {
		r.Fatalf("%s: %d %s", path, w.Code, w.Body)
	}
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
		r.Fatal(err)
	}
	return answer
}

func (r *rig) enqueue(partition int32, n int) {
	r.Helper()
	for range n {
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "orders", Partition: omnibus.At(partition), Value: []byte("v")}); err != nil {
			r.Fatal(err)
		}
	}
}
