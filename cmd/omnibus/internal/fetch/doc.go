// Package fetch reads the committed records of one topic for `omnibus copy`. franz-go provides the connections and decodes the batches.
//
//	topic.go    the requests about a topic, and how long they are retried
//	reader.go   which partition is fetched next, and what a response means
//	request.go  one fetch request
//	decode.go   from batches to records
//	state.go    how far a copy has got, as it is stored
//
// Invariants:
//
//  1. A partition is in one request at a time, so its records keep their order across changes of the leader.
//  2. Each offset of a span is passed exactly once: as a record, as a gap before a piece's Next, or as a Loss.
//  3. Memory depends neither on the number of partitions nor on the compression ratio. Responses wait as they were received, and are
//     decoded a few batches at a time, into memory that is reused.
//
// franz-go's consumer was rejected. It does not tell its position after a gap, so a partition whose last records were compacted away
// would never seem to end. It also decompresses whole responses.
package fetch
