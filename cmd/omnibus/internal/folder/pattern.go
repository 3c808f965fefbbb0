package folder

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// anyFolders is the segment of a pattern that matches any number of folders.
const anyFolders = "**"

const windows = runtime.GOOS == "windows"

// pattern matches paths.
type pattern struct {
	root     string   // the folder before the first wildcard
	segments []string // for filepath.Match; the last one is for files
}

// hasWildcard reports whether a name has the syntax of a pattern. On Windows brackets are text, as in its shells.
func hasWildcard(name string) bool {
	name = name[len(filepath.VolumeName(name)):]
	return strings.ContainsAny(name, "*?") || !windows && strings.Contains(name, "[") || len(expandBraces(name)) > 1
}

// IsPattern reports whether an argument is a pattern, and not the name of a file that exists.
func IsPattern(name string) bool {
	_, err := os.Lstat(name)
	return err != nil && hasWildcard(name)
}

// IsFolder reports whether an argument names a folder.
func IsFolder(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir() || name != "" && os.IsPathSeparator(name[len(name)-1])
}

// SearchRoot returns the folder in which the files of an argument are searched.
func SearchRoot(argument string) string {
	p, _ := parsePattern(argument)
	return p.root
}

// parsePattern parses a pattern, a folder or a file's name.
func parsePattern(argument string) (pattern, error) {
	p := pattern{root: filepath.Clean(argument)}
	if IsFolder(argument) {
		p.segments = []string{"*"}
	}
	for IsPattern(p.root) || len(p.segments) > 0 && strings.Count(p.root, "{") > strings.Count(p.root, "}") && !IsFolder(p.root) {
		p.segments = slices.Insert(p.segments, 0, filepath.Base(p.root))
		p.root = filepath.Dir(p.root)
	}
	if len(p.segments) == 0 {
		return pattern{filepath.Dir(p.root), []string{escapeSegment(filepath.Base(p.root))}}, nil
	}
	if p.segments[len(p.segments)-1] == anyFolders {
		p.segments = append(p.segments, "*")
	}
	return p, convertSegments(argument, p.segments)
}

// convertSegments converts segments to the syntax of filepath.Match.
func convertSegments(argument string, segments []string) error {
	for i := range segments {
		segments[i] = convertNegation(segments[i])
		if _, err := filepath.Match(segments[i], "x"); err != nil && !windows || unsupportedSyntax.MatchString(segments[i]) {
			return fmt.Errorf("%s is not a valid pattern: want *, ?, [a-z], [!a-z], {a,b} and ** for any folders; a backslash escapes the next character, "+
				"and each pattern needs its own argument or --exclude", argument)
		}
	}
	return nil
}

// escapeSegment returns the segment that matches only this name.
func escapeSegment(name string) string {
	if windows {
		return name
	}
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(name)
}

// matchName reports whether a segment matches a name. As in a shell, a wildcard does not match a leading dot, and [prod] also
// stands for that name.
func matchName(segment, name string) bool {
	if segment == name {
		return true
	}
	if name != "" && name[0] == '.' && segment[0] != '.' {
		return false
	}
	if windows {
		segment, name = strings.ToLower(strings.ReplaceAll(segment, "[", "[[]")), strings.ToLower(name)
	}
	ok, _ := filepath.Match(segment, name)
	return ok
}

func matchSegments(segments, names []string) bool {
	switch {
	case len(segments) == 0 || len(names) == 0:
		return len(segments) == len(names)
	case segments[0] == anyFolders:
		return matchSegments(segments[1:], names) || matchName("*", names[0]) && matchSegments(segments, names[1:])
	}
	return matchName(segments[0], names[0]) && matchSegments(segments[1:], names[1:])
}

func (p pattern) matches(path string) bool {
	rest, err := filepath.Rel(p.root, path)
	return err == nil && matchSegments(p.segments, splitPath(rest))
}

func splitPath(path string) []string { return strings.Split(filepath.ToSlash(path), "/") }

