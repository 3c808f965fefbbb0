package produce_test

import (
	"os"
	"testing"
)

func TestFolder_SaysThatItLeavesOutSubfolders(t *testing.T) {
	t.Parallel()
	export := func(l *logs) {
		l.must(os.MkdirAll(l.path("dt=1/hour=2"), 0o700))
		l.must(os.MkdirAll(l.path("empty"), 0o700))
		l.write("dt=1/hour=2/part", "row\n")
		l.write("manifest", "{}\n", "{}")
	}
	runLogs(t, map[string]func(l *logs){
		"in the first run": func(l *logs) {
			export(l)
			l.send("{d}", 0, "such as dt=1, are left out", "**")
			l.send("{d}", 0)
		},
		"unless they are excluded": func(l *logs) {
			export(l)
			l.send("{d} --exclude dt=1", 0)
		},
	})
}
