package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

const (
	// Files are polled at an interval between pollMin and pollMax that makes polling take one part in pollShare of the time.
	pollMin, pollMax = 100 * time.Millisecond, 900 * time.Millisecond
	pollShare        = 100
	// watchedWithin is the longest time between two scans in which no file can have come and gone.
	watchedWithin = 2 * time.Second
	// lazySaveInterval is how long a change of the table may stay unsaved if only messages depend on it.
	// A large table waits lazySavePerRow for each row, so that saves take the same share of the time.
	lazySaveInterval = 5 * time.Second
	lazySavePerRow   = 5 * time.Millisecond

	streamsMax = 100_000
)

// Config defines the files, and how they become records.
type Config struct {
	// Files has names, folders and patterns. Exclude has patterns for the ends of the paths to leave out.
	Files, Exclude []string
	// State is the path of the bookmark, or the folder of the journal. DeadLetters is the path of the dead-letter file, or empty.
	State, DeadLetters string
	// Output is a file to which the command prints, or nil.
	Output *os.File
	// Follow, ExitAtEnd, FromEnd and Olddir are the flags of these names.
	Follow, ExitAtEnd, FromEnd bool
	Olddir                     string

	Topic          string
	Input          *input.Options
	RecordBytesMax int
	// Notify prints a message. It must be safe for concurrent use.
	Notify func(string)
	// OnLoss, if not nil, is called for each loss, in addition to Notify.
	OnLoss func(Loss)
	// OnProgress, if not nil, is called about twice a second with Follow.
	OnProgress func(Progress)
	// OnIdle, if not nil, is called every few seconds while there is nothing to read.
	OnIdle func()
	// Recover is deferred in each goroutine.
	Recover func()
}

func (c *Config) runsForever() bool { return c.Follow && !c.ExitAtEnd }

// log is a path that is named or matches.
type log struct {
	name       string
	streams    []*stream   // the oldest first
	files      []*diskFile // of the last snapshot, by rising inode numbers
	entries    []entry     // for which that was taken
	stale      bool        // the snapshot is outdated, whatever the entries say
	mustDecide bool        // and the next look must be at all files
	due        time.Time   // when to look again in any case, or zero
	first      bool        // see situation
	wait       bool        // see plan
	failed     []string
	unlinked   time.Time // see noteLink

	examined   map[inode]*diskFile // what was read since the last snapshot, also by looks that were dropped
	hasBacklog bool                // the last look has postponed archives
	heads      map[status][]byte   // of those
}

// stream is a row, and what this process knows about it.
type stream struct {
	row
	log     *log
	file    *diskFile // holds the row; nil if none does
	changed time.Time // when the text was last seen to change
	altered bool      // see placement
	lost    bool
	queued  bool
	whole   verdict   // see showsItsEnd
	tried   attempt   // the last reading
	failed  bool      // it has failed
	late    bool      // lines after those of a newer stream were reported
	stuck   time.Time // since when its last record has had no end, or zero
	holding time.Time // since when newer streams wait for its last line
	// acked is the progress that a bookmark saves while later text has no outcome, or nil.
	acked *progress
}

func (l *log) holds(inode uint64) bool {
	return l != nil && slices.ContainsFunc(l.streams, func(s *stream) bool { return s.Gone == 0 && s.Seen.ID.Inode == inode })
}

func (l *log) hasForm(form string) bool {
	return l != nil && slices.ContainsFunc(l.streams, func(s *stream) bool { return s.Form == form })
}

// lastSeen returns a file of the last snapshot, or nil.
func (l *log) lastSeen(n inode) *diskFile {
	i, found := slices.BinarySearchFunc(l.files, n, func(f *diskFile, n inode) int { return compareInodes(f.status.inode, n) })
	if !found || n.number == 0 {
		return nil
	}
	return l.files[i]
}

func compareInodes(a, b inode) int {
	return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.device, b.device))
}

// remember keeps what was read of a file until the next snapshot.
func (l *log) remember(f *diskFile) {
	if f.status.number == 0 {
		return
	}
	if l.examined == nil {
		l.examined = make(map[inode]*diskFile)
	}
	l.examined[f.status.inode] = f
}

// urgency is how soon the table must be saved.
type urgency int

const (
	saved  urgency = iota
	lazy           // within lazySaveInterval
	urgent         // before the next line is read
)

