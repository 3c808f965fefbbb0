// Package topiccopy is the source of `omnibus copy`. It decides which records of a topic are copied, what they become, and whether the
// target can take them. Package fetch reads them, and package produce sends them.
//
//	flags.go       the user's choices
//	copy.go        the two topics
//	plan.go        where a run begins and ends
//	target.go      the checks before the first record
//	creation.go    a target that behaves like its source
//	age.go         records that a topic would not keep
//	read.go        from fetched records to those for the target
//	window.go      --since and --until
//	placement.go   the partition of a record
//	tombstones.go  deletions that a pause may have hidden
//	state.go       how far a copy has got, as it is stored
//
// Invariants:
//
//  1. The state has passed exactly the records that Next has returned, that Skip has passed, or that lie outside the window.
//  2. Only Plan creates a topic, after all of its checks.
//  3. A key is hashed only while each record is where the partitioner would put it. So all records of a key come from one partition,
//     in their order, and go where producers will write.
//  4. What may leave the target different from its source ends the run, unless the user has allowed it.
package topiccopy
