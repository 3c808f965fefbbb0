package produce

import (
	"fmt"
	"io"
	"slices"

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
