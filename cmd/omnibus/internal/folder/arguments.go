package folder

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// This file reports arguments that select no file, and known files that the arguments no longer select, as when a shell expands them.

// reportUnmatchedArguments must follow the first snapshot of a run.
func (r *runner) reportUnmatchedArguments() {
	for _, argument := range r.Patterns {
		if IsPattern(argument) || IsFolder(argument) {
			r.reportUnmatchedPattern(argument)
		} else if _, err := sysfile.Stat(argument); err != nil && !r.hasEntryFor(filepath.Clean(argument)) {
			r.Notify(fmt.Sprintf("%v: check the name; the file is sent once it exists", err))
		}
	}
}

// reportExclusionsAboveRoots warns if an exclusion like tmp/** matches a folder above the searched one, and so applies to all of that.
func (r *runner) reportExclusionsAboveRoots() {
	for _, exclusion := range r.selection.excluded {
		for len(exclusion) > 0 && exclusion[0] == anyFolders {
			exclusion = exclusion[1:]
		}
		end := slices.Index(exclusion, anyFolders)
		if end < 0 {
			continue
		}
		folders := pathSelector{excluded: [][]string{exclusion[:end]}}
		for _, p := range r.selection.patterns {
			for at := r.selection.absolute(p.root); at != filepath.Dir(at); {
				if at = filepath.Dir(at); folders.matchesExclusion(at) {
					r.notifyOnce(fmt.Sprintf("--exclude %s matches the folder %s, and so applies to all of %s: to leave out only a subfolder, begin it with that path",
						filepath.Join(exclusion...), at, p.root))
				}
			}
		}
	}
}

// selectorOf returns the selector of one of Config.Patterns.
func selectorOf(argument string) pathSelector {
	own, _ := newPathSelector(&Config{Patterns: []string{argument}}) // it was parsed before
	return own
}

// recordMatchedPatterns must be called before entries are forgotten, because they show which patterns have matched.
func (r *runner) recordMatchedPatterns(entries []*fileEntry) {
	for _, argument := range r.Patterns {
		if (IsPattern(argument) || IsFolder(argument)) && !slices.Contains(r.matchedPatterns, tail.EscapePath(argument)) && matchesAny(argument, entries) {
			r.matchedPatterns = append(r.matchedPatterns, tail.EscapePath(argument))
		}
	}
}

func matchesAny(argument string, entries []*fileEntry) bool {
	own := selectorOf(argument)
	return slices.ContainsFunc(entries, func(e *fileEntry) bool { return !e.isFreeSlot() && own.includes(e.Path) })
}

// reportUnmatchedPattern warns if a pattern has never matched a file, although its folders have files or subfolders.
func (r *runner) reportUnmatchedPattern(argument string) {
	if slices.Contains(r.matchedPatterns, tail.EscapePath(argument)) || matchesAny(argument, r.entries) {
		return
	}
	own := selectorOf(argument)
	below, example, subfolder := pattern{SearchRoot(argument), []string{anyFolders, "*"}}, "", ""
	for _, folder := range slices.Sorted(maps.Keys(r.view.listings)) {
		for _, entry := range r.list(r.view, folder) {
			switch path := filepath.Join(folder, entry.Name()); {
			case entry.IsDir():
				if subfolder == "" && IsPattern(argument) && below.matches(path) && r.isOmittedSubfolder(r.view, folder, entry) && !HasState(path) {
					subfolder = path
				}
			case own.includes(path):
				return
			case example == "" && below.matches(path) && r.view.matched[path] == nil && !r.selection.excludes(path):
				example = path
			}
		}
	}
	advice := ""
	if r.FromEnd {
		advice = "; --from-end skips their text only with a new folder for --resume"
	}
	if example != "" {
		r.Notify(fmt.Sprintf("no file has matched %s so far: check the pattern if files like %s should be sent%s", argument, example, advice))
	} else if subfolder != "" {
		r.Notify(fmt.Sprintf("no file has matched %s so far: check the pattern (** matches any folders) if the files in folders like %s should be sent%s",
			argument, subfolder, advice))
	}
}

// isDeselected reports whether the arguments no longer select a known file, although --exclude does not name it.
func (r *runner) isDeselected(e *fileEntry) bool {
	for at := e.Path; e.dormant && at != filepath.Dir(at); at = filepath.Dir(at) {
		if r.selection.excludes(at) {
			return false
		}
	}
	return e.dormant
}

// reportDeselected warns if such a file was not finished, or is gone. checkUnsentFiles finds the text that it has got since.
func (r *runner) reportDeselected(e *fileEntry, gone bool) {
	switch {
	case !r.isDeselected(e):
	case e.Pending:
		r.notifyOnce(fmt.Sprintf("%s was sent only up to line %d, and is no longer among the files: name it again, or in --exclude; "+
			"a pattern in quotes also follows its rotations", e.Path, e.Lines))
	case gone && (r.Follow || e.Followed || tail.MayBeActiveLog(e.Path, e.Modified)) && !tail.IsNearby(&r.listings, e.Path, r.Olddir, e.Part):
		r.Notify(tail.RemovedMessage(e.Path, e.Lines))
	}
}
