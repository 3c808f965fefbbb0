package resume

import (
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// Cursor determines the partition of each record of the source, and whether an earlier run finished the record. It is used in
// the order of the source, and notes where each partition begins.
type Cursor struct {
	topic  *Topic
	spread []spreading // by position
	renew  func(partition int32, own bool)
	first  []ahead          // partitions, from 0
	others map[int32]*ahead // partitions that the topic got later, or does not have
	behind int              // number of partitions with records to skip
	last   uint64           // the last position at which a partition begins
}

// ahead is the state of a partition after its mark.
type ahead struct {
	known   bool
	passed  bool // none of the records that follow is finished
	from    uint64
	skip    int64
	next    int32    // sequence of the first record after the skipped ones
	fence   bool     // see Mark.Fence
	gap     uint64   // see Mark.Gap
	sent    []uint64 // checksums of the records to skip, or nil
	refused []uint64 // positions of refused records that are still to be kept elsewhere
	kept    []uint64 // positions of refused records that were kept
}

func (t *Topic) newCursor(marks *TopicInquiry, progress map[int32]Progress) *Cursor {
	c := &Cursor{topic: t, spread: spreadings(&marks.TopicMarks), renew: marks.Renew, first: make([]ahead, marks.Partitions), others: make(map[int32]*ahead)}
	for partition, m := range marks.Of {
		if progress[partition].Skip > 0 {
			c.behind++
		}
		c.last = max(c.last, m.From)
		got := progress[partition]
		*c.ahead(partition) = ahead{
			known: true, from: m.From, skip: got.Skip, next: got.Next, fence: m.Fence != noFence, gap: m.Gap,
			sent:    marks.contents[partition].Sums(got.Skip),
			refused: slices.Sorted(slices.Values(m.Refused)), kept: slices.Sorted(slices.Values(m.Kept)),
		}
	}
	return c
}

func (c *Cursor) ahead(partition int32) *ahead {
	if partition >= 0 && int(partition) < len(c.first) {
		return &c.first[partition]
	}
	a := c.others[partition]
	if a == nil {
		a = new(ahead)
		c.others[partition] = a
	}
	return a
}

// Begin returns the position of the first record that may not be finished.
func (c *Cursor) Begin() (begin uint64) {
	for _, a := range c.known() {
		for _, position := range append(slices.Clone(a.refused), a.from) {
			if begin == 0 || position < begin {
				begin = position
			}
		}
	}
	return begin
}

// known returns the partitions that have a mark.
func (c *Cursor) known() map[int32]*ahead {
	known := maps.Clone(c.others)
	for partition := range c.first {
		known[int32(partition)] = &c.first[partition]
	}
	maps.DeleteFunc(known, func(_ int32, a *ahead) bool { return !a.known })
	return known
}

// From returns the position from which on records of a partition may be unfinished, or 0 if there are none before.
func (c *Cursor) From(partition int32) uint64 { return c.ahead(partition).from }

// Break notes that an earlier run sent none of the partition's next records, whatever the log has: the source may lack the
// records that the earlier run sent last. It returns the number of records that the log has and the source lacks. The next
// records get new sequences: see [recovery.Numbering.End]. No record of the partition may be open.
func (c *Cursor) Break(partition int32, own bool) (missing int64) {
	a := c.ahead(partition)
	if missing, a.skip = a.skip, 0; missing > 0 {
		c.behind--
	}
	a.gap = 0
	if a.fence {
		missing = 0 // missing records were expected
	}
	c.renew(partition, own && !a.fence)
	return missing
}

// AfterGap reports whether a record would take the sequence of one that a broker refused in an earlier run. Then the caller
// waits for the partition's open records and calls Break.
func (c *Cursor) AfterGap(partition int32, position uint64) bool {
	a := c.ahead(partition)
	return a.gap != 0 && position > a.gap && !reaches(&a.refused, position) && !reaches(&a.kept, position)
}

// AllNew notes that the source has no record left that an earlier run knew. The records that follow are sent under this
// process's own producer id, so that brokers do not mistake them for records that another copy of the source has sent since.
func (c *Cursor) AllNew() {
	for _, partition := range slices.Sorted(maps.Keys(c.known())) {
		c.Break(partition, true)
	}
}

// Refuse notes that this process does not send the record at a position. If the record is too large here, an earlier process
// with a higher limit may still have sent it. Then no other record of the partition may be open: as long as othersOpen is set,
// Refuse returns false and must be called again.
func (c *Cursor) Refuse(partition int32, position uint64, tooLarge, othersOpen bool) (done bool) {
	switch {
	case !tooLarge:
		c.topic.Refused(partition, position, false)
	case othersOpen:
		return false
	default:
		c.Break(partition, false)
		c.topic.Unsendable(partition, position)
	}
	return true
}

// Passed reports whether no record that follows in the partition is finished. If so, the caller need not call Finished for each
// record of a long input.
func (c *Cursor) Passed(partition int32) bool {
	return uint(partition) < uint(len(c.first)) && c.first[partition].passed
}

// Over reports whether an earlier run sent no record from a position on, in any partition.
func (c *Cursor) Over(position uint64) bool { return c.behind == 0 && position >= c.last }

// Finished reports whether an earlier run finished the record at a position of the partition, and whether that record was
// refused for good. Records before the saved mark are finished, and so are as many after it as the leader's last sequence is
// ahead of the mark's.
func (c *Cursor) Finished(partition int32, position uint64) (finished, refused bool) {
	a := c.ahead(partition)
	switch {
	case !a.known:
		a.known, a.from = true, position
		c.topic.First(partition, position)
		return false, false
	case reaches(&a.refused, position):
		return true, true
	case reaches(&a.kept, position) || position < a.from:
		return true, false
	case a.skip > 0:
		if a.skip--; a.skip == 0 {
			c.behind--
			c.topic.passed(partition, a.next, position)
		}
		return true, false
	}
	a.passed = len(a.refused)+len(a.kept) == 0
	return false, false
}

// Differs reports whether the log has another record in the place of the partition's next one. Then the source is an older
// copy, or it was changed after records were sent.
func (c *Cursor) Differs(partition int32, position uint64, key, value []byte) bool {
	a := c.ahead(partition)
	if a.skip == 0 || a.sent == nil || position < a.from || reaches(&a.refused, position) || reaches(&a.kept, position) {
		return false
	}
	sum := a.sent[int64(len(a.sent))-a.skip]
	return sum != 0 && sum != recovery.ContentSum(key, value)
}

// reaches reports whether a position is among positions, which are sorted. It removes those before it, because the positions of
// a partition only rise.
func reaches(positions *[]uint64, position uint64) bool {
	for len(*positions) > 0 && (*positions)[0] < position {
		*positions = (*positions)[1:]
	}
	return len(*positions) > 0 && (*positions)[0] == position
}
