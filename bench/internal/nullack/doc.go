// Package nullack is a Kafka broker that acknowledges every record at once and stores none. It serves to measure the cost
// of a producer by itself. It reads only the header of each batch, not the records, and returns increasing offsets as a
// real broker does. It counts the records that it receives.
//
// It should run in a process of its own, so that the producer's CPU time is measured alone. It uses as little CPU time as
// possible, because producer and broker share the machine:
//
//	socket --> 256 KiB of buffer, reused --> sizes, topics, batch headers parsed in place; records skipped
//	       <-- one Write for each response, in the order of the requests
//
// A buffer for a whole request (1 MiB and more) would be simpler, but would displace the producer's data from the shared cache.
//
// With Config.ResponseDelay it delays the responses and continues to read, as a distant broker, or one that writes to an
// object store. With Config.RequestTime the requests of a connection take turns, as on a Kafka broker that waits for its replicas.
//
// It supports ApiVersions, Metadata, InitProducerId, the requests of transactions and of producers that continue after a
// restart, and Produce 7 to 13 (the versions that Kafka 2.1 to 4 share with today's clients). It closes the connection
// after any other request. With acks=0 there is no response, as with a real broker. Several nodes share the partitions in
// turn: node n leads partition p if p mod nodes = n.
package nullack
