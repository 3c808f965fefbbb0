package livepage

import (
	"bytes"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestNothingRunsWhileNobodyLooks(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		r.enqueue(0, 10)
		time.Sleep(time.Second)
		before := goroutinesInBubbles()
		get[pageState](r, "state")
		get[any](r, "advice")
		reader, adviser := r.handler.page().state.observer.(*stateObserver), r.handler.page().advice.observer.(*adviceObserver)
		watches := func() (both bool) {
			r.handler.page().state.lock <- struct{}{}
			r.handler.page().advice.lock <- struct{}{}
			both = reader.monitor != nil && adviser.observer != nil
			<-r.handler.page().state.lock
			<-r.handler.page().advice.lock
			return both
		}
		tally := reader.monitor.traced
		requests := func() int {
			tally.mu.Lock()
			defer tally.mu.Unlock()
			return tally.mu.requests
		}
		r.enqueue(0, 10)
		time.Sleep(time.Second)
		if n := requests(); n != 1 || !watches() {
			t.Errorf("%d requests were watched while somebody looked", n)
		}
		time.Sleep(adviceIdleTimeout)
		if watches() {
			t.Error("somebody still watches")
		}
		r.enqueue(0, 10)
		time.Sleep(time.Second)
		if requests() != 1 {
			t.Error("the trace is still attached")
		}
		if after := goroutinesInBubbles(); after > before {
			t.Errorf("%d goroutines, %d before anybody looked", after, before)
		}
	})
}

func TestViewersShareAReading(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		ask := func() string {
			w := httptest.NewRecorder()
			r.handler.ServeHTTP(w, request("state"))
			return w.Body.String()
		}
		var viewers sync.WaitGroup
		answers := make([]string, 20)
		for i := range answers {
			viewers.Go(func() { answers[i] = ask() })
		}
		viewers.Wait()
		for _, answer := range answers {
			if answer != answers[0] || !strings.HasPrefix(answer, "{") {
				t.Errorf("%.80s… and %.80s…", answer, answers[0])
			}
		}
		time.Sleep(pollInterval)
		if ask() == answers[0] {
			t.Error("the reading is never taken anew")
		}
	})
}

// silent is a viewer that does not read its answer.
type silent struct {
	*httptest.ResponseRecorder
	hangs chan struct{}
}

func (s silent) Write([]byte) (int, error) {
	<-s.hangs
	return 0, nil
}

func TestAViewerThatHangsHoldsNobodyUp(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		w := silent{httptest.NewRecorder(), make(chan struct{})}
		go r.handler.ServeHTTP(w, request("state"))
		synctest.Wait()
		time.Sleep(time.Second)
		began := time.Now()
		if get[pageState](r, "state"); time.Since(began) > 0 {
			t.Errorf("another one waited %v", time.Since(began))
		}
		close(w.hangs)
	})
}

func TestTheStateSaysHowTheProducerDoes(t *testing.T) {
	inBubble(t, 3, omnibus.Config{Linger: 20 * time.Millisecond}, func(r *rig) {
		get[pageState](r, "state")
		r.cluster.Delay(5*time.Millisecond, kafkatest.Produce, kafkatest.Always)
		for range 500 {
			r.enqueue(0, 10)
			r.enqueue(1, 1)
			time.Sleep(10 * time.Millisecond)
			get[pageState](r, "state")
		}
		s := get[pageState](r, "state")
		if s.Flow.Records < 1050 || s.Flow.Records > 1150 {
			t.Errorf("%v records/s instead of 1,100", s.Flow.Records)
		}
		if s.Flow.P99 < 24 || s.Flow.P99 > 30 || s.Stages.Filling.Millis < 19 || s.Stages.InFlight.Millis < 4.9 || s.Stages.InFlight.Millis > 6 {
			t.Errorf("p99 %v ms; %+v", s.Flow.P99, s.Stages)
		}
		if len(s.Findings) > 0 || s.Batches.Reasons["linger"] < .4 || s.Partitions.Total != 3 || len(s.Partitions.Troubled) > 0 {
			t.Errorf("%+v %+v %+v", s.Findings, s.Batches, s.Partitions)
		}
		if b := s.Partitions.Busiest; len(b) != 2 || b[0].Rate < 5*b[1].Rate || b[0].Reason == "" {
			t.Errorf("%+v", b)
		}
		for _, b := range s.Slowest {
			if sum := b.Filling + b.Ready + b.Retries + b.InFlight; sum < b.Millis-.1 || sum > b.Millis+.1 {
				t.Errorf("%v ms, of which %v are told of: %+v", b.Millis, sum, b)
			}
		}
		if len(s.Slowest) == 0 || len(s.History) < 1 {
			t.Errorf("%+v %+v", s.Slowest, s.History)
		}
	})
}

func TestNoSecretAndNoRecordIsInTheState(t *testing.T) {
	var config omnibus.Config
	for name, value := range map[string]string{
		"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
		"sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="hunter2";`,
	} {
		if _, err := config.Set(name, value); err != nil {
			t.Fatal(err)
		}
	}
	shown, _ := visibleSettings(config)
	for _, s := range shown {
		if strings.Contains(s.Name+s.Value, "sasl") || strings.Contains(s.Value, "hunter2") || strings.Contains(s.Value, "alice") {
			t.Errorf("%+v", s)
		}
	}
	if len(shown) != len(shownSettings) {
		t.Errorf("%d settings are shown instead of %d", len(shown), len(shownSettings))
	}
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		record := omnibus.Record{Topic: "orders", Key: []byte("my-key"), Value: []byte("my-value"), Headers: []omnibus.Header{{Key: "my-header", Value: []byte("x")}}}
		if _, err := r.producer.Enqueue(r.Context(), record); err != nil {
			t.Fatal(err)
		}
		get[pageState](r, "state")
		if bytes.Contains(r.handler.page().state.body, []byte("my-")) {
			t.Errorf("%s", r.handler.page().state.body)
		}
	})
}

func TestAdviceWaitsForObservations(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		began := time.Now()
		if list := get[[]any](r, "advice"); list == nil || time.Since(began) < adviceWarmup {
			t.Errorf("%v after %v", list, time.Since(began))
		}
		began = time.Now()
		if get[[]any](r, "advice"); time.Since(began) > 0 {
			t.Errorf("what was found out a moment ago took %v", time.Since(began))
		}
	})
}

// goroutinesInBubbles leaves out the runtime's and other tests' goroutines, which come and go in real time.
func goroutinesInBubbles() int {
	synctest.Wait()
	stacks := make([]byte, 1<<20)
	return bytes.Count(stacks[:runtime.Stack(stacks, true)], []byte("synctest bubble"))
}

func TestState_SaysSinceWhenItWatchesAndKeepsAMinute(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		began := time.Now()
		s := get[pageState](r, "state")
		for range 40 {
			time.Sleep(3 * time.Second)
			s = get[pageState](r, "state")
		}
		if !s.Since.Equal(began) || len(s.History) != 20 {
			t.Errorf("%d points since %v, want 20 since %v", len(s.History), s.Since, began)
		}

		time.Sleep(2 * stateIdleTimeout)
		began = time.Now()
		if s := get[pageState](r, "state"); !s.Since.Equal(began) {
			t.Errorf("since %v, but nobody watched until %v", s.Since, began)
		}
	})
}
