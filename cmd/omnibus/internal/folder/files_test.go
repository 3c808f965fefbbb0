package folder_test

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestSpool_SendsNewAndGrownFilesOnce(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "a1\na2\n")
	s.add("b.txt.gz", gzipped("b1\n"))
	s.add("packed", gzipped("p1\n"))
	s.add(".hidden", "no\n")
	s.add("done/c.txt", "no\n")
	s.send("")
	s.send("")
	s.has("a1 a2", "b1", "p1")
	s.add("a.txt", "a3\n")
	s.add("c.txt", "c1")
	s.remove("b.txt.gz")
	s.send("")
	s.has("a1 a2 a3", "b1", "p1", "c1")
}

func TestSpool_ProgressFollowsTheFile(t *testing.T) {
	for name, change := range map[string]func(*site) string{
		"renamed": func(s *site) string { s.rename("a.txt", "z.txt"); return "z.txt" },
		"moved":   func(s *site) string { s.rename("a.txt", "sub/a.txt"); return "sub/a.txt" },
		"swapped": func(s *site) string {
			s.rename("a.txt", "x")
			s.rename("sub/b.txt", "a.txt")
			s.rename("x", "sub/b.txt")
			return "sub/b.txt"
		},
		"compressed": func(s *site) string { s.add("a.txt", "a2\n"); s.compress("a.txt", "a.txt.gz"); return "" },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("a.txt", "a1\n")
			s.add("sub/b.txt", "b1\n")
			s.send("**")
			if now := change(s); now != "" {
				s.add(now, "a2\n")
				s.send("**")
			} else { // only three bytes show that it is the same file
				s.warns("treated as the same log", "**")
			}
			s.send("**")
			s.has("a1 a2", "b1")
		})
	}
}

func TestSpool_SendsAFileWithSeveralNamesOnce(t *testing.T) {
	s := newSite(t)
	s.add("b", "b1\n")
	s.must(os.Link(s.path("b"), s.path("c")))
	testutil.Symlink(t, "b", s.path("a"))
	s.warns("a is the same file\nc is the same file", "")
	s.add("b", "b2\n")
	s.remove("b")
	s.warns("a is a symbolic link without a target", "")
	s.has("b1 b2")
}

func TestSpool_SendsSeparateFilesWithTheSameText(t *testing.T) {
	s := newSite(t)
	s.add("part-0001", "same\n")
	s.add("other", "same\n")
	s.send("")
	s.remove("part-0001")
	s.add("part-0002", "same\n")
	s.warns(sentTwice, "")
	s.add("part-0001", "same\n")
	s.warns(sentTwice, "")
	s.has("same same same same")
}

func TestSpool_SendsAnOverwrittenFileFromItsBeginning(t *testing.T) {
	s := newSite(t)
	s.add("a.csv", "id,item\n1,tea\n")
	s.send("", "--format", "csv", "--value-json")
	s.must(os.Truncate(s.path("a.csv"), 0))
	s.add("a.csv", "price;sku\n2;milk\n3;salt\n")
	if r := s.run("", "--format", "csv", "--value-json"); r.Code != 0 || !strings.Contains(r.Err, "is sent from the beginning") {
		t.Fatalf("%+v", r)
	}
	s.has(`{"id":"1","item":"tea"} {"price":"2","sku":"milk"} {"price":"3","sku":"salt"}`)
}

func TestSpool_SendsALastLineAgainOnlyIfItHasGrown(t *testing.T) {
	s := newSite(t)
	s.add("a", "a1\na2")
	s.add("b", "b1\nb")
	s.send("")
	s.add("a", "\na3\n")
	s.add("b", "2\n")
	s.warns("had no end when it was read", "")
	s.has("a1 a2 a3", "b1 b b2")
}

func TestFormats_WarnOfARotationThatIsNotFollowed(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "1\n")
	s.send("*.log", "--format", "json")
	s.add("app.log", "2\n")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "3\n")
	if result := s.run("*.log", "--format", "json"); !strings.Contains(result.Err, "app.log.1 may have lines") {
		t.Errorf("%+v", result)
	}
	s.add("app.log", "4\n")
	s.send("*.log", "--format", "json")
}

