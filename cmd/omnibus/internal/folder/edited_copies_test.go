package folder_test

import (
	"fmt"
	"strings"
	"testing"
)

func withoutLine(text string, n int) string {
	lines := strings.SplitAfter(text, "\n")
	return strings.Join(lines[:n], "") + strings.Join(lines[n+1:], "")
}

func TestResume_WarnsOfAnEditedCopyOfARotatedFile(t *testing.T) {
	s := newSite(t)
	s.add("app.log", numbered("first"))
	s.send("*.log")
	s.rename("app.log", "app.log.1")
	s.add("app.log", numbered("second"))
	s.send("*.log")
	s.add("fixed.log", withoutLine(numbered("first"), 9))
	s.warns("fixed.log has lines of", "*.log")
}

func TestResume_WarnsOfAnEditedCopyOfAListWithoutNumbers(t *testing.T) {
	var list strings.Builder
	for letter := 'a'; letter <= 'z'; letter++ {
		fmt.Fprintf(&list, "%c@example.org\n", letter)
	}
	s := newSite(t)
	s.add("addresses.txt", list.String())
	s.send("*.txt")
	s.add("fixed.txt", withoutLine(list.String(), 9))
	s.warns("fixed.txt has lines of", "*.txt")
}
