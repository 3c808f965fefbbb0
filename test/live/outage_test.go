package live

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestThePageKeepsItsHistoryOverAPause(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 3, rate: 200})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.saysInBoth(".charts", `Records a second since \d\d:\d\d:\d\d, `, `自 \d\d:\d\d:\d\d 以来每秒消息数`)

	s.cluster.MoveLeader("orders", 0, (s.cluster.Leader("orders", 0)+1)%3)
	tab.saysInBoth(".events", `(?s)orders/0: sent again.*NOT_LEADER`, `(?s)orders/0: 重试.*leader 正在变更`)
	watched := tab.says(".events p", `^Watched since \d\d:\d\d:\d\d\.$`)

	tab.do(chromedp.Click("#pause"), chromedp.Sleep(12*time.Second), chromedp.Click("#pause"))
	tab.holds(current)
	if events := tab.says(".events", `.`); !strings.Contains(events, watched) || !strings.Contains(events, "orders/0: sent again") {
		t.Errorf("after the pause, the events are\n%s", events)
	}
}

func TestThePageExplainsFailedBatchesInChinese(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 3, rate: 200})
	s.cluster.Fail(kafkatest.Produce, 87, kafkatest.Always) // INVALID_RECORD
	tab := browser(t, "zh-CN")
	tab.do(chromedp.EmulateViewport(320, 800), chromedp.Navigate(s.url))
	tab.says(".slowest", `消息无效`)
	if text := tab.says("main", `发送失败`); strings.Contains(text, "INVALID_RECORD") {
		t.Errorf("the page has English:\n%s", text)
	}
	tab.holds(fits)
	tab.picture("failed-zh")

	tab.do(chromedp.Click("#pause"), chromedp.Click(".slowest summary"))
	tab.says(".slowest", `INVALID_RECORD`)
}

func TestThePageShowsAFullJournalAndItsDrain(t *testing.T) {
	small := &journal.Journal{Dir: t.TempDir(), BytesMax: 4 << 20}
	s := start(t, load{topics: 1, partitions: 1, config: omnibus.Config{Journal: small, ClientID: "omnibus-agent"}})
	if _, err := s.producer.Send(t.Context(), omnibus.Record{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	s.cluster.StopBroker(0, 1, 2)
	for !strings.Contains(s.producer.Stats().RefusalTrouble, "the journal is full") {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		_, _ = s.producer.Enqueue(ctx, omnibus.Record{Topic: "orders", Value: make([]byte, 10_000)}) // the disk may also be behind
		cancel()
	}

	tab := browser(t, "en-US")
	tab.do(chromedp.EmulateViewport(320, 800), chromedp.Navigate(s.url))
	tab.saysInBoth("h1", `records wait; the journal is full for topic orders\.$`, `条在等待；journal 已满（主题 orders）。$`)
	tab.says(".way .journal", `MiB of 4 MiB on disk`)
	tab.holds(fits)
	tab.do(chromedp.Click("#language"))
	tab.says("#findings .why", `^journal 已满。`)
	tab.holds(fits)
	tab.picture("full-zh")
	tab.do(chromedp.Click("#language"))

	for node := range int32(3) {
		s.cluster.StartBroker(node)
	}
	tab.says(".way .journal", `\b0 records`)
	tab.says("h1", `^Nothing waits`)
	tab.holds(`document.body.className === 'well'`)
	tab.picture("drained")
}

func TestThePageNamesTheMissingTopicOfAJournal(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, config: omnibus.Config{Journal: journal.Dir(t.TempDir())}})
	if _, err := s.producer.Enqueue(t.Context(), omnibus.Record{Topic: "missing"}); err != nil {
		t.Fatal(err)
	}
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.saysInBoth("h1", `1 record waits; records wait for topic missing: the topic does not exist\.$`, `1 条在等待；主题 missing 的消息在等待：主题不存在。$`)
}
