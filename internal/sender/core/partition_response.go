package core

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// PartitionResponse is a broker's response about one batch. The zero value means that the response leaves the batch out.
type PartitionResponse struct {
	Present       bool
	Code          int16
	Offset        int64
	LogAppendTime int64
	Leader, Epoch int32 // -1 unless the broker named the partition's leader
	Message       string
	Errors        []broker.RecordError
}

// NewPartitionResponse copies the response about one partition.
func NewPartitionResponse(result *broker.ProduceResult) PartitionResponse {
	a := PartitionResponse{
		Present: true, Code: result.Code,
		Offset: result.BaseOffset, LogAppendTime: result.LogAppendTime,
		Leader: result.LeaderID, Epoch: result.LeaderEpoch,
		Message: result.Message, Errors: slices.Clone(result.Errors),
	}
	if a.Code == kerr.DuplicateSequenceNumber.Code {
		a.Offset = -1 // the batch is in the log, but not at this offset
	}
	return a
}

// TimestampType finds out whether a topic's records get their timestamps from the broker.
type TimestampType struct{ logAppendTime bool }

// LogAppendTime returns the broker's timestamp of an accepted batch, or -1 if the topic's records keep their own. The response to
// a repeated batch has a timestamp whatever the topic's setting is (UnifiedLog.append), so only responses to other batches show
// the setting.
func (t *TimestampType) LogAppendTime(a *PartitionResponse, repeated bool) int64 {
	if !repeated {
		t.logAppendTime = a.LogAppendTime >= 0
	}
	if !t.logAppendTime {
		return -1
	}
	return a.LogAppendTime
}

// duplicateDetector recognizes that a broker took a new batch for a duplicate, as it does if another process has sent the same
// sequences. Kafka then responds with the stored batch's timestamp, where a topic without LogAppendTime otherwise gets none,
// and a topic with it gets a time after the batch was sent.
type duplicateDetector struct {
	set    bool
	millis int64         // the timestamp in the previous response, or -1
	at     time.Duration // when that response arrived
	// suspects counts down after a timestamp that may be a duplicate's: the next ones cannot be judged by it.
	suspects int
}

// brokerBatchCache is the number of a producer's batches that a broker recognizes.
const brokerBatchCache = 5

// observe reports whether a response may be that to a duplicate. The log cannot have the batch from an earlier attempt.
func (c *duplicateDetector) observe(millis int64, sent, now time.Duration) bool {
	if c.set && c.millis < 0 {
		return millis >= 0
	}
	if !c.set || millis+1 < c.millis+(sent-c.at).Milliseconds() {
		c.suspects = 1 + brokerBatchCache
	}
	c.set = true
	c.millis = millis
	c.at = now
	c.suspects = max(c.suspects-1, 0)
	return millis >= 0 && c.suspects > 0
}
