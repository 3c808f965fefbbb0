package produce

import (
	"fmt"
	"io"
	"os"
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

// movedFolderDepth is the number of folders above a new state of which reportMovedState checks the siblings.
const movedFolderDepth = 3

// reportMovedState warns if a default state is new because its folder was renamed, or a link like current leads to another one.
func (w *options) reportMovedState(out io.Writer) {
	if !strings.Contains(filepath.Base(w.Resume), bookmark.Suffix) || exists(w.Resume) {
		return
	}
	config := w.folderConfig()
	isOwn := func(state string) bool {
		return bookmark.HasInput(state, w.Topic, w.Files) || config.MatchesJournal(state)
	}
	dir, err := filepath.EvalSymlinks(filepath.Dir(w.Resume))
	if err != nil {
		return
	}
	dir, _ = filepath.Abs(dir)
	rest := filepath.Base(w.Resume)
	for range movedFolderDepth {
		parent := filepath.Dir(dir)
		if filepath.Dir(parent) == parent { // the siblings would be other file systems, which may not respond
			return
		}
		siblings, _ := os.ReadDir(parent)
		for _, sibling := range slices.Backward(siblings) {
			if state := filepath.Join(parent, sibling.Name(), rest); sibling.IsDir() && isOwn(state) {
				fmt.Fprintf(out, "omnibus: %s is new, and %s has progress for the same names: if that folder was replaced, its unsent lines are left out; "+
					"keep the progress elsewhere with --resume=PATH\n", w.Resume, state)
				return
			}
		}
		dir, rest = parent, filepath.Join(filepath.Base(dir), rest)
	}
}
