package produce_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// followAndKill follows the source until await returns, and leaves the journal as a kill would have then.
func (p *copyPair) followAndKill(await func(), flags ...string) {
	p.t.Helper()
	wait, interrupt := p.start(append(flags, p.resume(), "--follow")...)
	await()

	killed := p.t.TempDir()
	testutil.Eventually(p.t, "no file is renamed during the copy", func() bool {
		must(p.t, os.RemoveAll(killed))
		return os.CopyFS(killed, os.DirFS(p.dir)) == nil
	})
	interrupt()
	wait()
	p.dir = killed
}

func TestCopyResume_AKillDoesNotEraseALoss(t *testing.T) {
	for name, test := range map[string]struct {
		cause func(p *copyPair)
		code  int
		text  string
	}{
		"deleted": {func(p *copyPair) {
			p.writeValues(0, "gone", "gone")
			p.deleteBefore(3)
		}, cli.ExitBadInput, "lost: up to 2 records"},
		"skipped": {func(p *copyPair) { p.writeValues(0, strings.Repeat("x", 2000)) }, cli.ExitBadInput, "an earlier run has skipped bad input"},
		"rejected": {func(p *copyPair) {
			p.writeValues(0, "rejected")
			p.to.Fail(kmsg.Produce, kerr.InvalidRecord.Code, 1)
			p.followAndKill(func() { awaitRefused(p.t, p.dir) })
		}, cli.ExitNotWritten, "Kafka rejected 1"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCopyPair(t, 1, nil)
			p.writeValues(0, "a")
			p.copy(cli.ExitOK, []string{p.resume()})

			test.cause(p)
			p.writeValues(0, "b")
			p.followAndKill(func() { awaitValues(t, p.to, "t", 2) }, "-X", "max.request.size=1000", "--on-bad-input", "skip")

			p.copy(test.code, []string{p.resume()}, test.text)
			p.copy(cli.ExitOK, []string{p.resume()})
			p.wantValues("a", "b")
		})
	}
}

func awaitRefused(t *testing.T, dir string) {
	testutil.Eventually(t, "the rejected record is stored", func() bool {
		n, _ := stored.CountRefused(dir)
		return n > 0
	})
}

func TestCopyResume_AnotherExitCodeDoesNotClearALoss(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.copy(cli.ExitOK, []string{p.resume()})
	p.writeValues(0, numbered("", 100, 2)...)
	p.deleteBefore(10)

	wait, interrupt := p.start(p.resume(), "--rate", "10/s")
	awaitValues(t, p.to, "t", 1)
	interrupt()
	checkCopy(t, wait(), cli.ExitInterrupted)

	r := p.copy(cli.ExitBadInput, []string{p.resume()})
	if want := (fetch.Loss{Topic: "t", ToOffset: 9}); r.summary.Lost != 10 || r.summary.Losses[0] != want {
		t.Errorf("%+v", r.summary)
	}
}

func TestCopyResume_TombstonesThatMayHaveBeenCleanedAreInDoubt(t *testing.T) {
	p := newCopyPair(t, 1, map[string]string{"cleanup.policy": "compact"})
	resume := []string{p.resume()}
	writeAndCompact := func(values ...string) {
		for _, value := range values {
			p.write(&kgo.Record{Key: []byte("k"), Value: []byte(value)})
		}
		p.write(&kgo.Record{Key: []byte(values[0]), Value: []byte("active")})
		p.from.Kfake().Compact()
	}

	writeAndCompact("1", "2")
	p.copy(cli.ExitOK, resume, "2 of 2")
	writeAndCompact("3", "4")
	p.copy(cli.ExitOK, resume, "2 of 2") // a gap after a short pause

	shortLife := []kadm.AlterConfig{{Name: "delete.retention.ms", Value: new("0")}}
	_, err := kadm.NewClient(p.writer).AlterTopicConfigs(t.Context(), shortLife, "t")
	must(t, err)
	p.write(&kgo.Record{Key: []byte("other"), Value: []byte("5")})
	p.copy(cli.ExitOK, resume, "1 of 1") // a long pause without a gap

	writeAndCompact("6", "7")
	for range 2 {
		p.copy(cli.ExitFatal, resume, "in doubt", "tombstones may be gone", "delete.retention.ms", "--on-doubt again")
	}
	p.copy(cli.ExitOK, append(resume, "--on-doubt", "again"), "may keep keys that were deleted", "2 of 2")
}

func TestCopyResume_EndsInsteadOfWaitingInDoubt(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, "a")
	other := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	checkCopy(t, clitest.Command{Stdin: "x\n"}.Run(t.Context(), t, "produce", "t", "-b", other.Brokers()[0], "--journal", p.dir), cli.ExitOK)

	p.copy(cli.ExitFatal, []string{p.resume()}, "gave up: target t: in doubt", "--on-doubt again", "1 not sent yet")
	p.copy(cli.ExitOK, []string{p.resume(), "--on-doubt", "again"})
	p.wantValues("a")
}

func TestAFolderWhoseJournalHasLostRecordsExitsWith5(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	logs, state := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(logs, "app.log"), []byte(strings.Repeat("a line\n", 100)), 0o600))
	args := []string{"produce", "t", logs, "-b", c.Brokers()[0], "--resume=" + state, "--summary", "json"}

	away := c.Swallow(kmsg.Produce, 1000)
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	ended := make(chan clitest.Result)
	go func() { ended <- clitest.Command{}.Run(ctx, t, args...) }()
	must(t, away.Wait(t.Context(), 1))
	cancel(cli.ErrInterrupted)
	<-ended
	away.Remove()

	segments, _ := filepath.Glob(filepath.Join(state, "*.journal"))
	if len(segments) == 0 {
		t.Fatal("the journal has no segment")
	}
	must(t, os.Remove(segments[0]))
	must(t, os.Truncate(filepath.Join(state, "notes"), 0)) // as the error about such a folder advises

	r := checkCopy(t, clitest.Run(t, args...), cli.ExitUnknown, "missing from the journal")
	if !strings.Contains(r.Out, `"lost_by_journal":true`) {
		t.Error(r.Out)
	}
	checkCopy(t, clitest.Run(t, args...), cli.ExitOK)
}
