// Package restartsim generates programs from seeds, for tests of records that outlive the process that sends them. A program
// varies the settings of each process, kills processes, copies the source, fills the disk, and creates and grows topics.
//
//	Draw(seed) ─▶ Program ─▶ Environment: in simulated time, or with real processes ─▶ Verifier ─▶ Shrink
//
// Stage: none. It is for tests.
//
// Invariants:
//
//  1. Each feature has a file and a random source of its own, so that a new feature does not change the choices of the others.
//  2. A program is data: it can be stored and shrunk.
package restartsim

import (
	"encoding/json"
	"hash/fnv"
	"math/rand/v2"
	"time"
)

// Program is the result of a seed: topics, and processes that run one after another with the same source of records.
type Program struct {
	Seed   uint64
	Topics []Topic
	Copies bool `json:",omitempty"` // an older copy of the source may replace it
	// Undescribed is set if the brokers lack DescribeProducers.
	Undescribed bool `json:",omitempty"`
	Lives       []Process
}

// Topic is a topic that records go to.
type Topic struct {
	Name string
	Late int `json:",omitempty"` // the process, from 1, during which the topic is created; 0 if it exists from the start
}

// Process is a process, with the faults before it and during it.
type Process struct {
	Before     []Fault           `json:",omitempty"`
	Settings   map[string]string `json:",omitempty"` // by the names of the Java producer's settings
	SpillAfter time.Duration     `json:",omitempty"` // how long records wait in memory before a journal writes them to disk
	TailBytes  int               `json:",omitempty"` // how many bytes a journal keeps in memory
	Watched    time.Duration     `json:",omitempty"` // longest call of a function of Config.Trace, and time between snapshots
	Records    []Record
	During     []Fault `json:",omitempty"`
	End        ProcessExit
}

// Record is a record, and what its writer does after it.
type Record struct {
	Topic int    `json:",omitempty"` // index in Program.Topics
	Key   string `json:",omitempty"`
	// Partition is the number of the requested partition plus 1, 0 for none.
	Partition int32         `json:",omitempty"`
	Size      SizeClass     `json:",omitempty"`
	Stored    bool          `json:",omitempty"` // the writer waits until the record is on the disk
	Pause     time.Duration `json:",omitempty"`

	AddsPartition bool `json:",omitempty"` // the writer adds a partition to the topic, and requests that one
	Blocks        bool `json:",omitempty"` // the record's callback does not return while its process lives
	InRun         bool `json:",omitempty"` // see UnkeyedRun
}

// SizeClass is a size class: it determines what refuses a record.
type SizeClass uint8

const (
	// Small records are never refused.
	Small SizeClass = iota
	// Wide records exceed the max.request.size of some processes: see NarrowBytes.
	Wide
	// TooLarge records are refused by the topic: see RecordBytesMax.
	TooLarge
)

const (
	// RecordBytesMax is max.message.bytes of each topic.
	RecordBytesMax = 2000
	// NarrowBytes is max.request.size of the processes that refuse Wide records.
	NarrowBytes = 700
)

// ProcessExit is how a process ends.
type ProcessExit struct {
	Kind  ExitKind
	After time.Duration `json:",omitempty"` // from the start; for Interrupted, the time that it has to close
	// Writes is the number of writes to the disk after which a KilledWriting process ends.
	Writes int  `json:",omitempty"`
	Power  bool `json:",omitempty"` // the machine loses power when the process is killed
	Away   bool `json:",omitempty"` // the cluster cannot be reached while an interrupted process closes
}

// ExitKind is a kind of end.
type ExitKind string

const (
	// Closed processes end by themselves.
	Closed ExitKind = "closed"
	// Interrupted processes have too little time to close.
	Interrupted ExitKind = "interrupted"
	// Killed processes end at any moment.
	Killed ExitKind = "killed"
	// KilledWriting processes end between two writes to the disk, or during one.
	KilledWriting ExitKind = "killed writing"
)

// IsClean reports whether the process closes its source.
func (e ProcessExit) IsClean() bool { return e.Kind == Closed || e.Kind == Interrupted }

