package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/internal/health"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// rig is a service with a journal and a cluster, in simulated time.
type rig struct {
	*testing.T
	cluster  *kafkatest.Cluster
	service  *Service
	producer *omnibus.Producer
	state    atomic.Pointer[State]

	mu    sync.Mutex
	lines []logLine
}

type logLine struct {
	Time, Since                       time.Time
	Level, Msg, Trouble, Event, Topic string
}

func (r *rig) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var line logLine
	if err := json.Unmarshal(p, &line); err != nil {
		r.Errorf("%v: %s", err, p)
	}
	r.lines = append(r.lines, line)
	return len(p), nil
}

func inBubble(t *testing.T, level string, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, cluster: kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Nodes(1), kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))}
		f := &cli.Factory{IO: &cli.IO{Err: r}}
		var err error
		if r.service, err = Start(f, LogFlags{Level: level, Format: "json"}, observe.Flags{}); err != nil {
			t.Fatal(err)
		}
		r.producer, err = omnibus.Open(t.Context(), omnibus.Config{
			Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial, Logger: f.Logger(), Journal: journal.Dir(t.TempDir()),
			DisableMetricsPush: true, DisableTopicCreation: true, Trace: &omnibus.Trace{DataLost: r.service.OnDataLost},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			r.service.Close()
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			r.producer.Shutdown(ctx) // records may wait
		}()
		r.state.Store(&State{Producer: r.producer})
		r.service.Watch(func() State { return *r.state.Load() })
		r.send("a", "b")
		time.Sleep(time.Minute)
		r.wantLog()
		test(r)
	})
}

func (r *rig) send(topics ...string) {
	r.Helper()
	for _, topic := range topics {
		if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: topic, Value: []byte("v")}); err != nil {
			r.Fatal(err)
		}
	}
}

// wantLog checks all lines since its last call, and returns them.
func (r *rig) wantLog(want ...string) []logLine {
	r.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	lines := r.lines
	r.lines = nil
	var got []string
	for _, l := range lines {
		got = append(got, strings.TrimSpace(fmt.Sprintln(l.Level, l.Trouble, l.Event, l.Topic)))
	}
	if !slices.Equal(got, want) {
		r.Fatalf("got %q, want %q: %+v", got, want, lines)
	}
	return lines
}

func (r *rig) wantHealth(code int, status health.Status, troubles ...string) (h health.Report) {
	r.Helper()
	w := httptest.NewRecorder()
	r.service.ServeHTTP(w, nil)
	if err := json.Unmarshal(w.Body.Bytes(), &h); err != nil {
		r.Fatal(err)
	}
	var got []string
	for _, t := range h.Troubles {
		got = append(got, strings.TrimSpace(string(t.Kind)+" "+t.Name()))
	}
	if w.Code != code || h.Status != status || !slices.Equal(got, troubles) {
		r.Fatalf("got %d %s, want %d, %s and %q", w.Code, w.Body, code, status, troubles)
	}
	return h
}

func TestOutage_HasOneLineAtItsBeginningAndOneAtItsEnd(t *testing.T) {
	for _, level := range []string{"info", "warn"} {
		for _, topics := range [][]string{nil, {"a", "b"}} {
			inBubble(t, level, func(r *rig) {
				began := time.Now()
				r.cluster.StopBroker(0)
				r.send(topics...)
				time.Sleep(10 * time.Minute)
				if since := r.wantLog("WARN cluster began")[0].Since; since.Sub(began).Abs() > health.CheckInterval {
					r.Errorf("it began at %v, not at %v", began, since)
				}
				if h := r.wantHealth(http.StatusOK, "degraded", "cluster"); h.Waiting != int64(len(topics)) {
					r.Errorf("%d records wait", h.Waiting)
				}
				ended := time.Now()
				r.cluster.StartBroker(0)
				time.Sleep(time.Minute)
				if at := r.wantLog("INFO cluster ended")[0].Time; at.Sub(ended) > health.SettleTime {
					r.Errorf("it ended at %v, not at %v", ended, at)
				}
				r.wantHealth(http.StatusOK, "ok")
			})
		}
	}
}

