package produce_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// logs is a folder whose files are sent with a pattern. Its methods take names within the folder.
type logs struct {
	t       *testing.T
	cluster *kafkatest.Cluster
	topic   string
	dir     string
	want    []string // the values that the topic must have in the end
}

func (l *logs) path(name string) string { return filepath.Join(l.dir, name) }

func (l *logs) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// add appends lines that the topic must get.
func (l *logs) add(name string, lines int) {
	var text strings.Builder
	for range lines {
		l.want = append(l.want, fmt.Sprint("line-", len(l.want)))
		fmt.Fprintln(&text, l.want[len(l.want)-1])
	}
	l.write(name, text.String())
}

// write appends text, and expects the given values.
func (l *logs) write(name, text string, values ...string) {
	appended(l.t, l.path(name), text)
	l.want = append(l.want, values...)
}

func (l *logs) read(name string) string {
	text, err := os.ReadFile(l.path(name))
	l.must(err)
	return string(text)
}

func (l *logs) remove(name string)     { l.must(os.Remove(l.path(name))) }
func (l *logs) rename(name, to string) { l.must(os.Rename(l.path(name), l.path(to))) }

// send runs the command. Words that end in .log or * are patterns of files. Standard error must have the parts.
func (l *logs) send(words string, code int, parts ...string) result {
	l.t.Helper()
	line := "produce " + l.topic + " --resume --quiet"
	for word := range strings.FieldsSeq(words) {
		if !strings.HasSuffix(word, ".log") && !strings.HasSuffix(word, "*") {
			line += " " + strings.ReplaceAll(word, "{d}", l.dir)
			continue
		}
		names, err := filepath.Glob(l.path(word))
		l.must(err)
		line += " " + strings.Join(slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, ".omnibus") }), " ")
	}
	r := onCluster(l.t, l.cluster, nil, line)
	if r.code != code || code == 0 && len(parts) == 0 && r.stderr != "" {
		l.t.Errorf("%s: code %d, want %d: %s", words, r.code, code, r.stderr)
	}
	for _, part := range parts {
		if !strings.Contains(strings.ReplaceAll(r.stderr, l.dir+string(filepath.Separator), ""), part) {
			l.t.Errorf("%s: want %q: %s", words, part, r.stderr)
		}
	}
	return r
}

// killed changes a bookmark to what a run leaves that is killed after its last save.
func (l *logs) killed(name string) {
	l.must(os.WriteFile(l.path(name), []byte(asIfKilled(l.read(name))), 0o600))
}

// runLogs runs each story with its own folder and topic, and compares the topic in the end.
func runLogs(t *testing.T, stories map[string]func(l *logs)) {
	t.Helper()
	c := kafkatest.Start(t, kafkatest.Nodes(1))
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := &logs{t: t, cluster: c, topic: strings.ReplaceAll(name, " ", "-"), dir: t.TempDir()}
			c.CreateTopic(l.topic, 3, nil)
			story(l)
			slices.Sort(l.want)
			if got := valuesOf(c, l.topic); !slices.Equal(got, l.want) {
				t.Errorf("the topic has %d values, want %d:\n%.400s\n%.400s", len(got), len(l.want), fmt.Sprint(got), fmt.Sprint(l.want))
			}
		})
	}
}

