package produce_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestResume_WarnsIfTheLogOfAnEarlierBookmarkHasUnsentLines(t *testing.T) {
	t.Parallel()
	story := func(flags string) func(*logs) {
		return func(l *logs) {
			l.add("app-Mon.log", 3)
			l.send("app-Mon.log"+flags, 0)
			l.add("app-Mon.log", 3)
			l.add("app-Tue.log", 3)
			l.send("app-Tue.log"+flags, 0, "app-Mon.log may have lines")
			l.send("app-Mon.log"+flags, 0)
			l.add("app-Wed.log", 3)
			l.send("app-Wed.log"+flags, 0)
		}
	}
	runLogs(t, map[string]func(*logs){"plain": story(""), "followed": story(" --follow --exit-at-end")})
}

func TestResume_WarnsIfTheDefaultProgressIsIgnored(t *testing.T) {
	t.Parallel()
	story := func(files string) func(*logs) {
		return func(l *logs) {
			l.write("app.log", "a\n", "a", "a")
			l.send(files, 0)
			l.send(files+" --resume={d}/state", 0, ".omnibus", "is ignored")
			l.send(files+" --resume={d}/state", 0)
		}
	}
	runLogs(t, map[string]func(*logs){"bookmark": story("app.log"), "journal": story("{d}/*.lo?")})
}

func TestResume_TheFirstRunNamesOlderRotatedFiles(t *testing.T) {
	t.Parallel()
	story := func(args string) func(*logs) {
		return func(l *logs) {
			l.write("app.log.1", "old\n")
			l.must(os.Chtimes(l.path("app.log.1"), time.Time{}, time.Now().AddDate(-1, 0, 0)))
			l.add("app.log", 3)
			l.send(args, 0, "found 1, the newest is app.log.1")
			l.send(args, 0)
		}
	}
	runLogs(t, map[string]func(*logs){"one log": story("app.log --follow --exit-at-end"), "a pattern": story("{d}/*.lo?")})
}

func TestResume_NamesWhatEarlierDaysHaveLeftUnsent(t *testing.T) {
	t.Parallel()
	stories := make(map[string]func(*logs))
	for i, files := range []string{"app-@.log", "app-@.log err-@.log", "@/app.log"} {
		for j, mode := range []string{"", " --follow --exit-at-end", " --path-key"} {
			for k, state := range []string{"", " --resume={d}/state", " --resume={d}/state-@"} {
				stories[fmt.Sprint("days ", i, j, k)] = func(l *logs) { sendDays(l, files, mode+state) }
			}
		}
	}
	delete(stories, "days 2 1 1") // it stops, because the followed file is gone
	runLogs(t, stories)
}

// sendDays runs a command that has the date in place of each @.
func sendDays(l *logs, files, flags string) {
	on := func(day int, text string) string { return strings.ReplaceAll(text, "@", fmt.Sprint("2026-01-0", day)) }
	first := filepath.FromSlash(strings.Fields(files)[0])
	for day := 1; day <= 4; day++ {
		l.must(os.MkdirAll(filepath.Dir(l.path(on(day, first))), 0o700))
		if day == 3 {
			l.write(on(2, first), "after the last run\n")
			l.write(on(3, first), "without a run\n")
			continue
		}
		for name := range strings.FieldsSeq(on(day, files)) {
			l.add(name, 3)
		}
		r := l.send(on(day, files+flags), 0, "")
		if day < 3 && strings.Contains(r.stderr, "has text") {
			l.t.Errorf("day %d: %s", day, r.stderr)
		}
		for line, name := range map[string]string{"after the last run": on(2, first), "without a run": on(3, first)} {
			if day == 4 && slices.Contains(valuesOf(l.cluster, l.topic), line) {
				l.want = append(l.want, line)
			} else if day == 4 && !strings.Contains(r.stderr, name+" has") && !strings.Contains(r.stderr, name+"\n") {
				l.t.Errorf("%s is neither sent nor named: %s", name, r.stderr)
			}
		}
	}
}

