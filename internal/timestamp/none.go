package timestamp

import "time"

// NoneMillis is the timestamp in Kafka of a record that has none, as those from before Kafka 0.10.
const NoneMillis = -1

// None is the Record.Timestamp of a record that is written without one. Its zone sets it apart from every time that a program can make.
var None = time.UnixMilli(NoneMillis).In(time.FixedZone("none", 0))

// IsNone reports whether t is None.
func IsNone(t time.Time) bool { return t.Location() == None.Location() }

// FromMillis returns the time of a timestamp in Kafka, which may be None.
func FromMillis(millis int64) time.Time {
	if millis == NoneMillis {
		return None
	}
	return time.UnixMilli(millis)
}
