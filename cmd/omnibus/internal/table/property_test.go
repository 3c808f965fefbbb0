package table

import (
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// Tables with typical content must be read as they were written, with every separator. Without column names, a few may be
// refused because two separators fit. None may be read wrongly.
func TestTablesAreReadWithTheSeparatorTheyWereWrittenWith(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	cells := []func() string{
		func() string { return fmt.Sprintf("A-%d", random.IntN(2000)) },
		func() string { return fmt.Sprint(random.IntN(100)) },
		func() string { return fmt.Sprintf("%d,%02d", random.IntN(100), random.IntN(100)) },
		func() string { return fmt.Sprintf("%d.%02d", random.IntN(100), random.IntN(100)) },
		func() string { return []string{"Doe, John", "Roe, Ann", "Pitt, Al"}[random.IntN(3)] },
		func() string {
			return []string{"tea", "coffee; black", "19\" monitor", "", "Köln", "a | b"}[random.IntN(6)]
		},
		func() string { return fmt.Sprintf("2026-11-%02d 10:00", 1+random.IntN(28)) },
	}
	refused := 0
	for i := range 600 {
		named := i%2 == 0
		separator := usualSeparators[random.IntN(len(usualSeparators))]
		var text strings.Builder
		var want []string
		w := csv.NewWriter(&text)
		w.Comma, w.UseCRLF = rune(separator), random.IntN(2) == 0
		columns := make([]func() string, 2+random.IntN(4))
		for c := range columns {
			columns[c] = cells[random.IntN(len(cells))]
		}
		columns[0] = cells[random.IntN(2)] // a key
		if named {
			w.Write([]string{"id", "name", "price", "city", "at"}[:len(columns)])
		}
		for range 1 + random.IntN(6) {
			var row []string
			for _, cell := range columns {
				row = append(row, cell())
			}
			w.Write(row)
			want = append(want, fmt.Sprintf("%q", row))
		}
		w.Flush()
		var got []string
		undecided := false
		readRows(t, text.String(), ReaderConfig{Header: named}, func(row *Row, err error) {
			if err != nil {
				undecided = undecided || strings.Contains(err.Error(), "--field-separator")
				got = append(got, err.Error())
				return
			}
			var fields []string
			for _, field := range row.Fields {
				fields = append(fields, string(field.Text))
			}
			if !row.Header {
				got = append(got, fmt.Sprintf("%q", fields))
			}
		})
		if undecided && !named {
			refused++
		} else if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("written with %q, names %v:\n%s\ngot  %s\nwant %s", separator, named, text.String(), got, want)
		}
	}
	if refused > 15 {
		t.Errorf("%d of 300 tables without names were refused", refused)
	}
}