func TestFormats_RejectAnotherSeparatorOrQuoting(t *testing.T) {
	s := newSite(t)
	s.add("a.csv", "id,n\n1,a\n")
	s.send("", "--format", "csv", "--value-json")
	for _, flag := range []string{"--quotes=none", "--field-separator=:", "--skip-lines=1", "--escapes"} {
		if result := s.run("", "--format", "csv", "--value-json", flag); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "keep the old value") {
			t.Errorf("%s: %+v", flag, result)
		}
	}
}

func TestFormats_TheSyntaxMayChangeUntilALineWasRead(t *testing.T) {
	s, flags := newSite(t), []string{"--format", "csv", "--csv-header", "--value-column", "n"}
	s.add("a.csv", "Report\nid,n\n1,a\n")
	if result := s.run("", flags...); result.Code != cli.ExitBadInput {
		t.Fatalf("%+v", result)
	}
	list := filepath.Join(s.state, "files.json")
	early, err := os.ReadFile(list)
	s.must(err)
	s.send("", append(flags, "--skip-lines", "1")...)
	s.has("a")
	s.must(os.WriteFile(list, bytes.Replace(early, []byte(`"--skip-lines":"0"`), []byte(`"--skip-lines":"1"`), 1), 0o600)) // as after a crash
	if result := s.run("", flags...); result.Code == cli.ExitOK || !strings.Contains(result.Err, "keep the old value") {
		t.Errorf("%+v", result)
	}
}

func TestFormats_AnUnchangedFileIsReadAgainWithAnotherSyntax(t *testing.T) {
	s, flags := newSite(t), []string{"--format", "csv", "--csv-header", "--value-column", "n", "--skip-lines"}
	s.add("a.csv", "Report\nid,n\n1,a\n")
	s.warns("left no rows", "", append(flags, "5")...)
	s.send("", append(flags, "1")...)
	s.has("a")
}

func (s *site) zipped(text string) string {
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	s.must(archive.AddFS(fstest.MapFS{"a": {Data: []byte(text)}}))
	s.must(archive.SetComment("a comment"))
	s.must(archive.Close())
	return packed.String()
}

func TestFormats_WarnIfARawRecordIsTakenFromAZipFile(t *testing.T) {
	s := newSite(t)
	s.add("a.zip", s.zipped("1"))
	s.warns(".zip files are decompressed", "", "--format", "raw")
	s.has("1")
}

func TestFormats_RejectAZipFileWithOtherData(t *testing.T) {
	s := newSite(t)
	s.add("a.zip", s.zipped("1\n")+s.zipped("2\n"))
	s.add("b.zip", s.zipped("3\n")+"4\n")
	if result := s.run(""); result.Code != cli.ExitBadInput || strings.Count(result.Err, "data before or after its zip archive") != 2 {
		t.Fatalf("%+v", result)
	}
	s.has()
}

func TestFormats_NameEachFileInAnotherEncoding(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "Käthe\nJürgen\n")
	s.add("b.txt", "Björn\n")
	s.warns("a.txt does not look like\nb.txt does not look like", "", "--encoding", "windows-1252")
}

func TestFiles_ATruncatedArchiveMayBeCompletedInPlace(t *testing.T) {
	s, text := newSite(t), numbered("a")+numbered("b")
	packed := gzipped(text)
	s.add("a.gz", packed[:len(packed)/2])
	if result := s.run(""); result.Code != cli.ExitBadInput || !strings.Contains(result.Err, "its earlier lines are sent") {
		t.Fatalf("%+v", result)
	}
	s.add("a.gz", packed[len(packed)/2:])
	s.send("")
	s.has(text)
}

func TestFiles_AnExclusionAppliesOrIsRejected(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.add("secret/b.txt", "2\n")
	if result := s.run("**", "--exclude", "secret,c.txt"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "repeat the flag") {
		t.Errorf("%+v", result)
	}
	work, err := os.Getwd()
	s.must(err)
	relative, err := filepath.Rel(work, s.path("secret"))
	if err != nil {
		t.Skip("the folders are on different volumes")
	}
	s.send("**", "--exclude", relative)
	s.has("1")
}

