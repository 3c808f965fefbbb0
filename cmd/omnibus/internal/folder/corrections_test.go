package folder_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const corrected = "counts as corrected"

func (s *site) rewrite(name, text string) {
	s.Helper()
	s.must(os.WriteFile(s.path(name), []byte(text), 0o600))
}

// editAsSed replaces a file, as sed -i does.
func (s *site) editAsSed(name, text string) {
	s.Helper()
	s.add(".edited", text)
	s.rename(".edited", name)
}

func (s *site) fails(message, pattern string, flags ...string) {
	s.Helper()
	if result := s.run(pattern, flags...); result.Code != cli.ExitBadInput || !strings.Contains(result.Err, message) {
		s.Fatalf("%+v, want exit code 4 and %q", result, message)
	}
}

// awaitStop waits until a running command has saved that a file stopped at bad input.
func (s *site) awaitStop() {
	s.Helper()
	testutil.Eventually(s, "the stop is saved", func() bool {
		state, _ := os.ReadFile(filepath.Join(s.state, "files.json"))
		return strings.Contains(string(state), "stored_sum")
	})
}

func utf16LE(text string) string {
	encoded := []byte{0xff, 0xfe}
	for _, r := range text {
		encoded = append(encoded, byte(r), byte(r>>8))
	}
	return string(encoded)
}

func TestCorrections_ContinueAfterTheLinesThatWereSent(t *testing.T) {
	plain := func(text string) string { return text }
	inputs := []struct {
		name, flags, text, bad, good, want string
		encode                             func(string) string
	}{
		{"a.log", "-K :", "k:1\nk:2\n?\nk:4\n", "bad", "k:3", "1 2 3 4", plain},
		{"a.txt", "-K : -D ;", "k:1;k:2;?k:4;", "bad;", "", "1 2 4", plain},
		{"a.txt.gz", "-K :", "k:1\nk:2\n?\nk:4\n", "bad", "k:3", "1 2 3 4", gzipped},
		{"a.csv", "--format csv --csv-header", "key,value\r\"Ċ\r\",1\rk,2\r?\rk,4\r", "k,3,3", "k,3", "1 2 3 4", utf16LE},
		{"a.json", "--format json", "[\n1,\n2,\n?,\n4]\n", "}", "3", "1 2 3 4", plain},
	}
	edits := map[string]func(s *site, name, text string, flags []string){
		"in place": func(s *site, name, text string, _ []string) { s.rewrite(name, text) },
		"replaced": func(s *site, name, text string, _ []string) { s.editAsSed(name, text) },
		"with a backup": func(s *site, name, text string, _ []string) {
			s.rename(name, name+"~")
			s.rewrite(name, text)
		},
		"elsewhere": func(s *site, name, text string, flags []string) {
			s.remove(name)
			s.fails("are not sent", "", flags...)
			s.rewrite(name, text)
		},
	}
	for _, in := range inputs {
		for how, edit := range edits {
			t.Run(in.name+" "+how, func(t *testing.T) {
				s, flags := newSite(t), append(strings.Fields(in.flags), "--exclude", "*~")
				s.add(in.name, in.encode(strings.Replace(in.text, "?", in.bad, 1)))
				s.fails("lines are sent", "", flags...)
				edit(s, in.name, in.encode(strings.Replace(in.text, "?", in.good, 1)), flags)
				s.warns(corrected, "", flags...)
				s.send("", flags...)
				s.has(in.want)
			})
		}
	}
}

func TestCorrections_OtherEarlierLinesMakeANewFile(t *testing.T) {
	s := newSite(t)
	s.add("a", "k:1\nk:2\nbad\n")
	s.fails("waits", "", "-K", ":")
	s.rewrite("a", "k:1\nk:two\nk:3\n")
	s.fails("its lines after line 2 are not sent", "", "-K", ":")
	s.send("", "-K", ":")
	s.has("1 2 1 two 3")
}

