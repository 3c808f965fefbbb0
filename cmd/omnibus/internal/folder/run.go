package folder

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

const (
	// scanInterval is the polling interval of idle files and of folders. A run that ends by itself polls at scanIntervalFinite.
	scanInterval       = 900 * time.Millisecond
	scanIntervalFinite = 100 * time.Millisecond
	// scanPauseMin is the time between two scans from which the process counts as paused.
	scanPauseMin = 5 * time.Second
	// relistInterval is how often folders are listed although they seem unchanged.
	relistInterval = 5 * time.Minute
	// saveInterval is how often changes are saved that a restart could find again.
	saveInterval = 10 * time.Second
	// sessionsMax is the number of files that are read at a time. Up to lingeringMax further sessions may linger at the ends of
	// large files, which would be costly to read again. See also openFileLimits.
	sessionsMax  = 256
	lingeringMax = 2000
	// reportInterval is the least time between two warnings of one kind about the input or its order.
	reportInterval = time.Hour
)

// runner is the state of Run.
type runner struct {
	Config
	selection pathSelector
	listings  tail.DirCache
	inventory *tail.Inventory
	unsent    unsentCheck
	idle      idleFiles
	kept      tail.KeptFiles
	fail      context.CancelCauseFunc
	ended     chan struct{} // has a value after a session has ended
	unblocked atomic.Bool   // an entry no longer waits for its after
	sessions  sync.WaitGroup
	// matching is a semaphore that keeps sessions from ending while a snapshot is matched. The matcher releases mu to read files,
	// and relies on which entries are running and at their paths. It is taken before mu.
	matching chan struct{}

	// parsing is held by a session except while it reads or waits. So parsers, encoders and Output need no locks, and all sessions
	// share one batch.
	parsing struct {
		sync.Mutex
		batch
		noted map[string]time.Time // see reportWarnings
	}
	saving struct {
		sync.Mutex
		changes uint64
		at      time.Time // when the saved state was current
		next    time.Time // see encodeShare
		// waitsSince is set while a save waits for the journal or for free space. It needs no lock.
		waitsSince atomic.Pointer[time.Time]
	}
	reported reportedMessages

	mu      sync.Mutex   // guards the following fields and the entries; it may be taken while parsing or saving is held
	entries []*fileEntry // by slot
	unused  []*fileEntry
	cleared []*fileEntry          // free slots that the present snapshot must not reuse
	byPath  map[string]*fileEntry // the attached entries
	byInode map[uint64][]*fileEntry
	// family has the entries with a path, also those that are gone, and those with the name of one of its rotated files.
	family      map[string][]*fileEntry
	queue       []*fileEntry
	order       fileOrder
	running     int
	lingering   int
	limits      openFileLimits
	descriptors int   // how many more files may be held
	reserved    int64 // see reserveMemory
	since       time.Time
	forgotten   time.Time
	columns     [][]string
	view        *folderSnapshot
	folders     map[string]folderID
	copies      map[fileStat]knownCopy
	waiting     map[string]*pendingFile
	removed     []removedFile // only the goroutine of Run changes it
	removedWait *catchUp      // for the files among them that were noticed until its time
	untracked   []*file       // the matching files without an entry that may grow, such as rotated ones
	problems    map[string]error
	watches     map[watchKey]*tail.LateWriteWatch
	losses      []tail.DataLoss
	unchecked   int    // Result.Gone
	changes     uint64 // counts the changes of the state
	urgent      bool   // the state must be saved before a session starts
	stale       bool   // the next scan needs a new snapshot

	matchedPatterns   []string // state.MatchedPatterns
	subfolders        omittedSubfolders
	reportedUnskipped bool
	checked           checkedFiles
	scanned           time.Time // when the last scan began
	observedSince     time.Time // since when there were scans without a pause
}

// newRunner returns a runner that knows no file yet.
func newRunner(config Config) (r *runner, err error) {
	r = &runner{
		Config: config, ended: make(chan struct{}, 1), matching: make(chan struct{}, 1),
		byPath: make(map[string]*fileEntry), copies: make(map[fileStat]knownCopy),
		watches: make(map[watchKey]*tail.LateWriteWatch), limits: limitsFor(openFilesMax()),
	}
	r.descriptors, r.saving.at = r.limits.idle, time.Now()
	r.scanned, r.observedSince = time.Now(), time.Now()
	r.parsing.noted = make(map[string]time.Time)
	if r.Olddir != "" {
		r.Olddir = filepath.Clean(r.Olddir)
	}
	r.selection, err = newPathSelector(&config)
	return r, err
}

