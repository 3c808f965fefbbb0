package health

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// Cause is the class of an error, by which the live page explains it. It is empty for an unusual error.
type Cause string

// causes has the usual causes. An error may wrap the one that has led to it, so the first match counts.
var causes = []struct {
	cause   Cause
	matches func(error) bool
}{
	{"journal full", isA[*journalsource.FullError]},
	{"disk full", syserr.IsDiskFull},
	{"connection refused", syserr.IsConnRefused},
	{"unknown host", isA[*net.DNSError]},
	{"tls", isA[*broker.TLSError]},
	{"login", isRejectedLogin},
	{"sasl", isA[*broker.LoginError]},
	{"permission", isAny(kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed)},
	{"replicas", isAny(kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend)},
	{"no leader", isAny(omnibus.ErrNoLeader, kerr.LeaderNotAvailable)},
	{"leader change", isAny(kerr.NotLeaderForPartition)},
	{"recreated", isAny(idempotence.ErrRecreated, omnibus.ErrPartitionGone)},
	{"no partition", isMissingPartition},
	{"no topic", isAny(kerr.UnknownTopicOrPartition, kerr.UnknownTopicID)},
	{"too large", isAny(omnibus.ErrRecordTooLarge, kerr.MessageTooLarge, kerr.RecordListTooLarge)},
	{"invalid record", isAny(omnibus.ErrInvalidRecord, kerr.InvalidRecord)},
	{"halted", isAny(omnibus.ErrHalted)},
	{"buffer full", isAny(omnibus.ErrBufferFull)},
	{"silent", isAny(errSilent)},
	{"timeout", isAny(omnibus.ErrDeliveryTimeout, context.DeadlineExceeded, os.ErrDeadlineExceeded, kerr.RequestTimedOut)},
	{"connection lost", isLostConnection},
}

// Causes returns all causes.
func Causes() (all []Cause) {
	for _, c := range causes {
		all = append(all, c.cause)
	}
	return all
}

// CauseOf returns the cause of an error, which may be nil.
func CauseOf(err error) Cause {
	if err == nil {
		return ""
	}
	for _, c := range causes {
		if c.matches(err) {
			return c.cause
		}
	}
	return ""
}

func isA[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

func isAny(targets ...error) func(error) bool {
	return func(err error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
}

func isRejectedLogin(err error) bool {
	login, ok := errors.AsType[*broker.LoginError](err)
	return ok && login.Code == kerr.SaslAuthenticationFailed.Code || errors.Is(err, kerr.SaslAuthenticationFailed)
}

func isMissingPartition(err error) bool {
	topic, ok := errors.AsType[*cluster.TopicError](err)
	return ok && topic.Partitions > 0 && int(topic.Partition) >= topic.Partitions
}

func isLostConnection(err error) bool {
	return isA[*broker.ConnLostError](err) || errors.Is(err, io.EOF) || errors.Is(err, broker.ErrPeerClosed)
}
