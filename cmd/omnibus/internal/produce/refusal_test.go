package produce_test

import "testing"

func TestResume_RefusedFiles(t *testing.T) {
	t.Parallel()
	const dump = "[\n1\n]\n"
	runLogs(t, map[string]func(l *logs){
		"the advice is a flag": func(l *logs) {
			l.write("a.log", dump, "[", "1", "]")
			l.send("a.log", 4, "stopped here: add that flag")
			l.send("a.log --format lines", 0)
		},
		"a later file of a list can be left out": func(l *logs) {
			l.add("a.log", 1)
			l.write("b.log", dump)
			l.add("c.log", 1)
			l.send("a.log b.log c.log", 4, "send this file with another command")
			l.send("a.log c.log", 0)
		},
		"a log goes on after a rotation": func(l *logs) {
			l.add("app.log", 2)
			l.send("app.log --follow --exit-at-end", 0)

			l.rename("app.log", "app.log.1")
			l.write("app.log", dump, "[", "1", "]")
			l.send("app.log --follow --exit-at-end", 0)
		},
	})
}
