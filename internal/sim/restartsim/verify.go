package restartsim

import "fmt"

// WrittenRecord is what the writing process knows of a record.
type WrittenRecord struct {
	Topic, Key string
	Writer     int   // the records of one writer stay in order
	Partition  int32 // the partition that the record names, or -1
	Size       SizeClass
	InRun      bool // see UnkeyedRun
	Stored     bool // the source is known to have stored it
	Acked      bool
	Offset     int64 // of an acked record; -1 if it is not known

	// Twice is set for a record that an older copy of the source may send again. Late is set for one that only the newer
	// copy had, and whose last request may arrive at any time.
	Twice, Late bool
}

// Verifier compares the logs of a cluster with what the processes know of their records. Call CheckRecord for all records, in the
// order of each partition, and then Finish.
type Verifier struct {
	wrote  []WrittenRecord
	where  map[int]int32 // the partition of each record that was read
	last   map[writerPartition]int
	faults []string
}

// writerPartition identifies the records of one writer in one partition.
type writerPartition struct {
	topic     string
	partition int32
	writer    int
}

// NewVerifier returns a Verifier. The index in wrote is the number of a record.
func NewVerifier(wrote []WrittenRecord) *Verifier {
	return &Verifier{wrote: wrote, where: make(map[int]int32), last: make(map[writerPartition]int)}
}

func (j *Verifier) errorf(format string, args ...any) {
	j.faults = append(j.faults, fmt.Sprintf(format, args...))
}

// CheckRecord checks the next record of a partition. number identifies it.
func (j *Verifier) CheckRecord(topic string, partition int32, offset int64, number int) {
	if number >= len(j.wrote) || j.wrote[number].Topic != topic {
		j.errorf("partition %d of %s has record %d, which nobody wrote there", partition, topic, number)
		return
	}
	w := &j.wrote[number]
	at := writerPartition{topic, partition, w.Writer}
	_, twice := j.where[number]
	j.where[number] = partition
	if w.Twice {
		return
	}
	before, follows := j.last[at]
	if twice || follows && number <= before && !w.Late {
		j.errorf("partition %d of %s has record %d behind %d (twice: %v)", partition, topic, number, before, twice)
	}
	j.last[at] = max(before, number)
	if w.Acked && w.Offset >= 0 && w.Offset != offset {
		j.errorf("record %d is at offset %d, and was said to be at %d", number, offset, w.Offset)
	}
}

// Finish returns all errors. refused has the records that the source keeps as refused. keyMoves returns how often a key
// of a topic may change its partition; it is nil if that is unknown.
func (j *Verifier) Finish(refused map[int]bool, keyMoves func(topic string) int) []string {
	type keyed struct{ topic, key string }
	moves, partitions := make(map[keyed]int), make(map[keyed]int32)
	for number, w := range j.wrote {
		partition, there := j.where[number]
		kept := refused[number]
		switch {
		case w.Size == TooLarge || w.Partition == NoSuchPartition:
			if there || w.Acked || w.Stored && !kept {
				j.errorf("record %d was to be refused: in the log %v, acked %v, among the refused %v", number, there, w.Acked, kept)
			}
		case kept && (w.Size == Small || there || w.Acked):
			j.errorf("record %d is among the refused: in the log %v, acked %v", number, there, w.Acked)
		case !kept && !there && (w.Stored || w.Acked):
			j.errorf("record %d of %d is lost", number, len(j.wrote))
		case there && w.Partition >= 0 && partition != w.Partition:
			j.errorf("record %d is in partition %d, want %d", number, partition, w.Partition)
		case there && w.Key != "" && w.Partition < 0:
			of := keyed{w.Topic, w.Key}
			if before, known := partitions[of]; known && before != partition {
				moves[of]++
			}
			partitions[of] = partition
		}
	}
	for of, count := range moves {
		if keyMoves != nil && count > keyMoves(of.topic) {
			j.errorf("%s changed its partition %d times in %s, which %d changes explain", of.key, count, of.topic, keyMoves(of.topic))
		}
	}
	if keyMoves != nil { // without its checkpoint, a restored source may use other partitions
		j.checkUnkeyedRun()
	}
	return j.faults
}
