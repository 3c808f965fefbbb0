//go:build unix

package consume

import (
	"context"
	"os"
	"testing"
	"testing/synctest"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// This is like `omnibus consume orders --from-beginning | head -1` when no further record arrives.
func TestAnOutputThatIsClosedWhileNoRecordComesIsAnEnd(t *testing.T) {
	broker := startTopic(t, 1)
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	go func() {
		out.Read(make([]byte, 10))
		out.Close()
	}()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	if code, message := runConsume(ctx, t, in, "orders", "-b", broker.Addr(), "--from-beginning"); code != cli.ExitOK {
		t.Errorf("code %d: %s; want 0", code, message)
	}
}

// On macOS, poll returns POLLNVAL for every terminal. Here it returns the same for a descriptor that was never opened.
func TestAnOutputThatPollCannotWatchIsNoEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*outputInterval)
		defer cancel()
		watchOutput(ctx, os.NewFile(1<<20, "terminal"), func(err error) { t.Errorf("ended by %v", err) })
	})
}
