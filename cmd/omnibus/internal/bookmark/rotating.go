package bookmark

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// A list that is expanded during a rotation has both a file and its copy or compressed form.

// rotationTimeMax is how long after the last write to its copy the original may still be removed or truncated.
const rotationTimeMax = time.Minute

// checkNotRotating returns an error if two new files are such a pair. It only warns if the copy is old or short.
func (p *planner) checkNotRotating() error {
	unknown := make(map[string]*argumentFile)
	for _, file := range p.files {
		if p.latest[file] == nil {
			unknown[filepath.Clean(file.name)] = file
		}
	}
	for _, file := range p.files {
		for _, source := range tail.RotationSources(filepath.Base(file.name)) {
			original := unknown[filepath.Join(filepath.Dir(file.name), source.Name)]
			if original == nil || p.latest[file] != nil || !tail.IsCopyName(file.name, original.name, true) || !file.isCopyOf(original) {
				continue
			}
			if len(file.content().head) == headBytes && time.Since(file.info.ModTime()) < rotationTimeMax && !p.work.Resend {
				return fmt.Errorf("%s is a new copy of %s: if that is being rotated, run the command again afterwards; --on-doubt again sends both",
					file.name, original.name)
			}
			p.warnings = append(p.warnings, fmt.Sprintf("%s has only lines of %s, and both are sent: if it is a copy, they are duplicated", file.name, original.name))
		}
	}
	return nil
}

func (f *argumentFile) content() *fileContent { return &f.views[len(f.views)-1] }

// isCopyOf reports whether another file begins with all the text of this one.
func (f *argumentFile) isCopyOf(original *argumentFile) bool {
	if head := f.content().head; len(head) == 0 || !bytes.HasPrefix(original.content().head, head) {
		return false
	}
	text, err := f.content().open()
	if err != nil {
		return false // it is reported when it is sent
	}
	defer text.Close()
	var sum tail.Fingerprint
	io.Copy(&sum, text) // an archive may be incomplete
	return sum.BeginsFile(original.name)
}

// followsNewCopy reports whether a known log is listed after a new rotated file of it. The known text may be a header that was written again.
func (p *planner) followsNewCopy(m *fileMatch) bool {
	return !m.partial && slices.ContainsFunc(p.files[:slices.Index(p.files, m.file)], func(file *argumentFile) bool {
		return p.latest[file] == nil && file.info.Size() > 0 && tail.IsCopyName(file.name, m.file.name, true)
	})
}
