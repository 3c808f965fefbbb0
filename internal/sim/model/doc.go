// Package model is Kafka's produce path as a pure state machine: which batches brokers accept, refuse, recognize, forget,
// replicate and lose. It has no clock, goroutine, lock or I/O. Time is an argument, the same steps give the same responses,
// and nothing depends on map order. It handles batches, not bytes.
//
//	Cluster ── nodes, topics by name and by id, the controller's view of each partition
//	  partition ── leader, epoch, in-sync set
//	    replica ── one broker's copy: log, high watermark, and the broker's view of the leadership
//	      log ── batches; the producers: epoch, the last five batches of each; snapshots with one batch of each
//
// Stage: none. internal/sim adds the wire protocol, so that the whole producer can run against the model. A simulation of
// the sender's core calls it directly. A step is one method call:
//
//	c := model.New(model.Options{Nodes: 3})
//	c.CreateTopic(now, "t", 1, model.TopicOptions{MinInSync: 2})
//	answer := c.Produce(now, 1, &model.ProduceRequest{Acks: -1, Timeout: time.Second, Sent: …})
//	for !answer.Done() && !answer.Lost() { … c.Tick(c.Next()), or any other step … }
//
// Rules, each with the class of Kafka 4.3.1 that it comes from. internal/sim/scenario has them as scripts, with the
// responses that real Kafka gave. The tests of the module test/ run the scripts against real Kafka again.
//
//  1. A batch is checked in this order: topic, leadership, in-sync set (acks=all), size, damage, records, repetition,
//     sequence (Partition, UnifiedLog, LogValidator).
//  2. A leader recognizes a producer's last five batches, by epoch, first and last sequence, and responds with the old
//     offset. Bytes are not compared (ProducerStateEntry).
//  3. After a restart it recognizes only the last one (ProducerStateManager.takeSnapshot). The others are answered
//     OUT_OF_ORDER (45), like a gap.
//  4. A partition that has no state of a producer accepts any sequence (ProducerAppendInfo.checkSequence, KAFKA-15591).
//     Epochs belong to the partition: a new one begins at sequence 0, an old one is refused (47) even for a repetition.
//  5. A producer is forgotten when the *record* timestamp of its last batch is too old, at a check every ten minutes or
//     at a restart (ProducerStateManager.removeExpiredProducers).
//  6. acks=all waits until the high watermark has passed the batch, or the repeated one. The watermark is the lowest end
//     offset in the in-sync set, as the leader knows it. It does not move while the set is too small (Partition).
//  7. A client that exceeds a quota gets its response at once. Then the broker reads nothing from it for the throttle time
//     (KIP-219, RequestChannel). A request with acks=0 gets no response; if it fails, its connection is closed
//     (KafkaApis.handleProduceRequest). Both are left to the caller, who has the connections.
//  8. A broker that is cut off from the others goes on as before: it may lead in an epoch that is over. The batches that
//     it accepts meanwhile are truncated when it comes back.
//
// SetQueryFaults and LagProducerStates imitate other brokers. They follow those brokers' sources, and no script covers them.
//
// Not modelled: compaction, tiered storage, how quotas are counted (Throttle sets when one is exceeded), the eligible
// leader replicas of KIP-966, reassignment of replicas, consumer groups. Of transactions only the part that a producer
// sees is modelled, without the coordinator's log.
//
// Rejected: one log for each partition instead of one for each replica, because then an election could not lose anything;
// requests as kmsg structs, because the core's simulation would build them only for the model to take apart.
package model
