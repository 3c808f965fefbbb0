// Package fetch reads the committed records of topics, for `omnibus copy` and `omnibus consume`. franz-go provides the connections and
// decodes the batches.
//
//	cluster.go  the connections, and metadata
//	retry.go    how long requests are retried
//	topic.go    the requests about a topic
//	create.go   a new topic
//	watch.go    whether topics are still the same ones
//	group.go    the positions of consumer groups
//	reader.go   which partition is fetched next, and what a response means
//	stream.go   one topic of a reader
//	cursor.go   one record at a time
//	request.go  one fetch request
//	batches.go  the headers of batches
//	decode.go   from batches to records
//	large.go    a batch that is decoded in parts
//
// Invariants:
//
//  1. A partition is in one request at a time, so its records keep their order across changes of the leader.
//  2. Each offset of a span is passed exactly once: as a record, as an offset of a piece without a record, or as a Loss.
//  3. Memory depends neither on the number of partitions nor on the compression ratio. Responses wait as they were received, and are
//     decoded a few batches at a time, into memory that is reused. What cannot be decoded within RecordBytesMax is left out, and reported.
//  4. An error of one topic ends only its stream.
//
// franz-go's consumer was rejected. It does not tell its position after a gap, so a partition whose last records were compacted away
// would never seem to end. It also decompresses whole responses.
package fetch
