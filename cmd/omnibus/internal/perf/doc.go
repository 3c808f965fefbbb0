// Package perf sends generated records and measures the latency of each. Load does the measuring for two commands.
// `omnibus perf` shows the results every second and at the end. `omnibus perf-test` stands in for Java's tool.
//
// With a rate, the load is open. Record i has the intended time i/rate, whatever happens to the records before it. Its
// latency is the time from there to its callback. So if a broker stalls for a second, all records intended for that second
// are delayed, and the latency of each shows it:
//
//	meant for   0    1    2    3    4    5    6 ms
//	sent at     0    1    2              5    5  6      enqueue blocked from 2 to 5
//	latency     ├────┤ …  ├───────── …   from 3, not from 5
//
// Invariants:
//
//  1. The intended time is in the record's tag, so that a record needs no allocation and no lookup.
//  2. accepted = acked + not written + unknown, after Run has returned. Records without any outcome are unknown.
//  3. Only acknowledged records have latencies. Failures are counted separately, because the time to a failure depends more
//     on a timeout than on the broker.
//
// Two alternatives were rejected. Waiting for each outcome before the next record is coordinated omission: the load slows
// down with the broker, and the waiting time is not measured. Correcting latencies afterwards by the expected interval is a
// guess.
package perf
