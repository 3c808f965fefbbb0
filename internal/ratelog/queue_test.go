package ratelog

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type writerFunc func(p []byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}

func TestQueue_DropsAndCountsLinesWhileTheHandlerBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		release, began := make(chan struct{}), time.Now()
		log, queue := New(slog.New(slog.NewTextHandler(writerFunc(func(p []byte) {
			<-release
			lines = append(lines, string(p))
		}), nil)))
		for i := range 1 + queueMax + 7 {
			log.With("n", i).Info(fmt.Sprint("line ", i))
			log.Debug(fmt.Sprint("disabled ", i))
		}
		if took := time.Since(began); took != waitMax || queue.Dropped() != 7 {
			t.Errorf("logging took %v and dropped %d lines", took, queue.Dropped())
		}
		close(release)
		queue.Drain(t.Context())
		if len(lines) != queueMax+2 || !strings.HasSuffix(lines[5], "\"line 5\" n=5\n") || !strings.HasSuffix(lines[queueMax+1], "lines=7\n") {
			t.Errorf("the log:\n%s", lines)
		}
		time.Sleep(logWindow)
		if log.Info("again"); len(lines) != queueMax+3 {
			t.Error("the caller did not wait for a handler that has recovered")
		}
	})
}

func TestQueue_LimitsTheTotalWaitForASlowHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, queue := New(slog.New(slog.NewTextHandler(writerFunc(func([]byte) { time.Sleep(waitMax * 2 / 3) }), nil)))
		var waited time.Duration
		for i := range 20 {
			began := time.Now()
			log.Info(fmt.Sprint(i))
			waited += time.Since(began)
			queue.Drain(t.Context())
		}
		if waited != waitMax || queue.Dropped() != 0 {
			t.Errorf("waited %v, and %d lines were dropped", waited, queue.Dropped())
		}
	})
}

func TestUnlimited_PassesTheLimitAndDoesNotUseIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := 0
		log, _ := New(slog.New(slog.NewTextHandler(writerFunc(func([]byte) { lines++ }), nil)))
		for range 3 * logBurst {
			log.WarnContext(Unlimited(), "message")
			log.Warn("message")
		}
		if lines != 4*logBurst {
			t.Errorf("got %d lines, want %d", lines, 4*logBurst)
		}
	})
}
