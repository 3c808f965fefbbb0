package produce

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/losses"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/journal"
)

// lossNoteName is the name of the note that has a losses.List.
const lossNoteName = "omnibus losses"

// lossNote keeps the losses of a journal's runs until one of them has exited with them. It is safe for concurrent use.
type lossNote struct {
	// saving is held during a save, so that no caller goes on while its loss is still on the way to the disk.
	saving struct {
		sync.Mutex
		saved []byte
	}
	mu struct {
		sync.Mutex
		list      losses.List
		isChanged bool
	}
}

// load reads the note of a journal that has just been opened, and adds what the opening has found.
func (n *lossNote) load(ctx context.Context, from *checkedJournal) error {
	text, found, err := from.source.Log().Note(ctx, lossNoteName)
	if err != nil {
		return err
	}

	list := losses.List{ToldRejections: from.refused}
	if found {
		n.saving.saved = []byte(text)
		if list, err = losses.Parse(n.saving.saved); err != nil {
			return err
		}
	}

	list.ToldRejections = min(list.ToldRejections, from.refused) // the user may have removed them
	list.ByJournal = list.ByJournal || from.incomplete
	n.add(func(l *losses.List) { *l = list })
	return n.save(ctx, from.source)
}

// add changes the list. It does not wait for the disk.
func (n *lossNote) add(change func(*losses.List)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(&n.mu.list)
	n.mu.isChanged = true
}

func (n *lossNote) list() losses.List {
	n.mu.Lock()
	defer n.mu.Unlock()
	list := n.mu.list
	list.Offsets = slices.Clone(list.Offsets)
	return list
}

// save waits until the disk has the list.
func (n *lossNote) save(ctx context.Context, to *journalsource.Source) error {
	n.saving.Lock()
	defer n.saving.Unlock()

	encoded, isNew := n.takeChange()
	if !isNew {
		return nil
	}
	if err := saveNotes(ctx, to, omnibus.JournalNote{Name: lossNoteName, Value: encoded}); err != nil {
		n.add(func(*losses.List) {}) // the next call tries again
		return err
	}
	n.saving.saved = encoded
	return nil
}

// takeChange returns the encoded list if that differs from the saved one.
func (n *lossNote) takeChange() (encoded []byte, isNew bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.mu.isChanged {
		return nil, false
	}

	n.mu.isChanged = false
	encoded = n.mu.list.Encode()
	return encoded, !bytes.Equal(encoded, n.saving.saved)
}

// settle saves the list after the summary, when the journal is closed. An exit code that stands for missing records clears it. The
// others do not, because a job that is repeated until it succeeds would never show the loss.
func (n *lossNote) settle(closed journal.Journal, exitCode int) error {
	if slices.Contains([]int{cli.ExitNotWritten, cli.ExitBadInput, cli.ExitUnknown}, exitCode) {
		refused, err := stored.CountRefused(closed.Dir)
		if err != nil {
			return err
		}
		n.add(func(l *losses.List) { *l = losses.List{ToldRejections: refused} })
	}

	encoded, isNew := n.takeChange()
	if !isNew {
		return nil
	}

	reopened := checkedJournal{Journal: closed}
	if err := reopened.load(); err != nil {
		return err
	}
	err := saveNotes(context.Background(), reopened.source, omnibus.JournalNote{Name: lossNoteName, Value: encoded})
	return errors.Join(err, reopened.closeUnused())
}

// saveNotes stores notes without records.
func saveNotes(ctx context.Context, to *journalsource.Source, notes ...omnibus.JournalNote) error {
	var converted []stored.Note
	for _, note := range notes {
		converted = append(converted, stored.Note{Name: note.Name, Value: string(note.Value), Written: time.Now().UnixMilli()})
	}
	return to.Log().SaveNote(ctx, converted...)
}