// Run sends the files until ctx ends, or without Follow until they are sent. The error is one that concerns all files.
func Run(ctx context.Context, config Config) (Result, error) {
	r, err := newRunner(config)
	if err != nil {
		return Result{}, err
	}
	defer r.kept.Close()
	first, err := r.load(ctx)
	if err != nil {
		return Result{}, err
	}
	reading, fail := context.WithCancelCause(ctx)
	r.fail = fail
	known, isNew := r.folders, len(r.entries) == 0
	if r.refreshSnapshot(first); isNew {
		r.reportNewJournal()
	}
	r.reportOtherJournals(known)
	r.listRelatedFiles()
	r.reportUnmatchedArguments()
	r.reportExclusionsAboveRoots()
	r.reportRefilledLogs()
	tail.ReportMissingOlddir(r.Olddir, r.Notify)
	if first {
		r.changes, r.urgent = r.changes+1, true
		r.reportOldFiles()
		r.reportOtherOwner()
		r.reportSkippedText(ctx)
	} else if r.runsForever() {
		r.reportJournalBelow()
	}
	r.loop(reading)
	if err = context.Cause(reading); err == context.Cause(ctx) {
		err = nil
	}
	fail(nil)
	r.sessions.Wait()
	if r.runsForever() {
		r.reportUnreadFiles()
		r.checkOpenFiles()
	}
	r.closeWatches()
	r.reportRemovedFiles(true)
	r.reportJournalBelow()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveInterval)
	defer cancel()
	if saveErr := r.save(last); saveErr != nil {
		r.Notify(unsavedWarning)
		r.reportUnsavedRemovals()
		err = cmp.Or(err, saveErr)
	}
	return r.result(), err
}

// loop scans and starts sessions.
func (r *runner) loop(ctx context.Context) {
	interval := scanIntervalFinite
	if r.runsForever() {
		interval = scanInterval
	}
	ticks := time.NewTicker(interval)
	defer ticks.Stop()
	relisted, saved := time.Now(), time.Now()
	tick := func() {
		relist := r.runsForever() && time.Since(relisted) > relistInterval
		if relist {
			r.reportJournalBelow()
			r.listings.Clear()
			relisted = time.Now()
		}
		r.scan(relist)
		if r.queueDueEntries(); r.runsForever() {
			r.checkUnsentFiles()
			r.reportRemovedFiles(false)
		}
	}
	for r.queueDueEntries(); ctx.Err() == nil; {
		due := time.Since(saved) > saveInterval
		if r.takeRescanRequest() || due {
			if err := r.saveWhileScanning(ctx, tick); err != nil && ctx.Err() == nil {
				r.fail(err)
			}
			saved = time.Now()
		}
		running := r.startSessions(ctx)
		if running == 0 && !r.runsForever() && r.isFinished() {
			r.compareRelatedFiles(true)
			return
		}
		if due && running == 0 && r.ReleaseMemory != nil {
			r.ReleaseMemory()
		}
		select {
		case <-ctx.Done():
		case <-r.ended:
			if r.unblocked.Swap(false) {
				r.queueDueEntries()
			}
		case <-ticks.C:
			tick()
		}
	}
}

func (r *runner) takeRescanRequest() (urgent bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	urgent, r.urgent = r.urgent, false
	return urgent
}

// scan finds what has changed. A run that ends by itself looks for further files only while it has undecided ones.
func (r *runner) scan(relist bool) {
	stale := relist || r.runsForever() && r.isSnapshotStale(r.view)
	r.mu.Lock()
	if time.Since(r.scanned) > scanPauseMin {
		r.observedSince = time.Now()
	}
	r.scanned = time.Now()
	stale = stale || r.stale || r.runsForever() && slices.ContainsFunc(r.untracked, (*file).hasChanged)
	for path, c := range r.waiting {
		info, err := os.Stat(path)
		stale = stale || !c.passive || err != nil || fileStatOf(info) != c.fileStat
	}
	for i := 0; i < len(r.entries) && !stale && r.runsForever(); i++ {
		if e := r.entries[i]; !r.idle.poll(i) && e.isAtPath() && !e.dormant {
			stale = !e.pollPath() && !r.view.mayBeIncompleteFor(e.Path)
		}
	}
	r.mu.Unlock()
	if stale {
		r.refreshSnapshot(false)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reportFailedArchives()
	r.checkWatches() // a watched file may match again
}

// refreshSnapshot takes a new snapshot.
func (r *runner) refreshSnapshot(firstScan bool) {
	clear(r.idle)
	v := r.takeSnapshot()
	r.reportUnfollowedLinks(v)
	r.matching <- struct{}{}
	defer func() { <-r.matching }()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reserveMemory(max(len(r.entries), len(v.matched)))
	if !r.followMovedFolders(v) {
		return
	}
	r.matchFiles(v, firstScan)
	r.reportDanglingLinks(v)
	r.reportOmittedSubfolders(v)
	for _, e := range r.byPath {
		if e.held != nil && e.heldStamp.Inode == e.now.Inode {
			e.heldStamp = e.now.fileStat
		} else if e.held != nil && r.runsForever() { // in a folder that keeps changing, each scan takes a snapshot
			e.pollHeldFile()
		}
	}
	for _, err := range r.problems {
		r.notifyOnce(err.Error())
	}
}

// queueDueEntries queues the entries that need a session.
func (r *runner) queueDueEntries() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, e := range r.entries {
		if r.idle.has(i) || e.isFreeSlot() || e.dormant {
			continue
		}
		if r.recordGrowth(e); e.isAtPath() {
			r.keepFileOpen(e)
		}
		if r.orderAfterRotatedFiles(e); e.after != nil && !e.after.unblocksSuccessors() {
			e.after.awaited = true
		}
		if !e.queued && !e.running && r.needsSession(e) {
			e.queued, r.queue = true, append(r.queue, e)
		}
		if e.isIdle() {
			r.idle.add(e)
		}
	}
	if r.Ordered {
		r.orderQueue()
	}
}

