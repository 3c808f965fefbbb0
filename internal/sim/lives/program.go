// Package lives draws programs from seeds, for tests of records that outlive the process that sends them. A program
// varies the settings of each process, kills processes, copies the source, fills the disk, and creates and grows topics.
//
//	Draw(seed) ─▶ Program ─▶ World: in simulated time, or with real processes ─▶ Judge ─▶ Shrink
//
// Stage: none. It is for tests.
//
// Invariants:
//
//  1. Each feature has a file and dice of its own, so that a new feature does not change the choices of the others.
//  2. A program is data: it can be stored and shrunk.
package lives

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
	Lives  []Life
}

// Topic is a topic that records go to.
type Topic struct {
	Name string
	Late int `json:",omitempty"` // the process, from 1, during which the topic is created; 0 if it exists from the start
}

// Life is a process, with the troubles before it and during it.
type Life struct {
	Before     []Trouble         `json:",omitempty"`
	Settings   map[string]string `json:",omitempty"` // by the names of the Java producer's settings
	SpillAfter time.Duration     `json:",omitempty"` // how long records wait in memory before a journal writes them to disk
	TailBytes  int               `json:",omitempty"` // how many bytes a journal keeps in memory
	Watched    time.Duration     `json:",omitempty"` // longest call of a function of Config.Trace, and time between snapshots
	Records    []Record
	During     []Trouble `json:",omitempty"`
	End        End
}

// Record is a record, and what its writer does after it.
type Record struct {
	Topic int    `json:",omitempty"` // index in Program.Topics
	Key   string `json:",omitempty"`
	// Partition is the number of the requested partition plus 1, 0 for none.
	Partition int32         `json:",omitempty"`
	Size      Size          `json:",omitempty"`
	Stored    bool          `json:",omitempty"` // the writer waits until the record is on the disk
	Pause     time.Duration `json:",omitempty"`

	AddsPartition bool `json:",omitempty"` // the writer adds a partition to the topic, and requests that one
	Blocks        bool `json:",omitempty"` // the record's callback does not return while its process lives
	InRun         bool `json:",omitempty"` // see UnkeyedRun
}

// Size is a size class: it determines what refuses a record.
type Size uint8

const (
	// Small records are never refused.
	Small Size = iota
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

// End is how a process ends.
type End struct {
	Kind  Ending
	After time.Duration `json:",omitempty"` // from the start; for Interrupted, the time that it has to close
	// Writes is the number of writes to the disk after which a KilledWriting process ends.
	Writes int  `json:",omitempty"`
	Power  bool `json:",omitempty"` // the machine loses power when the process is killed
	Away   bool `json:",omitempty"` // the cluster cannot be reached while an interrupted process closes
}

// Ending is a kind of end.
type Ending string

const (
	// Closed processes end by themselves.
	Closed Ending = "closed"
	// Interrupted processes have too little time to close.
	Interrupted Ending = "interrupted"
	// Killed processes end at any moment.
	Killed Ending = "killed"
	// KilledWriting processes end between two writes to the disk, or during one.
	KilledWriting Ending = "killed writing"
)

// Orderly reports whether the process closes its source.
func (e End) Orderly() bool { return e.Kind == Closed || e.Kind == Interrupted }

// Trouble is an event in a World. Feature is the name of the feature that added it and that interprets the other fields.
type Trouble struct {
	Feature      string
	Topic        string        `json:",omitempty"`
	After, Lasts time.Duration `json:",omitempty"`
	N            int           `json:",omitempty"`
}

// World is where a program runs.
type World interface {
	AddPartition(topic string)
	// StopBroker stops a broker and returns at once. The broker restarts after lasts.
	StopBroker(number int, lasts time.Duration)
	// ForgetProducers lets so much time pass that brokers forget idle producers.
	ForgetProducers()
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

// Befall performs troubles, one after another.
func Befall(w World, all []Trouble) {
	for _, t := range all {
		for _, f := range allFeatures() {
			if f.name == t.Feature {
				f.Do(w, t)
			}
		}
	}
}

// livesMax is the largest number of processes before the last one.
const livesMax = 7

// Draw returns the program of a seed. Its last process always ends by itself, after all records are sent.
func Draw(seed uint64) *Program { return draw(seed, "") }

func draw(seed uint64, without string) *Program {
	p := &Program{Seed: seed}
	dice := diceOf(seed, "program")
	for range 2 + dice.IntN(livesMax-1) {
		p.Lives = append(p.Lives, Life{Records: drawRecords(dice, 20+dice.IntN(60))})
	}
	p.Lives = append(p.Lives, Life{Records: drawRecords(dice, 20), End: End{Kind: Closed}})
	p.drawTopics(diceOf(seed, "topics"))
	for _, f := range allFeatures() {
		if f.name != without {
			f.Draw(diceOf(seed, f.name), p)
		}
	}
	return p
}

func drawRecords(dice *rand.Rand, count int) []Record {
	records := make([]Record, count)
	for i := range records {
		switch dice.IntN(12) {
		case 0:
			records[i].Stored = true
		case 1:
			records[i].Pause = time.Duration(dice.IntN(4)) * time.Millisecond
		}
	}
	return records
}

// diceOf returns the dice of one feature, so that a new feature does not change the choices of the others.
func diceOf(seed uint64, feature string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(feature))
	return rand.New(rand.NewPCG(seed, h.Sum64()))
}

// mortal returns the lives that may have troubles: all but the last.
func (p *Program) mortal() []Life { return p.Lives[:len(p.Lives)-1] }

// String returns the program as JSON.
func (p *Program) String() string {
	text, err := json.Marshal(p)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// KeyMoves returns the most often that a key of a topic may change its partition.
func (p *Program) KeyMoves(topic string) (moves int) {
	ignored, last := false, ""
	for i, life := range p.Lives {
		rule := life.Settings[partitionerSetting] + life.Settings[ignoreKeysSetting]
		switch ignores := life.Settings[ignoreKeysSetting] != ""; {
		case ignores && !ignored: // this also moves records that earlier processes left
			ignored, moves = true, moves+i+1
		case ignored || i > 0 && rule != last:
			moves++
		}
		last = rule
		for _, t := range life.Before {
			if t.Feature == growth && t.Topic == topic {
				moves++
			}
		}
		for _, r := range life.Records {
			if r.AddsPartition && p.Topics[r.Topic].Name == topic {
				moves++
			}
		}
	}
	return moves
}
