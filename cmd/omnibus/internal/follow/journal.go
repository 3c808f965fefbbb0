package follow

// The sink for folders and patterns. The lines of many files have no order that a restart could repeat. So each block of lines goes into a
// journal with a note that has its row's progress. What changes without a record is in the table, a file beside the journal's.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

const (
	tableName       = "files.json"
	journalLockName = "journal.lock"
	// noteBytesMax is the limit of omnibus.JournalNote.Value.
	noteBytesMax = 64 << 10
	// TopicSetting is the key of the topic in JournalConfig.Fixed.
	TopicSetting = "the topic"
)

var tableHeader = header{Format: "omnibus-folder", Version: 2, OldestReader: 2}

// Journal takes the records. Only Sync is called concurrently.
type Journal interface {
	// Store is omnibus.Producer.EnqueueAll for the records of a file. It waits while the journal is full.
	Store(ctx context.Context, path string, records []omnibus.Record, note omnibus.JournalNote) error
	// Note is omnibus.Producer.Note.
	Note(ctx context.Context, name string) (value []byte, found bool, err error)
	// Sync waits until all that Store and Skip have got is on the disk.
	Sync(ctx context.Context) error
	// Skip gets bad input, unless JournalConfig.StopAtBadInput is set.
	Skip(bad *input.BadInputError) error
}

// JournalConfig defines a run with a journal.
type JournalConfig struct {
	Config
	// Fixed has the settings that must be the same in each run, by name. Syntax has those that may change until a record is stored.
	Fixed, Syntax map[string]string
	// PathKey and PathHeader are the flags of these names.
	PathKey    bool
	PathHeader string
	// StopAtBadInput ends the reading of a log at bad input.
	StopAtBadInput bool
	// GroupMax limits the records of one call of Journal.Store. 0 means no limit.
	GroupMax int
}

// journalState is the content of the table's file.
type journalState struct {
	header
	// Settings has JournalConfig.Fixed and Syntax.
	Settings map[string]string `json:"settings"`
	// Encoding is --encoding of the last run. Settings has only its class.
	Encoding string `json:"encoding,omitempty"`
	// CRLFEndsLines is the opposite of input.Options.KeepPlainCRLF in the first run, and holds for all runs.
	CRLFEndsLines bool `json:"crlf_ends_lines,omitempty"`
	// RawKeepsBytes is the opposite of input.Options.UnpacksRaw, and holds for all runs.
	RawKeepsBytes bool `json:"raw_keeps_bytes,omitempty"`
	// Begun is set if records were stored that no note shows, because an older version stored them.
	Begun bool  `json:"begun,omitempty"`
	Table table `json:"table"`
	// Created is as in a bookmark.
	Created time.Time `json:"created,omitzero"`
}

// note is what changes in a row with its records.
type note struct {
	ID       int64    `json:"stream"`
	Seq      uint64   `json:"seq"`
	Seen     version  `json:"seen"`
	Progress progress `json:"progress"`
}

func noteName(slot int) string { return "stream/" + strconv.Itoa(slot) }

// HasTable reports whether a path is the folder of an earlier run with a journal.
func HasTable(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, tableName))
	return err == nil
}

// readJournalState returns the state in a folder, with what the notes add. notes may be nil. The state has no Settings before the first run.
func readJournalState(ctx context.Context, dir string, notes Journal) (s journalState, migrated bool, err error) {
	text, version, err := readStateFile(filepath.Join(dir, tableName), tableHeader, &s)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return s, false, nil
	case err == nil && version < tableHeader.Version:
		s.Table, err = migrateFolder(ctx, text, notes)
		s.Begun = slices.ContainsFunc(s.Table.Rows, func(r row) bool { return r.Progress.Lines > 0 || r.Progress.Skip > 0 })
		return s, true, err
	}
	s.Table = s.Table.withPaths(unescapePath)
	for i := 0; err == nil && notes != nil && i < len(s.Table.Rows); i++ {
		err = applyNote(ctx, &s.Table.Rows[i], notes)
	}
	return s, false, err
}

// applyNote makes a row agree with the journal. That may also be the older of the two, in a backup.
func applyNote(ctx context.Context, r *row, notes Journal) error {
	value, found, err := notes.Note(ctx, noteName(r.Slot))
	var n note
	if err == nil && found {
		err = json.Unmarshal(value, &n)
	}
	if err != nil {
		return fmt.Errorf("read the note %s: %w", noteName(r.Slot), err)
	}

	switch {
	case n.ID == r.ID && n.Seq != r.Seq:
		r.takeNote(n)
	case n.ID < r.ID && r.Seq > 0: // the journal has none of the row's records
		r.Seq = 0
		r.Progress = progress{}
	}
	return nil
}

