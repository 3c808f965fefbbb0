package folder_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestOtherColumnNamesAfterARotationGetOneWarning(t *testing.T) {
	s := newSite(t)
	csv := []string{"--format", "csv", "--value-json"}
	s.add("app.log", "id,user\n1,a\n")
	s.send("*.log", csv...)
	s.rename("app.log", "app.log.1")
	s.add("app.log", "nr,text\n2,b\n3,c\n")
	s.warns("counts as data", "*.log", csv...)
}

func TestColumnNamesOutliveTheLastTextOfAQuietLog(t *testing.T) {
	s := newSite(t)
	csv := []string{"--format", "csv", "--value-json"}
	for _, name := range []string{"a", "b"} {
		s.add(name+".log", "user,action\n"+name+",login\n")
	}
	s.send("*.log", csv...)
	s.must(os.Truncate(s.path("a.log"), 0))
	s.must(os.Truncate(s.path("b.log"), 0))
	s.run("*.log", csv...)
	s.addNow("a.log", "a,logout\n")
	s.addNow("b.log", "b,logout\n")
	if r := s.run("*.log", csv...); strings.Count(r.Err, "counts as data") != 2 {
		t.Errorf("want a warning for each log: %s", r.Err)
	}
	s.has(`{"user":"a","action":"login"} {"user":"a","action":"logout"}`, `{"user":"b","action":"login"} {"user":"b","action":"logout"}`)
}

func TestARestoredRotatedFileIsNamedWhenItIsSentAgain(t *testing.T) {
	s := newSite(t)
	s.add("a.log", numbered("a"))
	s.send("*.log")
	s.must(os.Truncate(s.path("a.log"), 0))
	s.run("*.log")
	s.addNow("a.log.1", numbered("a"))
	s.warns(truncatedAfterCopy+"\nbegins like a file that was read\nup to 600 lines are sent twice", "*.log")
}

func TestAFileIsNamedThatIsRemovedWhileTheProgressCannotBeSaved(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	state := t.TempDir()
	stop := s.follow("*.log", "--resume="+state)
	s.await(1)
	s.must(os.Mkdir(state+"/files.json.next", 0o700))
	s.remove("a.log")
	if r := stop(); !strings.Contains(r.Err, "a.log was removed or renamed while") {
		t.Errorf("got %s", r.Err)
	}
}

func TestAnArchiveWithOtherTextIsSentWithAWarning(t *testing.T) {
	lines := strings.SplitAfter(numbered("a"), "\n")
	for name, kept := range map[string][]string{"another end": lines[:len(lines)-5], "another beginning": lines[1:]} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("a.log", numbered("a"))
			s.send("")
			s.compress("a.log", "a.log.gz")
			s.send("")
			s.remove("a.log.gz")
			s.addNow("a.log.gz", gzipped(strings.Join(kept, "")+"new\n"))
			if r := s.run(""); !strings.Contains(r.Err, "sent twice") || !slices.Contains(s.values(), "new") {
				t.Errorf("got %d records and %q", len(s.values()), r.Err)
			}
		})
	}
}

func TestALaterRunWarnsOfALineThatStillHasNoEnd(t *testing.T) {
	s := newSite(t)
	s.addNow("a.log", "a1\nhalf")
	testutil.Eventually(t, "a run warns", func() bool { return strings.Contains(s.run("", catchUp...).Err, "is not terminated") })
	s.send("", catchUp...)
}

func TestAListedFileCannotBeTheDeadLetterFile(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	if r := s.run("a.log", "--path-key", "--dlq", s.path("a.log")); !strings.Contains(r.Err, "also an input") {
		t.Errorf("got %+v", r)
	}
}

func TestASignalNamesAFileWithUnreadLines(t *testing.T) {
	s := newSite(t)
	s.add("a.log", numbered("a"))
	stop := s.follow("", "--rate", "1/s")
	s.await(1)
	if r := stop(); r.Code != 0 || !strings.Contains(r.Err, "unread lines are left") {
		t.Errorf("got %+v", r)
	}
}

