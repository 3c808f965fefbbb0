package livepage

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/health"
)

func source(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// kinds returns the kinds of findings, or of events, in a source file.
func kinds(t *testing.T, name string, fewest int) map[string]bool {
	t.Helper()
	all := make(map[string]bool)
	for _, found := range regexp.MustCompile(`(?:Kind: |Kind = |Kind, f\.ForMillis = |batchEvent\()"([a-z ]+)"`).FindAllStringSubmatch(source(t, name), -1) {
		all[found[1]] = true
	}
	if len(all) < fewest {
		t.Fatalf("only %v were found in %s", all, name)
	}
	return all
}

func TestEachFindingHasItsSentences(t *testing.T) {
	sentences, document := source(t, "page/sentence.js"), source(t, "../../docs/metrics.md")
	for kind := range kinds(t, "findings.go", 10) {
		if n := len(regexp.MustCompile(`(?m)^  '?`+kind+`'?: \(`).FindAllString(sentences, -1)); n != 2 {
			t.Errorf("%d sentences for %q in page/sentence.js, instead of an English and a Chinese one", n, kind)
		}
		if !strings.Contains(document, "`"+kind+"`") {
			t.Errorf("docs/metrics.md does not name %q", kind)
		}
	}
}

func TestEachNameHasItsWords(t *testing.T) {
	var names []string
	for kind := range kinds(t, "trace_stats.go", 6) {
		names = append(names, "event "+kind)
	}
	for _, reason := range append(reasonNames[:], "retry") {
		names = append(names, "reason "+reason, "why "+reason)
	}
	waits := regexp.MustCompile(`core\.Wait\w+: "([a-z ]+)"`).FindAllStringSubmatch(source(t, "../../snapshot.go"), -1)
	if len(waits) < 10 {
		t.Fatalf("only %v were found", waits)
	}
	for _, wait := range waits {
		names = append(names, "wait "+wait[1])
	}
	names = append(names, "wait between")
	words := source(t, "page/words.js")
	for _, name := range names {
		if !strings.Contains(words, "  '"+name+"': [") {
			t.Errorf("page/words.js has nothing for %q", name)
		}
	}
}

func TestEachTroubleAndCauseHasItsWords(t *testing.T) {
	hasKey := func(key string) *regexp.Regexp { return regexp.MustCompile(`(?m)^  '?` + key + `'?: `) }
	for _, kind := range health.Kinds {
		if n := len(hasKey(string(kind)).FindAllString(source(t, "page/troubles.js"), -1)); n != 2 {
			t.Errorf("%d sentences for %q in page/troubles.js, instead of an English and a Chinese one", n, kind)
		}
	}
	for _, cause := range health.Causes() {
		if !hasKey(string(cause)).MatchString(source(t, "page/causes.js")) {
			t.Errorf("page/causes.js has nothing for %q", cause)
		}
	}
}
