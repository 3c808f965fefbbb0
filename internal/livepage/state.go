package livepage

import (
	"time"

	"github.com/omnibus-kafka/omnibus/internal/health"
)

// pageState is the data for the page. Other tools can get it at `state`: docs/metrics.md describes it. Times are in milliseconds.
// Rates are averages of the last seconds, distributions cover the last ten.
type pageState struct {
	At time.Time `json:"at"`
	// Since is when the observation began. Events, history and rates know nothing of the time before.
	Since time.Time `json:"since"`
	// NextMillis is how long the sample is used. Earlier requests get the same one.
	NextMillis int64 `json:"next_ms"`
	Closed     bool  `json:"closed"`
	// NoProducer is set while a command has none. The state then has only the health.
	NoProducer bool             `json:"no_producer,omitempty"`
	Health     pageHealth       `json:"health"`
	Findings   []finding        `json:"findings"`
	Flow       throughputStats  `json:"flow"`
	Stages     stageSummary     `json:"stages"`
	Batches    batchStats       `json:"batches"`
	Memory     memoryStats      `json:"memory"`
	Brokers    []brokerState    `json:"brokers"`
	Partitions partitionSummary `json:"partitions"`
	Slowest    []slowBatch      `json:"slowest"`
	Events     []event          `json:"events"`
	History    []historyPoint   `json:"history"`
	Settings   []setting        `json:"settings"`
}

// stateWithoutProducer returns the state of a command that has no producer now.
func stateWithoutProducer(report health.Report) *pageState {
	now := time.Now()
	return &pageState{
		At: now, Since: now, NextMillis: health.CheckInterval.Milliseconds(), NoProducer: true, Health: newPageHealth(report),
		Findings: []finding{}, Brokers: []brokerState{}, Settings: []setting{},
	}
}

// finding is a failure of records in the last seconds, or a delay. Kind determines which of the other fields are set.
type finding struct {
	Kind       string       `json:"kind"`
	IsFailure  bool         `json:"failure,omitempty"`
	Broker     *int32       `json:"broker,omitempty"`  // the first broker
	Brokers    int          `json:"brokers,omitempty"` // number of brokers
	ForMillis  float64      `json:"for_ms,omitempty"`
	Partitions int          `json:"partitions,omitempty"`
	Records    int64        `json:"records,omitempty"`
	Callers    int64        `json:"callers,omitempty"`
	Reason     string       `json:"reason,omitempty"`
	Cause      health.Cause `json:"cause,omitempty"`
	Error      string       `json:"error,omitempty"`
}

// throughputStats describes acknowledged records: their rate, and their latency since the first record of their batch.
type throughputStats struct {
	Records  float64 `json:"records_per_s"`
	Bytes    float64 `json:"bytes_per_s"`
	Requests float64 `json:"requests_per_s"`
	P50      float64 `json:"p50_ms"`
	P99      float64 `json:"p99_ms"`
	Max      float64 `json:"max_ms"`
	Pending  int64   `json:"pending_records"`
	Failed   int64   `json:"failed_records"` // since the producer was opened
}

// stageSummary are the stages of a record. The times of Filling, Ready and InFlight add up to the average time of a batch.
type stageSummary struct {
	// Journal is nil without a journal. With one, callers wait for it and not for memory.
	Journal  *journalStage `json:"journal,omitempty"`
	Memory   stageStats    `json:"memory"` // callers that wait for memory, each with one record
	Filling  stageStats    `json:"filling"`
	Ready    stageStats    `json:"ready"`
	InFlight stageStats    `json:"on_the_way"`
}

type stageStats struct {
	Records int64   `json:"records"`
	Millis  float64 `json:"ms"`
	// Oldest is the age of the oldest batch in the stage, or the longest wait of a caller.
	Oldest float64 `json:"oldest_ms,omitempty"`
	// Held is set if records stay in the stage for too long.
	Held bool `json:"held"`
}

// journalStage has the stored records, including those in later stages, and the journal's size on disk.
type journalStage struct {
	Records  int64 `json:"records"`
	Bytes    int64 `json:"bytes"`
	BytesMax int64 `json:"bytes_max,omitempty"`
	Held     bool  `json:"held"` // an error keeps records in the journal, or it is full
}

// batchStats has the average size of batches, and the reasons why they were sent, with the share of each.
type batchStats struct {
	PerSecond float64            `json:"per_s"`
	Records   float64            `json:"records"`
	Bytes     float64            `json:"bytes"`
	Reasons   map[string]float64 `json:"reasons"`
}