// follower has the table, and keeps it up to date with the files.
type follower struct {
	Config
	selector   *selector
	isBookmark bool
	copied     bool         // the table was copied or restored, and so the files may have been
	save       func() error // stores the table; mu is held
	handlesMax int
	portion    int64 // portionBytes, except in tests
	warnings   input.WarningSet
	watching   sync.WaitGroup
	stopWatch  context.CancelFunc

	// mu guards the rest. It is held during a scan and a read, but not while records wait for a sink.
	mu           sync.Mutex
	disk         diskReader
	listing      *listing
	grouped      bool // the rows have been moved to their logs in this listing
	logs         map[string]*log
	calm         *calm                        // nil unless the last scan has found nothing
	searched     map[string]map[uint64]string // the inodes near a folder, during one scan
	since        int64
	lastID       int64
	columns      [][]string
	scanned      time.Time
	interval     time.Duration
	starting     bool      // not all logs have had their first look, so nothing is saved
	deadline     time.Time // until when a run that ends by itself waits for files to rest
	unsaved      urgency
	nextLazySave time.Time
	err          error  // of the watching goroutine
	reportedCalm *calm  // see reportProgress
	block        []byte // the buffer of the current reading

	said    map[message]bool
	stops   bool // a message was printed that stops a bookmark
	skipped []string
	losses  []Loss
	gone    int
}

// newFollower returns a follower that continues a table. onlyNamed means a list of files without their rotated ones.
func newFollower(ctx context.Context, c Config, t table, onlyNamed bool) (*follower, error) {
	s, err := newSelector(&c, onlyNamed)
	if err != nil {
		return nil, err
	}
	f := &follower{
		Config: c, selector: s, handlesMax: handlesMax(), logs: make(map[string]*log), since: t.Since, lastID: t.LastID, columns: t.Columns,
		said: make(map[message]bool), portion: portionBytes, starting: true, stopWatch: func() {},
		disk: diskReader{
			ctx: ctx, keepsNULs: onlyNamed || c.Input.AllowsNULs(), keepsLive: c.Input.NoDecompress, keepsMatched: c.Input.SendsFileBytes(),
			buffer: make([]byte, blockBytes),
		},
	}
	for _, r := range t.Rows {
		l := f.logNamed(r.Log)
		l.streams = append(l.streams, &stream{row: r, log: l})
	}
	return f, nil
}

// isAfterCopy returns situation.copied. Other inodes and times are no sign of other files then.
func (f *follower) isAfterCopy() bool { return f.copied && f.starting }

// trustsText reports whether its text is enough for a file to continue the stream of another log.
func (f *follower) trustsText() bool { return f.isBookmark || f.isAfterCopy() }

func (f *follower) logNamed(name string) *log {
	l := f.logs[name]
	if l == nil {
		l = &log{name: name, stale: true, first: f.since == 0}
		f.logs[name] = l
	}
	return l
}

// markStale makes the next scan look at a log.
func (f *follower) markStale(l *log) {
	l.stale = true
	l.mustDecide = true
	f.calm = nil
}

// table returns the rows as they are to be stored.
func (f *follower) table() table {
	t := table{Since: f.since, LastID: f.lastID, Columns: f.columns, Rows: make([]row, 0, f.countRows())}
	for _, name := range slices.Sorted(maps.Keys(f.logs)) {
		for _, s := range f.logs[name].streams {
			r := s.row
			if s.acked != nil {
				r.Progress = *s.acked
			}
			t.Rows = append(t.Rows, r)
		}
	}
	return t.withPaths(escapePath)
}

// start gives each log its first look. It saves nothing.
func (f *follower) start(ctx context.Context) error {
	began := time.Now()
	for pending := map[*log]bool(nil); pending == nil || len(pending) > 0; {
		if err := cmp.Or(f.scan(), context.Cause(ctx)); err != nil {
			return err
		}
		unsettled := make(map[*log]bool)
		for _, l := range f.logs {
			if l.stale && (pending == nil || pending[l]) {
				unsettled[l] = true
			}
		}
		pending = unsettled

		if f.since == 0 {
			f.since = began.UnixNano()
		}
		if len(pending) > 0 {
			time.Sleep(pollMin / 10)
		}
	}
	f.starting = false
	f.reportMissingArguments()
	return nil
}

// reportMissingArguments warns of arguments that may be misspelt. A folder that is empty, or a log that was there before, is healthy.
func (f *follower) reportMissingArguments() {
	for _, argument := range f.Files {
		name, isNamed := f.selector.nameOf(argument)
		if isNamed && f.logs[name] == nil && !exists(name) {
			f.say(newMessage(kindWaiting, "%s does not exist: check the name; it is sent once it exists", argument))
		} else if !isNamed && f.lastID == 0 && f.selector.hasOtherFiles(argument) {
			f.say(newMessage(kindWaiting, "no file has matched %s so far: check the pattern (** matches any folders)", argument))
		}
	}
}

