// Package omnibus is a producer for Apache Kafka. It delivers records to the partitions of a cluster in order and
// without creating duplicates, uses bounded memory and bounded time, and reports the outcome of every record.
//
//	p, err := omnibus.Open(ctx, omnibus.Config{Brokers: []string{"localhost:9092"}})
//	if err != nil {
//		return err
//	}
//	defer p.Close()
//	ack, err := p.Send(ctx, omnibus.Record{Topic: "orders", Key: key, Value: value})
//
// A [Producer] is safe for concurrent use. One producer per program is enough: goroutines that share it fill its
// batches faster than several producers would.
//
// # Ways to send a record
//
//	              waits for                       returns
//	Send          the broker's acknowledgement    the outcome
//	SendAll       all acknowledgements            the outcomes, in the order of the records
//	Enqueue       room in the buffer              a Delivery, to wait on later or to ignore
//	EnqueueFunc   room in the buffer              nothing; the outcome goes to a callback
//	TryEnqueue    nothing                         a Delivery, or ErrBufferFull
//
// Enqueue corresponds to send() in Java. A record may linger for up to [Config.Linger] to share its batch with others.
// It does not linger if a caller waits for its outcome with Send, [Delivery.Wait] or [Producer.Flush]. The buffer's
// size is [Config.BufferBytes]. The first record of a topic also waits for the topic's metadata. [Config.MaxBlock] and
// the context limit both waits together. While no broker responds, [Producer.Enqueue] accepts records without the metadata.
//
// [ForTopic] returns a [TopicProducer] for typed keys and values, which uses the same Producer. Package serde has the
// serializers. [Config.Interceptors] see every record before it is serialized, and its outcome before the callback
// does.
//
// # The contract
//
//   - If Enqueue, EnqueueFunc or TryEnqueue returns an error, the record was not accepted and its callback is never
//     called. If the error is nil, the record was accepted and has exactly one outcome, which is reported once.
//   - A context limits only how long the caller waits. If it ends before the record is accepted, the record is not
//     sent. If it ends later, Send and Wait return a [*PendingError], which is not an outcome: delivery continues, for
//     up to [Config.DeliveryTimeout].
//   - The caller may reuse key, value and headers as soon as the call returns. The producer never changes the record.
//   - If Enqueue(a) returned before Enqueue(b) was called, and both records go to the same partition, a is before b in
//     the log. Retries do not change the order. If a fails permanently, b is still sent, unless [Config.HaltOnFailure]
//     is set.
//   - There are three outcomes. Acknowledged: an [Ack] with the offset. Not written: an error for which [NotWritten] is
//     true; sending the record again cannot duplicate it. Unknown: an error for which [Unknown] is true; the broker may
//     have the record. Each of these errors is a [*RecordError] with the stage, the number of attempts and the cause.
//   - Failures are visible even if no caller checks them: in [Config.OnFailure], [Config.Logger] and [Producer.Stats].
//   - Close sends all accepted records and waits for their outcomes and callbacks, for up to [Config.CloseTimeout]. Its
//     error has the number of records that were given up. No goroutine remains.
//
// # Durability
//
// With the zero [Config], a record is acknowledged when every in-sync replica of its partition has it in memory. The
// topic determines how many replicas that are: with min.insync.replicas=1 it may be the leader alone. An acknowledged
// record survives the loss of a broker if the topic has three replicas, min.insync.replicas=2 and no unclean leader
// election. Kafka does not wait for its disks; it relies on replicas that do not fail at the same moment.
//
// Idempotence (on by default) prevents retries from writing a record twice or out of order. It covers the records of
// one Producer, from Open to Close. It does not recognize a record that the application sends again. If a broker and
// the producer disagree about which records were written, the outcome is unknown, never guessed. With [AcksLeader] and
// [AcksNone] there is no idempotence, and acknowledged records can be lost.
//
// # The pipeline
//
// A record passes through these stages in this order. Most stages are packages, and the design of each is in its
// package comment.
//
//	caller's goroutine                                       send loop               connection's loops    workers
//	-------------------------------------------------------  ----------------------  --------------------  ------------
//	1 Interceptor.Before
//	2 Serializer (typed topics)
//	3 partitioner: explicit, hash of the key, or sticky
//	4 bufferpool: room, in slabs of 1 to 64 KiB
//	5 accumulator: appended to the partition's batch ─events─▶ 7 sender: when, where
//	6 batch: its bytes in their final form, the only copy      to, in which order ─▶ 8 broker: write loop
//	                                                             ▲                     │ socket
//	                                                             └───response───────── read loop
//	                                                             └───outcome──────────────────────────────▶ 9 dispatch:
//	                                                                                                          callbacks
//
// A batch is sent when it is full, when its linger time is over, when a caller waits for one of its records, when
// memory is short, or together with another batch for the same broker. While its partition has requests in flight, a
// batch keeps growing, because it could not be sent any sooner. A single goroutine, the send loop, makes all of these
// decisions. It keeps the batches of a partition in a list whose order never changes.
//
// # Configuration
//
// The zero value of every field of [Config] is its default. The defaults are those of Kafka's Java producer, except for
// client.id, send.buffer.bytes, compression.zstd.level and, in a small container, buffer.memory. The comment of each
// field has the name of the Java setting. [ParseProperties] and [Config.Set] accept these names, so an existing
// producer.properties file works unchanged. A key goes to the same partition as with the Java client; see [Partitioner]
// for compatibility with other clients.
//
// Brokers from Kafka 2.1 on are supported, and other servers that implement their protocol.
//
// # Further reading
//
// docs/library.md is the guide, and docs/guarantees.md lists the guarantees. docs/architecture.md follows a record to
// its outcome, and has the design decisions and the rejected alternatives. docs/map.md leads to the packages, goroutines
// and locks.
package omnibus