type memoryStats struct {
	Bytes   int64 `json:"bytes"`
	Used    int64 `json:"used_bytes"`
	Callers int64 `json:"callers"` // number of callers that wait for memory
}

type brokerState struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
	State   string `json:"state"`
	// Requests are the ages of requests without a response, oldest first.
	Requests []float64 `json:"requests_ms"`
	Records  int       `json:"records"`
	// Waiting is the number of partitions with records for the broker.
	Waiting int `json:"partitions"`
	// Queued is the size of their records that were not sent yet.
	Queued int `json:"queued_bytes"`
	// Silent is how long the broker has sent no response although requests wait for one.
	Silent    float64      `json:"silent_ms"`
	Retry     float64      `json:"retry_ms,omitempty"`
	Throttled float64      `json:"throttled_ms,omitempty"`
	Cause     health.Cause `json:"cause,omitempty"`
	Error     string       `json:"error,omitempty"`
	Held      bool         `json:"held"` // the broker delays records, or would delay them if it got any
}

// partitionSummary summarizes the partitions in use: how many wait for which reason, some partitions by name, and the rates of all,
// in groups of neighbors.
type partitionSummary struct {
	Total    int              `json:"total"`
	Waits    map[string]int   `json:"waits"`
	Troubled []partitionState `json:"troubled"`
	Busiest  []partitionState `json:"busiest"`
	Strip    []partitionGroup `json:"strip"`
}

// foundPartitions is the result of a search. Total counts also the partitions that are not listed.
type foundPartitions struct {
	Total      int              `json:"total"`
	Partitions []partitionState `json:"partitions"`
}

type partitionState struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Rate      float64 `json:"records_per_s"`
	// Reason is the most frequent reason why its batches are sent, Batch their average number of records.
	Reason   string       `json:"reason,omitempty"`
	Batch    float64      `json:"batch_records"`
	Fill     float64      `json:"fill"` // relative to the size at which a batch is sent; above 1 if several batches wait
	Records  int          `json:"records"`
	InFlight int          `json:"in_flight"`
	Wait     string       `json:"wait,omitempty"`
	Due      float64      `json:"due_ms,omitempty"`
	Age      float64      `json:"age_ms"`
	Cause    health.Cause `json:"cause,omitempty"`
	Error    string       `json:"error,omitempty"`
	Held     bool         `json:"held"` // its records are delayed by something other than linger.ms or a busy broker
}

// partitionGroup is a group of neighboring partitions in the strip.
type partitionGroup struct {
	From     string  `json:"from"`
	To       string  `json:"to"`
	Rate     float64 `json:"records_per_s"`
	Size     int     `json:"partitions"`
	Troubled int     `json:"troubled,omitempty"`
}

// slowBatch is a slow batch, with the time that it spent in each stage.
type slowBatch struct {
	At        time.Time    `json:"at"`
	Topic     string       `json:"topic"`
	Partition int32        `json:"partition"`
	Broker    int32        `json:"broker"`
	Records   int          `json:"records"`
	Attempts  int          `json:"attempts"`
	Millis    float64      `json:"ms"`
	Filling   float64      `json:"filling_ms"`
	Ready     float64      `json:"ready_ms"`
	Retries   float64      `json:"retries_ms"` // from the first time it was sent to the last
	InFlight  float64      `json:"on_the_way_ms"`
	Cause     health.Cause `json:"cause,omitempty"`
	Error     string       `json:"error,omitempty"`
}

// event is a problem, or the end of one, with the number of times that it occurred.
type event struct {
	At        time.Time    `json:"at"` // the last time
	Kind      string       `json:"kind"`
	Broker    int32        `json:"broker"`
	Topic     string       `json:"topic,omitempty"`
	Partition int32        `json:"partition"` // -1 if it occurred in several
	Times     int          `json:"times"`
	Records   int          `json:"records,omitempty"`
	Cause     health.Cause `json:"cause,omitempty"`
	Error     string       `json:"error,omitempty"`
}

// historyPoint has the values for one second of the history.
type historyPoint struct {
	At      time.Time `json:"at"` // the end of the second
	Records float64   `json:"records_per_s"`
	P99     float64   `json:"p99_ms"`
}

type setting struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Default string `json:"default"`
}

func millis(d time.Duration) float64 {
	return float64(d.Round(10*time.Microsecond)) / float64(time.Millisecond)
}
