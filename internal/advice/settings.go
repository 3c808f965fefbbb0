package advice

import (
	"cmp"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// settingValues are the current settings, by their Java names.
type settingValues map[string]string

func currentSettings(c *omnibus.Config) settingValues {
	v := make(settingValues)
	for _, p := range c.Properties() {
		v[p.Name] = p.Value
	}
	return v
}

func (v settingValues) number(name string) int64 {
	n, _ := strconv.ParseInt(v[name], 10, 64)
	return n
}

// topicSettings returns the settings and the exact linger of a topic, which may override some settings.
func topicSettings(c omnibus.Config, topic string) (settingValues, time.Duration) {
	own := c.Topics[topic]
	c.Linger = cmp.Or(own.Linger, c.Linger)
	c.BatchBytes = cmp.Or(own.BatchBytes, c.BatchBytes)
	c.BatchBytesMax = cmp.Or(own.BatchBytesMax, c.BatchBytesMax)
	if own.Compression != nil {
		c.Compression = *own.Compression
	}
	if own.Acks != nil {
		c.Acks = *own.Acks
	}
	v := currentSettings(&c)
	linger := time.Duration(v.number("linger.ms")) * time.Millisecond
	if c.Linger > 0 {
		linger = c.Linger // Properties rounds it up
	}
	return v, linger
}

// coreConfig returns the configuration of the sender core.
func coreConfig(v settingValues) core.Config {
	return core.Config{
		InFlightMax: int(v.number("max.in.flight.requests.per.connection")), RequestBytes: int(v.number("max.request.size")),
		RequestBytesMax:      int(v.number("omnibus.broker.request.size.max")),
		Retries:              -1,
		ProduceTimeoutMillis: int32(v.number("request.timeout.ms")),
		RetryBackoff:         broker.Backoff{Min: time.Millisecond, Max: time.Second},
		Encoders:             1, Seed: 1,
	}
}

// accumulatorSettings returns the accumulator's settings for a topic. Batches need no checksum, because nothing is really sent.
func accumulatorSettings(v settingValues) *accumulator.PartitionConfig {
	size := int(v.number("batch.size"))
	return &accumulator.PartitionConfig{
		BatchBytes: max(size, 1), BatchBytesMax: int(v.number("omnibus.batch.size.max")), OneRecord: size <= 1,
		Compresses: true,
	}
}

// coreTopicConfig returns the core's settings for a topic. Batches are not compressed: fakeBroker.scheduleResponse uses the compression ratio
// instead.
func coreTopicConfig(v settingValues, linger time.Duration) core.TopicConfig {
	acks := int16(-1)
	switch v["acks"] {
	case "0":
		acks = 0
	case "1":
		acks = 1
	}
	return core.TopicConfig{
		Acks: acks, Idempotent: v["enable.idempotence"] == "true" && acks == -1, Codec: recordbatch.Uncompressed,
		Linger: linger, DeliveryTimeout: time.Hour,
	}
}
