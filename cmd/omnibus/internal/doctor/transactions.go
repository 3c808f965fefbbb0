package doctor

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// transactionLog is the topic with the state of transactions.
const transactionLog = "__transaction_state"

// replicasSound is the recommended number of replicas for the transaction log.
const replicasSound = 3

// examineTransactions checks what transactions need: a coordinator, its log, and rights. It begins no transaction, because
// that would fence the producer that uses the transactional id.
func (e *examination) examineTransactions(ctx context.Context) []Finding {
	id := e.config.TransactionalID
	if e.cluster == nil || e.anyAddress() == "" || id == "" && e.group == "" {
		return nil
	}
	var findings []Finding
	if id != "" {
		findings = append(findings, e.examineTransactionalID(ctx, id)...)
		findings = append(findings, e.examineTransactionLog(ctx)...)
	}
	if e.group != "" {
		findings = append(findings, e.examineGroup(ctx))
	}
	return findings
}

func (e *examination) examineTransactionalID(ctx context.Context, id string) []Finding {
	subject := fmt.Sprintf("transactional.id %q", id)
	address, err := e.coordinator(ctx, 1, id)
	if err != nil {
		return []Finding{e.noCoordinator(err, broker.Right{Operation: broker.OperationDescribe, Resource: "transactional-id", Name: id}).fails("coordinator", subject)}
	}
	findings := []Finding{pass("coordinator", subject, "the broker at %s keeps its transactions", address)}
	request := kmsg.NewPtrEndTxnRequest() // ends no transaction, because there is no producer id; but brokers check rights first
	request.TransactionalID, request.ProducerID, request.ProducerEpoch = id, -1, -1
	response, err := e.inquire(ctx, address, request)
	if err != nil {
		return findings
	}
	write := broker.Right{Operation: broker.OperationWrite, Resource: "transactional-id", Name: id}
	if code := response.(*kmsg.EndTxnResponse).ErrorCode; code == kerr.TransactionalIDAuthorizationFailed.Code {
		return append(findings, fault{e.who() + " may not use it (TRANSACTIONAL_ID_AUTHORIZATION_FAILED)", e.client.Grant(write)}.fails("rights", subject))
	}
	return append(findings, pass("rights", subject, "%s may use it", e.who()))
}

// coordinator returns the address of the coordinator of a group (kind 0) or a transactional id (kind 1).
func (e *examination) coordinator(ctx context.Context, kind int8, key string) (address string, err error) {
	request := kmsg.NewPtrFindCoordinatorRequest()
	request.CoordinatorType, request.CoordinatorKey, request.CoordinatorKeys = kind, key, []string{key}
	response, err := e.inquire(ctx, e.anyAddress(), request)
	if err != nil {
		return "", err
	}
	return broker.CoordinatorAddress(response.(*kmsg.FindCoordinatorResponse))
}

func (e *examination) noCoordinator(err error, right broker.Right) fault {
	switch {
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed), errors.Is(err, kerr.GroupAuthorizationFailed):
		return fault{e.who() + " may not even ask for it (" + err.Error() + ")", e.client.Grant(right)}
	case errors.Is(err, kerr.CoordinatorNotAvailable):
		return fault{
			fmt.Sprintf("it has no coordinator: its log is not there, or has no leader (%d brokers answer)", len(e.cluster.Brokers)),
			"bring back brokers; with fewer than 3 in all, set transaction.state.log.replication.factor and offsets.topic.replication.factor to as many",
		}
	}
	return fault{err.Error(), "look at the brokers' logs"}
}

// examineTransactionLog checks the replicas of the transaction log, if this client may see it.
func (e *examination) examineTransactionLog(ctx context.Context) []Finding {
	request := kmsg.NewPtrMetadataRequest()
	topic := kmsg.NewMetadataRequestTopic()
	topic.Topic = kmsg.StringPtr(transactionLog)
	request.Topics = append(request.Topics, topic)
	response, err := e.inquire(ctx, e.anyAddress(), request)
	if err != nil {
		return nil
	}
	const check, subject = "replication", "topic " + transactionLog
	topics := response.(*kmsg.MetadataResponse).Topics
	if len(topics) != 1 || topics[0].ErrorCode != 0 || len(topics[0].Partitions) == 0 {
		return nil
	}
	partitions, replicas, away := topics[0].Partitions, math.MaxInt, 0
	for _, p := range partitions {
		replicas = min(replicas, len(p.Replicas))
		if p.Leader < 0 {
			away++
		}
	}
	switch {
	case away > 0:
		text := fmt.Sprintf("%d of its %d partitions have no leader: transactions that they keep wait", away, len(partitions))
		return []Finding{fault{text, "bring back the brokers that have them"}.fails(check, subject)}
	case replicas < replicasSound && len(e.cluster.Brokers) >= replicasSound:
		return []Finding{fault{
			fmt.Sprintf("it has %s: if that broker is lost, so is what was committed last", replicasOf(replicas)),
			"add replicas (kafka-reassign-partitions.sh), and set transaction.state.log.replication.factor=3",
		}.warns(check, subject)}
	}
	return []Finding{pass(check, subject, "it has %s", replicasOf(replicas))}
}

// examineGroup checks whether transactions may commit the offsets of the consumer group.
func (e *examination) examineGroup(ctx context.Context) Finding {
	subject, right := fmt.Sprintf("group %q", e.group), broker.Right{Operation: broker.OperationRead, Resource: "group", Name: e.group}
	address, err := e.coordinator(ctx, 0, e.group)
	if err != nil {
		return e.noCoordinator(err, right).fails("coordinator", subject)
	}
	request := kmsg.NewPtrDescribeGroupsRequest()
	request.Groups, request.IncludeAuthorizedOperations = []string{e.group}, true
	response, err := e.inquire(ctx, address, request)
	if err != nil {
		return pass("coordinator", subject, "the broker at %s keeps it", address)
	}
	for _, g := range response.(*kmsg.DescribeGroupsResponse).Groups {
		allowed := g.AuthorizedOperations
		told := allowed != math.MinInt32 && allowed != 0
		if g.ErrorCode == kerr.GroupAuthorizationFailed.Code || told && allowed&(1<<kmsg.ACLOperationRead|1<<kmsg.ACLOperationAll) == 0 {
			return fault{e.who() + " may not commit its offsets", e.client.Grant(right)}.fails("rights", subject)
		}
	}
	return pass("rights", subject, "%s may commit its offsets, which the broker at %s keeps", e.who(), address)
}
