package doctor

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// noExactlyOnce is the consequence if a restart cannot find out what a topic has.
const noExactlyOnce = "exactly once will not work (a journal, produce --resume and relay send nothing)"

// examineExactlyOnce checks whether the brokers have the requests that a restart needs. examineRights checks the right to make them.
func (e *examination) examineExactlyOnce(context.Context) []Finding {
	const check = "exactly-once"
	if e.cluster == nil || e.anyAddress() == "" {
		return nil
	}
	for _, address := range e.answering {
		var lacks []string
		for _, key := range []kmsg.Key{kmsg.DescribeProducers, kmsg.OffsetForLeaderEpoch} {
			if conn := e.conns[address]; conn != nil && !conn.Offers(key) {
				lacks = append(lacks, key.Name())
			}
		}
		if len(lacks) > 0 {
			return []Finding{fault{
				"the broker does not support " + strings.Join(lacks, " and ") + ": " + noExactlyOnce,
				"if you need exactly once, use brokers that have DescribeProducers and OffsetForLeaderEpoch, such as Kafka from 2.8 on",
			}.notes(check, address)}
		}
	}
	return []Finding{pass(check, "brokers", "they support DescribeProducers and OffsetForLeaderEpoch")}
}
