package lint

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// TestTexts checks every text file, including tests and documents. The patterns below are built from parts, so that this
// file does not match them.
func TestTexts(t *testing.T) {
	for _, file := range texts(t) {
		for _, complaint := range marks(file) {
			t.Error(complaint)
		}
	}
}

// mark is text that no file may contain: one of the words, between the patterns before and after.
type mark struct {
	before, after string
	words         []string
	problem       string
}

// forbiddenMarks are those of unfinished work, and of names that exist only on the author's machine.
var forbiddenMarks = []mark{
	{`\b`, `\b`, []string{"TO" + "DO", "FIX" + "ME", "X" + "XX"}, "an open end: do it, or file an issue"},
	{"(^|[\\s\"'`(=:,\\[])/", "", []string{"home/", "root/", "work/", "Users/", "mnt/", "opt/", "srv/", "usr/local/"},
		"an absolute path that other machines do not have"},
	{`\b[A-Z]:\\+`, `\b`, []string{"Users"}, "an absolute path that other machines do not have"},
	{`\b`, `\b`, strings.Split(strings.ReplaceAll(registryHosts, " ", "."), ","),
		"the host of a package registry: builds take it from the environment"},
}

const registryHosts = "proxy golang org,sum golang org,goproxy io,goproxy cn,repo maven apache org,repo1 maven org," +
	"registry npmjs org,pypi org,files pythonhosted org,docker io,ghcr io,quay io,gcr io"

func marks(file text) []string {
	var complaints []string
	for _, m := range forbiddenMarks {
		for _, word := range m.words {
			if !bytes.Contains(file.data, []byte(word)) { // a hundred times faster than the pattern
				continue
			}
			for _, at := range regexp.MustCompile(m.before+regexp.QuoteMeta(word)+m.after).FindAllIndex(file.data, -1) {
				line := 1 + bytes.Count(file.data[:at[1]], []byte("\n"))
				complaints = append(complaints, fmt.Sprintf("%s:%d: %q: %s", file.path, line, file.data[at[0]:at[1]], m.problem))
			}
		}
	}
	return complaints
}

func TestTextRuleCanFail(t *testing.T) {
	for line, want := range map[string]string{
		"toDO and XXXL are words":                 "",
		"see https://example.com/ho" + "me/page":  "",
		"/tmp/data and internal/wo" + "rk/x":      "",
		"// TO" + "DO: later":                     "x.txt:2: \"TO" + "DO\": an open end",
		"context.TO" + "DO()":                     "an open end",
		"FIX" + "ME":                              "an open end",
		`open("/ho` + `me/alice/data")`:           "an absolute path",
		"/ro" + "ot/.m2/settings.xml":             "an absolute path",
		"dir = /wo" + "rk/main":                   "an absolute path",
		`C:\` + `Users\alice`:                     "an absolute path",
		"GOPROXY=https://proxy.gol" + "ang.org":   "the host of a package registry",
		"<url>https://repo.maven.apa" + "che.org": "the host of a package registry",
		"FROM gh" + "cr.io/x/y":                   "the host of a package registry",
	} {
		t.Run(line, func(t *testing.T) {
			wants(t, marks(text{path: "x.txt", data: []byte("first line\n" + line + "\n")}), want)
		})
	}
}