// scan looks at the logs that have changed, and saves the table. A log that changes meanwhile stays stale.
func (f *follower) scan() error {
	now := time.Now()
	f.listing.renew(now)
	if f.calm != nil && f.listing.isCurrent(now) && f.calm.lasts(now) {
		f.scanned = now
		return f.saveIfDue()
	}

	f.calm = nil
	f.searched = make(map[string]map[uint64]string)
	defer func() {
		f.scanned = now
		f.searched = nil
	}()

	relisted := f.refreshListing(now)
	due := f.dueLogs(relisted, now)
	f.interval = pollInterval(time.Since(now))
	if !f.grouped {
		return nil
	}
	if len(due) == 0 && !relisted {
		f.calm = f.newCalm(now)
	}

	looks := f.dropOutdated(f.lookAtAll(due, now))
	f.reportRepeats(looks)
	for _, k := range looks {
		f.apply(k, now)
	}
	f.reportSkipped()

	isBehind := func(l *log) bool { return l.stale || l.hasBacklog }
	if slices.ContainsFunc(due, isBehind) {
		f.interval = pollMin
	} else if f.runsForever() {
		f.interval = pollInterval(time.Since(now))
	}
	return f.saveIfDue()
}

// dueLogs returns the logs that need a look.
func (f *follower) dueLogs(relisted bool, now time.Time) (due []*log) {
	for _, l := range f.logs {
		if f.poll(l, relisted, now) {
			due = append(due, l)
		}
	}
	return due
}

// lookAtAll returns the looks that succeed, by the names of their logs. A log that cannot be read is reported, and tried again later.
func (f *follower) lookAtAll(logs []*log, now time.Time) (looks []*look) {
	slices.SortFunc(logs, func(a, b *log) int { return cmp.Compare(a.name, b.name) })
	for _, l := range logs {
		k, err := f.look(l, now)
		switch {
		case err == nil:
			looks = append(looks, k)
		case err != errChanged: // such as an error of the disk
			l.stale = false
			l.entries = slices.Clone(f.listing.logs[l.name])
			l.due = now.Add(settle)
			l.failed = []string{l.name}
			f.say(newMessage(kindUnreadable, "%s is not sent: %v", l.name, err))
		}
	}
	return looks
}

// dropOutdated closes and removes the looks whose logs have got other files meanwhile.
func (f *follower) dropOutdated(looks []*look) (current []*look) {
	if len(looks) > 0 && !f.listing.isCurrent(time.Now()) {
		f.relist(time.Now())
	}

	isSameFile := func(a, b entry) bool { return a.path == b.path && a.status.inode == b.status.inode }
	for _, k := range looks {
		if slices.EqualFunc(k.entries, f.listing.logs[k.log.name], isSameFile) {
			current = append(current, k)
		} else {
			k.close()
		}
	}
	return current
}

func (f *follower) relist(now time.Time) {
	f.listing = list(f.selector, f.logs, f.listing, now)
	f.grouped = false
}

// pollInterval returns the time between two scans that each take so long.
func pollInterval(took time.Duration) time.Duration {
	return min(max(pollShare*took, pollMin), pollMax)
}

// refreshListing lists the folders again if they may have changed, and reports whether it did.
func (f *follower) refreshListing(now time.Time) (relisted bool) {
	if !f.listing.isCurrent(now) {
		f.relist(now)
		relisted = true
	}

	for !f.grouped {
		for name := range f.listing.logs {
			f.logNamed(name)
		}
		mustRelist, err := f.regroup()
		if err != nil {
			f.listing.at = time.Time{}
			break
		}

		f.grouped = true
		if mustRelist {
			f.relist(now)
			relisted = true
		}
	}

	for _, path := range slices.Sorted(maps.Keys(f.listing.failed)) {
		if err := f.listing.failed[path]; errors.Is(err, errForeignLink) {
			f.say(newMessage(kindUnreadable, "%v", err))
		} else {
			f.say(newMessage(kindUnreadable, "%v: files there are not sent", err))
		}
	}
	return relisted
}

// poll reports whether a log needs a look.
func (f *follower) poll(l *log, relisted bool, now time.Time) bool {
	entries := f.listing.logs[l.name]
	if len(entries) == 0 && f.listing.isBlind(l.name) {
		l.stale = false
		return false
	}
	for i := 0; i < len(entries) && !relisted; i++ {
		e := &entries[i]
		seen := l.lastSeen(e.status.inode)
		if seen.isResting(now) {
			continue
		}
		if h := seen.sharedHandle(); h != nil {
			e.status = statOpen(h.File)
		} else if s, _ := statPath(e.path); s.inode == e.status.inode {
			e.status = s
		} else {
			f.listing.at = time.Time{}
			l.stale = true
		}
	}
	isDue := !l.due.IsZero() && !now.Before(l.due)
	l.stale = l.stale || isDue || l.hasBacklog || !slices.Equal(entries, l.entries)
	return l.stale
}