func TestFormats_ContinueInEachFile(t *testing.T) {
	for name, c := range map[string]struct{ flags, first, more, want string }{
		"csv":       {"--format csv --value-json", "a,b\n1,\"x\ny\"\n", "2,z\n", `{"a":"1","b":"x\ny"} {"a":"2","b":"z"}`},
		"title":     {"--format csv --value-json --skip-lines 1", "title\na,b\n1,x\n", "2,z\n", `{"a":"1","b":"x"} {"a":"2","b":"z"}`},
		"json":      {"--format json", "{\n \"a\": 1\n}", "[2, 3]", `{"a":1} 2 3`},
		"raw":       {"--format raw", "one", "+two", "one one+two"},
		"utf-16":    {"", "\xff\xfea\x00\r\x00\n\x00", "b\x00\r\x00\n\x00", "a b"},
		"code page": {"--encoding windows-1252", "caf\xe9\n", "th\xe9\n", "café thé"},
		"delimiter": {"-D ;; -K :", "k:a;;", "k:b;;", "a b"},
		"envelope":  {"--format envelope", `{"value":"a"}` + "\n", `{"value":"b"}` + "\n", "a b"},
	} {
		for _, how := range []string{"", " --follow --exit-at-end"} {
			if testing.Short() && name != "csv" {
				continue
			}
			t.Run(name+how, func(t *testing.T) {
				s := newSite(t)
				s.add("file", c.first)
				s.send("", strings.Fields(c.flags+how)...)
				if s.add("file", c.more); name == "raw" {
					s.warns("it is sent whole", "", strings.Fields(c.flags+how)...)
				} else {
					s.send("", strings.Fields(c.flags+how)...)
				}
				s.has(c.want)
			})
		}
	}
}

func TestFlags_PathAndExclusions(t *testing.T) {
	s := newSite(t)
	for _, name := range []string{"x/a.log", "x/debug.log", "x/old/b.log", "x/a.txt"} {
		s.add(name, name+"\n")
	}
	result := s.run("**/*.log", "--exclude", "debug*", "--exclude", "x/old", "--path-key", "--path-header", "file", "-H", "k=v", "-o", `%f:%n\n`)
	s.has("x/a.log")
	record, path := s.cluster.Records("t")[0][0], s.path("x/a.log")
	if string(record.Key) != path || len(record.Headers) != 2 || string(record.Headers[1].Value) != path || result.Out != path+":1\n" {
		t.Errorf("%+v, %+v", record, result)
	}
}

func TestFlags_WarnOfAnExclusionThatMatchesAboveTheFolder(t *testing.T) {
	s := newSite(t)
	s.add("stash/logs/a.log", "a1\n")
	s.add("stash/logs/stash/b.log", "b1\n")
	s.warns("applies to all of", "stash/logs/**/*.log", "--exclude", "**/stash/**")
	s.send("stash/logs/**/*.log", "--exclude", "logs/stash/**")
	s.has("a1")
}

func TestFlags_AnExcludedLogIsNeverSentAsARotatedFile(t *testing.T) {
	for name, first := range map[string]string{"a log with text": "a1\n", "an empty log": ""} {
		for _, rotated := range []string{"app-1.log", "app-3.log"} {
			t.Run(name+"/"+rotated, func(t *testing.T) {
				s := newSite(t)
				s.add("app.log", first)
				s.send("*.log", "--exclude", "app-2.log")
				s.add("app-2.log", "other1\n")
				s.add("app.log", "a2\n")
				s.rename("app.log", rotated)
				s.add("app-2.log", "other2\n")
				s.add("app.log", "a3\n")
				result := s.run("*.log", "--exclude", "app-2.log")
				s.has(strings.TrimSpace(first) + " a2 a3")
				if result.Code != cli.ExitOK || rotated == "app-1.log" && !strings.Contains(result.Err, "app-2.log is not sent because of --exclude") {
					t.Errorf("%+v", result)
				}
			})
		}
	}
}

func TestFlags_AnExcludedLogIsNotTheHistoryOfANewLog(t *testing.T) {
	s := newSite(t)
	s.add("web.log", "w1\n")
	s.send("*.log", "--exclude", "app-2.log")
	s.addNow("app-2.log", "other1\n")
	s.addNow("app.log", "a1\n")
	s.run("*.log", "--exclude", "app-2.log")
	s.has("w1 a1")
}

func TestFlags_FromEndAppliesToTheFirstRun(t *testing.T) {
	s := newSite(t)
	s.add("a.log.1", "old\n")
	s.add("a.log", numbered("old")+"hal")
	s.add("b.gz", gzipped("old\n"))
	flags := []string{"--from-end", "--follow", "--exit-at-end"}
	s.warns("--from-end skips", "", flags...)
	s.add("a.log", "f\na1\n")
	s.compress("a.log.1", "a.log.2.gz")
	s.rename("a.log", "a.log.1")
	s.add("a.log", "a2\n")
	s.add("c.log", "c1\n")
	s.send("", flags...)
	s.has("half a1 a2", "c1")
}