func TestResume_SendsAChangedListOnce(t *testing.T) {
	t.Parallel()
	runLogs(t, map[string]func(l *logs){
		"the oldest file goes and a new one comes": func(l *logs) {
			for day := range 6 {
				l.add(fmt.Sprint(day, ".log"), 700)
				if day > 2 {
					l.remove(fmt.Sprint(day-3, ".log"))
				}
				l.send("*.log", 0)
			}
		},
		"a short new file with the text and the time of a moved one": func(l *logs) {
			archived := time.Now().Add(-time.Hour)
			l.write("a.log", "id\n", "id")
			l.must(os.Chtimes(l.path("a.log"), time.Time{}, archived))
			if l.send("*.log --resume={d}/mark", 0); sysfile.CreationTime(l.path("a.log")).IsZero() {
				return
			}
			l.rename("a.log", "done")
			l.write("b.log", "id\n7\n", "id", "7")
			l.must(os.Chtimes(l.path("b.log"), time.Time{}, archived))
			l.send("*.log --resume={d}/mark", 0)
		},
		"a file is decompressed": func(l *logs) {
			l.write("a.log.gz", gzipped(l.t, "tea\n"), "tea")
			l.send("a* --resume={d}/mark", 0)
			l.remove("a.log.gz")
			l.write("a.log", "tea\ngin\n", "gin")
			l.send("a* --resume={d}/mark", 0)
		},
		"files are added anywhere and reordered": func(l *logs) {
			l.add("b.log", 5)
			l.add("d.log", 5)
			l.send("*.log", 0)
			l.add("a.log", 5)
			l.add("c.log", 5)
			l.send("*.log", 0)
			l.send("d.log b.log b.log a.log", 0)
			l.add("c.log", 1)
			l.send("c.log", 0)
		},
		"every file grows": func(l *logs) {
			l.write("b.log", "")
			for range 3 {
				l.add("a.log", 1200)
				l.add("c.log", 2)
				l.send("*.log", 0)
				l.add("b.log", 2)
			}
			l.send("*.log", 0)
		},
		"tables grow": func(l *logs) {
			const flags = "*.log --format csv --csv-header --value-column text"
			l.write("a.log", "id,text\n1,tea\n", "tea")
			l.write("b.log", "text;id\ngin;2\n", "gin")
			l.send(flags, 0)
			l.write("a.log", "3,\"red\nwine\"\n", "red\nwine")
			l.write("b.log", "rum;4\n", "rum")
			l.send(flags, 0)
		},
		"rotations rename and compress": func(l *logs) {
			l.add("app.log", 3)
			l.send("app*", 0)
			l.add("app.log", 3)
			l.rename("app.log", "app.log.1")
			l.add("app.log", 3)
			l.send("app*", 0)
			l.add("app.log.1", 1)
			l.write("app.log.2.gz", gzipped(l.t, l.read("app.log.1")))
			l.rename("app.log", "app.log.1")
			l.add("app.log", 3)
			l.send("app*", 0)
			l.send("app*", 0)
		},
		"a short file grows and is compressed": func(l *logs) {
			l.add("app.log", 1)
			l.must(os.Chtimes(l.path("app.log"), time.Time{}, time.Now().Add(-time.Hour)))
			l.send("app*", 0)
			l.add("app.log", 1)
			l.write("app.log.1.gz", gzipped(l.t, l.read("app.log")))
			l.remove("app.log")
			l.send("app*", 0)
		},
		"a renamed file": func(l *logs) {
			l.add("a.log", 3)
			l.send("*.log", 0)
			l.rename("a.log", "b.log")
			l.send("*.log", 0)
		},
		"a short new file with the text of a deleted one": func(l *logs) {
			l.write("a.log", "ok\n", "ok")
			l.must(os.Chtimes(l.path("a.log"), time.Time{}, time.Now().Add(-time.Hour)))
			l.send("*.log --resume={d}/mark", 0)
			l.remove("a.log")
			l.write("b.log", "ok\n", "ok")
			l.send("*.log --resume={d}/mark", 0)
		},
		"a longer file with the name and the short text of a deleted one": func(l *logs) {
			l.add("a.log", 1)
			l.must(os.Chtimes(l.path("a.log"), time.Time{}, time.Now().Add(-time.Hour)))
			l.send("a.log", 0)
			text := l.read("a.log")
			l.remove("a.log")
			l.write("a.log", text)
			if l.add("a.log", 1); !sysfile.CreationTime(l.path("a.log")).IsZero() {
				l.send("a.log", 0)
			}
			l.send("a.log", 0)
		},
		"a copied folder": func(l *logs) {
			l.must(os.Mkdir(l.path("old"), 0o700))
			l.add("old/a.log", 3)
			l.add("old/b.log", 1000)
			l.must(os.Chtimes(l.path("old/a.log"), time.Time{}, time.Now().Add(-time.Hour)))
			l.send("old/*.log", 0)
			l.must(os.CopyFS(l.path("new"), os.DirFS(l.path("old"))))
			l.add("new/a.log", 3)
			l.send("new/*.log", 0, "[same-text]")
			l.must(os.CopyFS(l.path("last"), os.DirFS(l.path("new"))))
			l.must(os.RemoveAll(l.path("new")))
			l.add("last/b.log", 3)
			l.send("last/*.log", 0, "was copied or restored")
			l.send("last/*.log", 0)
		},
		"a changed file": func(l *logs) {
			l.add("a.log", 3)
			l.add("b.log", 3)
			l.send("*.log", 0)
			l.remove("a.log")
			l.add("a.log", 4)
			l.send("*.log", cli.ExitUsage, "[gap]", "--on-doubt again")
			l.send("*.log --on-doubt again", 0, "[gap]")
			l.send("*.log", 0)
		},
		"files of two bookmarks": func(l *logs) {
			l.add("a.log", 3)
			l.add("b.log", 3)
			l.send("a.log", 0)
			l.send("b.log", 0)
			l.send("*.log", cli.ExitUsage, "a.log.omnibus", "b.log.omnibus")
		},
		"half a line in an earlier file": func(l *logs) {
			l.write("a.log", "tea\ncof", "tea", "cof")
			l.add("b.log", 3)
			l.send("*.log", 0)
			l.write("a.log", "fee\n", "coffee")
			l.send("*.log", 0, "a.log:2 had no end")
		},
		"an old last line without a newline": func(l *logs) {
			l.write("a.txt", "tea", "tea")
			l.must(os.Chtimes(l.path("a.txt"), time.Time{}, time.Now().Add(-time.Hour)))
			l.send("{d}/a.txt", 0)
		},
		"whole files": func(l *logs) {
			l.write("b.log", "tea\ngin\n", "tea\ngin\n")
			l.write("c.log", "", "")
			l.send("*.log --format raw", 0)
			l.write("a.log", "rum", "rum")
			l.send("*.log --format raw", 0)
			l.send("*.log --format raw", 0)
			l.write("a.log", "\n", "rum\n")
			l.send("*.log --format raw", 0, "[again]")
		},
		"one of the files is followed": func(l *logs) {
			l.add("a.log", 3)
			l.add("b.log", 3)
			l.add("c.log", 3)
			l.send("*.log", 0)
			l.add("b.log", 3)
			l.send("b.log --follow", cli.ExitUsage, "add --resume=a.log.omnibus")
			run := follow(l.t, l.cluster, fmt.Sprintf("produce %s %s --follow --resume=%s", l.topic, l.path("b.log"), l.path("a.log.omnibus")))
			awaitValues(l.t, l.cluster, l.topic, len(l.want))
			run.interrupt(l.t)
		},
		"a bad line is corrected": func(l *logs) {
			l.write("a.log", "1:tea\nbad\n3:rum\n", "tea", "gin", "rum")
			l.send("a.log -K :", cli.ExitBadInput, "a.log:2")
			l.must(os.WriteFile(l.path("a.log"), []byte("1:tea\n2:gin\n3:rum\n"), 0o600))
			l.send("a.log -K :", 0)
		},
		"the bookmark has no folder yet": func(l *logs) {
			l.add("a.log", 3)
			l.send("a.log --resume={d}/var/lib/mark", 0)
			l.send("a.log --resume={d}/var/lib/mark", 0)
		},
	})
}