// reportRepeats names each new archive that has the text of a stream which has just vanished from another log.
func (f *follower) reportRepeats(looks []*look) {
	vanished := make(map[sum]*placement)
	for _, k := range looks {
		for _, p := range k.streams {
			if p.hasLostItsName() && len(p.copies) == 0 && p.Progress.Sent.N > 0 {
				vanished[p.Seen.Head] = p
			}
		}
	}
	for _, k := range looks {
		for _, p := range k.streams {
			if old := vanished[p.Seen.Head]; p.before == nil && p.Seen.Packed && old != nil && old.Log != p.Log && p.Seen.Len >= old.Seen.Len {
				f.say(newMessage(kindAgain, "%s begins like %s, which was sent, but counts as a new file: lines may arrive twice", p.Path, old.Path))
			}
		}
	}
}

func (f *follower) reportSkipped() {
	if n := len(f.skipped); n > 0 {
		f.say(newMessage(kindSkipped, "not sending %s from before the first start, such as %s: to send such files, name them or match them with a pattern",
			cli.Plural(n, "rotated file"), f.skipped[n-1]))
		f.skipped = nil
	}
}

// saveIfDue saves the table if it has changed.
func (f *follower) saveIfDue() error {
	if f.starting || f.unsaved == saved {
		return nil
	}
	if f.unsaved == lazy && time.Now().Before(f.nextLazySave) {
		return nil
	}
	return f.save()
}

// markSaved is called by the sink when it has stored the table.
func (f *follower) markSaved() {
	f.unsaved = saved
	f.nextLazySave = time.Now().Add(max(lazySaveInterval, time.Duration(f.countRows())*lazySavePerRow))
}

func (f *follower) countRows() (rows int) {
	for _, l := range f.logs {
		rows += len(l.streams)
	}
	return rows
}

// checkStreamCount returns an error past the limit.
func checkStreamCount(n int) error {
	if n > streamsMax {
		return fmt.Errorf("there are %d files, want at most %d: narrow the pattern, or delete files that were sent", n, streamsMax)
	}
	return nil
}

// watch scans once a second while the reader is busy or waits for a sink, so that files are seen and kept open before they are deleted.
func (f *follower) watch(ctx context.Context) {
	if !f.Follow {
		return
	}
	ctx, f.stopWatch = context.WithCancel(ctx)
	f.watching.Go(func() {
		defer f.Recover()
		for sleep(ctx, watchedWithin/4) == nil {
			f.mu.Lock()
			if f.err == nil && time.Since(f.scanned) > watchedWithin/2 {
				f.err = f.scan()
			}
			f.reportProgress()
			f.mu.Unlock()
		}
	})
}

// close ends the watching, saves the table, and closes the files.
func (f *follower) close() (err error) {
	f.stopWatch()
	f.watching.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.starting && f.unsaved != saved {
		err = f.save()
	}
	for _, l := range f.logs {
		for _, disk := range l.files {
			disk.close()
		}
	}
	return err
}

// Result returns what the run has found so far.
func (f *follower) Result() Result {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := Result{Missing: f.losses, Gone: f.gone, Failed: f.failedPaths()}
	if f.listing != nil {
		r.Files = len(f.listing.matched)
	}
	for _, l := range f.logs {
		if f.hasUnsentText(l) {
			r.Unsent = append(r.Unsent, l.name)
		}
	}
	slices.Sort(r.Unsent)
	return r
}

// failedPaths returns Result.Failed. The caller holds the lock.
func (f *follower) failedPaths() (paths []string) {
	if f.listing != nil {
		paths = slices.Collect(maps.Keys(f.listing.failed))
	}
	for _, l := range f.logs {
		paths = append(paths, l.failed...)
		for _, s := range l.streams {
			if s.failed && s.file != nil {
				paths = append(paths, s.Path)
			}
		}
	}
	slices.Sort(paths)
	return paths
}

// hasUnsentText reports whether a log has text that no reading has tried, or files that were not examined as they are now.
func (f *follower) hasUnsentText(l *log) bool {
	if l.stale || l.hasBacklog {
		return true
	}
	return slices.ContainsFunc(l.streams, func(s *stream) bool {
		if s.file == nil || s.Role == dormant {
			return false
		}
		isUntried := f.hasWork(s) && s.tried.version != s.Seen
		return isUntried || s.file.hasOtherSize()
	})
}

// sleep returns the context's cause if that ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, os.ErrNotExist)
}
