package produce

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestABatchThatHasWaitedBeyondTheRetentionIsReportedOnce(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Nodes(1))
	c.CreateTopic("hourly", 1, map[string]string{"retention.ms": "3600000"})
	var log strings.Builder
	j := idle(io.Discard)
	j.to.config = omnibus.Config{Brokers: c.Brokers(), Logger: slog.New(slog.NewTextHandler(&log, nil))}
	for _, age := range []time.Duration{30 * time.Minute, 2 * time.Hour, 2 * time.Hour} {
		stop := j.checkDelays()
		j.delays.Add("hourly", age)
		stop()
	}
	if text := log.String(); strings.Count(text, "longer than the retention") != 1 || !strings.Contains(text, "waited=2h") {
		t.Errorf("got %q", text)
	}
}

func TestAwaitShutdownWarnsOnlyWithoutProgress(t *testing.T) {
	for progress, want := range []int{1, 0} {
		synctest.Test(t, func(t *testing.T) {
			closed, waiting, warnings := make(chan error), int64(100), 0
			time.AfterFunc(time.Minute, func() { close(closed) })
			awaitShutdown(closed, func() int64 { waiting -= int64(progress); return waiting }, func() { warnings++ })
			if warnings != want {
				t.Errorf("progress %d: got %d warnings", progress, warnings)
			}
		})
	}
}
