package livepage

import (
	"slices"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// shownSettings are the settings that concern batching and delivery. It lists what may be shown, so that new settings are
// hidden by default.
var shownSettings = []string{
	"acks", "batch.size", "buffer.memory", "client.id", "compression.type", "delivery.timeout.ms", "enable.idempotence", "linger.ms", "max.block.ms",
	"max.in.flight.requests.per.connection", "max.request.size", "omnibus.batch.size.max", "request.timeout.ms", "retries",
	"retry.backoff.max.ms", "retry.backoff.ms",
}

// visibleSettings returns the settings of a configuration that may be shown, and the longest linger of all topics.
func visibleSettings(c omnibus.Config) (shown []setting, linger time.Duration) {
	for _, p := range c.Properties() {
		if !slices.Contains(shownSettings, p.Name) {
			continue
		}
		shown = append(shown, setting{Name: p.Name, Value: p.Value, Default: p.Default})
		if p.Name == "linger.ms" {
			ms, _ := strconv.ParseFloat(p.Value, 64)
			linger = time.Duration(ms * float64(time.Millisecond))
		}
	}
	for _, topic := range c.Topics {
		linger = max(linger, topic.Linger)
	}
	return shown, linger
}
