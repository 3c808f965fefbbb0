package tail

import (
	"os"
	"path/filepath"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// A link has no target after a rotation that creates no new file, and kubelet removes the link of a container that has ended. The log's
// files are then still at the last target.

// resolveSymlinks follows the symbolic links in the path. It keeps the last result if that fails.
func (f *Follower) resolveSymlinks() {
	target, err := filepath.EvalSymlinks(f.Path)
	if err == nil {
		f.resolved = target
	} else if f.resolved == "" {
		f.resolved = f.Path
	}
}

// restoreTarget makes the target of a saved file the last result of resolveSymlinks.
func (f *Follower) restoreTarget(saved SavedFile) {
	if saved.LinkTarget != "" && f.isMissing() {
		f.resolved = f.absoluteTarget(saved.LinkTarget)
	}
}

// Targets returns the file to which a link led when a file was saved, and the one to which it leads now, as far as these are known.
func Targets(link string, saved SavedFile) []string {
	targets := FormerTargets(link, []FinishedFile{{LinkTarget: saved.LinkTarget}})
	if target, err := filepath.EvalSymlinks(link); err == nil {
		targets = append(targets, target)
	}
	return targets
}

func (f *Follower) isMissing() bool {
	_, err := sysfile.Stat(f.Path)
	return os.IsNotExist(err)
}

// isAtLastTarget reports whether a file is still at the target of a removed link. No rotated file follows it then, whatever its time.
func (f *Follower) isAtLastTarget(of fileIdentity) bool {
	if f.relativeTarget(f.resolved) == "" {
		return false
	}
	info, err := sysfile.Stat(f.resolved)
	return err == nil && os.SameFile(info, of.info) && of.born.Equal(creationTime(f.resolved))
}

// successorAtLastTarget returns the file at the target of a removed link, if it follows another one that was read through that link.
func (f *Follower) successorAtLastTarget(of fileIdentity) []foundFile {
	if of.target != f.resolved || f.relativeTarget(of.target) == "" {
		return nil
	}
	info, err := sysfile.Stat(f.resolved)
	at := foundFile{name: f.resolved, info: info}
	if err != nil || f.isSelected(at) || f.belongsToOtherLog(at.name, info) || indexOfFile(f.listRotated(), of) < 0 ||
		hasInodeAndBirthTime(at, of.info, of.born) {
		return nil
	}
	return []foundFile{at}
}