func TestFailures_HoldUpNoOtherFile(t *testing.T) {
	s := newSite(t)
	s.add("bad.txt", "k:b1\nno key\nk:b2\n")
	s.add("cut.gz", gzipped(numbered("k:x"))[:20])
	s.add("good.txt", "k:g1\n")
	s.add("large.txt", "k:l1\nk:"+strings.Repeat("x", 1990)+"\nk:l2\n")
	s.add("picture", "\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR")
	failed := []string{"bad.txt", "cut.gz", "large.txt", "picture"}
	if runtime.GOOS != "windows" {
		s.must(os.Symlink("self", s.path("self")))
		failed = append(failed, "self")
	}
	flags := []string{"-K", ":", "-X", "max.request.size=2000", "--summary", "json"}
	for range 2 {
		result := s.run("", flags...)
		var summary struct {
			Failed []string `json:"failed_files"`
		}
		s.must(json.Unmarshal([]byte(result.Out), &summary))
		if result.Code != cli.ExitBadInput || !slices.EqualFunc(summary.Failed, failed, func(a, b string) bool { return a == s.path(b) }) {
			t.Fatalf("%+v", result)
		}
		s.has("b1", "g1", "l1")
	}
	result := s.run("", append(flags, "--on-bad-input", "dlq", "--dlq", s.path("letters"))...)
	if s.has("b1 b2", "g1", "l1 l2"); result.Code != cli.ExitBadInput || strings.Count(s.read("letters"), "\n") != 2 {
		t.Errorf("%+v, %s", result, s.read("letters"))
	}
	s.warns("picture was sent only up to line 0\ncut.gz has text that no run has read", "*.txt", flags...)
	s.send("*.txt", append(flags, "--exclude", "picture")...)
}

func TestFailures_AnEditedOrDeletedFileWithUnsentLinesIsReported(t *testing.T) {
	s := newSite(t)
	s.add("a", "k:a1\nbad\n")
	s.add("b", "k:b1\nbad\n")
	s.add("c", "bad\n")
	s.run("", "-K", ":")
	s.must(os.WriteFile(s.path("c"), []byte("k:c1\n"), 0o600))
	s.must(os.Chtimes(s.path("c"), s.clock, s.clock.Add(time.Second)))
	s.must(os.WriteFile(s.path("a"), []byte("k:a1\nk:a2\n"), 0o600))
	s.remove("b")
	result := s.run("", "-K", ":")
	if result.Code != cli.ExitBadInput || !strings.Contains(result.Err, corrected) || !strings.Contains(result.Err, "after line 1 are not sent") {
		t.Fatalf("%+v", result)
	}
	s.has("a1 a2", "b1", "c1")
}

func TestState_RestoredPartsLoseNothing(t *testing.T) {
	s := newSite(t)
	s.add("a", "a1\n")
	s.send("")
	backup, list := filepath.Join(t.TempDir(), "state"), filepath.Join(s.state, "files.json")
	s.must(os.CopyFS(backup, os.DirFS(s.state)))
	old, err := os.ReadFile(list)
	s.must(err)
	s.add("a", "a2\n")
	s.add("b", "b1\n")
	s.send("")
	s.must(os.WriteFile(list, old, 0o600))
	s.send("")
	s.must(os.Remove(list))
	s.send("")
	s.has("a1 a2", "b1")

	s.must(os.Rename(list, filepath.Join(backup, "files.json")))
	s.state = backup
	if result := s.run(""); result.Code != cli.ExitOK || !strings.Contains(result.Err, "may be sent twice") {
		t.Fatalf("%+v", result)
	}
	s.has("a1 a2 a2", "b1 b1")
}

func TestState_ABookmarkIsNeitherIgnoredNorSent(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	s.send("a.log", "--resume")
	if result := s.run("", "--resume"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "--from-end") {
		t.Fatalf("%+v", result)
	}
	s.warns("--from-end skips", "", "--resume", "--from-end")
	s.add("a.log", "a2\n")
	s.add("b.log.omnibus", s.read("a.log.omnibus"))
	s.send("", "--resume")
	s.has("a1 a2")
}

