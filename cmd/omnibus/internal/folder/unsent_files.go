package folder

import (
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A file that is rotated, compressed or moved may no longer match. This file has a tail.Inventory check that such files were read. It
// lists them, lets the sessions catch up, and then compares.

// After a change of a folder, checks take at most one part in changedCheckShare of the time, and otherwise one in idleCheckShare.
const (
	changedCheckShare = 50
	idleCheckShare    = 2000
)

// unsentCheck is the state of these checks. Only the goroutine of Run uses it.
type unsentCheck struct {
	files   []tail.RelatedFile // nil unless they wait for their comparison
	listed  time.Time
	view    *folderSnapshot // at that time; nil if the check was incomplete
	catchUp *catchUp        // nil until the next snapshot
	elapsed time.Duration
	present checkedFiles       // all related files of the listing
	open    []tail.RelatedFile // those that exist only for a writer, so that no snapshot shows their changes
}

// checkUnsentFiles does the next step of a check, if that is due.
func (r *runner) checkUnsentFiles() {
	c, share := &r.unsent, time.Duration(changedCheckShare)
	if c.view == r.view && !slices.ContainsFunc(c.open, tail.RelatedFile.HasGrown) {
		share = idleCheckShare
	}
	if c.files != nil {
		r.compareRelatedFiles(false)
	} else if time.Since(c.listed) > share*c.elapsed {
		r.listRelatedFiles()
	}
}

// checkOpenFiles is the last check of a run that was stopped. Other files can wait for the next run, but these end with their writers.
func (r *runner) checkOpenFiles() {
	if r.listRelatedFiles(); r.inventory.HasUnchecked(r.unsent.open) {
		r.scan(false)
		r.compareRelatedFiles(true)
	}
}

func (r *runner) relatedFiles(writers []tail.Writer) (files []tail.RelatedFile) {
	since, folders, ofPatterns := r.inventory.State().Since, r.logFolders(), r.patternFolders()
	for path, folder := range folders {
		folder.Since, folder.SharesOlddir, folder.Writers = since, ofPatterns[path] == nil, writers
		files = append(files, folder.RelatedFiles(&r.listings, r.Olddir)...)
	}
	found := make(map[string]bool)
	for _, file := range files {
		found[file.Name()] = true
	}
	for path, folder := range ofPatterns {
		if r.Olddir != "" && r.view.segments[path] == nil {
			files = append(files, slices.DeleteFunc(folder.RelatedFiles(&r.listings, r.Olddir), func(f tail.RelatedFile) bool { return found[f.Name()] })...)
		}
	}
	return files
}

// patternFolders returns folders like jobs/* for jobs/*/*.csv. They need not exist, because whole folders may be moved to --olddir.
func (r *runner) patternFolders() map[string]*tail.LogFolder {
	folders, names := make(map[string]*tail.LogFolder), make(map[string][]string)
	for _, p := range r.selection.patterns {
		last := len(p.segments) - 1
		folder := filepath.Join(p.root, filepath.Join(p.segments[:last]...))
		names[folder] = append(names[folder], p.segments[last])
		folders[folder] = &tail.LogFolder{Path: folder, Excludes: r.selection.excludes, Selects: func(path string) bool {
			matches := func(name string) bool { return matchName(name, filepath.Base(path)) }
			return (r.view.matches(path) || filepath.Dir(path) == folder && slices.ContainsFunc(names[folder], matches)) && !r.selection.excludes(path)
		}}
	}
	return folders
}

func (r *runner) listRelatedFiles() {
	began := time.Now()
	writers := tail.FindWriters()
	files := r.relatedFiles(writers)
	present := newCheckedFiles(files)
	files = append(r.withoutForgottenFiles(files, present), r.EarlierFiles("")...)
	files = r.inventory.WithMovedFiles(files, writers, r.view.matchesInode, r.filesNoLongerAtPaths()...)
	files = r.keepOpenFiles(files, writers)
	r.inventory.Start(files)
	r.checkRenamedFolders()
	r.unsent = unsentCheck{listed: time.Now(), view: r.view, present: present}
	for _, f := range files {
		if f.IsFoundByWriter() {
			r.unsent.open = append(r.unsent.open, f)
		}
	}
	if r.inventory.HasUnchecked(files) {
		r.mu.Lock()
		r.unsent.files, r.stale = files, true
		r.mu.Unlock()
	} else {
		r.inventory.Check(files, nil, nil) // it only removes old texts
		r.completeUnsentCheck()
	}
	r.unsent.elapsed = time.Since(began)
}

// keepOpenFiles returns the files with those of runner.kept, which share the descriptors of the watches.
func (r *runner) keepOpenFiles(files []tail.RelatedFile, writers []tail.Writer) []tail.RelatedFile {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.kept.Max = r.descriptors + r.kept.Len()
	for _, f := range r.untracked { // no entry holds them
		r.kept.KeepIfWritten(f.path, f.path, writers)
	}
	files = r.kept.Update(files, writers, r.inventory, r.view.matchesInode)
	r.descriptors = r.kept.Max - r.kept.Len()
	return files
}

// filesNoLongerAtPaths returns the files that entries have read, except for those that are still at their paths.
func (r *runner) filesNoLongerAtPaths() (files []tail.ReadFile) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		if e.isFreeSlot() || e.dormant || r.view.mayBeIncompleteFor(e.Path) {
			continue
		}
		add := func(read *tail.SavedFile) {
			if !e.isAtPath() || read.Inode != e.now.Inode {
				files = append(files, tail.ReadFile{Log: e.Path, Inode: read.Inode, Existed: read.Born, Fingerprint: read.Fingerprint})
			}
		}
		add(&e.Part)
		for i := range e.Earlier {
			add(&e.Earlier[i].Part)
		}
	}
	return files
}

