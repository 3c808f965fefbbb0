package health

import (
	"time"

	"github.com/omnibus-kafka/omnibus"
)

// State is what a service knows of itself. What its producer knows need not be repeated here.
type State struct {
	// Producer sends the records. It is nil if there is none.
	Producer *omnibus.Producer
	// Standby is set while another process does the work.
	Standby bool
	// Backlog is the number of records that wait. It is used while there is no Producer.
	Backlog int64
	// Behind is how much is yet to be read, in BehindUnit. It is nil while that is unknown, and for a service that reads nothing.
	Behind     *int64
	BehindUnit Unit
	// Rejected is the number of records that Kafka has rejected after the service had accepted them.
	Rejected int64
	// RejectedInput is the number of lines, requests or batches that the service has not accepted for a fault of their own.
	RejectedInput int64

	// JournalErr is why the journal accepts no records. DatabaseErr is why the database cannot be used. Each makes the service fail.
	JournalErr, DatabaseErr error
	// Refusals has the topics whose new records are rejected, each with the cause. It is ignored while there is a JournalErr.
	Refusals map[string]error
	// ClusterErr is why the cluster cannot be used. It counts while there is no Producer.
	ClusterErr error
	// SourceErr is why a source cannot be read. RegistryErr is why a schema registry cannot be used.
	SourceErr, RegistryErr error
	// UnsentFiles has the files and folders that cannot be read to their ends, sorted.
	UnsentFiles []string
}

// Unit is what State.Behind counts.
type Unit string

// A copy counts records, and followed files count bytes.
const (
	Records Unit = "records"
	Bytes   Unit = "bytes"
)

// Status sums up a Report.
type Status string

// The values of Report.Status.
const (
	OK       Status = "ok"
	Degraded Status = "degraded" // there are troubles, rejected records or losses
	Failing  Status = "failing"  // there is an Error
)

// Report is the response of GET /health.
type Report struct {
	Summary
	// Troubles has the most urgent first.
	Troubles []Trouble `json:"troubles"`
	// Losses has the latest ones.
	Losses []Loss `json:"losses"`
}

// Summary is a Report without its lists.
type Summary struct {
	Status Status `json:"status"`
	// Role is active, or standby while another relay works.
	Role string `json:"role"`
	// Error is why the service cannot use its journal or database. An outage of the cluster is not an error: records wait for its end.
	Error string `json:"error,omitempty"`
	// Waiting is the number of records that Kafka does not have yet, and WaitingFor the reason, if one is known.
	Waiting    int64  `json:"waiting"`
	WaitingFor string `json:"waiting_for,omitempty"`
	// These are the fields of State.
	Behind        *int64 `json:"behind,omitempty"`
	BehindUnit    Unit   `json:"behind_unit,omitempty"`
	Rejected      int64  `json:"rejected"`
	RejectedInput int64  `json:"rejected_input"`
	// Lost is the number of losses since the start.
	Lost int64 `json:"lost"`
}

// Loss is a range of records that Kafka has lost or that the source of a copy has deleted, or a part of a file that was gone before it was sent.
type Loss struct {
	// At is when the loss was found.
	At time.Time `json:"at"`
	*LostOffsets
	*LostBytes
}

// LostOffsets is omnibus.DataLoss.
type LostOffsets struct {
	Topic      string `json:"topic"`
	Partition  int32  `json:"partition"`
	FromOffset int64  `json:"from_offset"`
	ToOffset   int64  `json:"to_offset"`
}

// LostBytes is a part of a file.
type LostBytes struct {
	File  string `json:"file"`
	From  int64  `json:"from_byte"`
	Bytes int64  `json:"bytes"`
}
