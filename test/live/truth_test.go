package live

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/journal"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/live"
)

// switchable serves a page whose application can be replaced.
func switchable(t *testing.T, first http.Handler) (url string, set func(http.Handler)) {
	var current atomic.Pointer[http.Handler]
	current.Store(&first)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*current.Load()).ServeHTTP(w, r) }))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL + "/", func(h http.Handler) { current.Store(&h) }
}

// holds waits until a JavaScript condition is true.
func (t *tab) holds(condition string) {
	t.Helper()
	testutil.Eventually(t.T, condition, func() bool { return t.value("Number("+condition+")") == 1 })
}

const (
	dimmed  = `getComputedStyle(document.querySelector('.way')).opacity < 1 && !document.title.includes('✓') && document.getAnimations().length === 0`
	current = `getComputedStyle(document.querySelector('.way')).opacity == 1 && document.getElementById('stale').hidden`
	fits    = `document.documentElement.scrollWidth <= document.documentElement.clientWidth`
)

func TestThePageMarksFiguresThatAreNotCurrent(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, rate: 500, config: omnibus.Config{ClientID: "omnibus"}})
	page := live.Handler(s.producer)
	url, set := switchable(t, page)
	tab := browser(t, "en-US")
	tab.complaints = regexp.MustCompile(`Failed to load resource: net::ERR_`)
	// No request times out, so only the figures' own expiry can notice an application that hangs.
	tab.do(chromedp.Navigate(url))
	tab.value(`AbortSignal.timeout = () => undefined, 0`)
	tab.says("#name", `^omnibus$`)
	for name, application := range map[string]http.HandlerFunc{
		"ended":   func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"stopped": nil,
	} {
		tab.says("h1", `all is well`)
		tab.holds(current)
		resumed := make(chan struct{})
		if application == nil {
			application = func(w http.ResponseWriter, r *http.Request) {
				select {
				case <-resumed:
					page.ServeHTTP(w, r)
				case <-r.Context().Done():
				}
			}
		}
		set(application)
		tab.says("h1", `^The application does not answer`)
		tab.says("#stale", `^The figures below are from .*\d\d:\d\d:\d\d\.$`)
		tab.holds(dimmed)
		tab.picture(name)
		tab.do(chromedp.Click("#language"))
		tab.says("h1", `^应用没有响应`)
		tab.holds(dimmed)
		tab.do(chromedp.Click("#language"))
		set(page)
		close(resumed)
	}
	tab.says("h1", `all is well`)
	tab.do(chromedp.Click("#pause"))
	tab.says("#stale", `^Paused\. The figures are from `)
	tab.holds(dimmed)
	tab.do(chromedp.Click("#pause"))
	tab.holds(current)
}

func TestThePageTellsTheTruthAboutAJournal(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 1, config: omnibus.Config{Journal: journal.Dir(t.TempDir())}})
	enqueue := func(n int) {
		for range n {
			if _, err := s.producer.Enqueue(t.Context(), omnibus.Record{Topic: "orders"}); err != nil {
				t.Fatal(err)
			}
		}
	}
	enqueue(1)
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says("h1", `^Nothing waits`)
	s.cluster.StopBroker(0, 1, 2)
	tab.says("h1", `the cluster does not answer\.$`) // although it is idle
	tab.holds(`document.body.className === 'held'`)
	enqueue(1)
	tab.says(".way .journal", `\b1 record\b`)
	enqueue(36)
	tab.says(".way .journal", `\b37 records`)
	tab.says("h1", `37 records wait`)
	text := tab.says("#findings", `(?s)safe in the journal.*connection refused`)
	if strings.Contains(text, "in memory") || strings.Contains(text, "delivery.timeout.ms") {
		t.Errorf("the findings are\n%s", text)
	}
	tab.holds(`document.querySelectorAll('#findings li').length === 1`)
	tab.picture("journal")

	tab.holds(`[...document.querySelectorAll('.brokers .scrolls')].every(e => e.scrollWidth <= e.clientWidth)`)
	tab.do(chromedp.EmulateViewport(375, 800))
	tab.holds(fits)

	tab.do(chromedp.Click("#language"), chromedp.Reload())
	if text := tab.says("#findings", `连接被拒绝`); strings.Contains(text, "refused") || strings.Count(text, "连接被拒绝") > 1 {
		t.Errorf("the findings are\n%s", text)
	}
	tab.holds(fits)
	tab.picture("journal-zh")
}

func TestThePageFindsAPartition(t *testing.T) {
	s := start(t, load{topics: 2, partitions: 200, rate: 4000})
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url))
	tab.says(".partitions figcaption", `^All 400,`)
	tab.do(chromedp.SendKeys("#find", "137"))
	tab.holds(`[...document.querySelectorAll('.partitions tbody th')].map(e => e.textContent).join() === 'orders/137,payments/137'`)
	tab.picture("found")
	tab.do(chromedp.SendKeys("#find", "0"))
	tab.says(".find", `No such partition`)
	tab.value(`document.getElementById('find').value = 'pay', 0`)
	tab.holds(`document.querySelectorAll('.partitions tbody tr').length === 200`)
	tab.do(chromedp.EmulateViewport(375, 800))
	tab.holds(fits)
}

func TestThePageKeepsOneScaleWhenTheApplicationChanges(t *testing.T) {
	busy, quiet := start(t, load{topics: 1, partitions: 12, rate: 5000}), start(t, load{topics: 1, partitions: 200})
	url, set := switchable(t, live.Handler(busy.producer))
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(url))
	tab.says(".partitions figcaption", `^All 12,`)
	set(live.Handler(quiet.producer))
	testutil.Eventually(t, "the label counts the bars", func() bool {
		for i := range int32(10) {
			if _, err := quiet.producer.Send(t.Context(), omnibus.Record{Topic: "orders", Partition: omnibus.At(i)}); err != nil {
				t.Fatal(err)
			}
		}
		return strings.HasPrefix(tab.says(".partitions figcaption", ``), "10 of 200 ")
	})
	tab.holds(`Math.max(...[...document.querySelectorAll('.strip rect')].map(bar => bar.getAttribute('height'))) === 38`)
}

func TestThePageNamesTheBadBrokerOfRealKafka(t *testing.T) {
	kafka := kafkatest.StartKafka(t, 3, kafkatest.BehindProxies())
	kafka.CreateTopic("orders", 6, nil)
	p, err := omnibus.Open(t.Context(), omnibus.Config{
		Brokers: kafka.Brokers(), Logger: slog.New(slog.DiscardHandler), RequestTimeout: time.Hour, DeliveryTimeout: 2 * time.Hour,
	})
	if err != nil {
		t.Fatal(err)
	}
	load{topics: 1, rate: 500}.run(t, p)
	url, _ := switchable(t, live.Handler(p))
	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(url))
	tab.says("h1", `all is well`)
	bad := kafka.Nodes()[1].ID()
	kafka.Proxy(bad).SwallowResponses(true)
	tab.says("h1", fmt.Sprintf(`records/s.*; broker %d has not answered for .*: 2 partitions wait for it\.$`, bad))
	tab.says(".brokers tr.held", fmt.Sprintf(`^%d · `, bad))
	tab.holds(`document.querySelectorAll('.brokers tr.held').length === 1`)
}
