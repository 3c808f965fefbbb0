// Package health keeps the one account of how a producer or a service is doing. The log, /health, the metrics and the live page show its
// Report, and decide nothing themselves.
//
//	State, and the producer's Stats and Snapshot ──find──> conditions ──Monitor.Check──> troubles ──> Report, and events for the log
//
// Invariants:
//
//  1. A condition becomes a Trouble when it has lasted for SettleTime, and ends when it has been gone for as long. So an election or a
//     retry is none.
//  2. A trouble is in the Report exactly from its event Began to its last event.
//  3. One cause is one trouble. While no broker responds, none begins for a broker or a topic.
//  4. Kinds and causes are closed lists. They follow from states and the types of errors, never from texts.
package health
