package produce

import (
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
)

// checkJournal returns the mistakes of a command line with --journal.
func (w *options) checkJournal(given func(flag string) bool) error {
	var m cli.UsageErrors
	m.AddIf(slices.ContainsFunc(w.Files, func(name string) bool { return name != "-" }),
		"--journal is for standard input, and would send a file again on every run: use --resume for files")
	for _, flag := range []string{"resume", "follow", "transaction", "sync", "dlq", "progress-interval"} {
		m.AddIf(given(flag), "--journal cannot be used with --%s", flag)
	}
	m.Add(w.checkJournalLimits("--journal"))
	m.Add(stored.CheckNotRefusedDir(w.Journal))
	return m.Err()
}

// checkJournalLimits returns the mistakes of any command line whose lines go through a journal. why names the cause of that.
func (w *options) checkJournalLimits(why string) error {
	var m cli.UsageErrors
	m.AddIf(w.OnDoubt != onDoubtStop && w.OnDoubt != onDoubtAgain, "--on-doubt is %q, want %s or %s", w.OnDoubt, onDoubtStop, onDoubtAgain)
	if format, _ := parseFormat(w.Flags.Output, &cli.IO{}); format != nil {
		m.AddIf(slices.ContainsFunc(format.parts, func(p formatPart) bool { return strings.IndexByte("poT", p.verb) >= 0 }),
			"with %s, --output is printed when a line is on disk, so it cannot contain %%p, %%o or %%T: try '%%n\\n'", why)
	}
	return m.Err()
}
