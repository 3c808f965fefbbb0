package send

import (
	"context"
	"fmt"
	"io"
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

// agingSource counts the records that are older than their topic's retention. Brokers accept such records, and delete them
// soon.
type agingSource struct {
	Source
	cluster omnibus.Config
	topic   string // topic of all records; empty if each record names its topic
	topics  map[string]*retention
}

// retention holds the retention of one topic, and the number of records that exceed it.
type retention struct {
	known     bool
	questions int
	keeps     time.Duration // 0 means forever, or unknown
	ages      []time.Duration
	older     uint64
}

// Next checks the record's age if the input gives it a timestamp.
func (s *agingSource) Next(ctx context.Context) (*omnibus.Record, error) {
	r, err := s.Source.Next(ctx)
	if err != nil || r.Timestamp.IsZero() {
		return r, err
	}
	if age := time.Since(r.Timestamp); age > youngAge {
		topic := s.topic
		if topic == "" {
			topic = r.Topic
		}
		s.note(ctx, topic, age)
	}
	return r, nil
}

func (s *agingSource) note(ctx context.Context, topic string, age time.Duration) {
	kept := s.topics[topic]
	if kept == nil {
		kept = new(retention)
		s.topics[topic] = kept
	}
	if !kept.known && kept.questions < retentionQuestionsMax {
		kept.questions++
		kept.ages = append(kept.ages, age)
		if kept.keeps, kept.known = s.ask(ctx, topic); kept.known {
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

// ask requests the topic's retention from the cluster. It returns 0 if record timestamps do not limit how long the topic
// keeps records.
func (s *agingSource) ask(ctx context.Context, topic string) (keeps time.Duration, known bool) {
	client, err := admin.Open(s.cluster)
	if err != nil {
		return 0, false
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, retentionAnswerMax)
	defer cancel()
	settings, err := admin.TopicSettings(ctx, client, admin.Identity(s.cluster), topic)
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

// tell prints, for each topic, the number of records that are older than its retention.
func (s *agingSource) tell(w io.Writer) {
	var topics []string
	for topic, kept := range s.topics {
		if kept.older > 0 {
			topics = append(topics, topic)
		}
	}
	slices.Sort(topics)
	for _, topic := range topics {
		kept := s.topics[topic]
		fmt.Fprintf(w, "omnibus: %s of the records are older than %s keeps any (retention.ms=%d): the brokers delete them soon\n",
			cli.Count(kept.older), topic, kept.keeps.Milliseconds())
	}
}
