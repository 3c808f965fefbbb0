// Package intake is what the agent's two listeners share: it encodes records by their schemas, checks them against their topic, stores
// them in the journal once, and limits connections and memory.
//
//	listener ──▶ ReadBody ──▶ Workspace ──▶ Put ──▶ Receipt.WaitDurable ──▶ response
//	             memory       decode        encode, check, append    the disk
//
// Every error of a request is a [*Rejection], and means that nothing was stored. The exception is the error of Receipt.WaitDurable: the
// records may still reach the disk, so the listener closes the connection without a response.
package intake

import "time"

// The limits of both listeners. docs/agent-reference.md states them.
const (
	// BodyBytesMax limits an HTTP body or a Kafka batch, before and after decompression.
	BodyBytesMax = 8 << 20
	// RecordsMax limits the records of a body or batch, and also their headers. A batch of 1 MiB cannot exceed it with records.
	RecordsMax = 200_000
	// ConnectionsMax limits the connections of each listener.
	ConnectionsMax = 2048
	// TransferTimeout limits the time to receive a body or batch, and to send a response.
	TransferTimeout = 10 * time.Second
	// IdleTimeout limits the time between two requests. It is Kafka's default.
	IdleTimeout = 10 * time.Minute
	// WaitTimeout limits each wait for memory, for a topic's metadata, for the registry, and for room in the journal.
	WaitTimeout = 2 * time.Second
	// SyncTimeout limits the wait for the disk.
	SyncTimeout = 30 * time.Second

	// supportTimeout limits the wait for the cluster's answer to whether exactly once works for a topic.
	supportTimeout = time.Second
	// bufferedBytesMax limits the memory of all bodies and batches that are not in the journal yet.
	bufferedBytesMax = 64 << 20
	// workspacesMax limits how many of them are decoded at once, which can take several times their size.
	workspacesMax = 4
)
