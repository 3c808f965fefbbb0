package follow

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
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
		return pattern{root: filepath.Dir(p.root)}, nil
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

// selector is the set of paths to send.
type selector struct {
	patterns  []pattern
	named     map[string]argument // the files that are named, by their clean paths
	onlyNamed bool                // their rotated files do not count
	excluded  [][]string          // segments
	olddir    string
	own       []string // absolute paths that the command writes
	letters   string   // the absolute path of the dead-letter file, or ""
	output    inode    // of Config.Output
	workDir   string
}

// argument is a file that is named.
type argument struct {
	index int
	text  string
}

func newSelector(c *Config, onlyNamed bool) (s *selector, err error) {
	s = &selector{named: make(map[string]argument), onlyNamed: onlyNamed}
	if s.workDir, err = os.Getwd(); err != nil {
		return nil, err
	}
	for i, text := range c.Files {
		if name, isNamed := s.nameOf(text); isNamed {
			s.named[name] = cmp.Or(s.named[name], argument{i, text})
			continue
		}
		p, err := parsePattern(text)
		if err != nil {
			return nil, err
		}
		for _, choice := range expandBraces(filepath.Join(p.segments...)) {
			s.patterns = append(s.patterns, pattern{p.root, splitPath(filepath.Clean(choice))})
		}
	}
	if c.Olddir != "" {
		s.olddir = filepath.Clean(c.Olddir)
	}
	if c.Output != nil {
		s.output = statOpen(c.Output).inode
	}
	if c.DeadLetters != "" {
		s.letters = s.absolute(c.DeadLetters)
	}
	for _, path := range []string{c.State, c.State + nextSuffix, c.State + ".lock", cmp.Or(c.DeadLetters, c.State)} {
		s.own = append(append(s.own, s.absolute(path)), s.spellings(s.absolute(path))...)
	}
	return s, s.parseExclusions(c)
}

// nameOf returns the path of an argument that names one file.
func (s *selector) nameOf(argument string) (path string, isNamed bool) {
	return filepath.Clean(argument), s.onlyNamed || !IsPattern(argument) && !IsFolder(argument)
}

// isNamed reports whether an argument names a path, and does not only match it.
func (s *selector) isNamed(path string) bool {
	_, isNamed := s.named[path]
	return isNamed
}

// indexOf returns the index of the argument that names a stream's file.
func (s *selector) indexOf(stream *stream) int {
	return cmp.Or(s.named[stream.Path], s.named[stream.Log]).index
}

// displayName returns the name of a stream's file for messages and dead letters.
func (s *selector) displayName(stream *stream) string {
	path := stream.Path
	if stream.Role == live {
		path = stream.Log
	}
	return cmp.Or(s.named[path].text, path)
}

func (s *selector) parseExclusions(c *Config) error {
	for _, argument := range c.Exclude {
		segments := splitPath(filepath.Clean(argument))
		if segments[0] == ".." { // no path ends like that
			segments = splitPath(s.absolute(argument))
		}
		if segments[len(segments)-1] == anyFolders {
			segments = append(segments, "*")
		}
		if err := convertSegments("--exclude "+argument, segments); err != nil {
			return err
		}
		for _, choice := range expandBraces(strings.Join(segments, "/")) {
			if strings.Contains(choice, ",") && !filepath.IsAbs(choice) {
				return fmt.Errorf("--exclude %s has a comma: repeat the flag for each pattern, or write ? for a comma in a name", argument)
			}
			s.excluded = append(s.excluded, slices.DeleteFunc(splitPath(choice), func(segment string) bool { return segment == "" }))
		}
	}
	return nil
}

// spellings returns the other names that symbolic links give an absolute path within the roots of the patterns.
func (s *selector) spellings(path string) (names []string) {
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

func (s *selector) absolute(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(s.workDir, path)
}

// excludes reports whether a file or folder is left out. An exclusion matches the end of its path.
func (s *selector) excludes(path string) bool {
	path = s.absolute(path)
	return s.isOwn(path) || s.matchesExclusion(path) || isUnfinishedByProcessor(path)
}

// isOwn reports whether omnibus writes a file: a state, the dead letters, or a rotated form of those.
func (s *selector) isOwn(path string) bool {
	path = s.absolute(path)
	if slices.Contains(s.own, path) || hasBookmarkName(path) && !IsFolder(path) {
		return true
	}
	return s.letters != "" && filepath.Ext(s.letters) != "" && strings.HasPrefix(path, s.letters) && family(path) == filepath.Base(s.letters)
}

// matchesExclusion reports whether Config.Exclude matches an absolute path.
func (s *selector) matchesExclusion(path string) bool {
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

// includes reports whether a file with this path would be sent.
func (s *selector) includes(path string) bool {
	if _, isNamed := s.named[path]; isNamed {
		return !s.excludes(path)
	}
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

// logNamed returns the log that a file in dir would be, or would have been before it was moved to --olddir. It returns "" if there is none.
func (s *selector) logNamed(dir, name string) string {
	if dir != s.olddir {
		if path := filepath.Join(dir, name); s.mayInclude(name) && s.includes(path) {
			return path
		}
		return ""
	}
	for _, p := range s.patterns {
		if path := filepath.Join(p.root, name); s.includes(path) {
			return path
		}
	}
	for path := range s.named {
		if filepath.Base(path) == name && s.includes(path) {
			return path
		}
	}
	return ""
}

// mayInclude is a quick test for includes.
func (s *selector) mayInclude(name string) bool {
	return len(s.named) > 0 || slices.ContainsFunc(s.patterns, func(p pattern) bool { return matchName(p.segments[len(p.segments)-1], name) })
}

// hasOtherFiles reports whether the folder in which a pattern is searched has files or folders that are not excluded.
func (s *selector) hasOtherFiles(argument string) bool {
	root := SearchRoot(argument)
	entries, _ := os.ReadDir(root) // the listing reports the error
	return IsPattern(argument) && slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return matchName("*", e.Name()) && !s.excludes(filepath.Join(root, e.Name()))
	})
}
