package folder_test

import (
	"strings"
	"testing"
)

// sendAndReplace sends a log, and rotates it.
func (s *site) sendAndReplace(first, next string, flags ...string) {
	s.add("app.log", first)
	s.send("*.log", flags...)
	s.rename("app.log", "app.log.1")
	s.add("app.log", next)
}

func TestSyntax_WarnsIfTheNextFileHasAnotherSeparator(t *testing.T) {
	s := newSite(t)
	s.sendAndReplace("k1,v1\nk2,v2\n", "k3;1,5\nk4;2,5\n", "--format", "csv")
	s.warns("may be separated by ';'", "*.log", "--format", "csv")
}

func TestSyntax_WarnsIfLaterQuotesEncloseAField(t *testing.T) {
	s := newSite(t)
	s.sendAndReplace("k1\t\"a\" b\n", "k2\t\"x \"\"y\"\"\"\n", "--format", "tsv")
	s.warns("quotes around fields were kept", "*.log", "--format", "tsv")
}

func TestSyntax_RejectsAnEncodingThatCountsLinesDifferently(t *testing.T) {
	for _, c := range []struct {
		delimiter, encoding string
		rejected            bool
	}{
		{"\n", "utf-16le", true}, {"\n", "ibm037", true}, {"|", "shift_jis", true}, {"§", "windows-1252", true},
		{"\n", "shift_jis", false}, {"|", "windows-1252", false},
	} {
		t.Run(c.encoding, func(t *testing.T) {
			s := newSite(t)
			s.add("a.log", "a1"+c.delimiter)
			s.send("", "--delimiter", c.delimiter)
			result := s.run("", "--delimiter", c.delimiter, "--encoding", c.encoding)
			if strings.Contains(result.Err, "keep the old value") != c.rejected {
				t.Errorf("%+v", result)
			}
		})
	}
}

func TestSyntax_AShortUTF8FileFollowsUTF16(t *testing.T) {
	s := newSite(t)
	s.sendAndReplace("\xff\xfeo\x00n\x00e\x00\n\x00", "two\nthree\n")
	s.send("*.log")
	s.has("one two three")
}

func TestSyntax_EncodingAppliesAfterAFileWithAByteOrderMark(t *testing.T) {
	for _, argument := range []string{"app.log", "*.log"} {
		t.Run(argument, func(t *testing.T) {
			s, flags := newSite(t), []string{"--encoding", "windows-1252", "--follow", "--exit-at-end"}
			for _, line := range []string{"\ufeffKöln\n", "Zürich\n"} {
				s.add("app.log", line)
				s.send(argument, flags...)
			}
			s.rename("app.log", "app.log.1")
			s.add("app.log", "Malm\xf6\n")
			s.send(argument, flags...)
			s.has("Köln Zürich Malmö")
		})
	}
}

func TestFormats_AnEncodingAppliesToAFileThatStoppedAtItsColumnNames(t *testing.T) {
	s, flags := newSite(t), []string{"--format", "csv", "--key-column", "id"}
	s.add("a.csv", "id,\xc3\xfb\xb3\xc6\n1,\xbf\xa7\xb7\xc8\n")
	if result := s.run("", flags...); !strings.Contains(result.Err, "--encoding") {
		t.Fatalf("%+v", result)
	}
	s.send("", append(flags, "--encoding", "gb18030")...)
	s.has(`{"id":"1","名称":"咖啡"}`)
}

func TestFormats_SkippingIsNotAdvisedIfNoRowCanBeRead(t *testing.T) {
	s := newSite(t)
	s.add("a.csv", "a,b\n1,2\n")
	if result := s.run("", "--format", "csv", "--key-column", "id"); !strings.Contains(result.Err, "skip or dlq would send none of it") {
		t.Errorf("%+v", result)
	}
	s.send("", "--format", "csv", "--key-column", "a")
	s.has(`{"a":"1","b":"2"}`)
}

func TestFormats_AChangedEncodingAppliesToTheColumnNames(t *testing.T) {
	s, flags := newSite(t), []string{"--format", "csv", "--value-json", "--encoding"}
	s.add("a.csv", "id,M\xecsto\n1,Praha\n")
	s.send("", append(flags, "windows-1252")...)
	s.add("a.csv", "2,Plze\xf2\n")
	s.warns("are read again", "", append(flags, "windows-1250")...)
	s.add("a.csv", "3,Brno\n")
	s.send("", append(flags, "windows-1250")...)
	s.has(`{"id":"1","Mìsto":"Praha"} {"id":"2","Město":"Plzeň"} {"id":"3","Město":"Brno"}`)
}
