package input

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestNext_DropsAnIncompleteLineIfASignalFollowsTheEndOfAPipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := open(t, Sources{Stdin: strings.NewReader("amount=100\namount=2"), SignalDelay: time.Second})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		if record, err := r.Next(ctx); err != nil || string(record.Value) != "amount=100" {
			t.Fatalf("got %+v, %v", record, err)
		}
		if record, err := r.Next(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %+v, %v", record, err)
		}
	})
}