func TestOutage_IsFoundIfItBeginsJustAfterAResponse(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		time.Sleep(health.CheckInterval / 2)
		r.send("a")
		time.Sleep(health.CheckInterval / 4)
		r.cluster.StopBroker(0)
		time.Sleep(10 * time.Second)
		r.wantLog("WARN cluster began")
	})
}

func TestOutage_IsNotLoggedIfItIsShort(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		r.cluster.StopBroker(0)
		r.send("a")
		time.Sleep(1500 * time.Millisecond)
		r.cluster.StartBroker(0)
		time.Sleep(time.Minute)
		r.wantLog()
	})
}

func TestOutage_IncludesBrokersThatHang(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		r.cluster.Swallow(kafkatest.Produce, kafkatest.Always)
		r.cluster.Swallow(kafkatest.Metadata, kafkatest.Always)
		r.send("a")
		time.Sleep(20 * time.Second)
		r.wantLog("WARN cluster began")
	})
}

func TestOutage_IsNotSaidToEndAtAStandby(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		r.cluster.StopBroker(0)
		time.Sleep(time.Minute)
		r.state.Store(&State{Standby: true, Backlog: 7})
		time.Sleep(time.Minute)
		r.wantLog("WARN cluster began", "INFO cluster unknown")
		if h := r.wantHealth(http.StatusOK, "ok"); h.Role != "standby" || h.Waiting != 7 {
			r.Errorf("%+v", h)
		}
	})
}

func TestIdleService_SendsNoRequests(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		before := r.producer.Stats().BytesOut
		time.Sleep(time.Minute)
		if sent := r.producer.Stats().BytesOut - before; sent > 0 {
			r.Errorf("%d bytes were sent", sent)
		}
	})
}

func TestMissingTopic_HasOneLineAtItsBeginningAndOneAtItsEnd(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		r.send("c", "a")
		time.Sleep(10 * time.Minute)
		r.wantLog("WARN topic began c")
		r.wantHealth(http.StatusOK, "degraded", "topic c")
		r.cluster.CreateTopic("c", 1, nil)
		time.Sleep(time.Minute)
		r.wantLog("INFO topic ended c")
	})
}

func TestTopicThatTakesNoRecords_HasOneLineAtItsBeginningAndOneAtItsEnd(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.NotEnoughReplicas, kerr.TopicAuthorizationFailed} {
		inBubble(t, "", func(r *rig) {
			fault := r.cluster.Fail(kafkatest.Produce, code.Code, kafkatest.Always)
			r.send("a")
			time.Sleep(10 * time.Minute)
			r.wantLog("WARN topic began a")
			r.wantHealth(http.StatusOK, "degraded", "topic a")
			fault.Remove()
			time.Sleep(time.Minute)
			r.wantLog("INFO topic ended a")
		})
	}
}

func TestHealth_NamesEachTopicThatWaitsOrIsInDoubt(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		client, err := kgo.NewClient(kgo.SeedBrokers(r.cluster.Brokers()...), kgo.Dialer(r.cluster.Dial))
		if err != nil {
			r.Fatal(err)
		}
		defer client.Close()
		if _, err := kadm.NewClient(client).DeleteTopics(r.Context(), "a", "b"); err != nil {
			r.Fatal(err)
		}
		r.cluster.CreateTopic("b", 1, nil)
		time.Sleep(6 * time.Minute) // for new metadata: kfake panics at a Produce request with an unknown topic id
		r.send("a", "b")
		time.Sleep(10 * time.Minute)
		h := r.wantHealth(http.StatusOK, "degraded", "doubt b", "topic a")
		if !strings.Contains(h.WaitingFor, "--on-doubt again") {
			r.Errorf("%+v", h)
		}
		registry := prometheus.NewRegistry()
		registry.MustRegister(collector{r.service})
		families, err := registry.Gather()
		if text := fmt.Sprint(families); err != nil || !strings.Contains(text, `"doubt"`) {
			r.Errorf("%v: %s", err, text)
		}
	})
}

