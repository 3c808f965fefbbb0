package test

import (
	"regexp"
	"strings"
	"testing"
)

// messageTable matches the rows of a table whose first column has messages.
var messageTable = regexp.MustCompile(`(?m)^\| message \|.*\n.*\n((?:\|.*\n)+)`)

// quotedErrors returns the parts of messages that docs/ERRORS.md quotes, in blocks of text and in the columns "message".
// Line ends, <br> and … separate the parts.
func quotedErrors(t *testing.T) (quotes []string) {
	t.Helper()
	var text strings.Builder
	for _, b := range documentNamed(t, "docs/ERRORS.md").blocks {
		if b.lang == "text" {
			text.WriteString(b.body)
		}
	}
	for _, table := range messageTable.FindAllStringSubmatch(read(t, "docs/ERRORS.md"), -1) {
		for row := range strings.Lines(table[1]) {
			text.WriteString(strings.Split(row, "|")[1] + "\n")
		}
	}
	for _, quote := range regexp.MustCompile(`\n|<br>|…`).Split(text.String(), -1) {
		if quote = strings.TrimSpace(quote); quote != "" {
			quotes = append(quotes, quote)
		}
	}
	return quotes
}
