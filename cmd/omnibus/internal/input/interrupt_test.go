package input

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestNext_DropsAnIncompleteRecordIfASignalFollowsTheEndOfAPipe(t *testing.T) {
	for _, c := range []struct {
		flags, text string
		want        []string
		end         error
	}{
		{"", "amount=100\namount=2", []string{"amount=100"}, context.DeadlineExceeded},
		{"", "amount=100\n", []string{"amount=100"}, io.EOF},
		{"--format json", "100\n2", []string{"100"}, context.DeadlineExceeded},
		{"--format raw", "half of\n", nil, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := open(t, Sources{Stdin: strings.NewReader(c.text), SignalDelay: 100 * time.Millisecond}, strings.Fields(c.flags)...)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			defer cancel()
			var got []string
			record, err := r.Next(ctx)
			for ; err == nil; record, err = r.Next(ctx) {
				got = append(got, string(record.Value))
			}
			if !slices.Equal(got, c.want) || !errors.Is(err, c.end) {
				t.Errorf("%s %q: got %q, and then %v", c.flags, c.text, got, err)
			}
			time.Sleep(time.Second) // until the reading goroutine has seen the end
		})
	}
}