func TestResume_SendsAListThatChangedAfterAKillOnce(t *testing.T) {
	t.Parallel()
	runLogs(t, map[string]func(l *logs){
		"files grow and come and go": func(l *logs) {
			l.add("a.log", 3)
			l.add("c.log", 3)
			l.add("d.log", 3)
			l.send("*.log", 0)
			l.killed("a.log.omnibus")
			l.rename("a.log", "e.log")
			l.add("b.log", 3)
			l.add("c.log", 3)
			l.add("d.log", 3)
			l.send("*.log", 0)
		},
		"a file in the middle goes": func(l *logs) {
			l.add("a.log", 3)
			l.add("b.log", 3)
			l.add("c.log", 3)
			l.send("*.log", 0)
			l.killed("a.log.omnibus")
			l.remove("b.log")
			l.add("c.log", 3)
			l.send("*.log", cli.ExitUsage, "b.log was deleted or cut", "--on-doubt again")
			l.send("*.log --on-doubt again", cli.ExitBadInput, "[lost]")
		},
		"half a line grows": func(l *logs) {
			l.write("a.log", "tea\ncof", "tea", "cof")
			l.send("a.log", 0)
			l.killed("a.log.omnibus")
			l.write("a.log", "fee\n", "coffee")
			l.send("a.log", 0, "a.log:2 had no end")
		},
		"an unfinished file goes": func(l *logs) {
			l.write("a.log", "1:tea\n", "tea")
			l.write("b.log", "2:gin\nbad\n3:never\n", "gin")
			l.write("c.log", "4:rum\n", "rum")
			l.send("*.log -K :", cli.ExitBadInput)
			l.remove("b.log")
			l.send("*.log -K :", cli.ExitBadInput, "b.log was deleted or cut, and 12 bytes from its byte 6")
			l.send("*.log -K :", 0)
		},
		"a file cannot be read to its end": func(l *logs) {
			l.add("a.log", 3)
			l.add("b.txt", 20000)
			l.add("c.log", 3)
			packed := gzipped(l.t, l.read("b.txt"))
			l.write("b.log", packed[:len(packed)/2])
			l.send("*.log --on-bad-input skip", cli.ExitBadInput, "b.log is not sent: the compressed data is truncated")
			l.write("b.log", packed[len(packed)/2:])
			l.send("*.log --on-bad-input skip", 0)
		},
	})
}

