// Package fairshare has the one rule by which topics share room, in the buffer and in a journal: a topic may hold at most nine times
// what it leaves free.
//
// So a topic whose records cannot leave takes at most nine tenths of what the others leave, and a topic that holds little always
// finds room. Nothing has to detect which topic is stuck. A fixed share for each topic was rejected, because the topics are not known
// in advance, and one alone would get only a part of the room.
package fairshare

// factor is how many times the free room a topic may hold.
const factor = 9

// Allows reports whether a topic that holds some bytes may take more of the free ones.
func Allows(held, more, free int64) bool {
	return held+more <= factor*(free-more)
}
