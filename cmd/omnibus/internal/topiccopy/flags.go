package topiccopy

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// Flags are the user's choices of which records are copied, and what they become.
type Flags struct {
	// Translate holds the flags for schema ids. AddTo does not register them.
	Translate translate.Options

	// Topics has the patterns of --topics, and Groups the names of --groups.
	Topics, Groups []string
	// Verify is --verify.
	Verify bool

	overwriteGroups   bool
	since, until      timeFlag
	orderedTimestamps bool
	renewTimestamps   bool
	keepPartition     bool
	append            bool

	renewsGiven bool // --renew-timestamps was given, perhaps as false
}

// AddTo registers the flags with a command.
func (f *Flags) AddTo(flags *pflag.FlagSet) {
	flags.StringSliceVar(&f.Topics, "topics", nil, "copy all topics with these `names`, separated by commas, in which * stands for any text; implies --resume")
	flags.BoolVar(&f.Verify, "verify", false, "write nothing, and say for each partition whether the target has the source's records")
	flags.StringSliceVar(&f.Groups, "groups", nil, "after the copy, give the consumer groups with these `names` their positions in the target")
	flags.BoolVar(&f.overwriteGroups, "overwrite-groups", false, "with --groups: replace the positions that a group has in the target")
	flags.Var(&f.since, "since", "copy the records whose timestamps are this `time` or later: 2026-11-22T19:00:00Z, a date, milliseconds since 1970, or an age such as 90m or 2d")
	flags.Var(&f.until, "until", "copy the records whose timestamps are before this `time`")
	flags.BoolVar(&f.orderedTimestamps, "ordered-timestamps", false, "with --until: end each partition at its first record from that time on, instead of reading it to its end")
	flags.BoolVar(&f.renewTimestamps, "renew-timestamps", false, "give each record the current time instead of its timestamp")
	flags.BoolVar(&f.keepPartition, "keep-partition", false, "keep each record's partition, even if producers will hash its key to another one")
	flags.BoolVar(&f.append, "append", false, "begin although the target has records")
}

// Check returns the mistakes in the parsed flags.
func (f *Flags) Check(flags *pflag.FlagSet, follows bool) error {
	f.renewsGiven = flags.Changed("renew-timestamps")
	isEmptyWindow := f.since.isSet() && f.until.isSet() && !f.since.at.Before(f.until.at)

	var m cli.UsageErrors
	m.AddIf(isEmptyWindow, "--since is %s, which is not before --until %s", &f.since, &f.until)
	m.AddIf(follows && f.until.isSet(), "--follow and --until cannot be used together: a followed copy has no end")
	m.AddIf(f.orderedTimestamps && !f.until.isSet(), "--ordered-timestamps requires --until")
	m.Add(admin.CheckTopicPatterns(f.Topics))
	m.AddIf(flags.Changed("topics") && len(f.Topics) == 0, "--topics is empty")
	m.AddIf(flags.Changed("groups") && (len(f.Groups) == 0 || slices.Contains(f.Groups, "")), "--groups has an empty name")
	m.AddIf(f.overwriteGroups && len(f.Groups) == 0, "--overwrite-groups requires --groups")
	m.AddIf(follows && len(f.Groups) > 0, "--groups moves them once the copy has caught up: stop it, and run it once more without --follow")
	m.AddIf(follows && f.Verify, "--verify reads both sides once: omit --follow")
	m.AddIf(f.Verify && len(f.Groups) > 0, "--verify writes nothing: move the groups with another run")
	return m.Err()
}

// timeFlag is a time, or an age.
type timeFlag struct {
	text string
	at   time.Time
}

func (t *timeFlag) isSet() bool { return t.text != "" }

// Set implements pflag.Value, like String and Type.
func (t *timeFlag) Set(text string) (err error) {
	t.text = text
	if age, ok := parseAge(text); ok {
		t.at = time.UnixMilli(time.Now().Add(-age).UnixMilli())
		return nil
	}
	if t.at, err = timestamp.Parse(text, time.Local); err != nil {
		return errors.New("want a time such as 2026-11-22T19:00:00Z, a date, milliseconds since 1970, or an age such as 90m or 2d")
	}
	return nil
}

func (t *timeFlag) String() string { return t.text }
func (*timeFlag) Type() string     { return "time" }

// parseAge parses a duration with a unit, which may also be d for days.
func parseAge(text string) (age time.Duration, ok bool) {
	if number, inDays := strings.CutSuffix(text, "d"); inDays {
		days, err := strconv.ParseUint(number, 10, 16)
		return time.Duration(days) * 24 * time.Hour, err == nil
	}
	age, err := time.ParseDuration(text)
	return age, err == nil && age >= 0 && text != "0"
}
