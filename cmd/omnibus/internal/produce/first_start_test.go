package produce_test

import (
	"os"
	"testing"
	"time"
)

func TestResume_CountsTheFirstRunAsTheFirstStart(t *testing.T) {
	t.Parallel()
	const catchUp = "{d}/a.txt --follow --exit-at-end"
	rotate := func(l *logs) {
		for i, name := range []string{"a.txt.2", "a.txt.1", "a.txt"} {
			l.add(name, 3)
			l.must(os.Chtimes(l.path(name), time.Time{}, time.Now().Add(time.Duration(i+1)*time.Second)))
		}
		l.send(catchUp, 0)
	}
	runLogs(t, map[string]func(l *logs){
		"the log was missing": func(l *logs) {
			l.send(catchUp, 1, "a.txt")
			rotate(l)
		},
		"the log was empty and not followed": func(l *logs) {
			l.write("a.txt", "")
			l.send("{d}/a.txt", 0)
			rotate(l)
		},
	})
}
