package sqloutbox

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/klauspost/compress/flate"
)

// positionInventory lists the positions before End that had a row. Rows only lose their positions, so it stays a superset.
type positionInventory struct {
	// Runs has two uvarints for each run of consecutive rows: its distance from the previous one, and its length. It is deflated,
	// so that openRowsMax positions in any pattern take about a bit each.
	Runs []byte `json:"runs"`
	End  uint64 `json:"end"`
}

// positionRange is the range [from, to).
type positionRange struct{ from, to uint64 }

// inventoryOf returns the inventory of pages.
func inventoryOf(pages []page, end uint64) *positionInventory {
	var numbers []byte
	var run positionRange
	previous := uint64(0)
	endRun := func() {
		numbers, previous = binary.AppendUvarint(binary.AppendUvarint(numbers, run.from-previous), run.to-run.from), run.to
	}
	for i := range pages {
		for n, to := range pages[i].partitionIDs {
			if to == absentPartition {
				continue
			}
			position := pages[i].first + uint64(n)
			if position != run.to {
				endRun()
				run.from = position
			}
			run.to = position + 1
		}
	}
	endRun()
	var runs bytes.Buffer
	_ = flate.StatelessDeflate(&runs, numbers, true, nil) // a Buffer returns no error
	return &positionInventory{runs.Bytes(), end}
}

// unlisted returns the ranges of positions before End that had no row.
func (v *positionInventory) unlisted() (ranges []positionRange, err error) {
	numbers, from := bufio.NewReader(flate.NewReader(bytes.NewReader(v.Runs))), uint64(0)
	for {
		distance, err := binary.ReadUvarint(numbers)
		if err == io.EOF {
			return append(ranges, positionRange{from, v.End}), nil
		}
		length := uint64(0)
		if err == nil {
			length, err = binary.ReadUvarint(numbers)
		}
		if err != nil {
			return nil, fmt.Errorf("the checkpoint of the outbox: %w", err)
		}
		ranges, from = append(ranges, positionRange{from, from + distance}), from+distance+length
	}
}
