package javaconfig

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// sectionHeader matches a line that begins a section, as in INI files.
var sectionHeader = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[ \t\f]*\[[ \t]*([^\[\]=]*?)[ \t]*\][ \t]*(?:[#;].*)?$`)
})

// Names of sections with settings for producers, and of sections for other programs.
var (
	producerSections    = []string{"", "default", "common", "global", "general", "kafka", "client", "producer"}
	nonProducerSections = []string{"consumer", "admin", "streams", "connect", "broker", "server", "topic", "schema-registry", "registry", "ksql"}
)

// LineNote is a warning about a line.
type LineNote struct {
	Line int
	Text string
}

// FilterProducerSections removes the sections that are not for producers: files for librdkafka programs may contain [default], [producer] and
// [consumer]. Removed lines become empty, so that line numbers do not change. A section with an unknown name is kept if there
// is only one. A file without sections is not changed.
func FilterProducerSections(text string) (producers string, notes []LineNote, err error) {
	lines := splitPhysicalLines(text)
	headers := make(map[int]string) // by line index
	var unknown []string
	for i, line := range lines {
		found := sectionHeader().FindStringSubmatch(line)
		if found == nil || i > 0 && hasLineContinuation(lines[i-1]) {
			continue
		}
		name := strings.NewReplacer("_", "-", " ", "-", ".", "-").Replace(strings.ToLower(found[1]))
		headers[i] = name
		if !slices.Contains(producerSections, name) && !slices.Contains(nonProducerSections, name) && !slices.Contains(unknown, name) {
			unknown = append(unknown, name)
		}
	}
	switch {
	case len(headers) == 0:
		return text, nil, nil
	case len(unknown) > 1:
		return "", nil, fmt.Errorf("it has %d candidate sections, including [%.60s] and [%.60s]: keep only one of them in the file", len(unknown), unknown[0], unknown[1])
	}
	others := false
	for i, line := range lines {
		name, isHeader := headers[i]
		if isHeader {
			if others = slices.Contains(nonProducerSections, name); others {
				notes = append(notes, LineNote{i + 1, fmt.Sprintf("the section [%s] is ignored: it is not for a producer", name)})
			}
		}
		if isHeader || others || strings.HasPrefix(strings.TrimLeft(line, blanks), ";") {
			lines[i] = ""
		}
	}
	return strings.Join(lines, "\n"), notes, nil
}