func TestHealth_FailsWhileTheJournalOrTheDatabaseDoes(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		r.state.Store(&State{Producer: r.producer, JournalErr: errors.New("full"), DatabaseErr: errors.New("away")})
		time.Sleep(time.Minute)
		r.wantHealth(http.StatusServiceUnavailable, "failing", "database", "journal")
		r.state.Store(&State{Producer: r.producer, Rejected: 1})
		time.Sleep(time.Minute)
		r.wantHealth(http.StatusOK, "degraded")
		r.wantLog("WARN database began", "WARN journal began", "INFO database ended", "INFO journal ended")
	})
}

func TestHealth_KeepsTheLatestLosses(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		for i := range int64(250) {
			r.service.OnFileLost("app.log", i, 1)
		}
		r.service.OnDataLost(omnibus.DataLoss{Topic: "a", FromOffset: 3, ToOffset: 5})
		h := r.wantHealth(http.StatusOK, "degraded")
		if h.Lost != 251 || len(h.Losses) != health.LossesMax || h.Losses[health.LossesMax-2].From != 249 || h.Losses[health.LossesMax-1].ToOffset != 5 {
			r.Errorf("%+v", h)
		}
	})
}

func TestRejectedInput_IsATroubleForAWhileAndStaysCounted(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		r.state.Store(&State{Producer: r.producer, RejectedInput: 2})
		time.Sleep(10 * time.Second)
		r.wantHealth(http.StatusOK, "degraded", "input")

		time.Sleep(time.Minute)
		r.wantLog("WARN input began", "INFO input ended")
		if h := r.wantHealth(http.StatusOK, "ok"); h.RejectedInput != 2 {
			r.Errorf("%+v", h)
		}
	})
}

func TestABrokerThatHangs_IsOneTroubleOverItsTimeouts(t *testing.T) {
	inBubble(t, "", func(r *rig) {
		fault := r.cluster.Swallow(kafkatest.Produce, kafkatest.Always)
		r.send("a")
		time.Sleep(10 * time.Minute)
		r.wantLog("WARN broker began")
		r.wantHealth(http.StatusOK, "degraded", "broker 0")

		fault.Remove()
		time.Sleep(2 * time.Minute)
		r.wantLog("INFO broker ended")
	})
}

func TestAHealthyHour_HasNoTrouble(t *testing.T) {
	for _, latency := range []time.Duration{time.Millisecond, 4 * time.Second} {
		inBubble(t, "", func(r *rig) {
			r.cluster.Delay(latency, kafkatest.Produce, kafkatest.Always)
			for i := range 720 {
				if i%120 < 20 { // between these, connections and sequences grow idle
					r.send("a", "b")
				}
				time.Sleep(5 * time.Second)
				r.wantHealth(http.StatusOK, "ok")
			}
			r.wantLog()
		})
	}
}

func TestEachKind_HasItsLinesAndItsPlaceInTheManual(t *testing.T) {
	manual, err := os.ReadFile("../../../../docs/services.md")
	if err != nil {
		t.Fatal(err)
	}
	alerts, err := os.ReadFile("../../../../docs/monitoring/omnibus-alerts.yml")
	if err != nil {
		t.Fatal(err)
	}

	for _, kind := range health.Kinds {
		hasAlert := regexp.MustCompile(`trouble_seconds\{kind=~?"([a-z]+\|)*` + string(kind) + `\b`).Match(alerts)
		if messages[kind].ended == "" || !strings.Contains(string(manual), "| `"+string(kind)+"` |") || !hasAlert {
			t.Errorf("%s lacks its lines, its row or its alert", kind)
		}
	}
}