func TestTheRowsOfATableWithTooManyColumnsAreNotSkippedAsBadInput(t *testing.T) {
	s := newSite(t)
	header := "id"
	for i := range 3000 {
		header += fmt.Sprintf(",a_long_name_of_the_column_%d", i)
	}
	s.add("wide.csv", header+"\n1"+strings.Repeat(",0", 3000)+"\n")
	s.add("narrow.csv", "id,n\n2,0\n")
	for range 2 {
		result := s.run("*.csv", "--format", "csv", "--value-json", "--on-bad-input", "skip")
		if result.Code != cli.ExitBadInput || !strings.Contains(result.Err, "send this file by itself") {
			t.Fatalf("%.1000v", result)
		}
	}
	s.has(`{"id":"2","n":"0"}`)
}

func TestATruncatedLogIsNotResumedAtItsOldHeader(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "id\n")
	s.send("*.log")
	s.must(os.Truncate(s.path("app.log"), 0))
	s.run("*.log")
	s.clock = time.Now().Add(time.Second)
	s.add("app.log", "id\n1\n")
	s.run("*.log")
	s.add("app.log.1", "id\n1\n2\n")
	s.must(os.Truncate(s.path("app.log"), 0))
	s.run("*.log")
	s.add("app.log", "id\n3\n")
	s.run("*.log")
	s.has("id id 1 2 id 3")
}

func TestAWarningOfARepeatedHeaderAlsoNamesTheFileThatIsGone(t *testing.T) {
	s := newSite(t)
	s.add("app.log", numbered("column"))
	s.send("*.log")
	s.rename("app.log", "app.log.1")
	s.add("app.log", numbered("column")+"1\n")
	s.run("*.log")
	s.remove("app.log")
	s.add("app.log", numbered("column")+"3\n")
	s.warns("after line 601 of the file that is gone may be missing", "*.log")
}

func TestRowsAfterAnUnclosedQuoteCountAsUnread(t *testing.T) {
	s, flags := newSite(t), append([]string{"--format", "csv", "--csv-header", "--value-column", "v"}, catchUp...)
	s.add("a.csv", "k,v\na,1\nb,\"2\n")
	s.add("b.csv", "k,v\na,3\nb,\"4\nc,5\n")
	if result := s.run("", flags...); strings.Count(result.Err, "its lines after line 2 wait") != 2 {
		t.Errorf("%+v", result)
	}
	s.remove("b.csv")
	if result := s.run("", flags...); result.Code == 0 || !strings.Contains(result.Err, "its lines after line 2 are not sent") {
		t.Errorf("%+v", result)
	}
	s.has("1", "3")
}

func TestAnArchiveWithAnotherDateDoesNotContinueADeletedFile(t *testing.T) {
	s := newSite(t)
	s.add("stock-20270101.txt", numbered("sku"))
	s.add("stock.txt", "other\n")
	s.send("")
	s.remove("stock-20270101.txt")
	s.add("stock-20270102.txt.gz", gzipped(numbered("sku")+"more\n"))
	s.run("")
	s.has(numbered("sku")+numbered("sku")+"more", "other")
}

func TestTables_WarnOfAFirstRowThatDiffersFromTheEarlierOnes(t *testing.T) {
	for text, warning := range map[string]string{
		"qty,id\n21,1\n":        `column 1 is "qty", but it was "id"`,
		"shop,id,qty\nA,1,21\n": `column 1 is "shop", but it was "id"`,
		"A17,tea,green\n":       "counts as column names",
	} {
		t.Run(text[:3], func(t *testing.T) {
			s, flags := newSite(t), []string{"--format", "csv", "--value-json", "--key-column", "1"}
			s.add("a.csv", "id,qty\n1,20\n")
			s.send("", flags...)
			s.add("b.csv", text)
			s.warns(warning, "", flags...)
		})
	}
}
