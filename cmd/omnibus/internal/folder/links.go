package folder

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// The entry of a link stands for the files at its targets. This file keeps these from getting a second entry.

// linkTargets returns the files to which the entry's path leads or has led. It is empty unless that is a link.
func (e *fileEntry) linkTargets() []string {
	targets := tail.FormerTargets(e.Path, e.Late)
	if e.link || e.Part.LinkTarget != "" {
		targets = append(targets, tail.Targets(e.Path, e.Part)...)
	}
	return targets
}

// linkedLogs returns the logs of which the targets of links have the names of rotated files, as access.log for access.log.20260131.
func (a *fileMatcher) linkedLogs() map[string]bool {
	logs := make(map[string]bool)
	for _, e := range a.byPath {
		for _, target := range e.linkTargets() {
			for _, source := range tail.RotationSources(filepath.Base(target)) {
				logs[a.canonical(filepath.Join(filepath.Dir(target), source.Name))] = true
			}
		}
	}
	matched := make(map[uint64]bool, len(a.matched))
	for _, f := range a.matched {
		matched[f.Inode] = true
	}
	for log, files := range a.rotated { // a hard link has no target
		if slices.ContainsFunc(files, func(f *file) bool { return !f.matched && matched[f.Inode] }) {
			logs[a.canonical(log)] = true
		}
	}
	return logs
}

// canonical returns an absolute path whose folder has no symbolic links.
func (r *runner) canonical(path string) string {
	path = r.selection.absolute(path)
	if folder, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil {
		return filepath.Join(folder, filepath.Base(path))
	}
	return path
}

// followRenamedLink reports whether a new link has the target of one that has vanished from its folder, and moves that entry.
func (a *fileMatcher) followRenamedLink(f *file) bool {
	for _, e := range a.vanished {
		if !f.link || e.Part.LinkTarget == "" || !e.isAtPath() || a.matched[e.Path] != nil || filepath.Dir(e.Path) != filepath.Dir(f.path) {
			continue
		}
		if targets := tail.Targets(f.path, e.Part); len(targets) == 2 && a.canonical(targets[0]) == a.canonical(targets[1]) {
			if a.requestPause(e) {
				a.attachToPath(e, f.path)
				a.indexEntry(e)
			}
			return true
		}
	}
	return false
}

// isLink reports whether the path is a symbolic link, or one of several hard links.
func (f *file) isLink() bool {
	info, err := sysfile.Stat(f.path)
	return f.link || err == nil && tail.HasSeveralNames(info)
}

// reportSecondName warns of a link that is skipped, because in a spool it may be a delivery of its own. Logs commonly have two names,
// and so do folders.
func (r *runner) reportSecondName(path, first string) {
	if !tail.HasLogName(path) && !tail.HasLogName(first) && r.canonical(path) != r.canonical(first) {
		r.notifyOnce(fmt.Sprintf("%s is the same file as %s, so its lines are sent only once: to send them for each name, make copies in place of links",
			path, first))
	}
}
