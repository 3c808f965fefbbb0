package bookmark

import (
	"fmt"
	"path/filepath"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// Only the listed files are read. This file warns of lines that a rotation or a changed list may leave out.

// reportEmptiedFiles must precede checkFileIsNew, which marks inputs as gone, and reports the files that have other text.
func (p *planner) reportEmptiedFiles() {
	unknown := make(map[string]bool)
	for _, file := range p.files {
		in := p.latest[file]
		unknown[canonicalPath(file.name)] = in == nil || in.hasAmbiguousPrefix()
	}
	for _, in := range p.state.allInputs() {
		if in.Bytes > 0 && !in.Gone && p.byInput[in] == nil && unknown[canonicalPath(in.Name)] && p.findArgumentByName(in.Name) == nil {
			p.warnings = append(p.warnings, fmt.Sprintf("%s no longer has the text that was read: any lines that it had after byte %d are not sent; "+
				"for logs that are rotated, use --follow --exit-at-end", in.Name, in.Bytes))
		}
	}
}

// reportUnlistedFiles warns of unread text in the files that are named after a listed or an earlier one.
func (p *planner) reportUnlistedFiles() {
	listed, folders := make(map[string]bool), make(map[string]*tail.LogFolder)
	add := func(name string) {
		path := canonicalPath(name)
		dir := filepath.Dir(path)
		if folders[dir] == nil {
			folders[dir] = &tail.LogFolder{Path: dir, Logs: make(map[string]string), Selects: func(path string) bool { return listed[path] }, Excludes: p.hasOtherUse}
		}
		folders[dir].Logs[filepath.Base(path)] = path
	}
	for _, file := range p.files {
		listed[canonicalPath(file.name)] = true
		add(file.name)
	}
	var texts []tail.ReadText
	for _, in := range p.state.allInputs() {
		texts = append(texts, tail.ReadText{Fingerprint: in.Fingerprint, Modified: in.Modified})
		add(in.Name)
	}
	var files []tail.RelatedFile
	for _, folder := range folders {
		files = append(files, folder.RelatedFiles(new(tail.DirCache), "")...)
	}
	inventory := tail.NewInventory(p.state.Inventory, func(text string) { p.warnings = append(p.warnings, text) })
	inventory.Warning = func(name, _ string) string {
		return name + " has text that no run has read, and is not among the files: if it should be sent, list it too; " +
			"for logs that are rotated, use --follow --exit-at-end, or a pattern in quotes"
	}
	inventory.Start(files)
	inventory.Check(files, texts, func(string) bool { return true })
	p.state.Inventory = inventory.State()
}

// hasOtherUse reports whether this command writes a file, or another one sends it.
func (f *File) hasOtherUse(path string) bool {
	own := canonicalPath(f.path)
	return path == own || path == canonicalPath(f.work.DeadLetterPath) || path+Suffix != own && exists(path+Suffix)
}
