// Package fairshare has the rule by which topics share room: in a journal, and in the spare part of the buffer. What a topic may hold
// depends only on the room that it leaves free. So nothing has to detect which topic is stuck.
//
// The end of the room is a reserve for topics that hold little:
//
//   - Before the reserve, a topic may hold a multiple of what it leaves free there. So one topic alone can use nearly all of it.
//   - In the reserve, a topic may hold a 32nd of it, times the square of the part that is free. So the reserve dwindles slowly: if n
//     stuck topics take their parts one after the other, 32/(32+n) of it is left. After 50 the next may hold a 200th of the reserve.
//   - Any topic may hold leastBytes, as long as they are free.
//
// Rejected: the same factor up to the end, because the room then shrinks tenfold with each stuck topic. Also rejected: a fixed share for
// each topic, because the topics are not known in advance, and one alone would get only a part of the room.
package fairshare

const (
	reserveDivisor = 32
	leastBytes     = 2 << 10
)

// Rule is the rule for one room.
type Rule struct {
	// Factor is how many times the free room before the reserve a topic may hold.
	Factor       int64
	ReserveBytes int64
}

// Allows reports whether a topic that holds some bytes may take more of the free ones.
func (r Rule) Allows(held, more, free int64) bool {
	left := free - more
	return left >= 0 && held+more <= r.limit(left)
}

// limit returns what a topic may hold if it leaves so many bytes free.
func (r Rule) limit(left int64) int64 {
	freePart := 1.0
	if left < r.ReserveBytes {
		freePart = float64(left) / float64(r.ReserveBytes)
	}
	inReserve := int64(freePart * freePart * float64(r.ReserveBytes) / reserveDivisor)

	return max(r.Factor*(left-r.ReserveBytes), inReserve, leastBytes)
}
