package produce_test

import "testing"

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
