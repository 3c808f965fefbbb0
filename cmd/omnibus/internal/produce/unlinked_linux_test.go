package produce_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// openInChild opens a file, and returns it with the path under which another process has it open.
func (l *logs) openInChild(name string, flag int) (file *os.File, descriptor string) {
	file, err := os.OpenFile(l.path(name), flag, 0)
	l.must(err)
	child := exec.CommandContext(l.t.Context(), "sleep", "3600")
	child.Stdout = file
	l.must(child.Start())
	l.t.Cleanup(func() { child.Wait(); file.Close() })
	return file, fmt.Sprintf("/proc/%d/fd/1", child.Process.Pid)
}

// It is not parallel, because the processes that other tests start have all open files for a moment.
func TestResume_WarnsOfLinesInADeletedFileThatIsStillOpen(t *testing.T) {
	for name, args := range map[string]string{
		"one log":   "app.log --follow --exit-at-end",
		"a list":    "app*",
		"a pattern": "{d}/*.lo?",
	} {
		t.Run(name, func(t *testing.T) {
			runLogs(t, map[string]func(*logs){"rotated": func(l *logs) {
				args += " --resume={d}/state"
				l.add("app.log", 600)
				logger, descriptor := l.openInChild("app.log", os.O_WRONLY|os.O_APPEND)
				l.send(args, 0)
				l.rename("app.log", "app.log.1")
				l.write("app.log.1.gz", gzipped(l.t, l.read("app.log.1")))
				l.add("app.log", 1)
				l.remove("app.log.1")
				l.send(args, 0)
				for range 2 {
					_, err := logger.WriteString("late\n")
					l.must(err)
					if r := l.send(args, 0, "deleted file app.log.1", descriptor); strings.Count(r.stderr, "\n") != 1 {
						l.t.Errorf("want one warning: %s", r.stderr)
					}
					l.send(args, 0)
				}
			}})
		})
	}
}

func TestResume_WarnsOfLinesInAMatchingFileThatWasMovedAway(t *testing.T) {
	for _, name := range []string{"events.txt", "app.log.1"} {
		t.Run(name, func(t *testing.T) {
			runLogs(t, map[string]func(*logs){"moved": func(l *logs) {
				const args = "{d}/in/ --resume={d}/state"
				first := "in/" + strings.TrimSuffix(name, ".1")
				l.must(os.Mkdir(l.path("in"), 0o700))
				l.add(first, 5)
				logger, _ := l.openInChild(first, os.O_WRONLY|os.O_APPEND)
				l.send(args, 0)
				if first != "in/"+name {
					l.rename(first, "in/"+name)
					l.add(first, 1)
					l.send(args, 0)
				}
				l.rename("in/"+name, "away")
				for range 2 {
					_, err := logger.WriteString("late\n")
					l.must(err)
					l.send(args, 0, "writes to a rotated file that was moved to")
				}
			}})
		})
	}
}

func TestResume_WarnsOfLinesInAFileThatWasMovedAwayWhileItWasEmpty(t *testing.T) {
	for _, name := range []string{"app.log", "app.log.1"} {
		t.Run(name, func(t *testing.T) {
			runLogs(t, map[string]func(*logs){"moved": func(l *logs) {
				const args = "{d}/*.lo? --resume={d}/state"
				l.write("app.log", "")
				if l.write(name, ""); sysfile.CreationTime(l.path(name)).IsZero() {
					l.t.Skip("the file system has no creation times")
				}
				logger, _ := l.openInChild(name, os.O_WRONLY|os.O_APPEND)
				l.send(args, 0)
				l.must(os.Rename(l.path(name), l.t.TempDir()+"/kept"))
				_, err := logger.WriteString("late\n")
				l.must(err)
				l.send(args, 0, "writes to a rotated file that was moved to")
			}})
		})
	}
}

func TestResume_IgnoresUnrelatedDeletedFiles(t *testing.T) {
	runLogs(t, map[string]func(*logs){"unrelated": func(l *logs) {
		l.add("app.log", 5)
		l.send("app.log", 0)
		l.must(os.MkdirAll(l.path("other/service"), 0o700))
		for name, flag := range map[string]int{"app.log.1": os.O_RDONLY, "web.log": os.O_WRONLY, "other/service/app.log": os.O_WRONLY} {
			l.write(name, "unsent\n")
			l.openInChild(name, flag)
			l.remove(name)
		}
		l.send("app.log", 0)
	}})
}

func TestResume_WarnsOfLinesInAFileThatWasMovedAway(t *testing.T) {
	if info, _ := os.ReadFile("/proc/self/fdinfo/1"); !strings.Contains(string(info), "ino:") {
		t.Skip("/proc shows no inode numbers")
	}
	story := func(args string) func(*logs) {
		return func(l *logs) {
			l.add("app.log", 5)
			logger, _ := l.openInChild("app.log", os.O_WRONLY|os.O_APPEND)
			l.send(args, 0)
			l.rename("app.log", "app.log.1")
			l.add("app.log", 1)
			l.send(args, 0)
			moved := l.t.TempDir() + "/kept"
			l.must(os.Rename(l.path("app.log.1"), moved))
			l.send(args, 0)
			_, err := logger.WriteString("late\n")
			l.must(err)
			l.send(args, 0, "moved to "+moved)
		}
	}
	withoutRotation := func(args string) func(*logs) {
		return func(l *logs) {
			l.add("app.log", 5)
			logger, _ := l.openInChild("app.log", os.O_WRONLY|os.O_APPEND)
			l.send(args, 0)
			moved := l.t.TempDir() + "/kept"
			l.must(os.Rename(l.path("app.log"), moved))
			l.add("app.log", 1)
			l.send(args, 0, "missing")
			_, err := logger.WriteString("late\n")
			l.must(err)
			l.send(args, 0, "moved to "+moved)
		}
	}
	runLogs(t, map[string]func(*logs){
		"one log": story("app.log --follow --exit-at-end"), "a pattern": story("{d}/*.lo?"),
		"one log without rotation": withoutRotation("app.log --follow --exit-at-end --on-doubt again"), "a pattern without rotation": withoutRotation("{d}/*.lo?"),
	})
}

func TestResume_NamesTheWriterOfADeletedLogWhenItStops(t *testing.T) {
	runLogs(t, map[string]func(*logs){"deleted": func(l *logs) {
		const args = "app.log --follow --exit-at-end"
		l.add("app.log", 5)
		logger, descriptor := l.openInChild("app.log", os.O_WRONLY|os.O_APPEND)
		l.send(args, 0)
		l.remove("app.log")
		_, err := logger.WriteString("late\n")
		l.must(err)
		l.write("app.log", "")
		l.send(args, 1, descriptor)
	}})
}
