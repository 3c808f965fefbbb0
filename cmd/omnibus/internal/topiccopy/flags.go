package topiccopy

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// Flags are the user's choices of which records are copied, and what they become.
type Flags struct {
	// Translate holds the flags for schema ids. AddTo does not register them.
	Translate translate.Options

	since, until      timeFlag
	orderedTimestamps bool
	renewTimestamps   bool
	keepPartition     bool
	append            bool

	renewsGiven bool // --renew-timestamps was given, perhaps as false
}

// AddTo registers the flags with a command.
func (f *Flags) AddTo(flags *pflag.FlagSet) {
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
