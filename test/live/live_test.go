package live

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/advice"
	"github.com/omnibus-kafka/omnibus/internal/health"
	"github.com/omnibus-kafka/omnibus/internal/livepage"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestThePageShowsWhatRuns(t *testing.T) {
	s := start(t, load{topics: 3, partitions: 6, rate: 20_000})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says("h1", `^[1-9][\d,]* records/s, p99 [\d.]+ m?s; .+\.$`)
	tab.says(".way", `(?s)Waiting for memory.*Filling a batch.*Ready to leave.*In flight.*Acknowledged\s+[1-9][\d,]*/s`)
	tab.says(".brokers", `(?s)0 · 127\.0\.0\.1:\d+\s+connected.*1 · .*2 · `)
	tab.says(".reasons", `(?s)batches/s, [\d,.]+ records each.*(full|linger\.ms is over)\s+\d+ %`)
	tab.says(".partitions", `(?s)Records/s\s+(clicks|orders|payments)/\d.*\s[1-9][\d,]*\b`)
	tab.says(".slowest", `(?s)(clicks|orders|payments)/\d\s+[\d.]+ m?s`)
	tab.says(".advice", `\w`)
	tab.says("#name", `^omnibus · <i>checkout</i>$`) // markup in the name is shown as text
	const animations = "document.getAnimations().length"
	testutil.Eventually(t, "something moves", func() bool { return tab.value(animations) > 0 })
	tab.emulate("prefers-reduced-motion", "reduce")
	testutil.Eventually(t, "nothing moves", func() bool { return tab.value(animations) == 0 })
	tab.picture("healthy")
	s.server.CloseClientConnections()
	s.server.Close()
	tab.says("h1", `^The application does not answer; trying again\.$`)
	tab.complaints = regexp.MustCompile(`Failed to load resource: net::ERR_`)
}

func TestThePageNamesTheBrokerThatHangs(t *testing.T) {
	patient := omnibus.Config{RequestTimeout: time.Hour, DeliveryTimeout: 2 * time.Hour} // so that the broker stays silent
	s := start(t, load{topics: 3, partitions: 30, rate: 20_000, config: patient})
	tab := browser(t, "zh-CN")
	tab.do(chromedp.Navigate(s.url))
	tab.says("h1", `^每秒 [\d,]+ 条消息，p99 为 [\d.]+ m?毫?秒；.+。$`)
	s.cluster.Swallow(kafkatest.Produce, kafkatest.Always, kafkatest.OnNode(2))
	tab.says("h1", `broker 2 已 [\d.]+ 秒没有响应：\d\d 个分区在等待。$`)
	tab.says("#spoken", `broker 2`)
	tab.picture("frozen-zh")

	tab.do(chromedp.KeyEvent("\t"), chromedp.KeyEvent("\t"), chromedp.KeyEvent("\r")) // by keyboard: Pause, then the language
	tab.says("h1", `broker 2 has not answered for [\d.]+ s: \d\d partitions wait for it\.$`)
	tab.says(".brokers", `2 · 127\.0\.0\.1:\d+\s+silent for [\d.]+ s\s+▮▮▮▮▮ ?5, oldest`)
	tab.says(".partitions", `waiting for broker 2 · [\d.]+ s`)
	tab.picture("frozen")
}

func TestThePageSumsUpThousandsOfPartitions(t *testing.T) {
	s := start(t, load{topics: 100, partitions: 100, rate: 3000})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says(".partitions figcaption", `^(All|[\d,]+ of) 10,000\b.* side by side`)
	rows := tab.value("document.querySelectorAll('.partitions tr').length + 1000 * document.querySelectorAll('.strip g').length")
	if rows < 96_002 || rows > 96_017 {
		t.Errorf("%v groups and rows", rows)
	}
	tab.picture("many")
}

