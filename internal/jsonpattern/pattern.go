// Package jsonpattern compiles the regular expressions of JSON Schema.
package jsonpattern

import (
	"regexp"
	"time"

	"github.com/dlclark/regexp2"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// patternTimeout limits backtracking, which can take exponential time. A text that reaches it does not match.
const patternTimeout = time.Second

// Compile is a jsonschema.RegexpEngine. Go's engine needs only linear time, but lacks lookahead and backreferences.
func Compile(pattern string) (jsonschema.Regexp, error) {
	if linear, err := regexp.Compile(pattern); err == nil {
		return linear, nil
	}
	compiled, err := regexp2.Compile(pattern, regexp2.ECMAScript)
	if err != nil {
		return nil, err
	}
	compiled.MatchTimeout = patternTimeout
	return backtrackingPattern{compiled}, nil
}

type backtrackingPattern struct{ *regexp2.Regexp }

// MatchString implements jsonschema.Regexp.
func (p backtrackingPattern) MatchString(text string) bool {
	matches, err := p.Regexp.MatchString(text)
	return matches && err == nil
}
