package follow

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// An argument with wildcards is a name if a file or folder has that name. A shell creates such names by accident, as with
// touch logs/*.log in an empty folder, and the pattern would then silently select nothing else.

// LiteralName is an existing file or folder in an argument, whose name could also be a pattern.
type LiteralName struct {
	Path string
	// Other is a path that only the pattern would select, or "" if there is none now.
	Other string
}

// String returns the message for the user.
func (n LiteralName) String() string {
	others := "later files that match it are"
	if n.Other != "" {
		others = n.Other + " is"
	}
	return fmt.Sprintf("%s exists, so it is a name and not a pattern, and %s not sent: if you mean the pattern, rename or delete %[1]s", n.Path, others)
}

// FindLiteralName returns such a name of the arguments, preferably one with an Other.
func FindLiteralName(arguments []string) (name LiteralName, found bool) {
	named := make(map[string]bool)
	for _, argument := range arguments {
		if IsPattern(argument) {
			argument = SearchRoot(argument)
		}
		for path := filepath.Clean(argument); !named[path]; path = filepath.Dir(path) {
			named[path] = true
		}
	}
	unnamed := make(map[string][]string) // by folder
	for _, path := range slices.Sorted(maps.Keys(named)) {
		folder, segments := splitAtLastPattern(path)
		if _, err := os.Lstat(path); len(segments) == 0 || err != nil {
			continue
		}
		if _, listed := unnamed[folder]; !listed {
			unnamed[folder] = entriesExcept(folder, named)
		}
		if name.Path == "" {
			name.Path = path
		}
		for _, other := range unnamed[folder] {
			if slices.ContainsFunc(segments, func(segment string) bool { return matchName(segment, other) }) {
				return LiteralName{path, filepath.Join(folder, other)}, true
			}
		}
	}
	return name, name.Path != ""
}

// splitAtLastPattern returns the segments for which the end of a path stands as a pattern, and their folder. It returns none if the
// last element is an ordinary name.
func splitAtLastPattern(path string) (folder string, segments []string) {
	folder, end := filepath.Dir(path), filepath.Base(path)
	for strings.Count(end, "}") > strings.Count(end, "{") && folder != filepath.Dir(folder) { // as in {a/b,c}
		folder, end = filepath.Dir(folder), filepath.Join(filepath.Base(folder), end)
	}
	if !hasWildcard(end) {
		return "", nil
	}
	for _, choice := range expandBraces(end) {
		if segment := convertNegation(splitPath(choice)[0]); segment != "" {
			segments = append(segments, segment)
		}
	}
	return folder, segments
}

// entriesExcept returns the names in a folder, without bookmarks and the given paths.
func entriesExcept(folder string, paths map[string]bool) (names []string) {
	entries, _ := os.ReadDir(folder) // a pattern could not list it either
	for _, entry := range entries {
		if path := filepath.Join(folder, entry.Name()); !paths[path] && !hasBookmarkName(path) {
			names = append(names, entry.Name())
		}
	}
	return names
}
