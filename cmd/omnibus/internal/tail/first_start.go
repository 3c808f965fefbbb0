package tail

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// ReportFirstStart names the rotated files of a log at its first start, and warns if later ones may not be found.
func ReportFirstStart(config Config) {
	f := newFollower(config)
	f.resolveSymlinks()
	if message := OldFilesMessage(f.logFolder().RelatedFiles(&f.unsent.listings, f.Olddir), f.isOwnFile, f.Path); message != "" {
		f.Notify(message)
	}
	ReportHardLinkElsewhere(config)
	ReportOtherOwner([]string{f.Path}, f.Notify)
}

// ReportOtherOwner warns if one of the logs belongs to a user whose open files cannot be inspected.
func ReportOtherOwner(logs []string, notify func(string)) {
	for _, path := range logs {
		if info, err := sysfile.Stat(path); runtime.GOOS == "linux" && err == nil && !findsWritersOf(info) {
			notify(path + " belongs to another user: if its logger keeps writing to a file that was deleted while omnibus was not running, " +
				"lines may be missing without a further warning; to have that noticed, run omnibus as the logger's user")
			return
		}
	}
}

// ReportMissingOlddir warns if olddir is set and does not exist.
func ReportMissingOlddir(olddir string, notify func(string)) {
	if _, err := os.Stat(olddir); olddir != "" && os.IsNotExist(err) {
		absolute, _ := filepath.Abs(olddir) // logrotate's olddir is relative to the log
		notify(fmt.Sprintf("--olddir %s does not exist yet: if that is the wrong path, rotated files are not found; otherwise create it; "+
			"if each log has its own subfolder for them, remove the flag", cmp.Or(absolute, olddir)))
	}
}

// FindOtherHeader returns the name of the rotated file before first if their first lines differ, and else "". first is the first file
// that is read of a log.
func FindOtherHeader(config Config, first SavedFile) (name string) {
	config.Notify = func(string) {}
	f := newFollower(config)
	f.resolveSymlinks()
	f.untilUndisturbed(func() error {
		files := slices.DeleteFunc(f.listRotated(), func(at foundFile) bool { return !IsCopyName(at.name, f.resolved, true) || at.isEmpty() })
		files = append(files, foundFile{name: f.Path})
		i := slices.IndexFunc(files, func(at foundFile) bool {
			return at.name == f.Path || at.hasPrefix(new(first.head())) && (first.Bytes > 0 || at.info.ModTime().After(first.Since))
		})
		if name = ""; i > 0 && files[i-1].firstLine() != files[i].firstLine() {
			name = files[i-1].name
		}
		return nil
	})
	return name
}

// firstLine returns up to headBytes of the first line, or "" if that cannot be read.
func (at *foundFile) firstLine() (line string) {
	at.withContent(func(text io.Reader) error {
		line, _ = bufio.NewReader(io.LimitReader(text, headBytes)).ReadString('\n')
		return nil
	})
	return line
}