// checkRenamedFolders checks the folders of logs. Programs like rsync set the times of a spool's folder at each run.
func (r *runner) checkRenamedFolders() {
	r.mu.Lock()
	defer r.mu.Unlock()
	folders := make(map[string]bool)
	for path, e := range r.byPath {
		if folder := filepath.Dir(path); !folders[folder] && e.Seen.Inode != 0 && tail.MayBeActiveLog(path, e.Modified) {
			folders[folder] = true
		}
	}
	if r.inventory.CheckFolders(slices.Sorted(maps.Keys(folders))...) {
		r.changes++
	}
}

func (r *runner) completeUnsentCheck() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if all := r.checked.with(r.unsent.present); !slices.Equal(all, r.checked) {
		r.checked, r.changes = all, r.changes+1
	}
}

// withoutForgottenFiles removes the files whose entries may have been freed, so that a spool's archive does not grow the inventory. It also
// removes the archive of the time before the first start.
func (r *runner) withoutForgottenFiles(files []tail.RelatedFile, present checkedFiles) []tail.RelatedFile {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.checked == nil {
		r.checked, r.changes = present, r.changes+1
	}
	return slices.DeleteFunc(files, func(f tail.RelatedFile) bool {
		return r.checked.has(f) && !slices.ContainsFunc(r.family[f.Log], func(e *fileEntry) bool { return e.Path == f.Log }) &&
			(f.ArrivedBefore(r.forgotten) || f.IsElsewhere() && f.ArrivedBefore(r.since))
	})
}

// logFolders returns the folders that the patterns name, and those to which matching links lead.
func (r *runner) logFolders() map[string]*tail.LogFolder {
	v, folders := r.view, make(map[string]*tail.LogFolder)
	selects := func(path string) bool { return v.matches(path) && !r.selection.excludes(path) }
	add := func(path string) *tail.LogFolder {
		if folders[path] == nil {
			folders[path] = &tail.LogFolder{
				Path: path, Logs: make(map[string]string), Removed: make(map[int64]string), Selects: selects, Excludes: r.selection.excludes,
			}
		}
		return folders[path]
	}
	for path := range v.segments {
		add(path)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		if e.isFreeSlot() || e.dormant && !r.isDeselected(e) {
			continue
		}
		add(filepath.Dir(e.Path)).Logs[filepath.Base(e.Path)] = e.Path
		if !e.isAtPath() || v.matched[e.Path] == nil {
			add(filepath.Dir(e.Path)).Removed[e.latestModified().UnixMicro()] = filepath.Base(e.Path)
		}
		for _, target := range e.linkTargets() {
			folder, name := tail.LinkTargetName(target)
			add(folder).Logs[name] = e.Path
			if beside := add(filepath.Dir(e.Path)).Logs; beside[name] == "" { // the targets may be archived there
				beside[name] = e.Path
			}
		}
	}
	return folders
}

// latestModified returns the modification time of the entry's file, which may have grown before it was renamed.
func (e *fileEntry) latestModified() time.Time {
	if e.renamed != "" {
		if info, err := sysfile.Stat(filepath.Join(filepath.Dir(e.Path), e.renamed)); err == nil {
			return info.ModTime()
		}
	}
	return e.Modified
}

// compareRelatedFiles completes the check, if files are waiting for that and the entries have caught up. last means that no call follows.
func (r *runner) compareRelatedFiles(last bool) {
	c := &r.unsent
	if c.files == nil || r.view == c.view {
		return
	}
	if c.catchUp == nil {
		c.catchUp = r.startCatchUp(c.listed)
	}
	if !r.updateCatchUp(c.catchUp) && !last {
		return
	}
	began := time.Now()
	isRead := func(f tail.RelatedFile) bool {
		if f.IsFoundByWriter() { // it may be gone at the next run, so only its own log may delay a report
			return last || !c.catchUp.paths[f.Log]
		}
		return c.catchUp.hasRead(f.Log)
	}
	if !r.inventory.Check(c.files, r.readTexts(), isRead) {
		c.view = nil
	} else {
		r.completeUnsentCheck()
	}
	r.mu.Lock()
	r.changes++
	r.mu.Unlock()
	c.files, c.catchUp, c.elapsed = nil, nil, c.elapsed+time.Since(began)
}

// readTexts returns the texts of the entries.
func (r *runner) readTexts() (texts []tail.ReadText) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		for _, at := range e.texts() {
			if at.Part.IsDistinctive() && at.From > at.Part.Bytes {
				at.Part.Bytes, at.Part.CRC = at.From, 0
			}
			texts = append(texts, tail.ReadText{Fingerprint: at.Part.Fingerprint, Modified: at.Modified})
		}
	}
	return texts
}
