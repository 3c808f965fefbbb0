package produce_test

import (
	"errors"
	"os"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

func TestResume_FindsTheBookmarkOfAFileUnderAnotherName(t *testing.T) {
	t.Parallel()
	if sysfile.CreationTime(t.TempDir()).IsZero() {
		t.Skip("the file system has no creation times")
	}
	const cron = " --follow --exit-at-end"
	runLogs(t, map[string]func(*logs){
		"renamed": func(l *logs) {
			l.add("a.log", 3)
			l.send("a.log"+cron, 0)
			l.rename("a.log", "b.log")
			l.add("b.log", 3)
			l.send("b.log"+cron, cli.ExitUsage, "--resume=a.log.omnibus")
			l.send("b.log --resume={d}/a.log.omnibus"+cron, 0)
		},
		"rotated and finished": func(l *logs) {
			l.add("a.log", 3)
			l.send("a.log"+cron, 0)
			l.rename("a.log", "a.log.1")
			l.add("a.log", 3)
			l.send("a.log"+cron, 0)
			l.send("a.log.1*", cli.ExitUsage, "a.log.omnibus")
		},
		"linked from another folder": func(l *logs) {
			l.add("a.log", 3)
			l.send("a.log"+cron, 0)
			l.must(os.Mkdir(l.path("links"), 0o700))
			l.must(os.Symlink("../a.log", l.path("links/b.log")))
			l.send("links/b.log"+cron, cli.ExitUsage, "--resume=a.log.omnibus")
		},
		"linked to the file of a journal": func(l *logs) {
			l.must(errors.Join(os.Mkdir(l.path("logs"), 0o700), os.Mkdir(l.path("links"), 0o700), os.Symlink("../logs/a.log", l.path("links/b.log"))))
			l.add("logs/a.log", 3)
			l.send("{d}/logs", 0)
			l.send("{d}/links", cli.ExitUsage, "was sent with the journal")
		},
		"listed with a file that is now followed": func(l *logs) {
			l.add("a.log", 3)
			l.add("b.log", 3)
			l.send("*.log", 0)
			l.send("a.log"+cron, 0)
			l.send("b.log"+cron, cli.ExitUsage, "--resume=a.log.omnibus")
		},
		"another log with the same text": func(l *logs) {
			for _, name := range []string{"a.log", "b.log"} {
				l.write(name, "started\n", "started")
				l.send(name+cron, 0)
			}
		},
	})
}
