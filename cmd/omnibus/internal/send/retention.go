package send

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

const (
	// youngAge is the age up to which a record is sent without checking its topic's retention.
	youngAge = time.Minute
	// retentionAnswerMax is the longest time that the check may delay the records.
	retentionAnswerMax = 5 * time.Second
	// retentionQuestionsMax is the number of attempts for a topic that cannot be described yet. Its first record may create
	// it.
	retentionQuestionsMax = 3
)

// retention holds the retention of one topic, and the number of records that exceed it.
type retention struct {
	known     bool
	questions int
	keeps     time.Duration // 0 means forever, or unknown
	ages      []time.Duration
	older     uint64
}

// checkAge counts a record that is older than its topic's retention. Brokers accept such records, and delete them soon.
func (j *job) checkAge(ctx context.Context, r *omnibus.Record) {
	topic, age := r.Topic, time.Since(r.Timestamp)
	if age <= youngAge {
		return
	}
	kept := j.own.retentions[topic]
	if kept == nil {
		kept = new(retention)
		j.own.retentions[topic] = kept
	}
	if !kept.known && kept.questions < retentionQuestionsMax {
		kept.questions++
		kept.ages = append(kept.ages, age)
		if kept.keeps, kept.known = askRetention(ctx, j.config, topic); kept.known {
			for _, age := range kept.ages {
				kept.count(age)
			}
		}
		return
	}
	kept.count(age)
}

func (r *retention) count(age time.Duration) {
	if r.keeps > 0 && age > r.keeps {
		r.older++
	}
}

// askRetention requests the topic's retention from the cluster. It returns 0 if record timestamps do not limit how long the topic
// keeps records.
func askRetention(ctx context.Context, cluster omnibus.Config, topic string) (keeps time.Duration, known bool) {
	client, err := admin.Open(cluster)
	if err != nil {
		return 0, false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, retentionAnswerMax)
	defer cancel()
	settings, err := admin.TopicSettings(ctx, client, admin.Identity(cluster), topic)
	if err != nil {
		return 0, false
	}
	millis, err := strconv.ParseInt(settings["retention.ms"], 10, 64)
	deletes := strings.Contains(settings["cleanup.policy"], "delete") && settings["message.timestamp.type"] != "LogAppendTime"
	if err != nil || !deletes || millis < 0 || millis > int64(1<<63-1)/int64(time.Millisecond) {
		return 0, true
	}
	return max(time.Duration(millis)*time.Millisecond, 1), true
}

// tellAges prints, for each topic, the number of records that are older than its retention.
func (j *job) tellAges() {
	for _, topic := range slices.Sorted(maps.Keys(j.own.retentions)) {
		if kept := j.own.retentions[topic]; kept.older > 0 {
			fmt.Fprintf(j.factory.IO.Err, "omnibus: %s of the records are older than %s keeps any (retention.ms=%d): the brokers delete them soon\n",
				cli.Count(kept.older), topic, kept.keeps.Milliseconds())
		}
	}
}