func (r *runner) needsSession(e *fileEntry) bool {
	switch {
	case !e.isAtPath(): // before a loss is reported, a later view may show the file under another name
		gone := time.Since(e.Gone)
		return !e.Closed && !e.unmatched && (e.held != nil || !e.Pending || gone > settleTime && !r.hasActiveCandidates() || gone > 2*growingMax)
	case e.after != nil && !e.after.unblocksSuccessors(), r.view.mayBeIncompleteFor(e.Path):
		return false
	case e.failure != "":
		return r.runsForever() && e.tried != e.now && time.Now().After(e.retry)
	case e.wake, e.Pending && !e.ran && !r.Follow:
		return true
	case e.Seen == e.now && (e.ran || e.now != pathState{}), e.ran && !r.runsForever():
		return false
	}
	return !r.isUnfollowable(e) || !r.runsForever() || r.isSettled(e)
}

func (r *runner) hasActiveCandidates() bool {
	for _, c := range r.waiting {
		if !c.passive || c.unreadable != nil && !c.hasFailed() {
			return true
		}
	}
	return false
}

// isFinished reports whether a run that ends by itself has nothing more to do.
func (r *runner) isFinished() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running == 0 && !r.stale && !r.hasActiveCandidates() && !slices.ContainsFunc(r.entries, func(e *fileEntry) bool {
		return !e.isFreeSlot() && !e.dormant && (r.needsSession(e) || !e.isAtPath() && !e.Closed)
	})
}

// startSessions starts sessions for queued entries, and returns the number of sessions.
func (r *runner) startSessions(ctx context.Context) (running int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.queue) > 0 && r.running-r.lingering < r.limits.sessions && ctx.Err() == nil {
		e := r.queue[0]
		if r.takesTurn(e) && !r.order.mayBegin(e) {
			break
		}
		r.queue = r.queue[1:]
		if e.queued = false; !r.needsSession(e) {
			continue
		}
		s := r.newSession(e)
		s.needsTurn, s.orderCheck = r.wouldTakeTurn(e), r.orderCheckFor(e)
		if e.running, e.wake, e.mustExit, e.stalled = true, false, false, false; e.isAtPath() {
			e.after = nil
		}
		if r.running++; r.takesTurn(e) {
			r.order.turn = s
		}
		r.sessions.Go(func() {
			defer r.Recover()
			s.end(ctx, s.read(ctx))
			r.wakeLoop()
		})
	}
	r.reserveMemory(len(r.entries))
	return r.running
}

func (r *runner) wakeLoop() {
	select {
	case r.ended <- struct{}{}:
	default:
	}
}

func (r *runner) result() Result {
	result := Result{Files: len(r.view.matched), Failed: slices.AppendSeq(r.reportFailedArchives(), maps.Keys(r.problems)), Missing: r.losses, Gone: r.unchecked}
	for _, e := range r.entries {
		if r.closeIdleFile(e); e.failure != "" {
			result.Failed = append(result.Failed, e.Path)
		}
	}
	slices.Sort(result.Failed)
	return result
}

// fatalError is an error that concerns all files.
type fatalError struct{ error }

func fatal(err error) error {
	if _, is := errors.AsType[fatalError](err); is || err == nil {
		return err
	}
	return fatalError{err}
}