func TestResume_WarnsOfAListedLogThatWasMovedAwayBeforeItsFirstRecord(t *testing.T) {
	t.Parallel()
	runLogs(t, map[string]func(*logs){
		"empty": func(l *logs) {
			l.write("app.log", "")
			l.send("app.log", 0)
			l.send("app.log", 0)
			l.must(os.Chtimes(l.path("app.log"), time.Time{}, time.Now().Add(time.Minute)))
			l.send("app.log", 0, "is still empty, but was truncated")
			l.must(os.Rename(l.path("app.log"), l.t.TempDir()+"/old"))
			l.add("app.log", 1)
			l.send("app.log", 0, "was empty when")
		},
		"header": func(l *logs) {
			const args = "{d}/o.csv --format csv --csv-header --value-column 1"
			l.write("o.csv", "name\n")
			l.send(args, 0, "")
			l.must(os.Rename(l.path("o.csv"), l.t.TempDir()+"/old"))
			l.write("o.csv", "name\nal\n", "al")
			l.send(args, 0, "o.csv was replaced")
		},
	})
}

func TestResume_WarnsIfAQuietLogsFilesHaveAllExpired(t *testing.T) {
	t.Parallel()
	story := func(args string) func(*logs) {
		return func(l *logs) {
			copyTruncate := func(hours int) { // with rotate 2
				for i, name := range []string{"app.log.2", "app.log.1", "app.log"} {
					l.must(os.WriteFile(l.path(name), nil, 0o600))
					l.must(os.Chtimes(l.path(name), time.Time{}, time.Now().Add(time.Duration(hours+min(i, 1)-10)*time.Hour)))
				}
			}
			copyTruncate(0)
			l.send(args, 0)
			l.write("app.log", "lost\n")
			copyTruncate(3)
			l.send(args, 0, "all rotated files of that time are gone")
			l.send(args, 0)
		}
	}
	runLogs(t, map[string]func(*logs){"one log": story("app.log --follow --exit-at-end"), "a pattern": story("{d}/*.lo?")})
}

func TestResume_NamesTheProgressInAReplacedFolder(t *testing.T) {
	t.Parallel()
	story := func(args string) func(*logs) {
		return func(l *logs) {
			l.must(os.MkdirAll(l.path("app/logs"), 0o700))
			l.add("app/logs/a.log", 1)
			l.send(args, 0)
			l.rename("app", "previous")
			l.must(os.MkdirAll(l.path("app/logs"), 0o700))
			l.add("app/logs/a.log", 1)
			l.send(args, 0, "previous", "has progress for the same names")
			l.send(args, 0)
		}
	}
	runLogs(t, map[string]func(*logs){"bookmark": story("app/logs/a.log"), "journal": story("{d}/app/logs")})
}

func TestResume_ComparesColumnNamesWithThoseOfAnEarlierRun(t *testing.T) {
	t.Parallel()
	story := func(files string) func(*logs) {
		return func(l *logs) {
			args := files + " --format csv --csv-header --value-column 1"
			l.write("xaa", "name,city\nann,rome\n", "ann")
			l.send(args, 0)
			l.write("xab", "bob,paris\ncy,oslo\n", "cy")
			l.send(args, 0, "xab:1 counts as column names")
			l.write("xac", "dee,paris\ned,bern\n", "ed")
			l.send(args, 0, "xac:1 counts as column names")
		}
	}
	runLogs(t, map[string]func(*logs){"list": story("x*"), "pattern": story("{d}/xa?")})
}

func TestResume_ReportsWhatATruncationMayHaveCost(t *testing.T) {
	t.Parallel()
	runLogs(t, map[string]func(*logs){
		"the same text again": func(l *logs) {
			l.write("app.log", "tea\n", "tea")
			l.send("app.log", 0)
			l.must(os.Truncate(l.path("app.log"), 0))
			l.send("app.log", 0, "no longer has")
			l.write("app.log", "tea\nmilk\n", "milk")
			l.send("app.log", 0, "continues that file")
			l.send("app.log", 0)
		},
		"empty again": func(l *logs) {
			const args = "app.log --follow --exit-at-end"
			l.add("app.log", 1)
			l.send(args, 0)
			l.rename("app.log", "app.log.1")
			created := time.Now().Add(100 * time.Millisecond) // after the rename by any clock
			l.write("app.log", "")
			for minutes, parts := range [][]string{nil, {"is still empty, but was truncated"}} {
				l.must(os.Chtimes(l.path("app.log"), time.Time{}, created.Add(time.Duration(minutes)*time.Minute)))
				l.send(args, 0, parts...)
			}
		},
	})
}
