package follow

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// newCronSite returns a folder that is sent without --follow.
func newCronSite(t *testing.T, flags string) *site {
	s := newSite(t, flags, "")
	s.config.Follow = false
	s.config.ExitAtEnd = false
	return s
}

func (s *site) replace(name, text string) {
	s.write(".next", text)
	s.rename(".next", name)
}

func (s *site) overwrite(name, text string) {
	s.must(os.Truncate(s.path(name), 0))
	s.write(name, text)
}

func TestRun_FinishesEachVersionOfAnExportWithoutAFinalNewline(t *testing.T) {
	asIs := func(text string) string { return text }
	for name, c := range map[string]struct {
		flags, end string
		encode     func(string) string
	}{
		"LF":          {"", "\n", asIs},
		"CR LF":       {"", "\r\n", asIs},
		"a delimiter": {"-D ;;", ";;", asIs},
		"UTF-16":      {"", "\r\n", func(text string) string { return "\xff\xfe" + wide(text) }},
	} {
		for way, save := range map[string]func(*site, string, string){"replaced": (*site).replace, "overwritten": (*site).overwrite} {
			t.Run(name+"/"+way, func(t *testing.T) {
				t.Parallel()
				export := func(lines ...string) string { return c.encode(strings.Join(lines, c.end)) }
				s := newCronSite(t, c.flags)
				s.write("stock", export("tea", "gin"))
				s.expect("tea", "gin")

				save(s, "stock", export("tea", "gin", "oil", "rye"))
				s.expect("oil", "rye")
				save(s, "stock", export("tea", "gin", "oil", "rye", "jam"))
				s.expect("jam")
			})
		}
	}
}

func TestRun_HoldsHalfALineOfAMirroredLog(t *testing.T) {
	t.Run("after a whole line", func(t *testing.T) {
		s := newCronSite(t, "")
		s.write("app.log", "one\n")
		s.expect("one")
		s.replace("app.log", "one\n\ntw")
		s.expect("", "[waiting]")
	})
	t.Run("after half a line", func(t *testing.T) {
		s := newCronSite(t, "")
		s.write("app.log", "one\ntw")
		s.expect("one", "tw")
		s.replace("app.log", "one\ntwo\nthr")
		s.expect("two", "[again]", "[waiting]")
	})
	t.Run("whose end comes first in the next copy", func(t *testing.T) {
		s := newCronSite(t, "")
		s.write("app.log", "one\n")
		s.expect("one")
		s.replace("app.log", "one\ntwo")
		s.expect("[waiting]")
		s.replace("app.log", "one\ntwo\nthr")
		s.expect("two", "[waiting]")
	})
}

func TestRun_TakesAnotherFileUnderAMissingNameForNew(t *testing.T) {
	s := newCronSite(t, "")
	s.write("orders", "id\nrye\n")
	s.expect("id", "rye")
	s.remove("orders")
	s.expect()

	s.write("orders", "id\nrye\njam\n")
	s.expect("id", "rye", "jam")
}

func TestRun_ContinuesTheSameFileWhenItReturns(t *testing.T) {
	s := newCronSite(t, "")
	s.write("orders", "rye\n")
	s.expect("rye")
	s.rename("orders", "far/away/orders")
	s.expect()

	s.write("far/away/orders", "jam\n")
	s.rename("far/away/orders", "orders")
	s.expect("jam")
}

func TestRun_ComparesAllOfAnOverwrittenExportThatHasGrown(t *testing.T) {
	var rows []string
	for i := range 3 * window / 8 {
		rows = append(rows, fmt.Sprintf("%05d,a", i))
	}
	s := newCronSite(t, "")
	s.write("stock", strings.Join(rows, "\n")+"\n")
	s.expect(rows...)

	rows[len(rows)/2] = "edit,it"
	rows = append(rows, "one more")
	s.overwrite("stock", strings.Join(rows, "\n")+"\n")
	s.expect(append(rows, "[again]")...)
}

// meteredText is a text of any length whose sums are all 0.
type meteredText struct{ read *int64 }

func (t meteredText) crc(from, to int64) (uint32, bool) {
	*t.read += to - from
	return 0, true
}

func TestDecide_ReadsAllTheSentTextOnlyOfAChangedFileAtTheStart(t *testing.T) {
	for name, c := range map[string]struct {
		sent, growth      int64
		starting, readAll bool
	}{
		"at the limit":   {comparedBytesMax, 1, true, true},
		"above it":       {comparedBytesMax + 1, 1, true, false},
		"a resting file": {comparedBytesMax, 0, true, false},
		"a later look":   {comparedBytesMax, 1, false, false},
	} {
		seen := version{ID: fileID{Inode: 1}, Size: c.sent, Len: c.sent, Head: sum{N: window}, End: sum{N: window}}
		r := &row{ID: 1, Role: live, Seen: seen, Progress: progress{Sent: sum{N: c.sent}}}
		var read int64
		f := &file{version: seen, role: live, matched: true, text: meteredText{&read}}
		f.Len += c.growth
		f.Modified += c.growth

		p := decide([]*row{r}, []*file{f}, situation{starting: c.starting})
		if len(p.streams) != 1 || p.streams[0].file != f || (read >= c.sent) != c.readAll {
			t.Errorf("%s: %d streams, after reading %d bytes", name, len(p.streams), read)
		}
	}
}

func TestRun_ContinuesALogInTheOutputOfSvlogdsProcessor(t *testing.T) {
	s := newSite(t, "", "")
	s.write("current", "tea\n")
	s.age("current", time.Hour)
	s.expect("tea")

	if runtime.GOOS == "windows" { // unlike NTFS, wine would give the next file the index of the deleted one
		s.must(os.Link(s.path("current"), filepath.Join(t.TempDir(), "kept")))
	}

	s.write("current", "gin\n")
	s.compress("current", "@400000006b42d9db33c22134.s")
	s.age("@400000006b42d9db33c22134.s", time.Minute)
	s.write("current", "oil\n")
	s.expect("gin", "oil")
}

func TestRun_WaitsForTheEndOfSvlogdsProcessor(t *testing.T) {
	const name = "@400000006b42d9db33c22134"
	s := newSite(t, "", "")
	s.write(name+".u", "tea\n")
	s.expect("tea")

	s.write("scratch", "tea\n")
	s.compress("scratch", name+".t")
	s.age(name+".t", time.Minute)
	s.expect()

	s.rename(name+".t", name+".s")
	s.remove(name + ".u")
	s.expect()
}

func TestRun_SendsAllOfASpoolsArchiveThatBeginsLikeADeletedFile(t *testing.T) {
	s := newCronSite(t, "")
	s.write("north", "rye\n")
	s.expect("rye")

	s.write("north", "jam\n")
	s.compress("north", "south.gz")
	s.expect("rye", "jam")
}