func (r *row) takeNote(n note) {
	r.Seq = n.Seq
	r.Progress = n.Progress
	r.Stopped = false

	if n.Seen.Len > r.Seen.Len {
		r.Grew = r.Grew || r.Seen.Len > 0
		r.Seen = n.Seen
		r.Written = n.Seen.Modified
	}
}

// hasRecords reports whether a record was ever stored.
func (s *journalState) hasRecords() bool {
	return s.Begun || slices.ContainsFunc(s.Table.Rows, func(r row) bool { return r.Seq > 0 })
}

// checkSettings returns an error if a setting has changed that must not.
func (c *JournalConfig) checkSettings(s *journalState) error {
	fixed := c.Fixed
	if s.hasRecords() {
		fixed = c.settings()
	}
	for _, name := range slices.Sorted(maps.Keys(fixed)) {
		before, known := s.Settings[name]
		wasUnset := before == "" || (name == "--encoding" && s.Encoding == "")
		isAdded := wasUnset && c.mayAdd(name)
		if known && before != fixed[name] && !isAdded {
			return fmt.Errorf("%s is %q, but was %q when %s was created: keep the old value, or choose another folder with --resume=DIR to send all files again; "+
				"move files that need the new value to a folder of their own, with its own journal", name, fixed[name], before, c.State)
		}
	}
	return nil
}

func (c *JournalConfig) settings() map[string]string {
	all := maps.Clone(c.Fixed)
	maps.Copy(all, c.Syntax)
	return all
}

// Check returns the mistakes that can be found before the journal is opened.
func (c *JournalConfig) Check(ctx context.Context) error {
	selector, err := newSelector(&c.Config, false)
	if err != nil {
		return err
	}
	if info, err := os.Stat(c.State); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is a file, such as the bookmark of a list of files, but these files need a folder for a journal: "+
			"choose another path with --resume=DIR; files that were sent are then sent again, unless you add --from-end, which skips their unsent lines too", c.State)
	}
	for _, argument := range c.Files {
		root := SearchRoot(argument)
		if _, err := os.Stat(root); err != nil {
			return err
		}
		if selector.absolute(root) == selector.absolute(c.State) {
			return fmt.Errorf("--resume is %s, which is also an input: choose another folder", c.State)
		}
	}
	s, _, err := readJournalState(ctx, c.State, nil)
	return cmp.Or(err, c.checkSettings(&s))
}

// journalRun is a follower with a journal.
type journalRun struct {
	rounds
	config  *JournalConfig
	journal Journal
	state   journalState
	batch   batch
	warned  int // the number of warnings about the input that were printed
}

// Run stores the lines of the files in a journal. It returns the context's cause if that ends first.
func Run(ctx context.Context, c JournalConfig, journal Journal) (Result, error) {
	j, err := openJournalRun(ctx, &c, journal)
	if err != nil {
		return Result{}, err
	}

	err = j.run(ctx)
	closed := j.close()
	if ctx.Err() != nil && closed != nil {
		err = closed
	}
	return j.Result(), cmp.Or(err, closed)
}

// openJournalRun continues the state of the last run.
func openJournalRun(ctx context.Context, c *JournalConfig, journal Journal) (*journalRun, error) {
	state, migrated, err := readJournalState(ctx, c.State, journal)
	if err = cmp.Or(err, c.checkSettings(&state)); err != nil {
		return nil, err
	}
	if migrated {
		state.Table.keepUnmarkedForms(ctx, &c.Config)
	}
	changed := state.takeSettings(c)
	state.applyFirstRunsOptions(c.Input)

	f, err := newFollower(ctx, c.Config, state.Table, false)
	if err != nil {
		return nil, err
	}
	state.Table = table{}

	j := &journalRun{rounds: rounds{follower: f}, config: c, journal: journal, state: state}
	f.save = func() error { return j.saveTable(ctx) }
	f.copied = isCopiedState(filepath.Join(c.State, tableName), state.Created)
	if changed || migrated || f.copied {
		f.unsaved = urgent
	}
	return j, nil
}

// takeSettings records the settings of this run, and reports whether the last run had others.
func (s *journalState) takeSettings(c *JournalConfig) (changed bool) {
	if isFirstRun := s.Settings == nil; isFirstRun {
		s.CRLFEndsLines = !c.Input.KeepPlainCRLF
	}

	changed = !maps.Equal(s.Settings, c.settings())
	if changed && !s.hasRecords() {
		s.RawKeepsBytes = c.Input.Format == "raw"
		s.Table.rewind() // the new syntax may find records
	}

	s.header = tableHeader
	s.Settings = c.settings()
	s.Encoding = c.Input.Encoding
	return changed
}

