package folder_test

import (
	"strings"
	"testing"
)

func TestResume_WarnsOfInputThatIsNamedAsDLQ(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "no JSON\n")
	s.add("failed.txt", `{"k":1}`)
	flags := func(dlq string) []string {
		return []string{"--key", ".k", "--on-bad-input", "dlq", "--dlq", s.path(dlq)}
	}
	const warning = "is not sent, because it is the --dlq file"
	for range 2 { // the second run finds a dead letter
		if result := s.run("{a.txt,letters}", flags("letters")...); strings.Contains(result.Err, warning) {
			t.Fatalf("%+v", result)
		}
	}
	s.remove("letters")
	s.warns(warning, "*.txt", flags("failed.txt")...)
}
