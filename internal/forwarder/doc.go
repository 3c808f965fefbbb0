// Package forwarder sends the records of a [Source] (a journal on the disk, or an outbox table) to Kafka, each of them once and in
// the order of its partition, across failures and restarts.
//
//	Source --sourceReader--> Pipeline.AppendStored --> brokers --> CompleteBatch --> Checkpointer --> Source.Save
//	                                                                     \--> pendingRecords --> Owner.Report
//
// One goroutine reads the source and passes its records to a pipeline. A record's tag is its position in the source. The checkpointer
// ties positions to sequences, and each save of its checkpoints lets the source remove finished records.
//
// # Sessions
//
// A session has one pipeline and one checkpointer. It ends at the first outcome that stays unknown. The next session then continues in
// the same way as the next process does after a crash: it asks the leaders how far each partition has got (package checkpoint). So
// there is one way to recover, and every failure tests it.
//
// # Outcomes
//
// The forwarder knows who waits for which record, and reports each outcome once, however many sessions see it. A callback may still
// run when the pipeline of its batch has been replaced. The [Owner] only converts outcomes to the types of the API.
package forwarder
