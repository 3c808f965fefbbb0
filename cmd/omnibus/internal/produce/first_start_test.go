package produce_test

import (
	"os"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

func TestResume_CountsTheFirstRunAsTheFirstStart(t *testing.T) {
	t.Parallel()
	const catchUp = "{d}/a.txt --follow --exit-at-end"
	rotate := func(l *logs) {
		for i, name := range []string{"a.txt.2", "a.txt.1", "a.txt"} {
			l.add(name, 3)
			l.must(os.Chtimes(l.path(name), time.Time{}, time.Now().Add(time.Duration(i+1)*time.Second)))
		}
		l.send(catchUp, 0, "a.txt was rotated before it was first read")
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

func TestResume_WarnsOfLinesThatNoRunReads(t *testing.T) {
	t.Parallel()
	const catchUp = "{d}/a.txt --follow --exit-at-end"
	age := func(l *logs) { l.must(os.Chtimes(l.path("a.txt"), time.Time{}, time.Now().AddDate(0, 0, -2))) }
	runLogs(t, map[string]func(l *logs){
		"a file grows and is no longer listed": func(l *logs) {
			l.add("monday.log", 3)
			l.send("monday.log --resume={d}/state", 0)
			l.write("monday.log", "unlisted\n")
			l.add("tuesday.log", 3)
			l.send("tuesday.log --resume={d}/state", 0, "monday.log has text that no run has read")
		},
		"a log is replaced by its copy": func(l *logs) {
			for name, flags := range map[string]string{"a.log": "", "b.log": " --follow --exit-at-end"} {
				args := name + " --resume={d}/" + name + ".omnibus" + flags
				l.add(name, 700)
				l.send(args, 0)
				l.write("copy", l.read(name))
				l.rename("copy", name)
				l.send(args, 0, name+" was replaced by a file with the same text")
				l.send(args, 0)
			}
		},
		"a file is edited after the text of an earlier run": func(l *logs) {
			for range 4 {
				l.add("a.log", 700)
				l.add("b.log", 1)
				l.send("*.log", 0)
			}
			text := l.read("a.log")
			l.must(os.WriteFile(l.path("a.log"), []byte(text[:len(text)-2]+"x\n"), 0o600))
			l.send("*.log", 1, "a.log has changed")
		},
		"a file is removed before its turn": func(l *logs) {
			l.write("1.log", "k=v\nbad\n", "v")
			l.write("2.log", "k=w\n", "w")
			l.write("3.log", "k=x\n", "x")
			l.write("4.log", "k=lost\n")
			l.send("*.log -K =", 4)
			l.remove("4.log")
			l.send("*.log -K = --on-bad-input skip", 4, "4.log had lines that the last run did not reach")
		},
		"a listed log is removed": func(l *logs) {
			l.add("a.log", 3)
			l.add("b.log", 3)
			l.send("*.log", 0)
			l.remove("b.log")
			l.send("*.log", 0, "b.log was removed after it was last read")
			l.send("*.log", 0)
		},
		"an empty log is truncated": func(l *logs) {
			l.write("a.txt", "")
			age(l)
			l.send(catchUp, 0)
			l.write("a.txt", "lost\n")
			l.must(os.Truncate(l.path("a.txt"), 0))
			l.send(catchUp, 0, "is still empty, but was truncated")
			l.send(catchUp, 0)
		},
		"a log is rotated between a kill and its first follower": func(l *logs) {
			l.add("a.txt", 3)
			l.send("{d}/a.txt", 0)
			l.killed("a.txt.omnibus")
			l.add("a.txt", 1)
			l.rename("a.txt", "a.txt.1")
			l.add("a.txt", 1)
			l.send("{d}/a.txt --follow --exit-at-end", 1, "first finish that run without --follow")
			l.send("{d}/a.txt.1 {d}/a.txt", 0)
			l.add("a.txt", 1)
			l.send("{d}/a.txt --follow --exit-at-end", 0)
		},
		"a line has no end": func(l *logs) {
			l.write("a.txt", "one\rtwo\r")
			age(l)
			l.send(catchUp, 0, "is not terminated")
		},
		"the log gets another name": func(l *logs) {
			l.add("a.txt", 3)
			l.send(catchUp, 0)
			l.rename("a.txt", "b.txt")
			l.send(catchUp, 0, "a.txt does not exist")
		},
		"the logger does not reopen the log": func(l *logs) {
			l.add("a.txt", 3)
			l.send(catchUp, 0)
			l.rename("a.txt", "a.txt.1")
			l.write("a.txt", "")
			if !sysfile.CreationTime(l.path("a.txt")).After(sysfile.CreationTime(l.path("a.txt.1"))) {
				l.t.Skip("needs creation times")
			}
			l.add("a.txt.1", 3)
			l.must(os.Chtimes(l.path("a.txt.1"), time.Time{}, time.Now().Add(time.Minute)))
			l.send(catchUp, 0, "still writes to the rotated file")
		},
		"no next log comes": func(l *logs) {
			l.add("a.txt", 3)
			age(l)
			l.send(catchUp, 0)
			l.rename("a.txt", "a.txt.1")
			l.send(catchUp, 0, "a.txt does not exist")
		},
	})
}
