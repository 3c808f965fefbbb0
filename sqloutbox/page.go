package sqloutbox

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
)

// page has the rows of consecutive positions, in the order of their ids. It is a row of {_order}, whose column rows has the ids,
// then checksumSeparator, then the checksums. Pages of format 1 have only the ids.
type page struct {
	first        uint64
	rows         []int64
	sums         []checksum // nil until a page of format 1 is upgraded
	partitionIDs []int32    // the number of each row's partition; 0 if it is not known, or absentPartition
}

const (
	// absentPartition marks a position that no longer has a row. It is saved as noID: if the id appears again, it gets a new position.
	absentPartition = -1
	// checksumSeparator is the number between the ids and the checksums of a saved page.
	checksumSeparator = noID + 1
)

// isPresent reports whether a position with a given value in page.partitionIDs has a row.
func isPresent(partitionID int32) bool { return partitionID != absentPartition }

// outboxRowRef is a row with its position.
type outboxRowRef struct {
	position uint64
	id       int64
	sum      checksum
}

func idsOf(rows []outboxRowRef) []int64 {
	ids := make([]int64, len(rows))
	for i, r := range rows {
		ids[i] = r.id
	}
	return ids
}

func newPage(first uint64, rows []outboxRowRef) page {
	p := page{first, make([]int64, len(rows)), make([]checksum, len(rows)), make([]int32, len(rows))}
	for i, r := range rows {
		p.rows[i], p.sums[i] = r.id, r.sum
	}
	return p
}

// parsePage is the reverse of page.encode and dialect.formatArray.
func parsePage(first uint64, text string) (page, error) {
	var numbers []int64
	for part := range strings.SplitSeq(strings.Trim(text, "{}[]"), ",") {
		n, err := strconv.ParseInt(part, 10, 64)
		if err != nil {
			return page{}, fmt.Errorf("the outbox's saved positions are damaged: %w", err)
		}
		numbers = append(numbers, n)
	}
	p := page{first: first, rows: numbers}
	if n := slices.Index(numbers, checksumSeparator); n >= 0 {
		if len(numbers) != 2*n+1 {
			return p, errors.New("the outbox's saved positions are damaged: the numbers of ids and checksums differ")
		}
		p.rows, p.sums = slices.Clone(numbers[:n]), make([]checksum, n)
		for i, sum := range numbers[n+1:] {
			p.sums[i] = checksum(sum)
		}
	}
	p.partitionIDs = make([]int32, len(p.rows))
	for i, id := range p.rows {
		if id == noID {
			p.partitionIDs[i] = absentPartition
		}
	}
	return p, nil
}

// encode returns the saved form of the page, without the given rows of it.
func (p *page) encode(without []outboxRowRef) []int64 {
	n := len(p.rows)
	numbers := make([]int64, 2*n+1)
	numbers[n] = checksumSeparator
	for i, id := range p.rows {
		if numbers[i] = noID; p.partitionIDs[i] != absentPartition {
			numbers[i], numbers[n+1+i] = id, int64(p.sums[i])
		}
	}
	for _, r := range without {
		i := int(r.position - p.first)
		numbers[i], numbers[n+1+i] = noID, 0
	}
	return numbers
}

func (p *page) end() uint64 { return p.first + uint64(len(p.rows)) }

func (p *page) row(i int) outboxRowRef {
	return outboxRowRef{p.first + uint64(i), p.rows[i], p.sums[i]}
}

// pageUpdate is the new saved form of a page.
type pageUpdate struct {
	first   uint64
	numbers []int64
}

// checksum identifies the contents of a row. Its upper half covers the topic and the key, its lower half the other columns. Of
// a view it does not cover value, headers and time, which may be different each time they are read, but the event's columns in its
// table. It is 0 for no row.
//
// Checksums are saved with the positions. If their definition changed, all rows would count as updated.
type checksum int64

// topicAndKeyHash returns the part that is equal for rows with the same topic and key.
func (c checksum) topicAndKeyHash() int32 { return int32(c >> 32) }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Scan implements sql.Scanner for the phrase {checksum}.
func (c *checksum) Scan(column any) error {
	switch column := column.(type) {
	case nil:
		*c = 0
	case int64:
		*c = checksum(column)
	case []byte:
		key, rest, halves := bytes.Cut(column, []byte(" "))
		if !halves { // some drivers of MySQL return numbers as text
			n, err := strconv.ParseInt(string(column), 10, 64)
			*c = checksum(n)
			return err
		}
		*c = checksum(crc32.Checksum(key, castagnoli))<<32 | checksum(crc32.Checksum(rest, castagnoli)) | 1
	default:
		return fmt.Errorf("the driver returned a checksum of type %T: want int64 or []byte", column)
	}
	return nil
}
