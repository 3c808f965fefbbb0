package live

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/omnibus-kafka/omnibus/internal/health"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// troubleCase causes a trouble in the services that can have it, and ends it.
type troubleCase struct {
	name             string
	kind             health.Kind
	in               []*service
	cause, end       func()
	english, chinese string // patterns of the heading
}

func troubleCases(s *site) []troubleCase {
	node := s.kafka.Nodes()[2]
	hanging := s.kafka.Proxy(node.ID())
	waitingInDoubt := []*service{s.agent, s.relay, s.folder} // the others end
	damaged := []string{filepath.Join(s.logDir, "app.log.1.gz"), filepath.Join(s.folderDir, "other.log.gz")}

	return []troubleCase{{
		name: "a broker hangs", kind: health.Broker, in: s.all(),
		cause: func() { hanging.SwallowResponses(true) },
		end: func() {
			hanging.SwallowResponses(false)
			hanging.CutAll()
		},
		english: fmt.Sprintf(`broker %d (has not answered|cannot be reached)`, node.ID()), chinese: fmt.Sprintf(`broker %d (已 .*没有响应|无法连接)`, node.ID()),
	}, {
		name: "the cluster is cut off", kind: health.Cluster, in: s.all(),
		cause:   func() { s.cutOff(true) },
		end:     func() { s.cutOff(false) },
		english: `the cluster does not answer`, chinese: `集群没有响应`,
	}, {
		name: "the journal runs full", kind: health.Journal, in: []*service{s.agent}, // the other journals have 1 GiB
		cause: func() {
			s.cutOff(true)
			for range 78 {
				s.agent.feed("large", strings.Repeat("x", 50_000))
			}
			s.agent.restart(s.T) // it must know that without a rejection
		},
		end:     func() { s.cutOff(false) },
		english: `the journal is full`, chinese: `journal 已满`,
	}, {
		name: "the database is killed", kind: health.Database, in: []*service{s.relay},
		cause: s.postgres.Kill, end: s.postgres.Run,
		english: `the database cannot be used`, chinese: `无法使用数据库`,
	}, {
		name: "the source stops", kind: health.Source, in: []*service{s.copy},
		cause:   func() { s.source.StopBroker(0) },
		end:     func() { s.source.StartBroker(0) },
		english: `the source cannot be read`, chinese: `无法读取来源`,
	}, {
		name: "the source is down at the start", kind: health.Source, in: []*service{s.copy},
		cause: func() {
			s.source.StopBroker(0)
			s.copy.restart(s.T)
		},
		end:     func() { s.source.StartBroker(0) },
		english: `the source cannot be read`, chinese: `无法读取来源`,
	}, {
		name: "the cluster is down at the start", kind: health.Cluster, in: s.all(),
		cause: func() {
			s.cutOff(true)
			for _, each := range s.all() {
				each.restart(s.T)
			}
		},
		end:     func() { s.cutOff(false) },
		english: `the cluster does not answer`, chinese: `集群没有响应`,
	}, {
		name: "the registry is cut off", kind: health.Registry, in: []*service{s.agent, s.relay, s.copy}, // the others end
		cause: func() {
			s.registryNetwork.Refuse(true)
			s.registryNetwork.CutAll()
			s.register(typedTopic)

			s.insert(typedTopic, "k", "1")
			s.copy.feed("k", s.register("copy"))
			s.post(typedTopic, "1")
		},
		end: func() {
			s.registryNetwork.Refuse(false)
			s.post(typedTopic, "1")
		},
		english: `the schema registry cannot be used`, chinese: `无法使用 schema registry`,
	}, {
		name: "an archive is damaged", kind: health.File, in: []*service{s.log, s.folder},
		cause: func() {
			for _, path := range damaged {
				s.appendText(path, "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03"+strings.Repeat("\xff", 100))
			}
		},
		end: func() {
			for _, path := range damaged {
				os.Remove(path)
			}
		},
		english: `file \S+\.gz is left unsent`, chinese: `文件 \S+\.gz 未能发送`,
	}, {
		name: "input is bad", kind: health.Input, in: []*service{s.agent, s.log, s.folder, s.copy},
		cause: func() {
			s.post("forbidden", "v")
			s.appendText(filepath.Join(s.logDir, "app.log"), "no key\n")
			s.appendText(filepath.Join(s.folderDir, "app.log"), "no key\n")
			s.copy.feed("large", strings.Repeat("x", 2*recordBytesMax))
		},
		end:     func() {}, // it ends by itself
		english: `input is being rejected: 1 time so far`, chinese: `有输入被拒绝：至今 1 次`,
	}, {
		name: "replicas are missing", kind: health.Topic, in: s.all(),
		cause: node.Stop, end: node.Start,
		english: `records wait for topic \w+: too few replicas`, chinese: `主题 \w+ 的消息在等待：同步副本少于`,
	}, {
		name: "the topic is recreated", kind: health.Doubt, in: waitingInDoubt,
		cause: func() {
			for _, each := range waitingInDoubt {
				s.kafka.DeleteTopic(each.topic)
				s.kafka.CreateTopic(each.topic, 3, nil)
			}
		},
		end: func() {
			for _, each := range waitingInDoubt {
				each.restart(s.T, "--on-doubt=again")
			}
		},
		english: `topic \w+ is in doubt`, chinese: `主题 \w+ 状态存疑`,
	}}
}

