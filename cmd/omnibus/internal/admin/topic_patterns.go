package admin

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// CheckTopicPatterns returns an error for an entry of --topics that can match no topic. An entry is a name, in which * stands for any text.
func CheckTopicPatterns(patterns []string) error {
	for _, pattern := range patterns {
		if fault := broker.CheckTopicName(strings.ReplaceAll(pattern, "*", "x")); fault != "" {
			return fmt.Errorf("--topics has %q, want names separated by commas, with * for any text; each name must have %s", pattern, fault)
		}
	}
	return nil
}

// MatchesTopic reports whether any of the checked patterns matches a topic.
func MatchesTopic(topic string, patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matched, _ := path.Match(pattern, topic) // the check leaves * as the only special character
		return matched
	})
}
