package produce

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// reportEarlierDays is for a command that has another bookmark or journal each day. It names the files that the previous one has left
// unsent, and those of the days between. With one state for all days, a tail.Inventory does this.
func (w *options) reportEarlierDays(out io.Writer) {
	sentTexts, config := bookmark.SentTexts, w.folderConfig()
	if w.inFolder {
		sentTexts = folder.SentTexts
	}
	for _, state := range slices.Backward(tail.EarlierPaths(w.Resume)) {
		texts, found := sentTexts(state, w.Topic)
		if !found {
			continue
		}
		for _, file := range config.EarlierFiles(tail.DateOf(state)) {
			if !file.HasOneOf(texts) {
				fmt.Fprintln(out, "omnibus:", tail.EarlierFileMessage(file.Name()))
			}
		}
		return
	}
}

// reportMovedState warns if a default state is new because its folder was renamed, or a link like current leads to another one.
func (w *options) reportMovedState(out io.Writer) {
	if !strings.Contains(filepath.Base(w.Resume), bookmark.Suffix) || exists(w.Resume) {
		return
	}
	config := w.folderConfig()
	for _, state := range folder.SiblingStates(w.Resume) {
		if bookmark.HasInput(state, w.Topic, w.Files) || config.MatchesJournal(state) {
			fmt.Fprintf(out, "omnibus: %s is new, and %s has progress for the same names: if that folder was replaced, its unsent lines are left out; "+
				"keep the progress elsewhere with --resume=PATH\n", w.Resume, state)
			return
		}
	}
}
