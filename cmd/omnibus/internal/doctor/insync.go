package doctor

import (
	"fmt"
	"math"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
)

// examineInSync compares the in-sync replicas with the number that an acknowledgement needs.
func (e *examination) examineInSync(subject string) []Finding {
	least, known := number(e.topicSettings, "min.insync.replicas")
	var few, behind, away []int32
	replicas := math.MaxInt
	for _, p := range e.found.Partitions {
		replicas = min(replicas, len(p.Replicas))
		if len(p.ISR) < len(p.Replicas) {
			behind = append(behind, p.Partition)
			away = append(away, slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(p.ISR, id) })...)
		}
		needed := least
		if !e.old {
			needed = min(least, int64(len(p.Replicas)))
		}
		if int64(len(p.ISR)) < needed {
			few = append(few, p.Partition)
		}
	}
	slices.Sort(away)
	restart := "bring back the brokers whose replicas are behind: " + admin.IDs(slices.Compact(away))
	tooHigh := fault{
		fmt.Sprintf("min.insync.replicas is %d, and the topic has %s", least, replicasOf(replicas)),
		fmt.Sprintf("lower it: omnibus topic alter %s --config min.insync.replicas=%d, or add replicas", e.topic, max(replicas-1, 1)),
	}
	switch {
	case known && int64(replicas) < least && e.old:
		tooHigh.text += ": no record can ever be acknowledged"
		return e.ifAll(tooHigh, subject)
	case len(few) > 0:
		return e.ifAll(fault{
			fmt.Sprintf("%s fewer in-sync replicas than min.insync.replicas, which is %d: records are refused (NOT_ENOUGH_REPLICAS)", have(few), least),
			restart,
		}, subject)
	case known && int64(replicas) < least:
		tooHigh.text += ": brokers ask for no more than there are, and for all of them (those before Kafka 3.7 refuse every record)"
		return []Finding{tooHigh.warns("in-sync", subject)}
	case len(behind) > 0:
		return []Finding{fault{have(behind) + " replicas that are not in sync", restart}.warns("in-sync", subject)}
	case known && least < 2 && replicas > 1:
		return []Finding{fault{
			fmt.Sprintf("min.insync.replicas is %d: with acks=all a record still counts as acknowledged when the leader alone has it", least),
			fmt.Sprintf("raise it: omnibus topic alter %s --config min.insync.replicas=2", e.topic),
		}.warns("in-sync", subject)}
	case !known:
		return []Finding{pass("in-sync", subject, "every replica is in sync")}
	}
	return []Finding{pass("in-sync", subject, "every replica is in sync, and min.insync.replicas is %d", least)}
}

// ifAll returns a failure for a producer with acks=all, and a warning for others.
func (e *examination) ifAll(what fault, subject string) []Finding {
	if e.values["acks"] == "all" {
		return []Finding{what.fails("in-sync", subject)}
	}
	what.text += "; that is for acks=all, which this producer does not ask for"
	return []Finding{what.warns("in-sync", subject)}
}

// replicasOf formats a number of replicas.
func replicasOf(n int) string {
	if n == 1 {
		return "one replica"
	}
	return fmt.Sprintf("%d replicas", n)
}
