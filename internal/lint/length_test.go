package lint

import (
	"bytes"
	"regexp"
	"testing"
)

var (
	pageLink = regexp.MustCompile(`docs/[\w.-]+\.md`)
	// otherPages matches the rows of the README's table that list references and contributors' pages.
	otherPages = regexp.MustCompile(`(?m)^\| (?:reference|contribute) \|.*`)
)

func TestManual_StaysShort(t *testing.T) {
	pages := make(map[string][]byte)
	for _, file := range texts(t) {
		pages[file.path] = file.data
	}
	excluded := bytes.Join(otherPages.FindAll(pages["README.md"], -1), nil)
	var manual []byte
	for _, link := range pageLink.FindAll(pages["README.md"], -1) {
		if !bytes.Contains(excluded, link) {
			manual, excluded = append(manual, pages[string(link)]...), append(excluded, link...)
		}
	}
	for _, c := range []struct {
		name string
		text []byte
		most int
	}{{"README.md", pages["README.md"], 1000}, {"CHANGELOG.md", pages["CHANGELOG.md"], 700}, {"the users' pages", manual, 18_000}} {
		if words := len(bytes.Fields(c.text)); words == 0 || words > c.most {
			t.Errorf("%s: %d words, want 1 to %d: shorten them, or move details to a reference", c.name, words, c.most)
		}
	}
}
