package sim

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/sim/model"
)

// findCoordinator returns the first broker that is up as the coordinator. If there is none it returns no response.
func (e *requestHandler) findCoordinator(raw *kmsg.FindCoordinatorRequest) kmsg.Response {
	response := raw.ResponseKind().(*kmsg.FindCoordinatorResponse)
	response.ThrottleMillis = e.throttleMillis()
	up := e.mu.model.Brokers()
	if len(up) == 0 {
		return nil
	}
	code, n := e.scriptedErrorCode("", -1), e.nodes[up[0]-1]
	if raw.Version < 4 {
		response.ErrorCode, response.NodeID, response.Host, response.Port = code, n.id, n.host, n.port
		return response
	}
	for _, key := range raw.CoordinatorKeys {
		found := kmsg.NewFindCoordinatorResponseCoordinator()
		found.Key, found.ErrorCode, found.NodeID, found.Host, found.Port = key, code, n.id, n.host, n.port
		response.Coordinators = append(response.Coordinators, found)
	}
	return response
}

func (e *requestHandler) addPartitions(raw *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	response := raw.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
	response.ThrottleMillis = e.throttleMillis()
	unknown := func(topic string, number int32) bool { return int(number) >= e.mu.model.Partitions(topic) }
	attempted := !slices.ContainsFunc(raw.Topics, func(t kmsg.AddPartitionsToTxnRequestTopic) bool { // all partitions or none
		return slices.ContainsFunc(t.Partitions, func(number int32) bool { return unknown(t.Topic, number) })
	})
	for _, asked := range raw.Topics {
		topic := kmsg.NewAddPartitionsToTxnResponseTopic()
		topic.Topic = asked.Topic
		for _, number := range asked.Partitions {
			p := kmsg.NewAddPartitionsToTxnResponseTopicPartition()
			p.Partition = number
			switch p.ErrorCode = e.scriptedErrorCode(asked.Topic, number); {
			case p.ErrorCode != 0:
			case !attempted && !unknown(asked.Topic, number):
				p.ErrorCode = kerr.OperationNotAttempted.Code
			default:
				at := model.TopicPartition{Topic: asked.Topic, Partition: number}
				p.ErrorCode = e.mu.model.AddToTransaction(e.now, raw.TransactionalID, raw.ProducerID, raw.ProducerEpoch, at)
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

// CommittedRecords returns the records that a consumer with isolation.level=read_committed reads from a partition: none of open
// or aborted transactions.
func (c *Cluster) CommittedRecords(name string, number int32) []Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := model.TopicPartition{Topic: name, Partition: number}
	var all []Record
	open := make(map[int64][]int) // indexes in all, by producer id
	aborted := make(map[int]bool)
	for _, placed := range c.mu.model.Log(at, c.mu.model.Leader(at)) {
		if placed.Control {
			for _, i := range open[placed.ProducerID] {
				aborted[i] = !placed.Committed
			}
			delete(open, placed.ProducerID)
			continue
		}
		for _, r := range placed.Payload.(*Batch).Records {
			if placed.Transactional {
				open[placed.ProducerID] = append(open[placed.ProducerID], len(all))
			}
			all = append(all, r)
		}
	}
	for _, left := range open {
		for _, i := range left {
			aborted[i] = true
		}
	}
	var committed []Record
	for i, r := range all {
		if !aborted[i] {
			committed = append(committed, r)
		}
	}
	return committed
}
