//go:build perf

package admin_test

import (
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestPerfAClusterThatIsNotThereIsToldSoon(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1))
	cluster.StopBroker(0)
	began := time.Now()
	run(t, cluster, "list")
	if took := time.Since(began); took > 15*time.Second {
		t.Errorf("it took %v", took)
	}
}
