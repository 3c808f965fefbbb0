package schema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/registry"
)

// TopicFlags holds the schema flags of a service that writes to many topics: the agent and the relay.
type TopicFlags struct {
	// Value and Key have the values of --value-schema and --key-schema.
	Value, Key []string
	// Registry is the address of the registry.
	Registry RegistryFlag
}

// AddTo registers the flags with a command.
func (f *TopicFlags) AddTo(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.Value, "value-schema", nil,
		"encode JSON values with a registry `schema`: latest or a version such as 3; for some topics, 'orders.*=latest' (repeatable)")
	flags.StringArrayVar(&f.Key, "key-schema", nil, "the `schema` for keys, in the same forms")
	f.Registry.AddTo(flags)
}

// IsSet reports whether any of the flags was given.
func (f *TopicFlags) IsSet() bool { return len(f.Value) > 0 || len(f.Key) > 0 || f.Registry != "" }

// Rules returns the rules of the flags. The first one that matches a topic applies, so those for all topics come last.
func (f *TopicFlags) Rules() ([]Rule, error) {
	var mistakes cli.UsageErrors
	var forSome, forAll []Rule
	add := func(values []string, isKey bool) {
		for _, value := range values {
			for text := range strings.SplitSeq(value, ",") {
				rule, err := parseRule(strings.TrimSpace(text), isKey)
				mistakes.Add(err)
				if rule.Topics == allTopics {
					forAll = append(forAll, rule)
				} else {
					forSome = append(forSome, rule)
				}
			}
		}
	}
	add(f.Key, true)
	add(f.Value, false)
	return slices.Concat(forSome, forAll), mistakes.Err()
}

// Rule is the schema for the keys or values of some topics.
type Rule struct {
	// Topics is a name in which * stands for any text.
	Topics string
	IsKey  bool
	// Version is 0 for the latest one.
	Version int
	// Message is the name of a message in a Protobuf schema. Empty means the first one.
	Message string
}

const allTopics = "*"

// parseRule parses [TOPICS=]VERSION[#MESSAGE].
func parseRule(text string, isKey bool) (Rule, error) {
	rule := Rule{Topics: allTopics, IsKey: isKey}
	version := text
	if topics, rest, found := strings.Cut(text, "="); found {
		rule.Topics, version = topics, rest
	}
	if admin.CheckTopicPatterns([]string{rule.Topics}) != nil {
		return rule, fmt.Errorf("%s is %q, want the name of a topic before the =, with * for any text", rule.Flag(), text)
	}

	version, message, hasMessage := strings.Cut(version, "#")
	if hasMessage && message == "" {
		return rule, fmt.Errorf("%s is %q, want a message name after the #", rule.Flag(), text)
	}
	rule.Message = message
	if version == latest {
		return rule, nil
	}

	number, err := strconv.ParseInt(version, 10, 32)
	if err != nil || number < 1 {
		return rule, fmt.Errorf("%s is %q, want latest or the number of a version, as in latest, 3 or 'orders.*=latest'", rule.Flag(), text)
	}
	rule.Version = int(number)
	return rule, nil
}

// Flag returns the name of the rule's flag.
func (r *Rule) Flag() string { return "--" + PartName(r.IsKey) + "-schema" }

// Matches reports whether the rule is for a topic.
func (r *Rule) Matches(topic string) bool { return admin.MatchesTopic(topic, r.Topics) }

func (r *Rule) forLibrary() registry.TopicRule {
	version := registry.UseLatest()
	if r.Version > 0 {
		version = registry.UseVersion(r.Version)
	}
	return registry.TopicRule{Topics: r.Topics, IsKey: r.IsKey, Options: []registry.Option{version, registry.Message(r.Message)}}
}

// PartName returns "key" or "value".
func PartName(isKey bool) string {
	if isKey {
		return "key"
	}
	return "value"
}
