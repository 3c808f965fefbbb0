package produce_test

import (
	"os"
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

func TestResume_NamesADayThatWasNeverListed(t *testing.T) {
	t.Parallel()
	runLogs(t, map[string]func(*logs){"dated": func(l *logs) {
		const state = " --resume={d}/state"
		for _, day := range []string{"01", "02"} {
			l.add("app-2026-01-"+day+".log", 3)
			l.send("app-2026-01-"+day+".log"+state, 0)
		}
		l.add("app-2026-01-03.log", 3)
		l.add("app-2026-01-04.log", 3)
		l.write("app-2026-01-05.log", "later\n")
		if r := l.send("app-2026-01-04.log"+state, 0, "app-2026-01-03.log has text"); strings.Contains(r.stderr, "01-05") {
			l.t.Errorf("a later day is named: %s", r.stderr)
		}
		l.send("app-2026-01-03.log"+state, 0)
	}})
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
