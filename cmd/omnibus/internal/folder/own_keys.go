package folder

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// reportOwnKeys warns if a log and a file that is named like its rotated one get different keys. f has just got an entry, and may be either.
func (a *fileMatcher) reportOwnKeys(f *file) {
	if !a.PathKey || a.fromEnd {
		return
	}
	if i := slices.IndexFunc(f.origins, func(o rotationSource) bool {
		isLog := a.matched[o.log] != nil || tail.HasLogName(o.log) && a.isOrWasLog(o.log)
		return o.relation != tail.CompressedForm && (isLog || isPlainRotation(o)) && tail.IsCopyName(f.path, o.log, true)
	}); i >= 0 {
		a.reportOwnKeysOf(f.origins[i].log)
	} else if a.appearsAfterRotatedFiles(f.path) {
		a.reportOwnKeysOf(f.path)
	}
}

func (r *runner) reportOwnKeysOf(log string) {
	if r.PathKey {
		r.notifyOnce(fmt.Sprintf("files that are named after %s are sent with their own paths as keys, because they were not seen as that log: "+
			"if they are its rotated files, consumers may get their lines out of order", log))
	}
}

// isPlainRotation reports whether a name shows a rotation even if its log is unknown, as app.log.1 does.
func isPlainRotation(o rotationSource) bool {
	return o.relation == tail.Suffixed && filepath.Ext(o.log) != ""
}

// appearsAfterRotatedFiles reports whether a file like app.1.log or syslog.1 was sent before its log got its first entry.
func (a *fileMatcher) appearsAfterRotatedFiles(log string) bool {
	family := a.familyInAllFolders(log)
	isFirst := !slices.ContainsFunc(family, func(e *fileEntry) bool { return e.Path == log && e != a.byPath[log] })
	return isFirst && slices.ContainsFunc(family, func(e *fileEntry) bool {
		return e.Lines > 0 && (filepath.Ext(log) == "" || a.hasRotationRelation(e.Path, log, tail.Infixed)) && tail.IsCopyName(e.Path, log, true)
	})
}

// isOrWasLog reports whether a path has a matching file, or has had one.
func (a *fileMatcher) isOrWasLog(path string) bool {
	return a.matched[path] != nil || slices.ContainsFunc(a.family[path], func(e *fileEntry) bool { return e.Path == path })
}
