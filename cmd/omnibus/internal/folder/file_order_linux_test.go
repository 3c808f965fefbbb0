package folder_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func TestOrder_WarnsOfEqualTimesUnlessNumbersDecide(t *testing.T) {
	t.Parallel()
	for names, warns := range map[string]bool{
		"created.txt cancelled.txt":     true,
		"02-01-2026.txt 01-02-2026.txt": true,
		"o-83412907.txt o-12093311.txt": true,
		"o-999.txt o-000.txt":           true,
		"1798946400.txt 1798950000.txt": false,
		"app.log.1 app.log.2":           true,
		"app.log.1 app.log.2 app.log":   true,
		"part-9.txt part-10.txt":        false,
		"2026-01-31.txt 2026-02-01.txt": false,
	} {
		t.Run(names, func(t *testing.T) {
			s, modified := newSite(t), time.Now().Add(-time.Hour)
			for name := range strings.FieldsSeq(names) {
				s.add(name, "k,"+name+"\n")
				s.must(os.Chtimes(s.path(name), modified, modified))
			}
			if result := s.run("", "--key-separator", ","); strings.Contains(result.Err, "has the same modification time") != warns {
				t.Errorf("%+v, want a warning: %t", result, warns)
			}
			s.has(strings.Fields(names)...)
		})
	}
}

func TestLogs_WarnIfRotatedFilesGetTheirOwnKeys(t *testing.T) {
	for _, log := range []string{"app.log", "events.txt"} {
		t.Run(log, func(t *testing.T) {
			s := newSite(t)
			s.add(log+".2", "1\n")
			s.add(log+".1", "2\n")
			s.warns("with their own paths as keys", "", "--path-key")
			s.has("1 2")
		})
	}
}

func TestLogs_WarnOfLateLinesInAFileThatTheFollowerNoLongerChecks(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.add("app.log", "0\n")
	s.send("")
	for day := 1; day <= 6; day++ {
		s.rename("app.log", fmt.Sprint("app.log-2026010", day))
		s.add("app.log", fmt.Sprintln(day))
	}
	s.send("")
	s.add("app.log-20260101", "late\n")
	s.warns("they are sent late", "")
	s.has("0 1 2 3 4 5 6 late")
}

func TestOrder_WarnsIfTheTimesContradictASequenceOfNames(t *testing.T) {
	for _, c := range []struct {
		first, second string
		warns         bool
	}{
		{"o-10.txt", "o-9.txt", true},
		{"o-20260131-1705.txt", "o-20260131-1200.txt", true},
		{"o-900777.txt", "o-100234.txt", false},
	} {
		t.Run(c.first, func(t *testing.T) {
			s := newSite(t)
			s.add(c.first, "1\n")
			s.add(c.second, "2\n")
			if result := s.run("", "--key", "."); strings.Contains(result.Err, "may be out of order") != c.warns {
				t.Errorf("%+v", result)
			}
			s.has("1 2")
		})
	}
}

func TestOrder_WarnsOfEqualTimesIfANumberPrecedesTheTimeInTheNames(t *testing.T) {
	s := newSite(t)
	for _, name := range []string{"o-17-20260131-1205.txt", "o-900-20260131-1200.txt"} {
		s.addNow(name, name+"\n")
		s.must(os.Chtimes(s.path(name), time.Time{}, s.clock))
	}
	s.warns("o-900-20260131-1200.txt is sent after", "", "--fixed-key", "k")
}

func TestOrder_WarnsIfOnlyTimesReverseTheNumbersOfRotatedFiles(t *testing.T) {
	s := newSite(t)
	s.add("app.log.1", "2\n")
	s.add("app.log.2", "1\n") // it was edited after the last rotation
	s.add("app.log", "3\n")
	s.warns(s.path("app.log.1")+" is sent first because of its modification time", "", "--path-key")
}

func TestOrder_WarnsIfARotatedFileOvertakesAnOlderOne(t *testing.T) {
	for log, rotated := range map[string]string{
		"orders.txt": "orders.txt.1", "sales.txt": "sales-20260131.txt", "stock.txt": "stock.txt.1.gz", "app-2026-01-31.log": "app-2026-01-31.log.1",
	} {
		t.Run(log[:3], func(t *testing.T) { // the folder's name must not have the date
			s := newSite(t)
			s.addNow(log, "0\n")
			s.run("", "--fixed-key", "k")
			s.addLater("import.txt", "1\n")
			s.addLater(log, "2\n")
			if strings.HasSuffix(rotated, ".gz") {
				s.compress(log, rotated)
			} else {
				s.rename(log, rotated)
			}
			s.addLater(log, "")
			result := s.run("", "--fixed-key", "k")
			if got := strings.Join(s.values(), " "); got != "0 1 2" && (got != "0 2 1" || !strings.Contains(result.Err, "may be out of order")) {
				t.Errorf("the topic has %s: %+v", got, result)
			}
		})
	}
}

func TestOrder_WarnsIfAZipFileHasLostItsTimeAndEnding(t *testing.T) {
	s := newSite(t)
	s.add("part-1.txt", "k:1\n")
	s.add("part-3.txt", "k:3\n")
	s.add("part-2.zip", s.zipped("k:2\n"))
	s.warns("part-2.zip is sent after", "", "-K", ":")
}

func TestOrder_WarnsIfOnlyTheTimeOfItsCompressionPlacesAnArchive(t *testing.T) {
	s := newSite(t)
	s.needsCreationTimes()
	s.add("app.log.2", "2\n")
	s.addNow("app.log.1.gz", gzipped("1\n"))
	s.addNow("app.log", "3\n")
	if result := s.run("", "--path-key"); !strings.Contains(result.Err, "may have the time of its compression") {
		t.Errorf("%+v", result)
	}
}

func TestOrder_ANumberedLogThatIsCompressedLateGetsAWarning(t *testing.T) {
	for _, second := range []string{"app-20270105.2.log", "app-20270105.2.log.gz"} {
		t.Run(second, func(t *testing.T) {
			s := newSite(t)
			s.needsCreationTimes()
			text := "k,2\n"
			if strings.HasSuffix(second, ".gz") {
				text = gzipped(text)
			}
			s.addNow(second, text)
			s.addLater("app-20270105.1.log.gz", gzipped("k,1\n"))
			s.addLater("app-20270105.3.log", "k,3\n")
			if said := s.run("", "--key-separator", ",").Err; !strings.Contains(said, ".1.log.gz is sent after") {
				t.Errorf("the topic has %q, and the command said %q", s.values(), said)
			}
		})
	}
}