func TestResume_CountsLettersAsProgress(t *testing.T) {
	t.Parallel()
	const flags = "app* -K : --on-bad-input dlq --dlq {d}/letters"
	expectCount := func(l *logs, want int) {
		l.t.Helper()
		if got := letters(l.t, l.path("letters")); len(got) != want {
			l.t.Errorf("letters %q, want %d", got, want)
		}
	}
	runLogs(t, map[string]func(l *logs){
		"only rejected lines": func(l *logs) {
			l.write("app.log", "bad\nworse\n")
			l.send(flags, cli.ExitBadInput)
			l.send(flags, 0)
			l.write("app.log", "worst\n")
			l.send(flags, cli.ExitBadInput)
			expectCount(l, 3)
		},
		"a larger size after a kill": func(l *logs) {
			l.write("app.log", "1:"+strings.Repeat("x", 3000)+"\n")
			l.send(flags+" -X max.request.size=2000", cli.ExitBadInput)
			l.killed("app.log.omnibus")
			l.write("app.log", "2:tea\n", "tea")
			l.send(flags+" -X max.request.size=4000", cli.ExitBadInput, "max.request.size stays 2000")
			expectCount(l, 1)
		},
		"rejected lines at the end of a followed log": func(l *logs) {
			const follows = "app.log -K : --on-bad-input dlq --dlq {d}/letters --follow --exit-at-end"
			l.write("app.log", "bad\n")
			l.send(follows, cli.ExitBadInput)
			l.send(follows, 0)
			l.write("app.log", "1:tea\nworse\n", "tea")
			l.rename("app.log", "app.log.1")
			l.write("app.log", "worst\n")
			l.send(follows, cli.ExitBadInput)
			l.send(follows, 0)
			l.write("app.log", "2:gin\n", "gin")
			l.send(follows, 0)
			expectCount(l, 3)
		},
		"a corrected flag for a followed log": func(l *logs) {
			l.write("app.log", "1;tea\n", "tea")
			l.send(flags+" --follow --exit-at-end", cli.ExitBadInput)
			l.send(flags+" --follow --exit-at-end -K ;", 0)
		},
		"a larger size after a followed log was killed": func(l *logs) {
			l.write("app.log", "1:"+strings.Repeat("x", 3000)+"\n")
			l.send(flags+" --follow --exit-at-end -X max.request.size=2000", cli.ExitBadInput)
			l.killed("app.log.omnibus")
			l.send(flags+" --follow --exit-at-end -X max.request.size=4000", cli.ExitBadInput, "max.request.size stays 2000")
		},
		"a corrected flag": func(l *logs) {
			l.write("app.log", "1;tea\n", "tea")
			l.send(flags, cli.ExitBadInput)
			l.send(flags+" -K ;", 0)
		},
		"the same line of the next file": func(l *logs) {
			l.write("app.log", "1:tea\nbad\n", "tea")
			l.send(flags, cli.ExitBadInput)
			l.killed("app.log.omnibus")
			l.rename("app.log", "app.log.1")
			l.write("app.log", "2:gin\nworse\n", "gin")
			l.send(flags, cli.ExitBadInput)
			if !strings.Contains(l.read("letters"), "worse") {
				l.t.Errorf("a line is in no letter: %s", l.read("letters"))
			}
		},
	})
}