func TestLogHealthMetricsAndPageAgreeOnEachTrouble(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a browser and Kafka")
	}
	kafkatest.RequireKafka(t)
	s := startSite(t)
	shared := browser(t, "en-US")
	shared.do(chromedp.EmulateViewport(320, 800))

	for _, each := range s.all() {
		shared.open(each)
		shared.awaitAgreement(each, "")
	}
	t.Run("all is well", func(t *testing.T) { (&tab{T: t, ctx: shared.ctx}).staysGreen(s.all()) })

	for _, c := range troubleCases(s) {
		t.Run(c.name, func(t *testing.T) {
			tab := &tab{T: t, ctx: shared.ctx}
			tab.do(chromedp.Navigate("about:blank")) // the last service may be restarted
			c.cause()
			defer func() {
				tab.do(chromedp.Navigate("about:blank"))
				c.end()
				for _, each := range c.in {
					tab.open(each)
					tab.awaitAgreement(each, "")
				}
			}()

			for _, each := range c.in {
				tab.open(each)
				tab.awaitAgreement(each, c.kind)
				tab.fitsAndSays(c.english, c.chinese)
			}
			tab.picture(string(c.kind))
		})
	}
}

func (t *tab) open(s *service) {
	t.Helper()
	testutil.Eventually(t.T, s.name+" listens", func() bool { return s.get("/") != "" })
	t.do(chromedp.Navigate("http://" + s.address + "/"))
}

// fitsAndSays checks the heading and the width in both languages.
func (t *tab) fitsAndSays(patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		t.says("h1", pattern)
		t.holds(fits)
		t.value(`document.getElementById('language').click(), 0`)
	}
}

// awaitAgreement waits until all show the same troubles, of which one has the kind. Without a kind, all must show that all is well.
func (t *tab) awaitAgreement(s *service, kind health.Kind) {
	t.Helper()
	var err error
	defer func() {
		if err != nil {
			t.Log(err)
		}
	}()
	testutil.Eventually(t.T, fmt.Sprintf("%s agrees on %q", s.name, kind), func() bool {
		err = t.disagreement(s, kind)
		return err == nil
	})
}

func (t *tab) disagreement(s *service, kind health.Kind) error {
	report := s.report()
	want := troublesOfReport(report)
	wantsOK := kind == ""
	if wantsOK != (report.Status == health.OK) || !wantsOK && !slices.Contains(want.kinds(), string(kind)) {
		return fmt.Errorf("/health has %+v", report)
	}

	if got := s.troublesOfLog(); !maps.Equal(got, want) {
		return fmt.Errorf("the log has %v, and /health %v", got, want)
	}
	if got, err := s.troublesOfMetrics(); err != nil || !maps.Equal(got, want) {
		return fmt.Errorf("the metrics have %v, and /health %v; error: %w", got, want, err)
	}

	mood := map[bool]string{true: "well", false: "held"}[wantsOK]
	kinds, _ := json.Marshal(health.Kinds)
	shown := fmt.Sprintf(`[document.body.classList[0], ...%s.filter((k) => document.querySelector('[data-kind=' + k + ']')).sort()].join(' ')`, kinds)
	got, err := chromedp.Run(t.ctx, chromedp.Evaluate[string](shown))
	if err != nil || got != strings.Join(append([]string{mood}, want.kinds()...), " ") {
		return fmt.Errorf("the page has %q, and /health %v; error: %w", got, want, err)
	}
	return nil
}

// staysGreen watches each service's page in turn, and all other accounts all the time.
func (t *tab) staysGreen(all []*service) {
	const eachPage = 8 * time.Second
	for _, shown := range all {
		t.open(shown)
		t.awaitAgreement(shown, "")

		for end := time.Now().Add(eachPage); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
			if t.value(`Number(document.body.classList.contains('held'))`) == 1 {
				t.Errorf("the page of %s says %q", shown.name, t.says("h1", ``))
			}
			for _, s := range all {
				if report := s.report(); report.Status != health.OK {
					t.Errorf("%s: %+v", s.name, report)
				}
			}
		}
	}

	for _, s := range all {
		for _, line := range s.lines() {
			if line.Level != "INFO" {
				t.Errorf("%s logs %+v", s.name, line)
			}
		}
	}
}
