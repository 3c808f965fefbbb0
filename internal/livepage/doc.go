// Package livepage serves the live page, for package live and for the command's --live. Its heading is a health.Report, which a service
// provides, or else a monitor of the page's own.
//
// The page requests a sample several times a second (`state` below the handler's path) and draws it. All work is done by these
// requests:
//
//	GET state ──> wait for the lock ──> is the last sample fresh? ──> its bytes
//	                                            └─ no: Stats, Snapshot, and the data of the trace ──> a new one
//
// # Invariants
//
//  1. Without viewers, nothing runs: only requests start goroutines, and the trace is detached some seconds after the last
//     request.
//  2. All viewers share a sample. The request that holds the lock takes it; the others wait, and get the same bytes.
//  3. Samples take at most about a fiftieth of one processor's time: slow samples are taken less often.
//  4. The page never contains keys, values, headers or credentials: samples have only names, numbers and errors, and settings
//     from an explicit list.
//
// Rejected: server-sent events. They keep a connection open for each viewer, so that http.Server.Shutdown waits for the
// viewers, and a browser's seventh tab waits for the first six.
package livepage
