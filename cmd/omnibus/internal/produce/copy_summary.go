package produce

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/topiccopy"
)

// CopySummary is the part of a summary that only a copy has.
type CopySummary struct {
	// Source is the name of the topic that was read, or the value of --topics. Topics is their number.
	Source string `json:"source"`
	Topics int    `json:"topics"`
	// Unfinished has the topics that the run has given up.
	Unfinished []topiccopy.Failure `json:"unfinished,omitempty"`
	// Lost is the number of offsets that were deleted before they were read. Losses has their ranges.
	Lost   int64        `json:"lost"`
	Losses []fetch.Loss `json:"losses,omitempty"`
	// Registered has the subject of each schema that was added to the target's registry.
	Registered []string `json:"registered,omitempty"`
	// Groups has an entry for each of --groups.
	Groups []topiccopy.GroupResult `json:"groups,omitempty"`

	stoppedAtBadInput, hasManyTopics, isDryRun bool
}

// text returns what a copy adds to the summary of its sink.
func (c *CopySummary) text() string {
	var b strings.Builder
	if len(c.Registered) > 0 {
		fmt.Fprintf(&b, "; schemas that were new to the target's registry: %s", cli.FormatCount(uint64(len(c.Registered))))
	}
	if c.Lost > 0 {
		fmt.Fprintf(&b, "; lost: up to %s that the source deleted before they were read", cli.FormatCountWithNoun(uint64(c.Lost), "record"))
	}
	if c.stoppedAtBadInput {
		b.WriteString("; stopped at bad input, the rest was not read: --on-bad-input skip or dlq continues past it")
	}
	return b.String()
}

// lines returns a line for each topic that needs attention, and for each group. c may be nil.
func (c *CopySummary) lines() (lines []string) {
	if c == nil {
		return nil
	}

	if c.hasManyTopics { // their messages may be far above
		for _, failure := range c.Unfinished {
			lines = append(lines, fmt.Sprintf("%s is not finished: %s", failure.Topic, failure.Error))
		}
		lines = append(lines, c.lossLines()...)
	}
	for _, group := range c.Groups {
		lines = append(lines, c.groupLine(group))
	}
	return lines
}

func (c *CopySummary) lossLines() (lines []string) {
	lost := make(map[string]uint64)
	for _, loss := range c.Losses {
		lost[loss.Topic] += uint64(loss.ToOffset - loss.FromOffset + 1)
	}
	for _, topic := range slices.Sorted(maps.Keys(lost)) {
		lines = append(lines, fmt.Sprintf("%s has lost up to %s", topic, cli.FormatCountWithNoun(lost[topic], "record")))
	}
	return lines
}

func (c *CopySummary) groupLine(group topiccopy.GroupResult) string {
	var text string
	switch {
	case group.Error != "":
		return fmt.Sprintf("the group %s was not moved: %s", group.Group, group.Error)
	case c.isDryRun:
		text = fmt.Sprintf("the group %s has positions in the source, and no members in the target", group.Group)
	default:
		text = fmt.Sprintf("the group %s has its positions in %s of the target, before %s", group.Group,
			cli.Plural(group.Partitions, "partition"), cli.FormatCountWithNoun(uint64(group.Unread), "unread record"))
	}

	if len(group.OtherTopics) > 0 {
		text += "; it also reads " + strings.Join(group.OtherTopics, ", ") + ", which this copy does not have"
	}
	return text
}

// hasUnmovedGroup reports whether a group has not got its positions. c may be nil.
func (c *CopySummary) hasUnmovedGroup() bool {
	return c != nil && slices.ContainsFunc(c.Groups, func(group topiccopy.GroupResult) bool { return group.Error != "" })
}
