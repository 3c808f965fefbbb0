package doctor

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// noExactlyOnce is the consequence if a restart cannot find out what a topic has.
const noExactlyOnce = "exactly-once delivery will not work (a journal, produce --resume and relay will send nothing)"

// checkExactlyOnce checks whether the brokers have the requests that a restart needs. checkACLs checks the right to make them.
func (e *checker) checkExactlyOnce(context.Context) []Finding {
	const check = "exactly-once"
	if e.cluster == nil || e.anyConnectedAddress() == "" {
		return nil
	}
	if address := e.brokerWithout(kmsg.OffsetForLeaderEpoch); address != "" {
		return []Finding{diagnosis{
			"the broker does not support OffsetForLeaderEpoch: " + noExactlyOnce,
			"for exactly-once delivery, use brokers that support it, such as Apache Kafka",
		}.asNote(check, address)}
	}
	if e.brokerWithout(kmsg.DescribeProducers) != "" {
		return []Finding{passedFinding(check, "brokers", "they support OffsetForLeaderEpoch; without DescribeProducers, a restart reads the log")}
	}
	return []Finding{passedFinding(check, "brokers", "they support DescribeProducers and OffsetForLeaderEpoch")}
}

// brokerWithout returns the address of a connected broker that lacks a request, or "".
func (e *checker) brokerWithout(key kmsg.Key) string {
	for _, address := range e.reachable {
		if conn := e.conns[address]; conn != nil && !conn.SupportsAPI(key) {
			return address
		}
	}
	return ""
}
