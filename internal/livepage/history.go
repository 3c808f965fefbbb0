package livepage

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

const (
	// slowestMax is the number of slowest batches of the last minute that are shown. The minute is divided into buckets, so that
	// the oldest bucket can be dropped. It begins and ends within a bucket, so there is one more.
	slowestMax         = 8
	slowestBucketCount = int64(historyWindow/slowestBucketWidth) + 1
	slowestBucketWidth = 10 * time.Second

	// eventsMax is the number of events that are kept. If an event repeats within eventRepeatWindow, it is counted instead of listed
	// again.
	eventsMax         = 32
	eventRepeatWindow = 10 * time.Second
	// errorBytesMax is the maximum length of an error on the page.
	errorBytesMax = 400
)

// slowestBatches has the slowest batches of the last minute.
type slowestBatches struct {
	buckets [slowestBucketCount]slowestBucket
}

type slowestBucket struct {
	number int64 // number of the bucket, counted since 1970
	list   []slowEntry
}

type slowEntry struct {
	ended   time.Time
	age     time.Duration
	request int // number of the request whose response was the outcome
	batch   slowBatch
}

func bucketNumber(now time.Time) int64 { return now.UnixNano() / int64(slowestBucketWidth) }

// threshold returns the age that a batch must exceed to be among the slowest, or -1 if any age is enough.
func (s *slowestBatches) threshold(now time.Time) time.Duration {
	number := bucketNumber(now)
	part := &s.buckets[number%slowestBucketCount]
	if part.number != number || len(part.list) < slowestMax {
		return -1
	}
	return part.list[len(part.list)-1].age
}

func (s *slowestBatches) isAmongSlowest(now time.Time, age time.Duration) bool {
	return age > s.threshold(now)
}

// add adds a batch that is older than the threshold. It keeps only the slowest batch of each request, because the others took
// about as long.
func (s *slowestBatches) add(now time.Time, age time.Duration, request int, b slowBatch) {
	number := bucketNumber(now)
	part := &s.buckets[number%slowestBucketCount]
	if part.number != number {
		part.number, part.list = number, part.list[:0]
	}
	together := slices.IndexFunc(part.list, func(a slowEntry) bool { return a.request == request })
	switch {
	case together >= 0 && part.list[together].age >= age:
		return
	case together >= 0:
		part.list = slices.Delete(part.list, together, together+1)
	case len(part.list) == slowestMax:
		part.list = part.list[:slowestMax-1]
	}
	part.list = append(part.list, slowEntry{now, age, request, b})
	slices.SortStableFunc(part.list, func(a, b slowEntry) int { return cmp.Compare(b.age, a.age) })
}

func (s *slowestBatches) list(now time.Time) []slowBatch {
	var all []slowEntry
	for _, part := range s.buckets {
		all = append(all, part.list...)
	}
	all = slices.DeleteFunc(all, func(e slowEntry) bool { return now.Sub(e.ended) > historyWindow })
	slices.SortStableFunc(all, func(a, b slowEntry) int { return cmp.Compare(b.age, a.age) })
	list := make([]slowBatch, 0, slowestMax)
	for _, one := range all[:min(len(all), slowestMax)] {
		list = append(list, one.batch)
	}
	return list
}

// eventLog has recent events, the latest last.
type eventLog struct{ list []event }

func (l *eventLog) add(now time.Time, e event) {
	e.At, e.Times = now, 1
	for i, old := range l.list {
		if old.Kind == e.Kind && old.Broker == e.Broker && old.Error == e.Error && now.Sub(old.At) < eventRepeatWindow {
			e.Times, e.Records = old.Times+1, old.Records+e.Records
			e.keepCommonPlace(old)
			l.list = slices.Delete(l.list, i, i+1)
			break
		}
	}
	if len(l.list) == eventsMax {
		l.list = slices.Delete(l.list, 0, 1)
	}
	l.list = append(l.list, e)
}

// keepCommonPlace removes the topic and the partition from e unless other, which e also counts, has the same.
func (e *event) keepCommonPlace(other event) {
	if e.Topic != other.Topic {
		e.Topic = ""
	}
	if e.Topic == "" || e.Partition != other.Partition {
		e.Partition = -1
	}
}

func batchEvent(kind string, b omnibus.BatchOutcome) event {
	return event{Kind: kind, Broker: b.Broker, Topic: b.Topic, Partition: b.Partition, Records: b.Records, Cause: health.CauseOf(b.Err), Error: errorText(b.Err)}
}

// errorText returns the text of an error, truncated to errorBytesMax.
func errorText(err error) string {
	if err == nil {
		return ""
	}
	return truncate(err.Error())
}

func truncate(text string) string {
	if len(text) > errorBytesMax {
		return strings.ToValidUTF8(text[:errorBytesMax], "") + "…"
	}
	return text
}
