package produce

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/retention"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// retentionAttemptsMax is the number of attempts for a topic that cannot be described yet. Its first record may create it.
const retentionAttemptsMax = 3

// retentionCheck holds the retention of one topic, and the number of records that exceed it.
type retentionCheck struct {
	known    bool
	attempts int
	period   time.Duration // 0 means forever, or unknown
	ageMax   time.Duration // the topic rejects older records; 0 means none
	ages     []time.Duration
	expired  uint64
}

// checkRetention counts a record that is older than its topic's retention. Brokers accept such records, and delete them soon.
func (s *producerSink) checkRetention(ctx context.Context, r *omnibus.Record) {
	topic, age := r.Topic, time.Since(r.Timestamp)
	if age <= retention.AgeMin {
		return
	}
	kept := s.retentions[topic]
	if kept == nil {
		kept = new(retentionCheck)
		s.retentions[topic] = kept
	}
	if kept.expired == 0 && s.display.isEndless { // the count at the end would come too late
		defer s.printExpiredCounts()
	}
	if !kept.known && kept.attempts < retentionAttemptsMax {
		kept.attempts++
		kept.ages = append(kept.ages, age)
		if settings := describeTopicConfig(ctx, s.to.config, topic); settings != nil {
			kept.known, kept.period, kept.ageMax = true, timestamp.Retention(settings), admin.MaxTimestampAge(settings)
			for _, age := range kept.ages {
				kept.count(age)
			}
		}
		return
	}
	kept.count(age)
}

func (r *retentionCheck) count(age time.Duration) {
	if r.period > 0 && age > r.period && (r.ageMax == 0 || age <= r.ageMax) {
		r.expired++
	}
}

// checkDelays reports batches that have waited longer than their topic's retention, because their records keep their timestamps.
func (s *producerSink) checkDelays() (stop func()) {
	s.delays.Expired = func(topic string, age, period time.Duration) {
		s.to.config.Logger.Error("records have waited longer than the retention of their topic: the brokers may delete them soon",
			"topic", topic, "waited", age, "retention", period)
	}
	return s.delays.Start(context.Background(), func(ctx context.Context, topic string) (map[string]string, error) {
		return describeTopicConfig(ctx, s.to.config, topic), nil // a run may lack the right to read them
	})
}

// describeTopicConfig requests the topic's settings from the cluster. It returns nil if it gets none.
func describeTopicConfig(ctx context.Context, cluster omnibus.Config, topic string) map[string]string {
	client, err := admin.Open(cluster)
	if err != nil {
		return nil
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, retention.Timeout)
	defer cancel()
	settings, err := admin.TopicSettings(ctx, client, admin.Principal(cluster), topic)
	if err != nil {
		return nil
	}
	return settings
}

// printSizeLimit prints the limit of a topic that has rejected a record for its size. The broker's error does not have it.
func (s *producerSink) printSizeLimit(ctx context.Context) {
	if topic := s.tooLargeTopic.Load(); topic != nil {
		if limit := describeTopicConfig(ctx, s.to.config, *topic)["max.message.bytes"]; limit != "" {
			s.ledger.errors.printLine(fmt.Sprintf("topic %s accepts up to %s bytes; to raise the limit: omnibus topic alter %[1]s --config max.message.bytes=…", *topic, limit))
		}
	}
}

// printExpiredCounts prints, for each topic, the number of records that are older than its retention.
func (s *producerSink) printExpiredCounts() {
	for _, topic := range slices.Sorted(maps.Keys(s.retentions)) {
		if kept := s.retentions[topic]; kept.expired > 0 {
			fmt.Fprintf(s.to.factory.IO.Err, "omnibus: %s of the records are older than the retention of topic %s (retention.ms=%d): the brokers will delete them soon\n",
				cli.FormatCount(kept.expired), topic, kept.period.Milliseconds())
		}
	}
}
