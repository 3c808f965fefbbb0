package omnibus

import (
	"cmp"
	"fmt"
	"time"
)

// TopicConfig overrides settings of Config for one topic. The zero value overrides nothing, so that an entry in
// Config.Topics only preloads the topic's metadata. None means Java's 0, as in Config.
type TopicConfig struct {
	// Acks replaces Config.Acks unless nil, for example with new(omnibus.AcksLeader). A topic whose acks are not
	// AcksAll is sent without idempotence; other topics are not affected.
	Acks *Acks
	// Compression replaces Config.Compression unless nil, for example with new(omnibus.CompressionZstd).
	Compression *Compression
	// CompressionLevel replaces Config's level for the topic's codec unless 0, in the range of that codec. It has no
	// effect without a codec, or with snappy.
	CompressionLevel int
	// Linger replaces Config.Linger unless 0. None means no lingering.
	Linger time.Duration
	// BatchBytes replaces Config.BatchBytes unless 0. None means one record per batch.
	BatchBytes int
	// BatchBytesMax replaces Config.BatchBytesMax unless 0, in the range of that field. If it is 0 and the topic has
	// its own BatchBytes, the maximum is at least BatchBytes; with BatchBytes: None it is one record as well.
	BatchBytesMax int
	// DeliveryTimeout replaces Config.DeliveryTimeout unless 0, in the range of that field with the topic's own Linger.
	// An inherited timeout that is too short is raised to Linger plus Config.RequestTimeout, with a note.
	DeliveryTimeout time.Duration
}

// topicSettings are the resolved settings for one topic. Its values are literal: 0 means 0.
type topicSettings struct {
	acks            Acks
	idempotent      bool
	codec           Compression
	level           int // 0 for codecs without levels, -1 for gzip's own default.
	linger          time.Duration
	batchBytes      int
	batchBytesMax   int
	deliveryTimeout time.Duration
}

// topicDefaults returns the settings for topics that are not in Config.Topics.
func (s *settings) topicDefaults() topicSettings {
	return topicSettings{
		acks:            s.Acks,
		idempotent:      !s.DisableIdempotence && s.Acks == AcksAll,
		codec:           s.Compression,
		level:           s.codecLevel(s.Compression),
		linger:          s.Linger,
		batchBytes:      s.BatchBytes,
		batchBytesMax:   s.BatchBytesMax,
		deliveryTimeout: s.DeliveryTimeout,
	}
}

// codecLevel returns the configured level of a codec, or 0 for codecs without levels.
func (s *settings) codecLevel(codec Compression) int {
	if name := levelNames[codec]; name != "" {
		return *lookupCountSetting(name).ptr(&s.Config)
	}
	return 0
}

// withCodec returns a copy of t with another codec.
func (s *settings) withCodec(t *topicSettings, codec Compression) *topicSettings {
	other := *t
	other.codec = codec
	other.level = s.codecLevel(codec)
	return &other
}

// resolveTopic returns the settings for the named topic, with override applied, and notes about them.
func (s *settings) resolveTopic(name string, override TopicConfig) (topicSettings, []Note) {
	t := s.topicDefaults()
	if override.Acks != nil {
		t.acks = *override.Acks
	}
	t.idempotent = !s.DisableIdempotence && t.acks == AcksAll
	if override.Compression != nil {
		t.codec = *override.Compression
	}
	t.level = cmp.Or(override.CompressionLevel, s.codecLevel(t.codec))
	if override.Linger != 0 {
		t.linger = lookupDurationSetting("linger.ms").resolve(override.Linger)
	}
	t.overrideBatchSizes(override)
	return t, s.resolveTopicTimeout(&t, name, override)
}

func (t *topicSettings) overrideBatchSizes(override TopicConfig) {
	if override.BatchBytes != 0 {
		t.batchBytes = lookupCountSetting("batch.size").resolve(override.BatchBytes)
		t.batchBytesMax = max(t.batchBytesMax, t.batchBytes)
	}
	if override.BatchBytes == None {
		t.batchBytesMax = t.batchBytes
	}
	t.batchBytesMax = cmp.Or(override.BatchBytesMax, t.batchBytesMax)
}

func (s *settings) resolveTopicTimeout(t *topicSettings, name string, override TopicConfig) []Note {
	if override.DeliveryTimeout != 0 {
		t.deliveryTimeout = override.DeliveryTimeout
		return nil
	}
	least := t.linger + s.RequestTimeout
	if t.deliveryTimeout >= least {
		return nil
	}
	t.deliveryTimeout = least
	return []Note{{Name: "delivery.timeout.ms", Text: fmt.Sprintf("topic %q: raised to %s, its linger plus %s",
		name, formatDuration(least), "request.timeout.ms")}}
}

// topic returns the settings for the named topic.
func (s *settings) topic(name string) *topicSettings {
	if t, ok := s.topics[name]; ok {
		return t
	}
	return s.defaultTopic
}
