package live

import (
	"regexp"
	"strconv"

	"github.com/omnibus-kafka/omnibus"
)

// fullJournalError matches the rejection of a full journal, and the size at which it was full.
var fullJournalError = regexp.MustCompile(`the journal is full\D*(\d+) bytes`)

// fullJournal knows whether the journal is full. It is from a rejection for that reason until it has become smaller, even if
// nobody tries to add records meanwhile.
type fullJournal struct {
	trouble string // the rejection, or "" if the journal is not full
	bytes   int64  // the journal's size then
}

func (f *fullJournal) update(stats omnibus.Stats) {
	if match := fullJournalError.FindStringSubmatch(stats.RefusalTrouble); match != nil {
		f.trouble = stats.RefusalTrouble
		f.bytes, _ = strconv.ParseInt(match[1], 10, 64) // only digits match
	}

	if stats.JournalBytes < f.bytes || stats.JournalRecords == 0 {
		f.trouble = ""
	}
}