// Fault is an event in an Environment. Feature is the name of the feature that added it and that interprets the other fields.
type Fault struct {
	Feature      string
	Topic        string        `json:",omitempty"`
	After, Lasts time.Duration `json:",omitempty"`
	N            int           `json:",omitempty"`
}

// Environment is where a program runs.
type Environment interface {
	AddPartition(topic string)
	// StopBroker stops a broker and returns at once. The broker restarts after lasts.
	StopBroker(number int, lasts time.Duration)
	// ForgetProducers lets so much time pass that brokers forget idle producers.
	ForgetProducers()
	// FailDescribeProducers makes that request fail from now on, with an error code or by closing the connection.
	FailDescribeProducers(closes bool)
	// LagProducerStates makes DescribeProducers ignore new batches for a while.
	LagProducerStates(lasts time.Duration)
	// FillDisk makes the disk full after the given number of writes, for a while.
	FillDisk(writes int, lasts time.Duration)
	// HoldRequests delays one in n of the process's produce requests, by less than most.
	HoldRequests(n int, most time.Duration)
	// DelayMetadata delays the process's metadata requests.
	DelayMetadata(time.Duration)
	// Backup copies the source. Restore replaces the source by that copy.
	Backup()
	Restore()
	Rest(time.Duration)
}

// InjectFaults performs faults, one after another.
func InjectFaults(w Environment, all []Fault) {
	for _, t := range all {
		for _, f := range allFeatures() {
			if f.name == t.Feature {
				f.Do(w, t)
			}
		}
	}
}

// processesMax is the largest number of processes before the last one.
const processesMax = 7

// Generate returns the program of a seed. Its last process always ends by itself, after all records are sent.
func Generate(seed uint64) *Program { return generate(seed, "") }

func generate(seed uint64, without string) *Program {
	p := &Program{Seed: seed}
	rng := featureRand(seed, "program")
	for range 2 + rng.IntN(processesMax-1) {
		p.Lives = append(p.Lives, Process{Records: generateRecords(rng, 20+rng.IntN(60))})
	}
	p.Lives = append(p.Lives, Process{Records: generateRecords(rng, 20), End: ProcessExit{Kind: Closed}})
	p.generateTopics(featureRand(seed, "topics"))
	for _, f := range allFeatures() {
		if f.name != without {
			f.Draw(featureRand(seed, f.name), p)
		}
	}
	return p
}

func generateRecords(rng *rand.Rand, count int) []Record {
	records := make([]Record, count)
	for i := range records {
		switch rng.IntN(12) {
		case 0:
			records[i].Stored = true
		case 1:
			records[i].Pause = time.Duration(rng.IntN(4)) * time.Millisecond
		}
	}
	return records
}

// featureRand returns the random source of one feature, so that a new feature does not change the choices of the others.
func featureRand(seed uint64, feature string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(feature))
	return rand.New(rand.NewPCG(seed, h.Sum64()))
}

// faultableProcesses returns the processes that may have faults: all but the last.
func (p *Program) faultableProcesses() []Process { return p.Lives[:len(p.Lives)-1] }

// String returns the program as JSON.
func (p *Program) String() string {
	text, err := json.Marshal(p)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// MaxKeyPartitionChanges returns the most often that a key of a topic may change its partition.
func (p *Program) MaxKeyPartitionChanges(topic string) (moves int) {
	ignored, last := false, ""
	for i, process := range p.Lives {
		rule := process.Settings[partitionerSetting] + process.Settings[ignoreKeysSetting]
		switch ignores := process.Settings[ignoreKeysSetting] != ""; {
		case ignores && !ignored: // this also moves records that earlier processes left
			ignored, moves = true, moves+i+1
		case ignored || i > 0 && rule != last:
			moves++
		}
		last = rule
		for _, t := range process.Before {
			if t.Feature == growth && t.Topic == topic {
				moves++
			}
		}
		for _, r := range process.Records {
			if r.AddsPartition && p.Topics[r.Topic].Name == topic {
				moves++
			}
		}
	}
	return moves
}
