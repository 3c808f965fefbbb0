// Package topiccopy is the source of `omnibus copy`. It decides which records of which topics are copied, what they become, and whether the
// target can take them. Package fetch reads them, and package produce sends them.
//
//	config.go, flags.go  the user's choices
//	job.go               the topics of a run
//	join.go              topics that match later
//	watch.go             topics that have failed, and targets that are gone
//	topic.go, plan.go    one topic, and where its run begins and ends
//	target.go, age.go    the checks before the first record
//	creation.go          a target that behaves like its source
//	next.go, record.go   from fetched records to those for the target
//	window.go            --since and --until
//	placement.go         the partition of a record
//	tombstones.go        deletions that a pause may have hidden
//	state.go             how far a copy has got, as it is stored
//	compare.go           the records of both sides
//	verify.go            --verify, and the records that it expects
//	verify_order.go      a comparison record by record
//	verify_keys.go       the same, key by key
//	groups.go            --groups
//
// Invariants:
//
//  1. A state has passed exactly the records that Next has returned, that Skip has passed, or that lie outside the window.
//  2. A target is created only before its first record, after all checks.
//  3. A key is hashed only while each record is where the partitioner would put it. So all records of a key come from one partition,
//     in their order, and go where producers will write.
//  4. What may leave the target different from its source ends that topic, and no other, unless the user has allowed it.
package topiccopy
