package timestamp

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// RetentionSettings are the names of the topic settings that [Retention] reads.
func RetentionSettings() []string {
	return []string{"retention.ms", "cleanup.policy", "message.timestamp.type"}
}

// Retention returns the age at which brokers delete the records of a topic with these settings. It is 0 if the records' timestamps do
// not limit how long they are kept.
func Retention(settings map[string]string) time.Duration {
	millis, err := strconv.ParseInt(settings["retention.ms"], 10, 64)
	deletes := strings.Contains(settings["cleanup.policy"], "delete") && settings["message.timestamp.type"] != "LogAppendTime"
	if err != nil || !deletes || millis < 0 || millis > math.MaxInt64/int64(time.Millisecond) {
		return 0
	}
	return max(time.Duration(millis)*time.Millisecond, 1)
}