// applyFirstRunsOptions makes the input give the records that it gave when the journal was created.
func (s *journalState) applyFirstRunsOptions(o *input.Options) {
	o.UnpacksRaw = !s.RawKeepsBytes
	o.KeepPlainCRLF = !s.CRLFEndsLines
}

func (j *journalRun) run(ctx context.Context) error {
	if err := j.start(ctx); err != nil {
		return err
	}
	if err := j.saveIfDue(); err != nil {
		return err
	}
	j.watch(ctx)
	for {
		tasks, err := j.next(ctx)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := j.storeAll(ctx, tasks); err != nil {
			return err
		}
	}
}

// storeAll stores the records of a round. A task that fails holds up only the later ones of its log.
func (j *journalRun) storeAll(ctx context.Context, tasks []task) error {
	blocked := make(map[*log]bool)
	for _, t := range tasks {
		j.mu.Lock()
		l := t.stream.log
		j.mu.Unlock()
		if blocked[l] {
			continue
		}

		blocks, err := j.finish(ctx, t, j.store(ctx, t))
		if err != nil {
			return err
		}
		blocked[l] = blocks
	}
	return nil
}

// saveTable replaces the table once the journal has all that it describes. A run that keeps running waits for free space, as the
// journal does, because an exit would close the deleted files that it can still finish.
func (j *journalRun) saveTable(ctx context.Context) error {
	err := j.assignSlots()
	for err == nil {
		err = j.writeTable(ctx)
		if err == nil {
			j.markSaved()
			return nil
		}
		if syserr.IsDiskFull(err) && j.runsForever() && ctx.Err() == nil {
			j.say(newMessage(kindWaiting, "%v: free some space there", err))
			err = sleep(ctx, settle)
		}
	}
	return fmt.Errorf("save the progress: %w", err)
}

func (j *journalRun) writeTable(ctx context.Context) error {
	if err := j.syncJournal(ctx); err != nil {
		return err
	}
	return writeStateFile(filepath.Join(j.State, tableName), func(file *os.File) ([]byte, error) {
		s := j.state
		s.Table = j.table()
		s.Created = sysfile.CreationTimeOfOpen(file)
		return json.Marshal(&s)
	})
}

// syncJournal waits for the disk. After a signal it does so for a limited time.
func (j *journalRun) syncJournal(ctx context.Context) error {
	const grace = 5 * time.Second
	if err := j.journal.Sync(ctx); err == nil || ctx.Err() == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
	defer cancel()
	return j.journal.Sync(ctx)
}

// assignSlots gives the new rows the lowest free slots, so that notes do not accumulate.
func (j *journalRun) assignSlots() error {
	used := make(map[int]bool)
	var fresh []*stream
	for _, l := range j.logs {
		for _, s := range l.streams {
			if s.Slot == 0 {
				fresh = append(fresh, s)
			} else {
				used[s.Slot] = true
			}
		}
	}

	slot := 1
	for _, s := range fresh {
		for used[slot] {
			slot++
		}
		s.Slot = slot
		used[slot] = true
	}
	return checkStreamCount(len(used))
}

// fatalError is a failure of the journal or the registry, and not of a file.
type fatalError struct{ error }

func (e fatalError) Unwrap() error { return e.error }

