package bookmark

import (
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// reportEditedCopies warns of each new file that has lines of another listed one, unless it has a warning already.
func (p *planner) reportEditedCopies() {
	samples, earlier := make(tail.SampleIndex), p.warnings
	for _, isNew := range []bool{false, true} {
		for _, file := range p.files {
			if (p.latest[file] == nil) != isNew {
				continue
			}
			sums := tail.LineChecksums(file.content().head, p.work.delimiter())
			namesFile := func(warning string) bool { return strings.Contains(warning, file.name) }
			if warning := samples.CopyWarning(file.name, sums); isNew && warning != "" && !slices.ContainsFunc(earlier, namesFile) {
				p.warnings = append(p.warnings, warning)
			}
			samples.Add(file.name, tail.Sample(sums))
		}
	}
}
