package folder

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// unsavedWarningAfter is how long a save may wait for the disk without a warning.
const unsavedWarningAfter = 5 * time.Second

const unsavedWarning = "the progress cannot be saved, so a later run cannot report lines that are lost meanwhile: delete no files until they are sent"

// saveWhileScanning is save for the goroutine of Run. A disk that cannot be written delays a save without limit, so it calls scan
// during such a delay. What the scans find is saved too.
func (r *runner) saveWhileScanning(ctx context.Context, scan func()) error {
	done := make(chan error, 1)
	save := func() {
		defer r.Recover()
		done <- r.save(ctx)
	}
	go save()
	ticks := time.NewTicker(scanInterval)
	defer ticks.Stop()
	for scanned, warned := false, false; ; {
		select {
		case err := <-done:
			if err != nil || !scanned || !r.takeRescanRequest() {
				return err
			}
			scanned = false
			go save()
		case <-ticks.C:
			since := r.saving.waitsSince.Load()
			if since == nil || time.Since(*since) < scanInterval {
				continue
			}
			if !warned && time.Since(*since) >= unsavedWarningAfter {
				warned = true
				r.Notify(unsavedWarning)
			}
			scan()
			scanned = true
		}
	}
}

// While many sessions run, encoding the state takes one part in encodeShare of the time, so that more of them share a save.
const encodeShare = 8

// save writes the state, unless a concurrent call has written all changes so far. The caller must not hold r.mu.
func (r *runner) save(ctx context.Context) error {
	r.mu.Lock()
	wanted, shared := r.changes, r.running > encodeShare
	r.mu.Unlock()
	r.saving.Lock()
	defer r.saving.Unlock()
	if r.saving.changes >= wanted {
		return nil
	}
	if shared {
		time.Sleep(time.Until(r.saving.next))
	}
	began := time.Now()
	text, changes, err := r.encode()
	r.saving.next = began.Add(min(encodeShare*time.Since(began), scanInterval))
	if err == nil {
		err = r.writeState(ctx, text)
	}
	if err != nil {
		return fmt.Errorf("save the progress: %w", err)
	}
	r.saving.changes, r.saving.at = changes, began
	return nil
}

// writeState replaces the file once the journal has all that it describes. A run that keeps running waits for free space, as the
// journal does, because an exit would close the deleted files that it can still finish.
func (r *runner) writeState(ctx context.Context, text []byte) error {
	defer r.saving.waitsSince.Store(nil)
	r.saving.waitsSince.Store(new(time.Now()))
	if err := r.Output.Sync(ctx); err != nil {
		return err
	}
	r.saving.waitsSince.Store(nil)
	for {
		err := replaceFile(filepath.Join(r.Dir, stateName), text)
		if !syserr.IsDiskFull(err) || !r.runsForever() {
			return err
		}
		if r.saving.waitsSince.CompareAndSwap(nil, new(time.Now())) {
			r.Notify(fmt.Sprintf("%v: free some space there", err))
		}
		select {
		case <-time.After(scanInterval):
		case <-ctx.Done():
			return err
		}
	}
}

func (r *runner) encode() (text []byte, changes uint64, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := state{
		Format: stateFormat, Version: formatVersion, OldestReader: formatVersion, Settings: r.settings(), Since: r.since, Forgotten: r.forgotten,
		Checked: r.checked, MatchedPatterns: r.matchedPatterns, Subfolders: r.subfolders.paths, Unread: r.unreadFiles(),
		Olddir: tail.EscapePath(r.Olddir), Encoding: r.Input.Encoding, CRLFEndsLines: !r.Input.KeepPlainCRLF,
		KeyFlags: r.KeyFlags, Folders: r.folders, Columns: r.columns, Copies: slices.Collect(maps.Values(r.copies)), Inventory: r.inventory.State(),
	}
	for _, e := range r.entries {
		slot := e.savedFileState
		slot.Late = e.lateWithVersion()
		s.Slots = append(s.Slots, &slot)
	}
	s.convertPaths(tail.EscapePath)
	text, err = json.Marshal(&s)
	return text, r.changes, err
}

func replaceFile(path string, text []byte) error {
	next := path + ".next"
	file, err := os.OpenFile(next, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	if err := errors.Join(err, sysfile.Sync(file), file.Close()); err != nil {
		return err
	}
	if err := sysfile.Rename(next, path); err != nil {
		return err
	}
	return sysfile.SyncDir(filepath.Dir(path))
}