func TestState_AJournalIsFoundIfTheFilesAreNamedDifferently(t *testing.T) {
	for _, c := range []struct{ first, second, journal string }{
		{"web/*.log", "web/a.log", "web"}, {"web/*.log", "**/*.log", "web"}, {"**/*.log", "web/*.log", ""}, {"**/*.log", "web/a.log", ""},
	} {
		t.Run(c.first+" "+c.second, func(t *testing.T) {
			s := newSite(t)
			s.add("web/a.log", "a1\n")
			s.send(c.first, "--resume")
			s.add("web/a.log", "a2\n")
			advice := "--resume=" + folder.DefaultDir(s.path(c.journal), "t")
			if result := s.run(c.second, "--resume"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, advice) {
				t.Fatalf("%+v", result)
			}
			s.send(c.second, advice)
			s.add("web/b.txt", "b1\n")
			s.warns("has searched", "web/b.txt", "--resume")
			s.send("web/b.txt", "--resume")
			s.has("a1 a2", "b1")
		})
	}
}

func TestState_AJournalIsFoundByItsFolderIfTheFilesHaveChanged(t *testing.T) {
	for _, c := range []struct{ first, second, journal string }{{"web", "**", "web"}, {"**", "web", ""}} {
		t.Run(c.first+" "+c.second, func(t *testing.T) {
			s := newSite(t)
			s.add("web/a.txt", "a1\n")
			s.send(c.first, "--resume")
			s.compress("web/a.txt", "web/a.txt.gz")
			advice := "--resume=" + folder.DefaultDir(s.path(c.journal), "t")
			if result := s.run(c.second, "--resume"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, advice) {
				t.Fatalf("%+v", result)
			}
			s.send(c.second, advice)
			s.has("a1")
		})
	}
}

func TestState_AnotherJournalIsFoundWhenItsFolderIsAdded(t *testing.T) {
	s := newSite(t)
	s.add("web/a.log", "a1\n")
	s.add("b.log", "b1\n")
	for range 2 {
		s.send("web/*.log", "--resume")
		s.send("**/*.log", "--resume", "--exclude", "web")
	}
	if result := s.run("**/*.log", "--resume"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "journals cannot be merged") {
		t.Fatalf("%+v", result)
	}
	s.has("a1", "b1")
}

func TestState_WarnsWhileTwoJournalsSearchAFolder(t *testing.T) {
	s := newSite(t)
	s.add("web/a.log", "a1\n")
	s.send("web/*.log", "--resume")
	s.warns("is new to the journal\n--from-end skips\nis also searched", "**/*.log", "--resume", "--from-end")
	s.add("web/a.log", "a2\n")
	s.warns("is also searched with the journal", "**/*.log", "--resume")
	s.send("**/*.log", "--resume", "--exclude", "web")
	s.must(os.RemoveAll(folder.DefaultDir(s.path("web"), "t")))
	s.send("**/*.log", "--resume")
	s.has("a1 a2")
}

func TestState_WarnsIfANamedJournalReachesTheFolderOfAnother(t *testing.T) {
	s := newSite(t)
	s.add("a/1.log", "a1\n")
	s.add("b/2.log", "b1\n")
	s.send("a/*.log")
	s.send("b/*.log", "--resume")
	s.warns("is ignored: lines may be sent twice", "**/*.log")
	s.send("**/*.log")
}

func TestState_TwoJournalsCannotBeMerged(t *testing.T) {
	s := newSite(t)
	for _, name := range []string{"a", "b"} {
		s.add(name+"/"+name+".log", name+"\n")
		s.send(name, "--resume")
	}
	if result := s.run("**", "--resume"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "cannot be merged") {
		t.Errorf("%+v", result)
	}
}

func TestState_WarnsOfTheBookmarkOfAList(t *testing.T) {
	s := newSite(t)
	s.add("a/1.txt", "1\n")
	s.add("b/2.txt", "2\n")
	s.run("a/1.txt", s.path("b/2.txt"), "--resume")
	s.remove("a/1.txt")
	s.warns("2.txt has the bookmark of another command", "*/*.txt")
}

func TestState_AnUnreadableJournalCountsForItsFolder(t *testing.T) {
	s := newSite(t)
	s.add("web/a.log", "a1\n")
	s.add("web/.omnibus-t/files.json", "damaged")
	if result := s.run("**/*.log", "--resume"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "sent with the journal") {
		t.Errorf("%+v", result)
	}
}

