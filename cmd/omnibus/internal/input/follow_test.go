package input

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// followedLog is a log that a test writes and rotates.
type followedLog struct {
	*testing.T
	path string
}

func newFollowedLog(t *testing.T) followedLog {
	return followedLog{t, filepath.Join(t.TempDir(), "app.log")}
}

func (l followedLog) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l followedLog) write(text string) {
	l.Helper()
	file, err := os.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	l.must(err)
	_, err = file.WriteString(text)
	l.must(errors.Join(err, file.Close()))
}

func (l followedLog) rename(n int) {
	l.Helper()
	l.must(os.Rename(l.path, fmt.Sprintf("%s-2026010%d", l.path, n)))
}

// follower starts with the file that is at the path now.
func (l followedLog) follower() *tail.Follower {
	l.Helper()
	config := tail.Config{Path: l.path, Tell: func(text string) { l.Errorf("told %q", text) }}
	part, err := tail.Begin(config)
	l.must(err)
	follower, err := tail.Follow(config, []tail.Part{part})
	l.must(err)
	return follower
}

// untilIdle returns the values and errors that the reader has within a minute. An appended value begins with "+".
func untilIdle(t *testing.T, r *Reader) (got []string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		record, err := r.Next(ctx)
		switch {
		case ctx.Err() != nil:
			return got
		case err != nil:
			got = append(got, err.Error())
		case r.Appended(record.Tag):
			got = append(got, "+"+string(record.Value))
		default:
			got = append(got, string(record.Value))
		}
	}
}

func TestAppended_OnlyRecordsCompletedAfterTheStart(t *testing.T) {
	many := strings.Repeat("old\n", 300_000) // more than is read ahead
	for name, c := range map[string]struct {
		files []string // at the start, the oldest first
		later []string
		want  string
	}{
		"an empty log":        {[]string{""}, []string{"a\n"}, "+a"},
		"a half line":         {[]string{"a\nb"}, []string{"c\nd\n"}, "a +bc +d"},
		"rotated files":       {[]string{"a\n", "b\n", "c\n"}, []string{"d\n"}, "a b c +d"},
		"an empty newest log": {[]string{"a\n", "b\n", ""}, []string{"c\n"}, "a b +c"},
		"a long log":          {[]string{many}, []string{"a\n"}, strings.ReplaceAll(many, "\n", " ") + "+a"},
		// The first line may be UTF-16, so it is held until more text comes.
		"a line that is held": {[]string{"a\x00\n"}, []string{"bb\n", "c\n"}, "a\x00 bb +c"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := newFollowedLog(t)
				log.write(c.files[0])
				follower := log.follower()
				for i, text := range c.files[1:] {
					log.rename(i + 1)
					log.write(text)
				}
				r := open(t, Sources{Files: []string{log.path}, Follow: follower})
				got := untilIdle(t, r)
				for _, text := range c.later {
					log.write(text)
					got = append(got, untilIdle(t, r)...)
				}
				if want := strings.Split(c.want, " "); !slices.Equal(got, want) {
					t.Errorf("%d records that end in %q, want %d that end in %q", len(got), got[max(0, len(got)-5):], len(want), want[max(0, len(want)-5):])
				}
			})
		})
	}
}