func TestThePageTellsOfFailures(t *testing.T) {
	s := start(t, load{topics: 2, partitions: 3, rate: 1000})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says("h1", `all is well`)
	// The page shows only recent trouble, so each fault lasts until the page has shown it.
	var requests atomic.Int64
	sometimes := kafkatest.When(func(kmsg.Request) bool { return requests.Add(1)%10 == 1 })
	retried := s.cluster.Fail(kafkatest.Produce, 19, kafkatest.Always, sometimes) // NOT_ENOUGH_REPLICAS
	s.cluster.DisconnectAll(1)
	tab.says(".events", `(?s)sent again.*NOT_ENOUGH_REPLICAS`)
	tab.says(".slowest", `\d+ attempts`)
	retried.Remove()
	failed := s.cluster.Fail(kafkatest.Produce, 87, kafkatest.Always) // INVALID_RECORD
	tab.says("h1", `failed in the last ten seconds\.$`)
	tab.says(".events", `(?s)failed.*INVALID_RECORD`)
	failed.Remove()
	tab.picture("failures")
	if err := s.producer.Shutdown(t.Context()); err != nil {
		t.Log(err) // expected, because the load continues
	}
	tab.says("h1", `^The producer is closed\.$`)
}

func TestThePageTellsOfFailuresBeforeItWasOpened(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, rate: 0})
	s.cluster.Fail(kafkatest.Produce, 87, 1) // INVALID_RECORD
	if _, err := s.producer.Send(t.Context(), omnibus.Record{Topic: "orders"}); err == nil {
		t.Fatal("the record was written")
	}
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says("h1", `; 1 record failed earlier\.$`)
}

func TestThePageSaysWhatCallersWaitFor(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, rate: 0})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says("h1", `^Nothing waits`)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	await := func(topic string) {
		go func() {
			for ctx.Err() == nil { // like a program that retries
				_, _ = s.producer.Send(ctx, omnibus.Record{Topic: topic})
			}
		}()
	}
	long := strings.Repeat("very-", 40) + "long"
	await(long)
	tab.says("h1", `^Nothing is being acknowledged; records wait for topic `+long+`: the topic does not exist\.$`)
	tab.do(chromedp.EmulateViewport(420, 900))
	if wide := tab.value("document.documentElement.scrollWidth - innerWidth"); wide > 0 {
		t.Errorf("a long name makes the page %v pixels too wide", wide)
	}
	await("invoices")
	tab.says("h1", `records wait for topics invoices, `+long+`: the topic does not exist\.$`)
	tab.says("#findings code", `the brokers do not create it automatically`)
	tab.picture("missing")
	s.cluster.Swallow(kafkatest.Metadata, kafkatest.Always)
	tab.says("h1", `; the cluster does not answer\.$`)
	tab.do(chromedp.Click("#language"))
	tab.says("h1", `^没有消息被确认；集群没有响应。$`)
	tab.picture("unanswered-zh")
}

// TestThePageWaitsForAProducer tests a relay that is on standby for a while, behind a proxy with a path prefix.
func TestThePageWaitsForAProducer(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, rate: 1000})
	var standby atomic.Bool
	page := livepage.New(livepage.Config{
		Producer: func() *omnibus.Producer {
			if standby.Load() {
				return nil
			}
			return s.producer
		},
		Report: func() health.Report {
			role := map[bool]string{false: "active", true: "standby"}[standby.Load()]
			return health.Report{Summary: health.Summary{Status: health.OK, Role: role}}
		},
	})
	proxy := httptest.NewServer(http.StripPrefix("/tools/kafka", page))
	t.Cleanup(proxy.Close)
	tab := browser(t, "en-US")
	tab.complaints = regexp.MustCompile(`Failed to load resource: .* 503`)
	tab.do(chromedp.Navigate(proxy.URL + "/tools/kafka/"))
	tab.says("h1", `all is well`)
	standby.Store(true)
	tab.saysInBoth("h1", `^This relay stands by\.$`, `^此 relay 处于待命状态。$`)
	tab.holds(`!document.querySelector('.way').checkVisibility()`)
	standby.Store(false)
	tab.says("h1", `all is well`)
}

func TestThePageFitsWithItsSettingsAndFollowsTheFlow(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 3, rate: 30})
	tab := browser(t, "en-US")
	tab.do(chromedp.EmulateViewport(320, 800), chromedp.Navigate(s.url))
	tab.says("#spoken", `all is well`)

	tab.do(chromedp.Click(".settings summary"))
	tab.says(".settings", `max\.in\.flight`)
	tab.holds(fits)

	tab.do(chromedp.SendKeys("#find", "Orders-2"))
	tab.says(".partitions tbody", `^orders/2\s+between batches`)

	s.stopLoad()
	tab.says("#spoken", `^Nothing waits\.$`)
	tab.says(".partitions tbody", `^orders/2\s+idle`)
}

