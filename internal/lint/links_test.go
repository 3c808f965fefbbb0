package lint

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"
)

// TestDocumentsNameWhatIsThere checks that every file and directory that a document names exists, because such names
// become outdated whenever a file moves.
func TestDocumentsNameWhatIsThere(t *testing.T) {
	all := texts(t)
	there := places(all)
	for _, file := range all {
		if path.Ext(file.path) == ".md" {
			for _, complaint := range append(missing(file, there), misplaced(file, all)...) {
				t.Error(complaint)
			}
		}
	}
}

// anywhere replaces the directory in file names that a document gives without one.
const anywhere = "*/"

// places returns the paths of all files and of their directories.
func places(all []text) map[string]bool {
	there := map[string]bool{".": true}
	for _, file := range all {
		for at := file.path; at != "."; at = path.Dir(at) {
			there[at] = true
		}
		there[anywhere+path.Base(file.path)] = true
	}
	return there
}

// missing complains about names in a document that do not exist. It checks the targets of links, relative to the document, and
// paths, relative to the root of the repository or to the document's directory. A path is a word with a slash that begins with a
// directory of the root or ends with an extension that we use. A file name without a directory may be that of any file.
func missing(doc text, there map[string]bool) []string {
	var complaints []string
	folder := path.Dir(doc.path)
	number := 0
	for line := range strings.Lines(string(doc.data)) {
		number++
		for _, name := range named(line, there) {
			if !there[path.Clean(name)] && !there[path.Join(folder, name)] && !there[anywhere+name] {
				complaints = append(complaints, fmt.Sprintf("%s:%d: there is no %s", doc.path, number, name))
			}
		}
	}
	return complaints
}

var (
	typeArguments = regexp.MustCompile(`\w\[[\w.]+\]\(`)
	linkTarget    = regexp.MustCompile(`\]\(([^)#: ]+)[^): ]*\)`)
	goInFolder    = regexp.MustCompile(`go -C (\w+) (\w+) \./`)
	pathWord      = regexp.MustCompile(`[\w./-]+`)
	ourExtension  = regexp.MustCompile(`\w\.(go|md)$`)
)

// named returns the paths in a line of a document.
func named(line string, there map[string]bool) []string {
	var names []string
	line = typeArguments.ReplaceAllString(line, "(") // type arguments are not the text of a link
	for _, link := range linkTarget.FindAllStringSubmatch(line, -1) {
		names = append(names, link[1])
	}
	line = goInFolder.ReplaceAllString(line, "go $2 ./$1/") // apply -C to the path
	for _, word := range pathWord.FindAllString(line, -1) {
		word = strings.TrimRight(strings.TrimPrefix(word, "./"), "./-")
		first, _, nested := strings.Cut(word, "/")
		ours := ourExtension.MatchString(word)
		if ours || nested && there[first] && !strings.Contains(first, ".") {
			names = append(names, word)
		}
	}
	return names
}

// misplaced complains about "`a.B` in path/file.go" in a document if the file does not contain the word B.
func misplaced(doc text, all []text) []string {
	var complaints []string
	for _, pair := range regexp.MustCompile("`(?:\\w+\\.)*(\\w+)`(?:[,;] `[^`]*`)* in ([\\w./-]+\\.go)").FindAllStringSubmatch(string(doc.data), -1) {
		word := regexp.MustCompile(`\b` + pair[1] + `\b`)
		for _, file := range all {
			if file.path == pair[2] && !word.Match(file.data) {
				complaints = append(complaints, fmt.Sprintf("%s: there is no %s in %s", doc.path, pair[1], pair[2]))
			}
		}
	}
	return complaints
}

func TestDocumentRuleCanFail(t *testing.T) {
	there := places([]text{{path: "docs/more/x.md"}, {path: "internal/wire/crc.go"}, {path: "producer.go"}})
	for line, want := range map[string]string{
		"see `internal/wire/crc.go` and producer.go.": "",
		"internal/wire: crc.go":                       "",
		"the package internal/wire, and docs/":        "",
		"[one](more/x.md), [two](https://x.y/z)":      "",
		"bytes/s, and/or, example.com/x.html":         "",
		"go run ./internal/wire -x":                   "",
		"see internal/wire/crc32.go":                  "there is no internal/wire/crc32.go",
		"go -C internal run ./wire -x":                "",
		"go -C internal run ./crc -x":                 "there is no internal/crc",
		"see consumer.go":                             "there is no consumer.go",
		"the package internal/crc":                    "there is no internal/crc",
		"[one](more/y.txt)":                           "there is no more/y.txt",
	} {
		t.Run(line, func(t *testing.T) {
			wants(t, missing(text{path: "docs/map.md", data: []byte(line + "\n")}, there), want)
		})
	}
}

func TestMisplacedNamesAreFound(t *testing.T) {
	all := []text{{path: "internal/wire/crc.go", data: []byte("package wire\n\nfunc SealCRC() {}\n")}}
	for line, want := range map[string]string{
		"`wire.SealCRC` in internal/wire/crc.go": "",
		"`SealCRC` in internal/wire/none.go":     "", // missing has said so
		"`Seal` in internal/wire/crc.go":         "there is no Seal in internal/wire/crc.go",
		"`a.b.CRC` in internal/wire/crc.go":      "there is no CRC in",
	} {
		t.Run(line, func(t *testing.T) {
			wants(t, misplaced(text{path: "docs/map.md", data: []byte(line)}, all), want)
		})
	}
}
