package fault

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Kind is the kind of a fault.
type Kind string

// Faults of a broker. All but Reset last for Fault.For.
const (
	Kill      Kind = "kill"      // the process is killed (SIGKILL), and restarted
	Stop      Kind = "stop"      // the process shuts down in order (SIGTERM), and is restarted
	Freeze    Kind = "freeze"    // the process is suspended (SIGSTOP), and continues
	Isolate   Kind = "isolate"   // the broker reaches no other broker, but clients reach it
	Reset     Kind = "reset"     // the connections between broker and producer end
	Blackhole Kind = "blackhole" // all data to and from the broker is dropped silently
	Swallow   Kind = "swallow"   // the broker serves requests, and its responses are dropped
	Delay     Kind = "delay"     // the broker's responses are N milliseconds late
	Refuse    Kind = "refuse"    // the broker accepts no new connections
	Throttle  Kind = "throttle"  // after each response the broker reads no request for N milliseconds, the throttle time
	Deaf      Kind = "deaf"      // the broker answers only Produce requests
)

// Faults of a partition. Those that have a duration last for Fault.For.
const (
	Move       Kind = "move"        // broker N becomes the leader, if it is in sync
	Unclean    Kind = "unclean"     // broker N becomes the leader, though it is not in sync: the batches that it lacks are lost
	Leaderless Kind = "leaderless"  // the partition has no leader
	Lag        Kind = "lag"         // followers do not copy
	Expire     Kind = "expire"      // the brokers forget its producers
	Trim       Kind = "trim"        // the records below the high watermark are deleted
	Error      Kind = "error"       // the next batch is answered with code N and not appended
	ErrorAfter Kind = "error-after" // the next batch is appended and answered with code N
	Omit       Kind = "omit"        // the next batch is appended and missing in the response
	Foreign    Kind = "foreign"     // another producer writes N records
)

// Faults of a topic, and of the producer.
const (
	Recreate Kind = "recreate" // the topic is deleted and created again, with N partitions; 0: with as many as before
	Grow     Kind = "grow"     // the topic gets another partition
	Deny     Kind = "deny"     // the producer loses the right to read the topic, permanently
	NoID     Kind = "no-id"    // no broker returns a producer id, for Fault.For
)

// Faults of all brokers that only other implementations than Apache Kafka have. Their target is Producer.
const (
	DescribeFails  Kind = "describe-fails"  // DescribeProducers is answered with code N, permanently
	DescribeCloses Kind = "describe-closes" // DescribeProducers closes the connection, permanently
	DescribeLags   Kind = "describe-lags"   // DescribeProducers ignores new batches for N milliseconds, also after the end of the plan
	QueriesFail    Kind = "queries-fail"    // DescribeProducers and OffsetForLeaderEpoch are answered with code N, permanently
)

// Fault is one fault.
type Fault struct {
	// At is the start, in milliseconds since the start of the run.
	At int64 `json:"t"`
	// Target is the affected object: see BrokerTarget, TopicTarget, PartitionTarget and Producer.
	Target string `json:"target"`
	Kind   Kind   `json:"kind"`
	// For is the duration in milliseconds, 0 for kinds without one.
	For int64 `json:"for,omitempty"`
	// N is the argument of the kind.
	N int64 `json:"n,omitempty"`
}

// Producer is the target of faults that affect the whole producer.
const Producer = "producer"

// BrokerTarget returns the target for a broker.
func BrokerTarget(id int32) string { return fmt.Sprintf("broker/%d", id) }

// TopicTarget returns the target for a topic.
func TopicTarget(name string) string { return "topic/" + name }

// PartitionTarget returns the target for a partition.
func PartitionTarget(topic string, number int32) string {
	return fmt.Sprintf("partition/%s/%d", topic, number)
}

// StartTime returns At as a duration.
func (f *Fault) StartTime() time.Duration { return time.Duration(f.At) * time.Millisecond }

// Duration returns For as a duration.
func (f *Fault) Duration() time.Duration { return time.Duration(f.For) * time.Millisecond }

// BrokerID returns the id of the affected broker, 0 if the target is not a broker.
func (f *Fault) BrokerID() int32 {
	if id, found := strings.CutPrefix(f.Target, "broker/"); found {
		n, _ := strconv.ParseInt(id, 10, 32)
		return int32(n)
	}
	return 0
}

// TopicName returns the name of the affected topic, or of the topic of the affected partition. It is "" for other targets.
func (f *Fault) TopicName() string {
	if name, found := strings.CutPrefix(f.Target, "topic/"); found {
		return name
	}
	name, _, _ := f.partition()
	return name
}

// PartitionNumber returns the number of the affected partition, -1 if the target is not a partition.
func (f *Fault) PartitionNumber() int32 {
	if _, number, found := f.partition(); found {
		return number
	}
	return -1
}

func (f *Fault) partition() (topic string, number int32, found bool) {
	rest, found := strings.CutPrefix(f.Target, "partition/")
	i := strings.LastIndexByte(rest, '/')
	if !found || i < 0 {
		return "", -1, false
	}
	n, err := strconv.ParseInt(rest[i+1:], 10, 32)
	return rest[:i], int32(n), err == nil
}

// Plan is the faults of a run, ordered by time.
type Plan []Fault

// Sort orders a plan by time. Faults with the same time keep their order.
func (p Plan) Sort() {
	slices.SortStableFunc(p, func(a, b Fault) int { return int(a.At - b.At) })
}

// Write writes the plan as JSON lines.
func (p Plan) Write(w io.Writer) error {
	lines := json.NewEncoder(w)
	for i := range p {
		if err := lines.Encode(&p[i]); err != nil {
			return err
		}
	}
	return nil
}

// String returns the plan as JSON lines.
func (p Plan) String() string {
	var b strings.Builder
	_ = p.Write(&b) // a Builder takes everything
	return b.String()
}

// ReadPlan reads a plan. It skips empty lines. Errors name the line.
func ReadPlan(r io.Reader) (Plan, error) {
	var p Plan
	lines := bufio.NewScanner(r)
	for n := 1; lines.Scan(); n++ {
		text := strings.TrimSpace(lines.Text())
		if text == "" {
			continue
		}
		var f Fault
		line := json.NewDecoder(strings.NewReader(text))
		line.DisallowUnknownFields()
		if err := line.Decode(&f); err != nil {
			return nil, fmt.Errorf("line %d: %q is no fault: %w", n, text, err)
		}
		if f.Kind == "" || f.Target == "" || f.At < 0 || f.For < 0 {
			return nil, fmt.Errorf("line %d: %q is no fault: want target, kind, and times of 0 or more", n, text)
		}
		p = append(p, f)
	}
	p.Sort()
	return p, lines.Err()
}
