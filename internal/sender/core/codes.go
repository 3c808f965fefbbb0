package core

import "github.com/twmb/franz-go/pkg/kerr"

// Meaning is what an error code of a Produce response means for a batch.
type Meaning uint8

// The meanings of error codes.
const (
	MeansRefused    Meaning = iota // not in the log, and another attempt would fail the same way
	MeansAccepted                  // in the log
	MeansMoved                     // the partition has another leader, and the old one may have appended: find it and retry
	MeansAgain                     // not in the log; retry
	MeansMaybe                     // may be in the log; retry under the same sequence
	MeansOnceMore                  // damaged on the way: one more attempt
	MeansTooLarge                  // split the batch
	MeansOutOfOrder                // its sequence is out of order
	MeansRecords                   // some records are invalid (KIP-467)
)

// MeaningOf returns the meaning of an error code of a Produce response.
func MeaningOf(code int16) Meaning {
	if code == 0 {
		return MeansAccepted
	}
	known := kerr.TypedErrorForCode(code) // UnknownServerError for unknown codes, which prove nothing
	switch known {
	case kerr.DuplicateSequenceNumber:
		return MeansAccepted
	case kerr.UnknownTopicOrPartition, kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.ReplicaNotAvailable, kerr.KafkaStorageError,
		kerr.ListenerNotFound, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.UnknownTopicID, kerr.InconsistentTopicID:
		return MeansMoved // NotLeaderForPartition is kerr's name of NOT_LEADER_OR_FOLLOWER
	case kerr.BrokerNotAvailable, // Redpanda, while its disk is nearly full
		kerr.NotEnoughReplicas, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotCoordinator,
		kerr.ConcurrentTransactions, kerr.ThrottlingQuotaExceeded:
		return MeansAgain
	case kerr.RequestTimedOut, kerr.NotEnoughReplicasAfterAppend, kerr.NetworkException, kerr.UnknownServerError:
		return MeansMaybe
	case kerr.CorruptMessage:
		return MeansOnceMore
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return MeansTooLarge
	case kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.InvalidProducerEpoch:
		return MeansOutOfOrder
	case kerr.InvalidRecord, kerr.InvalidTimestamp:
		return MeansRecords
	}
	if known.Retriable {
		return MeansMaybe
	}
	return MeansRefused
}

// Accepted reports whether the code means that the batch is in the log.
func Accepted(code int16) bool { return MeaningOf(code) == MeansAccepted }
