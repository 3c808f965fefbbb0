package live

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestThePageKnowsPartitionsAndCallersFromBeforeItWasOpened(t *testing.T) {
	s := start(t, load{topics: 1, partitions: 200, config: omnibus.Config{BufferBytes: 1 << 20, MaxRequestBytes: 1 << 18}})
	if _, err := s.producer.Send(t.Context(), omnibus.Record{Topic: "orders", Partition: omnibus.At(137)}); err != nil {
		t.Fatal(err)
	}
	s.cluster.Swallow(kafkatest.Produce, kafkatest.Always)
	go func() {
		for t.Context().Err() == nil {
			_, _ = s.producer.Enqueue(t.Context(), omnibus.Record{Topic: "orders", Partition: omnibus.At(0), Value: make([]byte, 10_000)})
		}
	}()

	tab := browser(t, "en-US")
	tab.do(chromedp.Navigate(s.url), chromedp.SendKeys("#find", "orders-137"))
	tab.saysInBoth(".partitions tbody", `^orders/137\s+idle`, `^orders/137\s+空闲`)
	tab.saysInBoth(".way .memory", `1 caller\s+longest [\d.]+ s`, `1 个调用者\s+最久 [\d.]+ 秒`)
	tab.picture("blocked")
}
