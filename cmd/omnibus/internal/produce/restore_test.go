package produce_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// inEachWayToRestore runs a test with a function that sends envelopes to the topic "t". The brokers create topics with 2 partitions.
func inEachWayToRestore(t *testing.T, envelopes string, test func(t *testing.T, p *copyPair, restore func(flags ...string) clitest.Result)) {
	t.Parallel()
	for _, way := range []string{"pipe", "file", "bookmark"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			p := &copyPair{t: t, to: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.AutoCreate(2))}
			file := filepath.Join(t.TempDir(), "dump.ndjson")
			must(t, os.WriteFile(file, []byte(envelopes), 0o600))

			args := []string{"produce", "t", "-b", p.to.Brokers()[0], "--format", "envelope"}
			args = append(args, map[string][]string{"file": {file}, "bookmark": {file, "--resume"}}[way]...)
			test(t, p, func(flags ...string) clitest.Result {
				return clitest.Command{Stdin: envelopes}.Run(t.Context(), t, slices.Concat(args, flags)...)
			})
		})
	}
}

func TestRestore_StopsBeforeARecordThatTheTopicWouldDelete(t *testing.T) {
	old := fmt.Sprintf(`{"value":"old","timestamp":%d}`+"\n", time.Now().Add(-3*time.Hour).UnixMilli())
	inEachWayToRestore(t, old, func(t *testing.T, p *copyPair, restore func(...string) clitest.Result) {
		p.to.CreateTopic("t", 1, map[string]string{"retention.ms": "3600000"})
		checkCopy(t, restore(), cli.ExitFatal, "delete them at once (retention.ms=3600000)", "--renew-timestamps")
		p.wantValues()

		checkCopy(t, restore("--renew-timestamps"), cli.ExitOK)
		p.wantValues("old")
		if age := time.Since(p.to.Records("t")[0][0].Timestamp); age > time.Hour {
			t.Errorf("the record is %v old", age)
		}
	})
}

func TestRestore_ChecksTheRetentionOfANewTopic(t *testing.T) {
	old := fmt.Sprintf(`{"value":"old","timestamp":%d}`+"\n", time.Now().AddDate(0, 0, -8).UnixMilli())
	inEachWayToRestore(t, old, func(t *testing.T, p *copyPair, restore func(...string) clitest.Result) {
		checkCopy(t, restore(), cli.ExitFatal, "retention.ms=604800000")
		checkCopy(t, restore("--renew-timestamps=false"), cli.ExitOK)
		p.wantValues("old")
	})
}

func TestRestore_CreatesNoTopicThatIsTooSmall(t *testing.T) {
	envelopes := `{"value":"a","partition":0}` + "\n" + `{"value":"b","partition":2}` + "\n"
	inEachWayToRestore(t, envelopes, func(t *testing.T, p *copyPair, restore func(...string) clitest.Result) {
		checkCopy(t, restore("--keep-partition"), cli.ExitUsage, "omnibus topic create t --partitions 3")
		p.wantNoTarget()

		p.to.CreateTopic("t", 3, nil)
		checkCopy(t, restore("--keep-partition"), cli.ExitOK)
		p.wantValues("a", "b")
	})
}

func TestRestore_CreatesATopicThatIsLargeEnough(t *testing.T) {
	inEachWayToRestore(t, `{"value":"a","partition":1}`+"\n", func(t *testing.T, p *copyPair, restore func(...string) clitest.Result) {
		checkCopy(t, restore("--keep-partition"), cli.ExitOK, "created the topic t")
		p.wantValues("a")
	})
}
