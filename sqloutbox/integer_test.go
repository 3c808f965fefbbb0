package sqloutbox

import "testing"

func TestInteger_ScansWhatDriversReturn(t *testing.T) {
	for _, column := range []any{int64(7), uint64(7), []byte("7"), "7"} {
		var n int32
		if err := (integer[int32]{&n}).Scan(column); err != nil || n != 7 {
			t.Errorf("%#v: got %d, %v", column, n, err)
		}
	}
	for _, column := range []any{nil, int64(1 << 32), "seven"} {
		if err := (integer[int32]{new(int32)}).Scan(column); err == nil {
			t.Errorf("%#v: no error", column)
		}
	}
}