// pathSelector is the set of paths to send.
type pathSelector struct {
	patterns []pattern
	excluded [][]string // segments
	own      []string   // absolute paths that the command writes: its journal, then files
	workDir  string     // the working directory
}

func newPathSelector(c *Config) (s pathSelector, err error) {
	if s.workDir, err = os.Getwd(); err != nil {
		return s, err
	}
	for _, argument := range c.Patterns {
		p, err := parsePattern(argument)
		if err != nil {
			return s, err
		}
		if !IsPattern(argument) {
			s.patterns = append(s.patterns, p)
			continue
		}
		for _, choice := range expandBraces(filepath.Join(p.segments...)) {
			s.patterns = append(s.patterns, pattern{p.root, splitPath(filepath.Clean(choice))})
		}
	}
	for _, argument := range c.Exclude {
		segments := splitPath(filepath.Clean(argument))
		if segments[0] == ".." { // no path ends like that
			segments = splitPath(s.absolute(argument))
		}
		if segments[len(segments)-1] == anyFolders {
			segments = append(segments, "*")
		}
		if err := convertSegments("--exclude "+argument, segments); err != nil {
			return s, err
		}
		for _, choice := range expandBraces(strings.Join(segments, "/")) {
			if strings.Contains(choice, ",") && !filepath.IsAbs(choice) {
				return s, fmt.Errorf("--exclude %s has a comma: repeat the flag for each pattern, or write ? for a comma in a name", argument)
			}
			s.excluded = append(s.excluded, slices.DeleteFunc(splitPath(choice), func(segment string) bool { return segment == "" }))
		}
	}
	for _, path := range append([]string{c.Dir}, c.Written...) {
		s.own = append(append(s.own, s.absolute(path)), s.spellings(s.absolute(path))...)
	}
	return s, nil
}

// spellings returns the other names that symbolic links give an absolute path within the roots of the patterns.
func (s *pathSelector) spellings(path string) (names []string) {
	for _, p := range s.patterns {
		root := s.absolute(p.root)
		if rest, err := filepath.Rel(resolveLinks(root), resolveLinks(path)); err == nil && filepath.IsLocal(rest) {
			if name := filepath.Join(root, rest); name != path && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// resolveLinks returns an absolute path without symbolic links. Its end need not exist.
func resolveLinks(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	} else if filepath.Dir(path) == path {
		return path
	}
	return filepath.Join(resolveLinks(filepath.Dir(path)), filepath.Base(path))
}

func (s *pathSelector) absolute(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(s.workDir, path)
}

// excludes reports whether a file or folder is left out. An exclusion matches the end of its path.
func (s *pathSelector) excludes(path string) bool {
	path = s.absolute(path)
	return slices.Contains(s.own, path) || s.isRotatedOutput(path) || s.matchesExclusion(path) || hasBookmarkName(path)
}

// matchesExclusion reports whether Config.Exclude matches an absolute path.
func (s *pathSelector) matchesExclusion(path string) bool {
	if len(s.excluded) == 0 {
		return false
	}
	names := splitPath(path)
	for _, segments := range s.excluded {
		for from := range names {
			if matchSegments(segments, names[from:]) {
				return true
			}
		}
	}
	return false
}

// isRotatedOutput reports whether an absolute path is a rotated form of a file that the command writes, such as its dead letters.
func (s *pathSelector) isRotatedOutput(path string) bool {
	return slices.ContainsFunc(s.own[1:], func(own string) bool {
		return filepath.Ext(own) != "" && own != s.workDir && strings.HasPrefix(path, own) && tail.IsCopyName(path, own, false)
	})
}

// includes reports whether a file with this path would be sent.
func (s *pathSelector) includes(path string) bool {
	return slices.ContainsFunc(s.patterns, func(p pattern) bool {
		if !p.matches(path) {
			return false
		}
		for at := path; at != p.root && at != filepath.Dir(at); at = filepath.Dir(at) {
			if s.excludes(at) {
				return false
			}
		}
		return true
	})
}
