// Package operators tests exactly once with real processes, while an operator copies, restores and edits their sources.
//
// A run is drawn from a seed: a few processes send one source, one after another, and the actions of actions_test.go happen
// between and during them. Another client reads the topics. The rules are the same for every source:
//
//   - No record is lost, and those of a key arrive in order.
//   - A record arrives twice only if it was written before a restore, a copy, or `again`.
//   - A process stops only if an action gave it a reason. The way out that its message names is then taken, and must work.
//   - A source with nothing to send shrinks to its smallest size without a restart.
//
// A seed fixes the steps, but not their timing, so a failure may need several attempts to repeat.
package operators
