// Package bench has no code. It is the root of the module that measures the library against other producers, on which the
// library itself must not depend. "make bench" builds the commands and writes docs/benchmarks.md. guard_test.go has the
// limits that "make perf" checks.
//
//	internal/workload   the workloads and their payloads
//	internal/orders     their Protobuf messages
//	internal/client     the clients: one file for each producer, all with the same settings
//	internal/floor      the reference: about the least that a program can do for the same bytes
//	internal/java       Kafka's own producer, in a process of its own
//	rivals              sarama and kafka-go: a command of their own
//	rivals/librdkafka   librdkafka through confluent-kafka-go, with cgo: a module and a command of its own
//	internal/nullack    a broker that responds at once, in a process of its own
//	internal/netem      latency, bandwidth and loss between client and broker
//	internal/cluster    real Kafka, which cmd/kafka runs
//	internal/drive      runs a load, and measures its cost to the process
//	internal/measure    one run
//	internal/compare    many runs, interleaved: minima, medians, ratios, pairs
//	internal/report     the page and the chart
//
// The command is cmd/bench. The commands in rivals have further clients; they share its code, and it runs them. Each
// measured process has only one client, and as little other code as possible.
//
// A new client is a new client.Factory: in internal/client if it has no dependencies, else in a command of its own.
// internal/clienttest tests it.
package bench
