// Package producersim runs the whole producer, from omnibus.Open to Shutdown, against the model of the brokers, over a
// simulated network, with everything drawn from a seed. A schedule is one of package simgen, as in package coresim, with more
// records, several writing goroutines, and a network that splits, delays, drops and cuts the data. After the last fault
// of the plan nothing fails any more. At the end package check compares the reported outcomes with the logs.
//
//	writers (workload.go) ─▶ omnibus.Producer ─▶ socket ─▶ link.go ─▶ sim.Begin: kmsg ─▶ model.Cluster
//	     │ callbacks           ▲ dial                │ chunks, one at a time ▲              ▲
//	     ▼                     └── network.go ───────┘                       └─ package harness, topic.go
//	check.History ──▶ verify.go ◀── logs
//
// Stage: none. It runs in a bubble of testing/synctest, so its command is its test:
//
//	go test ./internal/sim/producersim -run Schedules -v -args -seeds 1000       # seeds 1 to 1,000
//	go test ./internal/sim/producersim -run Schedules -v -args -seed 17          # that one, with its trace
//	go test ./internal/sim/producersim -run Schedules -v -args -seed 17 -shrink  # with the smallest plan that still fails
//	go test ./internal/sim/producersim -run Schedules -v -args -seed 17 -plan p  # with the plan of a file
//	go test ./internal/sim/producersim -run Schedules -v -args -seeds 9 -outages # only starts during an outage
//
// A panic on a goroutine of the producer ends the process. The stack trace names the bubble, and the nth bubble has the nth seed.
//
// Invariants:
//
//  1. The bubble's main goroutine simulates the network, the brokers and the time. It runs one event (a chunk arrives, a
//     fault begins, a writer gets a burst), waits until all goroutines of the producer are blocked (synctest.Wait), and
//     collects their output in the order of connections. Only the order within one such step depends on Go's scheduler:
//     with GOMAXPROCS=1 most seeds give the same trace twice, but not all.
//  2. The producer's own random choices are drawn from the seed too (package broker).
//  3. Bytes are copied when the producer writes them, and do not change on the way: if a batch arrives damaged, the
//     producer is at fault. A connection accepts only a window of bytes, so that writes block and break off.
//  4. When the last fault is over, and the producer has had time to notice closed connections, records with acks=0 arrive
//     too. If quotas are the only faults, nothing is sent twice. Distance, a pause, a blocked log and an outage at the start
//     are drawn independently of the faults and of each other.
//  5. A producer must survive all faults. A fault that relaxes a promise relaxes it only for its topic (see package coresim).
//
// Rejected: goroutines for brokers and connections, as package sim has them, because their order cannot be reproduced;
// net.Pipe, because it has no window and delivers data in the sizes in which it is read.
package producersim