func TestThePageShowsAdvice(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, rate: 1000})
	s.advice = []advice.Advice{{
		Setting: "linger.ms", From: "5", To: "20", Confidence: "high", English: "Larger batches <b>help</b>.", Chinese: "更大的批次更好。",
		Now:  advice.Performance{BatchRecords: 5, RequestsPerSecond: 190, P50Millis: 4, P99Millis: 7},
		Then: advice.Performance{BatchRecords: 20, RequestsPerSecond: 48, P50Millis: 12, P99Millis: 7},
	}}
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says(".advice", `(?s)Larger batches <b>help</b>\.\s+records a batch 5 → 20 · requests/s 190 → 48 · median 4 ms → 12 ms\s+linger\.ms=20 now 5 · confidence: high$`)
	tab.do(chromedp.Click("#language"))
	tab.says(".advice", `更大的批次更好。`)
	tab.picture("advice-zh")
}

func TestThePageCanBePaused(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, rate: 1000})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says("h1", `all is well`)
	tab.do(chromedp.Click("#pause"))
	before := tab.says("main", `Acknowledged`)
	tab.do(chromedp.Sleep(time.Second))
	if after := tab.says("main", `Acknowledged`); after != before {
		t.Errorf("a page that is paused changes:\n%s\n\n%s", before, after)
	}
	tab.do(chromedp.Click("#pause"))
	testutil.Eventually(t, "the page changes again", func() bool { return tab.says("main", `.`) != before })
}

func TestThePageShowsWhatHappensAgainTwice(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, rate: 10})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.value(`import(new URL('draw.js', location.href)).then(({ each, el }) => {
		const list = document.body.appendChild(el('ol', { id: 'again' }));
		const show = (...items) => each(list, items, () => 'connected', () => {
			const element = el('li');
			return { element, show: (item) => element.textContent = item };
		});
		show('first', 'second');
		show('second', 'third');
		const two = list.textContent;
		show('last');
		list.append(' after ' + two);
	}), 0`)
	tab.says("#again", `(?s)^last\s+after secondthird$`)
}

func TestThePageIsSmallAndLoadsNothingFromElsewhere(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, rate: 1000})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says("h1", `records/s`)
	paint := tab.firstPaint()
	files := `performance.getEntriesByType('resource').filter(e => !/state$|advice$/.test(e.name))`
	size := tab.value(files + `.reduce((sum, e) => sum + e.decodedBodySize, 0) + performance.getEntriesByType('navigation')[0].decodedBodySize`)
	if foreign := tab.value(files + `.filter(e => !e.name.startsWith(location.href)).length`); foreign > 0 || size < 10_000 || size > 70_000 {
		t.Errorf("%v bytes are loaded, and %v files from elsewhere", size, foreign)
	}
	t.Logf("first paint after %.0f ms, %v bytes", paint, size)
}

// TestThePageIsDrawnForTheDocuments creates docs/live.svg again, if picturesVariable is set.
func TestThePageIsDrawnForTheDocuments(t *testing.T) {
	folder := os.Getenv(picturesVariable)
	if folder == "" {
		t.Skip(picturesVariable + " names no folder")
	}
	s := start(t, load{topics: 3, partitions: 12, rate: 20_000, config: omnibus.Config{ClientID: "checkout"}})
	tab := browser(t, "en-US")
	tab.do(chromedp.EmulateViewport(1120, 690), chromedp.Navigate(s.url), chromedp.Sleep(40*time.Second))
	s.cluster.Swallow(kafkatest.Produce, kafkatest.Always, kafkatest.OnNode(2))
	tab.do(chromedp.Sleep(9 * time.Second))
	script, err := os.ReadFile("testdata/lint/drawing.js")
	if err != nil {
		t.Fatal(err)
	}
	svg, err := chromedp.Run(tab.ctx, chromedp.Evaluate[string](string(script)))
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, "live.svg"), []byte(svg), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
