package core

import "errors"

// Errors of batches that fail without a broker's rejection. The root package exports them. Each text ends with advice.
var (
	// ErrDeliveryTimeout means that delivery.timeout.ms has passed.
	ErrDeliveryTimeout = errors.New("delivery.timeout.ms expired before the broker responded: check the accompanying cause, or raise Config.DeliveryTimeout")
	// ErrTooLarge means that the topic rejects the record even in a batch of its own.
	ErrTooLarge = errors.New("record is too large: make it smaller, or raise the topic's max.message.bytes")
	// ErrRejectedOneWay is the reason for closing a connection on which a receipt had an error.
	ErrRejectedOneWay = errors.New("the broker rejected records with acks=0: they are lost, and later ones on this connection may be")
	// ErrInDoubt means that neither the leader nor its log shows whether the batch was written.
	ErrInDoubt = errors.New("the broker no longer has the producer's sequence state for this partition, " +
		"so it is unknown whether the record is in the log; read the partition to find out")
	// ErrHalted means that an earlier record of the partition failed under Config.HaltOnFailure.
	ErrHalted = errors.New("the partition was halted by an earlier failure (Config.HaltOnFailure): fix the cause and open a new producer")
	// ErrPartitionGone means that the topic was recreated with fewer partitions.
	ErrPartitionGone = errors.New("the topic was recreated with fewer partitions")
	// ErrNoLeader is the cause of a timeout while the partition had no leader.
	ErrNoLeader = errors.New("the partition has no leader: check the brokers and the topic's replicas")
	// errNoResponse is the cause of a timeout while the batch waited for a producer id or a coordinator, and no attempt had failed yet.
	errNoResponse = errors.New("no broker has responded yet")
)
