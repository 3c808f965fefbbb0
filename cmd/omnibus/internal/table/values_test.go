package table

import "testing"

// TestPlainNumbersAreCopiedAsTheyWouldBeConverted tries all short cells of a few characters.
func TestPlainNumbersAreCopiedAsTheyWouldBeConverted(t *testing.T) {
	cells := []string{""}
	for i := 0; len(cells[i]) < 6; i++ {
		for _, c := range "-01.," {
			cells = append(cells, cells[i]+string(c))
		}
	}
	for _, n := range []numberFormat{{}, {commas: true}, {decimalSign: "."}, {decimalSign: ","}, {decimalSign: ",", commas: true}} {
		copied := 0
		for _, cell := range cells {
			if !n.isValidJSONNumber([]byte(cell)) {
				continue
			}
			copied++
			if want, err := n.appendConverted(nil, []byte(cell)); err != nil || string(want) != cell {
				t.Errorf("%+v: %q is copied, and converted to %q, %v", n, cell, want, err)
			}
		}
		if copied == 0 {
			t.Errorf("%+v: no cell is copied", n)
		}
	}
}
