package bookmark

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Only the listed files are read. This file warns of lines that a rotation or a changed list may leave out.

// reportScope warns once, except for one finished file: it is not named like a log, has text, and has not changed since the first start.
func (p *planner) reportScope() {
	mayBeLog := func(file *argumentFile) bool {
		started := p.state.Inventory.Since
		return tail.MayBeActiveLog(file.name, time.Now()) || file.info.Size() == 0 || started > 0 && file.info.ModTime().UnixNano() > started
	}
	if len(p.files) > 1 || slices.ContainsFunc(p.files, mayBeLog) {
		p.state.Inventory.ReportScope(p.warnOnce)
	}
}

// reportLostEnds warns of inputs that were emptied or removed, and may have grown before that.
// It must precede checkFileIsNew, which marks inputs as gone, and reports the files that have other text.
func (p *planner) reportLostEnds() {
	unknown, later := make(map[string]bool), make(map[string]bool)
	for _, file := range p.files {
		in := p.latest[file]
		unknown[canonicalPath(file.name)] = in == nil || in.hasAmbiguousPrefix()
	}
	for _, in := range slices.Backward(p.state.allInputs()) {
		switch {
		case later[in.Name] || in.Bytes == 0 || in.Gone || p.byInput[in] != nil || p.findArgumentByName(in.Name) != nil:
		case !exists(in.Name) && in.Complete && p.mayHaveGrown(in) && !tail.IsNearby(&p.listings, in.Name, "", in.lastListed()):
			p.warnings = append(p.warnings, tail.RemovedMessage(in.Name, in.Lines))
		case unknown[canonicalPath(in.Name)]:
			in.Emptied = true
			p.warnings = append(p.warnings, fmt.Sprintf("%s no longer has the text that was read: any lines that it had after byte %d are not sent; "+
				"for logs that are rotated, use --follow --exit-at-end", in.Name, in.Bytes))
		}
		later[in.Name] = later[in.Name] || !in.Gone
	}
}

// reportMissingDates warns of a gap between the dated names of earlier runs and those of new files.
func (p *planner) reportMissingDates() {
	var known, added []string
	for _, in := range p.state.allInputs() {
		known = append(known, in.Name)
	}
	for _, in := range p.state.Empty {
		known = append(known, in.Name)
	}
	for _, file := range p.files {
		added = append(added, file.name)
	}
	p.warnings = append(p.warnings, tail.MissingDateWarnings(known, added)...)
}

// idleLogAge is the time after which a file that has grown before is no longer expected to.
const idleLogAge = 24 * time.Hour

// mayHaveGrown reports whether an input was a log at the last run, and not a finished file.
func (p *planner) mayHaveGrown(in *inputFile) bool {
	if tail.MayBeActiveLog(in.Name, in.Modified) {
		return true
	}
	lastRun, err := os.Stat(p.path)
	return in.Skip > 0 && err == nil && lastRun.ModTime().Sub(in.Modified) < idleLogAge
}

func (in *inputFile) lastListed() tail.SavedFile {
	return tail.SavedFile{Fingerprint: in.Fingerprint, LocationHints: tail.LocationHints{Inode: in.Listed.Inode, Born: in.Listed.Born}}
}

// reportUnlistedFiles warns of unread text in the files that are named after a listed or an earlier one.
func (p *planner) reportUnlistedFiles() {
	listed, folders := make(map[string]bool), make(map[string]*tail.LogFolder)
	folder := func(dir string) *tail.LogFolder {
		if folders[dir] == nil {
			folders[dir] = &tail.LogFolder{
				Path: dir, Logs: make(map[string]string), Removed: make(map[int64]string), IsList: true,
				Selects: func(path string) bool { return listed[path] }, Excludes: p.hasOtherUse,
			}
		}
		return folders[dir]
	}
	add := func(given string) {
		path := canonicalPath(given)
		folder(filepath.Dir(path)).Logs[filepath.Base(path)] = path
		if _, err := os.Readlink(path); err != nil {
			return
		}
		if target, err := filepath.EvalSymlinks(path); err == nil {
			dir, name := tail.LinkTargetName(target)
			folder(dir).Logs[name] = path
		}
	}
	for _, file := range p.files {
		listed[canonicalPath(file.name)] = true
		add(file.name)
		p.reportRecreatedLink(file)
	}
	var texts []tail.ReadText
	for _, in := range p.state.allInputs() {
		texts = append(texts, tail.ReadText{Fingerprint: in.Fingerprint, Modified: in.Modified})
		if add(in.Name); !exists(in.Name) {
			folder(filepath.Dir(canonicalPath(in.Name))).Removed[in.Modified.UnixMicro()] = filepath.Base(in.Name)
		}
	}
	for _, in := range p.state.Empty {
		add(in.Name)
	}
	var files []tail.RelatedFile
	writers := tail.FindWriters()
	for _, folder := range folders {
		folder.Writers, folder.Since = writers, p.state.Inventory.Since
		files = append(files, folder.RelatedFiles(&p.listings, "")...)
	}
	files = append(files, tail.EarlierFiles(p.work.Files, func(name string) bool {
		return listed[canonicalPath(name)] || p.hasOtherUse(canonicalPath(name))
	})...)
	inventory := tail.NewInventory(p.state.Inventory, func(text string) { p.warnings = append(p.warnings, text) })
	inventory.Warning = func(name, _ string) string {
		return name + " has text that no run has read, and is not among the files: if it should be sent, list it too; " +
			"for later rotations, use --follow --exit-at-end with one file or a pattern in quotes, which needs a new --resume"
	}
	files = inventory.WithMovedFiles(files, writers, func(inode uint64) bool {
		return slices.ContainsFunc(p.files, func(file *argumentFile) bool { return tail.Inode(file.info) == inode })
	})
	if p.state.Inventory.Since == 0 {
		if message := tail.OldFilesMessage(files, nil); message != "" {
			p.warnings = append(p.warnings, message)
		}
		logs := slices.DeleteFunc(slices.Clone(p.work.Files), func(name string) bool { return !tail.MayBeActiveLog(name, time.Now()) })
		tail.ReportOtherOwner(logs, inventory.Notify)
	}
	inventory.Start(files)
	inventory.Check(files, texts, func(tail.RelatedFile) bool { return true })
	p.state.Inventory = inventory.State()
}