func TestState_RejectsACompressedJournal(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	s.send("", "--resume")
	s.compress(".omnibus-t/files.json", ".omnibus-t/files.json.gz")
	if result := s.run("", "--resume"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "decompress") {
		t.Errorf("%+v", result)
	}
}

func TestState_AJournalIsFoundFromItsOlddir(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	s.must(os.Mkdir(s.path("old"), 0o700))
	s.send("*.log", "--resume", "--olddir", s.path("old"))
	s.compress("a.log", "old/a.log.1.gz")
	if result := s.run("old", "--resume"); result.Code != cli.ExitUsage || !strings.Contains(result.Err, "sent with the journal") {
		t.Errorf("%+v", result)
	}
}

func TestSummary_CountsARemovedFileThatWasEmpty(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "")
	s.send("")
	s.remove("a.txt")
	if result := s.run("", "--summary", "json"); !strings.Contains(result.Out+result.Err, `"removed_files":1`) {
		t.Errorf("%+v", result)
	}
}

func TestFlags_WarnIfKeysMayBecomeNull(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "k:1\n")
	s.send("", "-K", ":")
	s.warns("get other keys", "", "-K", ":", "-Z")
}

func TestUsage_IsRefusedWithTheRemedy(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "a1\n")
	s.send("")
	for flags, want := range map[string]string{
		"--format csv": `--format is "csv", but was "lines"`, "--sync": "cannot be used when", "-o %p": "cannot contain %p", "--exclude [": "not a valid pattern",
		"--path-key -K :": "--path-key and --key-separator cannot be used together", "--record-start (": "missing closing )", "--resume=" + s.path("a.log"): "is a file",
		"--resume=" + s.dir: "choose another folder", s.path("none/*.log"): "none", s.path("none"): "the file or folder",
	} {
		if runtime.GOOS == "windows" && flags == "--exclude [" {
			continue
		}
		if result := s.run("", strings.Fields(flags)...); result.Code != cli.ExitUsage || !strings.Contains(result.Err, want) {
			t.Errorf("%s: %+v", flags, result)
		}
	}
	if result := clitest.Run(t, "produce", "t", s.path("a.log"), "--path-key"); !strings.Contains(result.Err, "--resume with files") {
		t.Errorf("%+v", result)
	}
}

func TestSpool_SendsANewFileUnderTheNameOfARenamedOne(t *testing.T) {
	for _, name := range []string{"a.txt", "m.txt.done", "m.done.txt", "z.txt"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("m.txt", "a1\n")
			s.send("")
			s.rename("m.txt", name)
			s.add("m.txt", "b1\n")
			s.send("")
			s.has("a1", "b1")
		})
	}
}

func TestSpool_ContinuesAFileThatWasRestoredWithItsTime(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "a1\n")
	s.send("")
	s.remove("a.txt")
	s.send("")
	s.addNow("a.txt", "a1\n")
	s.must(os.Chtimes(s.path("a.txt"), s.clock, s.clock))
	s.run("")
	s.has("a1")
}

func TestPatterns_LeaveOutOnlyBookmarks(t *testing.T) {
	s := newSite(t)
	s.add("com.acme.omnibus.log", "sent\n")
	for _, name := range []string{"a.omnibus", "a.omnibus.lock", "a.omnibus.next"} {
		s.add(name, `{"format":"omnibus bookmark"}`)
	}
	s.send("*")
	s.has("sent")
}

func TestFlags_FromEndBeginsBeforePreallocatedSpace(t *testing.T) {
	for name, old := range map[string]string{"text": "old\n", "only NULs": ""} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", old+strings.Repeat("\x00", 200<<10))
			flags := append([]string{"--from-end"}, catchUp...)
			s.warns("--from-end skips", "*.log", flags...)
			file, err := os.OpenFile(s.path("app.log"), os.O_WRONLY, 0)
			s.must(err)
			_, err = file.WriteAt([]byte("a1\na2\n"), int64(len(old)))
			s.must(errors.Join(err, file.Close()))
			s.send("*.log", flags...)
			s.has("a1 a2")
		})
	}
}

func TestSpool_AnIncompleteHeaderGivesNoColumnNames(t *testing.T) {
	s := newSite(t)
	s.add("a.csv", "id,na")
	s.send("", "--format", "csv", "--value-json")
	s.add("a.csv", "me\n1,x\n")
	s.warns("counts as column names", "", "--format", "csv", "--value-json")
	s.has(`{"id":"1","name":"x"}`)
}
