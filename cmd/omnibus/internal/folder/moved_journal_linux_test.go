package folder_test

import (
	"os"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// A supervisor restarts only a command that exits.
func TestFollow_ExitsIfItsJournalIsMovedAway(t *testing.T) {
	s := newSite(t)
	s.add("a.log", "1\n")
	results := make(chan clitest.Result, 1)
	go func() { results <- s.execute(t.Context(), "*.log", []string{"--follow"}) }()
	s.await(1)
	s.must(os.Rename(s.state, s.state+".moved"))
	s.addNow("b.log", "2\n")
	testutil.Eventually(t, "the command exits", func() bool { return len(results) > 0 })
	if result := <-results; result.Code != cli.ExitFatal || !strings.Contains(result.Err, "stopped: save the progress") {
		t.Fatalf("%+v", result)
	}
	s.state += ".moved"
	s.send("*.log")
	s.has("1 2")
}
