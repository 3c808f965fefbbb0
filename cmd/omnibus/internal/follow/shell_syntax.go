package follow

import (
	"path/filepath"
	"regexp"
	"strings"
)

// filepath.Match takes some of a shell's syntax for text, and would silently match other files than the user expects.

var (
	// Each expression matches escaped characters too, so that these are skipped.
	alternatives = regexp.MustCompile(`\\.|\{[^{}]*,[^{}]*\}`)
	negatedClass = regexp.MustCompile(`\\.|\[!`)
	// unsupportedSyntax matches [[:digit:]], {1..9}, @(a|b), !(a) and lists like *.a,*.b.
	unsupportedSyntax = regexp.MustCompile(`\[:[a-z]+:\]|(^|[^\\])(\{\w+\.\.\w+\}|[@!]\(|\([^()]*\|)|\*\.\w+[,;| ] ?\*\.`)
)

// expandBraces returns a.log and a.txt for a.{log,txt}.
func expandBraces(pattern string) (patterns []string) {
	for _, at := range alternatives.FindAllStringIndex(filepath.ToSlash(pattern), -1) {
		if pattern[at[0]] != '{' {
			continue
		}
		for choice := range strings.SplitSeq(pattern[at[0]+1:at[1]-1], ",") {
			patterns = append(patterns, expandBraces(pattern[:at[0]]+choice+pattern[at[1]:])...)
		}
		return patterns
	}
	return []string{pattern}
}

// convertNegation turns [!a] into [^a]. On Windows brackets are text.
func convertNegation(segment string) string {
	return negatedClass.ReplaceAllStringFunc(segment, func(match string) string {
		if match == "[!" && !windows {
			return "[^"
		}
		return match
	})
}