// reportRecreatedLink warns if a known file is a link that may have led elsewhere since the last run.
func (p *planner) reportRecreatedLink(file *argumentFile) {
	if p.latest[file] == nil || !isLink(file.name) {
		return
	}
	if lastRun, err := os.Stat(p.path); err == nil {
		if message := tail.RecreatedLinkMessage(file.name, lastRun.ModTime()); message != "" {
			p.warnings = append(p.warnings, message)
		}
	}
}

// reportEmptyLogs warns of the logs that were empty at the last run, and have left without a rotated file that could be checked. It records
// the present ones.
func (p *planner) reportEmptyLogs() {
	for _, in := range p.state.Empty {
		p.reportRotation(&in)
		isLog := func(file *argumentFile) bool { return file.hasIdentity(in.Listed.Inode, in.Listed.Born) }
		gone := in.lastListed()
		if lastRun, err := os.Stat(p.path); err == nil {
			gone.Since = lastRun.ModTime()
		}
		if slices.ContainsFunc(p.files, isLog) {
			config := tail.Config{Path: in.Name, Notify: p.work.Notify}
			tail.ReportTruncatedEmptyLog(config, in.Modified)
			tail.ReportRefilledLog(config, in.Modified)
		} else if !tail.IsNearby(&p.listings, in.Name, "", gone) {
			p.warnings = append(p.warnings, tail.EmptyLogGoneMessage(in.Name))
		}
	}
	p.state.Empty = nil
	for _, file := range p.files {
		if file.info.Size() == 0 && tail.MayBeActiveLog(file.name, file.info.ModTime()) {
			in := inputFile{Name: file.name}
			in.recordStat(file.name, file.info)
			p.state.Empty = append(p.state.Empty, in)
		}
	}
}

// reportQuietLogs checks the rotations of the listed logs that were empty, absent or only a header at the last run. Like
// reportLostEnds, it must precede checkFileIsNew.
func (p *planner) reportQuietLogs() {
	lastRun, err := os.Stat(p.path)
	if err != nil || p.work.Follow != nil {
		return
	}
	lines, rotated := make(map[string]uint64), make(map[string]time.Time)
	for _, in := range p.state.allInputs() {
		if in.Gone {
			continue
		}
		lines[in.Name] = in.Lines
		for _, source := range tail.RotationSources(filepath.Base(in.Name)) {
			if log := filepath.Join(filepath.Dir(in.Name), source.Name); in.Modified.After(rotated[log]) && tail.IsCopyName(in.Name, log, true) {
				rotated[log] = in.Modified
			}
		}
	}
	for _, file := range p.files {
		count, known := lines[file.name]
		if count > 1 || !file.info.ModTime().After(lastRun.ModTime()) {
			continue
		}
		born, lastRotation := sysfile.CreationTime(file.name), rotated[filepath.Clean(file.name)]
		if !known && lastRotation.IsZero() && (born.IsZero() || born.After(lastRun.ModTime())) { // a new file of a spool
			continue
		}
		config := tail.Config{Path: file.name, Notify: p.warnOnce}
		if tail.ReportGapSince(config, lastRun.ModTime(), !born.IsZero() && lastRotation.After(born)); !known {
			tail.ReportLateCreation(config, lastRun.ModTime())
		}
	}
}

func (p *planner) warnOnce(text string) {
	if !slices.Contains(p.warnings, text) {
		p.warnings = append(p.warnings, text)
	}
}

func (p *planner) reportRotation(in *inputFile) {
	config := tail.Config{Path: in.Name, Notify: p.warnOnce}
	tail.ReportListedRotation(config, in.lastListed(), in.Modified, func(name string) bool {
		path := canonicalPath(name)
		return p.hasOtherUse(path) || slices.ContainsFunc(p.files, func(file *argumentFile) bool { return canonicalPath(file.name) == path })
	})
}

// hasOtherUse reports whether this command writes a file, or another one sends it.
func (f *File) hasOtherUse(path string) bool {
	own := canonicalPath(f.path)
	return path == own || path == canonicalPath(f.work.DeadLetterPath) || path+Suffix != own && exists(path+Suffix)
}
