package core

import "github.com/twmb/franz-go/pkg/kerr"

// ErrorClass is what an error code of a Produce response means for a batch.
type ErrorClass uint8

// The meanings of error codes.
const (
	ClassFatal          ErrorClass = iota // not in the log, and another attempt would fail the same way
	ClassAccepted                         // in the log
	ClassLeaderChanged                    // the partition has another leader, and the old one may have appended: find it and retry
	ClassRetriable                        // not in the log; retry
	ClassMaybeWritten                     // may be in the log; retry under the same sequence
	ClassCorrupt                          // damaged on the way: one more attempt
	ClassTooLarge                         // split the batch
	ClassOutOfOrder                       // its sequence is out of order
	ClassInvalidRecords                   // some records are invalid (KIP-467)
)

// Classify returns the meaning of an error code of a Produce response.
func Classify(code int16) ErrorClass {
	if code == 0 {
		return ClassAccepted
	}
	known := kerr.TypedErrorForCode(code) // UnknownServerError for unknown codes, which prove nothing
	switch known {
	case kerr.DuplicateSequenceNumber:
		return ClassAccepted
	case kerr.UnknownTopicOrPartition, kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.ReplicaNotAvailable, kerr.KafkaStorageError,
		kerr.ListenerNotFound, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.UnknownTopicID, kerr.InconsistentTopicID:
		return ClassLeaderChanged // NotLeaderForPartition is kerr's name of NOT_LEADER_OR_FOLLOWER
	case kerr.BrokerNotAvailable, // Redpanda, while its disk is nearly full
		kerr.NotEnoughReplicas, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotCoordinator,
		kerr.ConcurrentTransactions, kerr.ThrottlingQuotaExceeded:
		return ClassRetriable
	case kerr.RequestTimedOut, kerr.NotEnoughReplicasAfterAppend, kerr.NetworkException, kerr.UnknownServerError:
		return ClassMaybeWritten
	case kerr.CorruptMessage:
		return ClassCorrupt
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return ClassTooLarge
	case kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.InvalidProducerEpoch:
		return ClassOutOfOrder
	case kerr.InvalidRecord, kerr.InvalidTimestamp:
		return ClassInvalidRecords
	}

	if known.Retriable {
		return ClassMaybeWritten
	}
	return ClassFatal
}

// Accepted reports whether the code means that the batch is in the log.
func Accepted(code int16) bool { return Classify(code) == ClassAccepted }
