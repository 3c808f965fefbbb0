// Package producertest has the black-box tests of package omnibus. They use only its exported API, and most of them run against
// the cluster of internal/sim, in simulated time. A file is named after its subject: send, callback, close, faults, journal,
// transaction.
//
// To measure coverage, add -coverpkg=github.com/omnibus-kafka/omnibus.
package producertest
