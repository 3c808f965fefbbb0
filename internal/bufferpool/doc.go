// Package bufferpool manages buffer.memory: the memory of records that wait, in slabs of 1, 4, 16 and 64 KiB.
//
// Stage 4: fed by the accumulator (stage 5), which takes a chain of slabs when a batch opens or grows, and by callers that return
// slabs once the socket does not need them and the batch is resolved; drained by the same; owned by no goroutine. One mutex
// guards it, which is held for a few hundred nanoseconds for each chain.
//
// Slabs are cut out of arenas of 64 KiB, which have a bit for each free KiB. Neighbours merge by themselves, and four small slabs
// can replace a large one, so any free KiB can serve any request. Memory is charged to accounts:
//
//	├───────────────── guaranteed: half ──────────────────┤├──────── shared: the other half ───────┤
//	│ broker 1 │ broker 2 │ no leader │ callbacks │ spare ││ accounts that exceed their own share  │
//
// The rules are:
//
//  1. A request that fits into its account's share does not wait for others. The only exception is memory that others had beyond
//     their shares before the last SetAccounts, which must be returned first.
//  2. An account that already uses some of the shared half can use more only up to three quarters of what the others leave. So a
//     broker that hangs leaves them a quarter, a second one a quarter of that, and so on. If there is only one broker, it can use
//     everything.
//  3. The requests of an account are served in order, and the accounts take turns. While an account that uses none of the shared
//     half waits for more of it than is free, no other account gets any. So a large request can collect the memory that it needs.
//  4. A request that needs more than the shared half and its own share limits the others to a quarter of their shares. A request
//     above seven eighths of buffer.memory waits until that much happens to be free, and blocks only its own account.
//  5. A request that its account cannot serve uses the spare account, as far as package fairshare allows that to its topic. So a topic
//     whose records cannot leave does not stop the other topics of its broker.
//
// Rejected: a free list for each size, because a full pool would have to allocate whenever it needs other sizes than the free
// ones. Also rejected: a condition variable or a semaphore, because woken waiters compete with new callers, and large requests
// always lose.
package bufferpool
