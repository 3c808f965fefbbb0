package bookmark

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// reportUnlistedRotations warns of rotated files that were written since the last run, beside a file of which the bookmark has
// little or no text, or that is empty or missing now. It must precede checkFileIsNew, which marks inputs as gone.
// The next log may begin with the same text, such as a header row, so that its rotation shows in no other way.
func (p *planner) reportUnlistedRotations() {
	bookmark, err := os.Stat(p.path)
	if err != nil { // the first run
		return
	}
	listed, unknown, folders := make(map[string]bool), make(map[string]bool), make(map[string]bool)
	for _, file := range p.files {
		listed[filepath.Clean(file.name)] = true
		if in := p.latest[file]; in == nil || in.hasAmbiguousPrefix() {
			unknown[canonicalPath(file.name)], folders[filepath.Dir(file.name)] = true, true
		}
	}
	for _, in := range p.state.allInputs() {
		switch {
		case in.Bytes == 0 || in.Gone || p.byInput[in] != nil:
		case p.findArgumentByName(in.Name) != nil: // the file has changed, which is reported
			delete(unknown, canonicalPath(in.Name))
		case listed[filepath.Clean(in.Name)] && unknown[canonicalPath(in.Name)]:
			p.warnings = append(p.warnings, fmt.Sprintf("%s no longer has the text that was read: any lines that it had after byte %d are not sent; "+
				"for logs that are rotated, use --follow --exit-at-end", in.Name, in.Bytes))
		case !exists(in.Name):
			unknown[canonicalPath(in.Name)], folders[filepath.Dir(in.Name)] = true, true
		}
	}
	for folder := range folders {
		entries, _ := os.ReadDir(folder) // a file may be readable in a folder that is not
		for _, entry := range entries {
			name := filepath.Join(folder, entry.Name())
			isUnknown := func(log string) bool { return unknown[canonicalPath(filepath.Join(folder, log))] }
			if listed[name] || !mayBeRotatedFile(entry.Name(), isUnknown) && !mayBeRenamedLog(name, unknown, bookmark.ModTime()) {
				continue
			}
			if file, err := p.work.inspectFile(name); err == nil && !file.info.ModTime().Before(bookmark.ModTime()) && file.hasText() {
				p.warnings = append(p.warnings, fmt.Sprintf("%s looks like a rotated file, and was written since the last run, but is not sent: "+
					"list it too, in one run; after that, for logs that are rotated, use --follow --exit-at-end", name))
			}
		}
	}
}

// mayBeRotatedFile reports whether a name is that of a log's rotated file, also with a further ending, as in app.log.1.old.
func mayBeRotatedFile(name string, isLog func(name string) bool) bool {
	return slices.ContainsFunc(tail.RotationSources(name), func(log tail.RotationSource) bool {
		return (log.IsCertain() || !tail.HasInstanceNumber(name)) && isLog(log.Name)
	}) || slices.ContainsFunc(tail.RotationSources(strings.TrimSuffix(name, filepath.Ext(name))), func(log tail.RotationSource) bool {
		return log.Relation == tail.Suffixed && isLog(log.Name)
	})
}

// mayBeRenamedLog reports whether a file has a name like app.log.Mon or app.bak, and was written after a time. Files that are newer than
// the log, such as its checksum, do not count.
func mayBeRenamedLog(name string, logs map[string]bool, after time.Time) bool {
	file, err := os.Stat(name)
	if err != nil || !file.ModTime().After(after) || strings.Contains(file.Name(), Suffix) {
		return false
	}
	name = canonicalPath(name)
	for path := range logs {
		if strings.HasPrefix(name, path+".") || tail.IsBackupName(file.Name(), path) && filepath.Dir(path) == filepath.Dir(name) {
			if log, err := os.Stat(path); err != nil || !file.ModTime().After(log.ModTime()) {
				return true
			}
		}
	}
	return false
}

func (f *argumentFile) hasText() bool { return len(f.views[len(f.views)-1].head) > 0 }