func TestResume_KeepsFixedHeadersAfterAKill(t *testing.T) {
	t.Parallel()
	runLogs(t, map[string]func(l *logs){"headers": func(l *logs) {
		l.add("a.log", 1)
		l.send("a.log -H run=1", 0)
		l.add("a.log", 1)
		l.send("a.log -H run=2", 0)
		l.killed("a.log.omnibus")
		l.add("a.log", 1)
		l.send("a.log -H run=3", 0, "--fixed-header keeps its value from")
		l.add("a.log", 1)
		l.send("a.log -H run=4", 0)
		runs := ""
		for _, r := range l.cluster.Records(l.topic)[0] {
			runs += string(r.Headers[0].Value)
		}
		if runs != "1224" {
			l.t.Errorf("the headers are of runs %s, want 1224", runs)
		}
	}})
}

func TestResume_RejectsNowInKeys(t *testing.T) {
	t.Parallel()
	runLogs(t, map[string]func(l *logs){"now": func(l *logs) {
		l.write("a.log", `{"now":1}`+"\n", `{"now":1}`)
		l.send("a.log --key now|todate", cli.ExitUsage, "--key", "differs in each run")
		l.send(`a.log --key .now --header at="now" --timestamp now*1000|floor`, 0)
	}})
}

func TestResume_NamesTheRotatedFileOfALogThatIsEmptyOrMissing(t *testing.T) {
	story := func(rotated string, create bool) func(*logs) {
		return func(l *logs) {
			l.add("a.log", 1)
			l.add("app.log", 600)
			l.send("*.log", 0)
			l.add("app.log", 2)
			l.rename("app.log", rotated)
			l.must(os.Chtimes(l.path(rotated), time.Time{}, time.Now().Add(time.Second)))
			if create {
				l.write("app.log", "")
			}
			l.send("*.log", 0, rotated+" has grown, but is not among the files")
			l.send("a*", 0)
		}
	}
	runLogs(t, map[string]func(*logs){"create": story("app.log.1", true), "nocreate": story("app.log.1", false), "renamed": story("app.bak", false)})
}

func TestResume_FindsWhatBecameOfAFileByItsText(t *testing.T) {
	runLogs(t, map[string]func(*logs){
		"emptied": func(l *logs) {
			l.add("app.log", 600)
			l.send("*.log", 0)
			l.must(os.Truncate(l.path("app.log"), 0))
			l.send("*.log", 0, "app.log no longer has the text that was read")
		},
		"compressed": func(l *logs) {
			l.add("berlin.log", 600)
			l.send("*.log", 0)
			l.write("paris.log.gz", gzipped(l.t, l.read("berlin.log")))
			l.remove("berlin.log")
			l.send("paris*", 0)
		},
	})
}
