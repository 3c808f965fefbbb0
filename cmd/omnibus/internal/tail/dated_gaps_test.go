package tail

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestMissingDateWarnings(t *testing.T) {
	for name, c := range map[string]struct{ format, known, added, before string }{
		"consecutive days":       {"app-2026-%s.log", "01-30", "01-31 02-01", ""},
		"one day":                {"app-2026-%s.log", "01-30", "02-01", "02-01"},
		"among the added":        {"app-2026-%s.log", "01-29", "02-01 01-30", "02-01"},
		"among the known":        {"app-2026-%s.log", "01-20 01-21 01-30", "01-31", ""},
		"a late file":            {"app-2026-%s.log", "01-29 01-30", "01-20", ""},
		"the first run":          {"app-2026-%s.log", "", "01-20 01-21 01-30", ""},
		"weeks":                  {"app-2026%s.csv", "0101 0108", "0115", ""},
		"one week":               {"app-2026%s.csv", "0101 0108", "0122", "0122"},
		"hours":                  {"app-2026-01-31-%s.log", "09 10", "12", "12"},
		"archives":               {"app-2026-01-%s", "01.log.gz 02.log", "02.log.gz 04.log.gz", "04.log.gz"},
		"folders":                {"2026/01/%s/app.log", "01 02", "04", "04"},
		"another program":        {"app-2026-01-%s.log", "01-node1", "02-node1 02-node3 05-node2", ""},
		"a counter":              {"app-2026-01-31-%s.log", "31 32", "34", "34"},
		"regular times":          {"app-20260131-%s.log", "1005 1010 1015", "1025", "1025"},
		"times of uploads":       {"o-20260131-%s.csv", "1005 1007 1015", "1021 1059", ""},
		"a day between uploads":  {"o-202601%s.csv", "29-1005 29-1007 29-1015", "31-1021", "31-1021"},
		"process ids":            {"app-2026-01-%s.log", "30.4711 30.5000", "30.6001 31.1234", ""},
		"numbers without a date": {"part-%s.txt", "1 2", "5", ""},
	} {
		paths := func(parts string) (list []string) {
			for part := range strings.FieldsSeq(parts) {
				list = append(list, fmt.Sprintf(c.format, part))
			}
			return list
		}
		got := MissingDateWarnings(paths(c.known), paths(c.added))
		if want := paths(c.before); len(got) != len(want) || len(got) > 0 && !strings.Contains(got[0], " and "+want[0]) {
			t.Errorf("%s: got %q, want a gap before %q", name, got, want)
		}
	}
}

func TestMissingDateWarnings_FindsAGapAnywhereInALongSeries(t *testing.T) {
	for missing := 1; missing < 3*comparedNames; missing++ {
		var paths []string
		for day := range 3*comparedNames + 1 {
			if day != missing {
				paths = append(paths, time.Date(2026, 1, 1+day, 0, 0, 0, 0, time.UTC).Format("app-2006-01-02.log"))
			}
		}
		if got := MissingDateWarnings(paths[:1], paths[1:]); len(got) != 1 || !strings.Contains(got[0], paths[missing]) {
			t.Errorf("without day %d: got %q", missing, got)
		}
	}
}