// finish records how a task has ended. blocks reports whether the later streams of its log must wait.
func (j *journalRun) finish(ctx context.Context, t task, err error) (blocks bool, _ error) {
	for _, w := range j.warnings.List()[j.warned:] {
		j.Notify(w.Text)
		j.warned++
	}
	if fatal, ok := errors.AsType[fatalError](err); ok && ctx.Err() == nil {
		return true, fatal.error
	} else if err != nil && ctx.Err() != nil {
		return true, context.Cause(ctx)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	s := t.stream
	if errors.Is(err, errChanged) {
		j.markStale(s.log)
		j.again = true
		return true, nil
	}
	s.failed = err != nil
	if !errors.As(err, new(*fs.PathError)) { // the disk's error may pass
		s.tried = attempt{t.seen, t.ending}
	}
	if err != nil {
		j.stop(s)
		j.say(newMessage(kindUnreadable, "%v; the file is not sent from there on, until it is corrected", err))
	}
	return err != nil, j.saveIfDue()
}

// store stores the records of a task.
func (j *journalRun) store(ctx context.Context, t task) error {
	if err := j.countSkipped(ctx, t.stream); err != nil {
		return err
	}
	j.mu.Lock()
	options := *j.Input
	path := []byte(t.stream.Log)
	j.mu.Unlock()

	if j.config.PathKey {
		options.Key = path
	}
	if j.config.PathHeader != "" {
		options.Headers = append(slices.Clip(options.Headers), omnibus.Header{Key: j.config.PathHeader, Value: path})
	}

	r, err := j.read(t, &options, 0, 0, &j.warnings)
	if err != nil {
		return err
	}
	defer r.close()
	defer j.batch.reset()

	var failed error // of onBlock; nothing may be committed after it
	r.onBlock = func() error {
		failed = cmp.Or(j.commit(ctx, r, r.markReturned), context.Cause(ctx))
		return failed
	}
	for {
		record, err := r.records.Next(ctx)
		bad, isBad := errors.AsType[*input.BadInputError](err)
		switch {
		case failed != nil:
			return failed
		case err == nil:
			if err = j.add(ctx, r, record); err == nil {
				err = j.addBuffered(ctx, r)
			}
		case err == io.EOF:
			return j.commit(ctx, r, r.markEnd)
		case isBad:
			err = j.skip(ctx, r, bad)
		case errors.As(err, new(*input.RegistryError)):
			err = fatalError{err}
		default: // the records before it are sound
			err = cmp.Or(j.commit(ctx, r, r.markReturned), err)
		}
		if err != nil {
			return err
		}
	}
}

// addBuffered adds the records of the input's fast path.
func (j *journalRun) addBuffered(ctx context.Context, r *reading) error {
	for record := range r.records.BufferedRecords {
		if err := j.add(ctx, r, record); err != nil {
			return err
		}
	}
	return nil
}

// add adds a record to the batch, which it first stores if it is full.
func (j *journalRun) add(ctx context.Context, r *reading, record *omnibus.Record) error {
	if j.batch.isFull(j.config.GroupMax) {
		if err := j.commit(ctx, r, func() mark { return r.markBefore(record.Tag) }); err != nil {
			return err
		}
	}
	r.noteRecord(record.Tag)
	record.Topic = j.Topic
	j.batch.add(record)
	return nil
}

// skip passes bad input, or stores what precedes it and returns it.
func (j *journalRun) skip(ctx context.Context, r *reading, bad *input.BadInputError) error {
	if j.config.StopAtBadInput {
		return cmp.Or[error](j.commit(ctx, r, func() mark { return r.markBefore(bad.Tag) }), bad)
	}
	if err := j.journal.Skip(bad); err != nil {
		return fatalError{err}
	}
	return nil
}

// commit stores the batch with the progress that end returns. A record that the producer rejects is bad input.
func (j *journalRun) commit(ctx context.Context, r *reading, end func() mark) error {
	defer j.batch.reset()
	for records := j.batch.records; ; {
		err := j.enqueue(ctx, r, records, end())
		rejected, ok := errors.AsType[*omnibus.RecordError](err)
		isBadInput := errors.Is(err, omnibus.ErrInvalidRecord) || errors.Is(err, omnibus.ErrRecordTooLarge)
		if !ok || !isBadInput {
			return err
		}

		i := slices.IndexFunc(records, func(record omnibus.Record) bool { return record.Tag == rejected.Tag })
		if err := j.enqueue(ctx, r, records[:i], r.markBefore(rejected.Tag)); err != nil {
			return err
		}
		bad := &input.BadInputError{
			Origin: r.records.LocationOf(rejected.Tag), Tag: rejected.Tag, What: "it is not a valid record", Fix: rejected.Err.Error(), Raw: records[i].Value,
		}
		if j.config.StopAtBadInput {
			return bad
		}
		if err := j.journal.Skip(bad); err != nil {
			return fatalError{err}
		}
		records = records[i+1:]
	}
}

// enqueue stores records and the progress after them atomically.
func (j *journalRun) enqueue(ctx context.Context, r *reading, records []omnibus.Record, m mark) error {
	j.mu.Lock()
	s := r.stream
	n := note{ID: s.ID, Seq: s.Seq + 1, Seen: r.file.version, Progress: m.progress}
	name := noteName(s.Slot)
	path := s.Log
	j.mu.Unlock()

	if len(records) > 0 {
		value, _ := json.Marshal(&n) // it has only numbers and bytes
		if len(value) > noteBytesMax {
			return fmt.Errorf("%s: its column names take %d bytes, want at most %d: send this file by itself, without a pattern", path, len(value), noteBytesMax)
		}
		if err := j.journal.Store(ctx, path, records, omnibus.JournalNote{Name: name, Value: value}); err != nil {
			return fatalError{err}
		}
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	r.commit(m)
	if len(records) > 0 {
		s.Seq = n.Seq
	}
	return nil
}