func TestCorrections_TheNextLogIsNone(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "k:banner\nbad\nk:1\n")
	s.fails("waits", "*.log", "-K", ":")
	s.rename("app.log", "app.log.1")
	s.add("app.log", "k:banner\nk:2\n")
	s.fails("is in a rotated", "*.log", "-K", ":")
	s.run("*.log", "-K", ":", "--on-bad-input", "skip")
	s.has("banner 1 banner 2")
}

func TestCorrections_AFileThatIsRenamedAwayIsReportedOnce(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "k:1\nbad\nk:2\n")
	s.fails("waits", "*.txt", "-K", ":")
	s.rename("a.txt", "a.txt.bad")
	s.fails("its lines after line 1 are not sent", "*.txt", "-K", ":")
	s.send("*.txt", "-K", ":")
	s.add("a.txt", "k:3\n")
	s.warns("had stopped at bad input", "*.txt", "-K", ":")
	s.has("1 3")
}

func TestCorrections_AreFoundWhileFollowing(t *testing.T) {
	for how, edit := range map[string]func(*site, string, string){"in place": (*site).rewrite, "replaced": (*site).editAsSed} {
		t.Run(how, func(t *testing.T) {
			s := newSite(t)
			s.add("a.log", "k:1\nbad\nk:3\nworse\n")
			stop := s.follow("", "-K", ":")
			s.awaitStop()
			edit(s, "a.log", "k:1\nk:2\nk:3\nk:4\n")
			s.await(4)
			if result := stop(); result.Code != cli.ExitOK || strings.Count(result.Err, "\n") != 2 || !strings.Contains(result.Err, corrected) {
				t.Errorf("%+v", result)
			}
			s.has("1 2 3 4")
		})
	}
}

func TestCorrections_AnIncompleteArchiveMayBeUploadedAgain(t *testing.T) {
	s, text := newSite(t), numbered("a")+numbered("b")
	whole := gzipped(text)
	s.add("a.gz", whole[:len(whole)/2])
	s.fails("its earlier lines are sent", "")
	s.editAsSed("a.gz", whole)
	s.warns(corrected, "")
	s.has(text)
}

func TestCorrections_AShorterFileIsNoLoss(t *testing.T) {
	s, rest := newSite(t), strings.Repeat("k:later\n", 100_000)
	start := strings.ReplaceAll(numbered("a"), "a-", "k:")
	s.add("a.log", start+"bad\n"+rest)
	s.fails("waits", "", "-K", ":")
	s.rewrite("a.log", start+rest)
	s.warns(corrected, "", "-K", ":")
}

func TestCorrections_TheLossOfAnUnreadFileBeginsAtItsFirstByte(t *testing.T) {
	s := newSite(t)
	s.add("a.log", numbered("a"))
	s.fails("waits", "", "-K", ":")
	s.remove("a.log")
	if result := s.run("", "-K", ":", "--summary", "json"); !regexp.MustCompile(`"from_byte": ?0,`).MatchString(result.Out + result.Err) {
		t.Errorf("%+v", result)
	}
}

func TestCorrections_AnUnreadArchiveThatIsGoneIsReported(t *testing.T) {
	for how, remove := range map[string]func(*site){
		"deleted":     func(s *site) { s.remove("a.gz"); s.fails("its lines are not sent", "") },
		"replaced":    func(s *site) { s.editAsSed("a.gz", gzipped("2\n")); s.warns("missing", "") },
		"overwritten": func(s *site) { s.rewrite("a.gz", gzipped("2\n")); s.warns("missing", "") },
	} {
		t.Run(how, func(t *testing.T) {
			s := newSite(t)
			s.add("a.gz", "no archive")
			s.fails("a.gz", "")
			remove(s)
			s.send("")
		})
	}
}

func TestCorrections_ADamagedArchiveMayHaveGivenWrongRecords(t *testing.T) {
	s, packed := newSite(t), []byte(gzipped(numbered("a")))
	packed[len(packed)-8]++ // the checksum
	s.add("a.gz", string(packed))
	s.fails("may be garbled", "")
}
