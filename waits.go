package omnibus

import (
	"cmp"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/pipeline"
	"github.com/omnibus-kafka/omnibus/internal/sender"
)

// TopicWait describes a topic whose metadata callers are waiting for. Callers can be PartitionsFor, Ready, and Enqueue
// and similar methods, with the first record for the topic or with a partition that the topic does not have.
type TopicWait struct {
	// Topic is the name of the topic, or OtherTopics.
	Topic string
	// Callers is the number of blocked callers. Age is how long at least one has been blocked; a caller that gives up
	// and retries at once does not reset it.
	Callers int64
	Age     time.Duration
	// Wait is what the callers wait for: "answer" (no broker has answered yet), "login" (the brokers no longer accept
	// this client's credentials), "topic" (it does not exist), "leader" (the topic is new, or has lost its leaders) or
	// "partition" (the topic has fewer partitions than a record names).
	Wait string
	// Trouble explains Wait and has advice. It is "" for OtherTopics.
	Trouble string
}

// topicWaits returns the topics that callers wait for, longest wait first. If there are more than 1,000 topics,
// OtherTopics stands for the rest, with one entry for each value of Wait.
func topicWaits(line *pipeline.Pipeline) []TopicWait {
	waits := line.Metadata.Waits()
	slices.SortFunc(waits, func(a, b cluster.TopicWait) int {
		return cmp.Or(cmp.Compare(b.Age, a.Age), cmp.Compare(a.Topic, b.Topic))
	})
	named := min(len(waits), sender.SharesMax)
	list := make([]TopicWait, 0, named)
	for _, w := range waits[:named] {
		list = append(list, TopicWait{Topic: w.Topic, Callers: w.Callers, Age: w.Age, Wait: whyNames()[w.Why], Trouble: w.Err.Error()})
	}
	var others [cluster.Whys]TopicWait
	for _, w := range waits[named:] {
		o := &others[w.Why]
		o.Topic, o.Wait, o.Callers, o.Age = OtherTopics, whyNames()[w.Why], o.Callers+w.Callers, max(o.Age, w.Age)
	}
	for _, o := range others {
		if o.Callers > 0 {
			list = append(list, o)
		}
	}
	return list
}

// whyNames returns the values of TopicWait.Wait, indexed by cluster.Why.
func whyNames() [cluster.Whys]string {
	return [cluster.Whys]string{
		cluster.WhyAnswer: "answer", cluster.WhyLogin: "login", cluster.WhyMissing: "topic", cluster.WhyLeader: "leader",
		cluster.WhyPartition: "partition",
	}
}
