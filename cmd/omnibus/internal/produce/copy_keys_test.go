package produce_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// writeKeys writes 50 keys as a producer does that sees this many partitions.
func (p *copyPair) writeKeys(rule partitioner.Scheme, partitions int32, value string) {
	var records []*kgo.Record
	for i := range 50 {
		records = append(records, hashedRecord(rule, partitions, fmt.Sprint("key", i), value))
	}
	p.write(records...)
}

// wantKeysOn checks that each key of the target is where the rule puts it, and ends on a value.
func (p *copyPair) wantKeysOn(rule partitioner.Scheme, value string) {
	p.t.Helper()
	partitions := p.to.Records("t")
	last := make(map[string]string)
	for _, r := range slices.Concat(partitions...) {
		if want, _ := rule.Partition(r.Key, int32(len(partitions))); r.Partition != want {
			p.t.Errorf("%s is in partition %d, want %d", r.Key, r.Partition, want)
		}
		last[string(r.Key)] = string(r.Value)
	}

	for i := range 50 {
		if got := last[fmt.Sprint("key", i)]; got != value {
			p.t.Errorf("key%d ends on %q, want %q", i, got, value)
		}
	}
}

func TestCopy_HashesOnlyWithThePartitionerOfTheSource(t *testing.T) {
	p := newCopyPair(t, 3, nil)
	p.to.CreateTopic("t", 4, nil)
	p.writeKeys(partitioner.SchemeConsistentRandom, 3, "a")

	resume := []string{p.resume()}
	likeLibrdkafka := []string{p.resume(), "--partitioner", "consistent_random"}
	p.copy(cli.ExitUsage, resume, "--partitioner consistent_random", "--keep-partition")
	p.wantValues()
	p.copy(cli.ExitOK, likeLibrdkafka)

	p.writeKeys(partitioner.SchemeConsistentRandom, 3, "b")
	p.copy(cli.ExitUsage, resume, "has hashed keys with --partitioner consistent_random")
	p.copy(cli.ExitUsage, append(likeLibrdkafka, "--keep-partition"), "omit --keep-partition")
	p.copy(cli.ExitOK, likeLibrdkafka)
	p.wantKeysOn(partitioner.SchemeConsistentRandom, "b")
}

func TestCopy_DoesNotHashTheKeysOfASourceThatHasGrown(t *testing.T) {
	p := newCopyPair(t, 3, nil)
	p.writeKeys(partitioner.SchemeJava, 3, "old")
	p.from.AddPartitions("t", 1)
	p.to.CreateTopic("t", 5, nil)

	p.copy(cli.ExitUsage, nil, "give the target the source's 4 partitions")
	p.wantValues()

	p.writer = clientOf(t, p.from)
	p.writeKeys(partitioner.SchemeJava, 4, "new")
	p.copy(cli.ExitOK, []string{"--keep-partition"})
	p.wantValues(journaledValues(p.from, "t")...)
}

func TestCopyFollow_KeepsHashingWhenTheSourceGrowsBehindIt(t *testing.T) {
	p := newCopyPair(t, 2, nil)
	p.to.CreateTopic("t", 5, nil)
	p.writeKeys(partitioner.SchemeJava, 2, "old")
	wait, interrupt := p.start(p.resume(), "--follow")
	awaitValues(t, p.to, "t", 50)

	p.from.AddPartitions("t", 1)
	p.writer = clientOf(t, p.from)
	p.writeKeys(partitioner.SchemeJava, 3, "new")
	inOldPartitions := len(slices.Concat(p.from.Records("t")[:2]...))
	awaitValues(t, p.to, "t", inOldPartitions)
	interrupt()
	checkCopy(t, wait(), cli.ExitOK)

	p.copy(cli.ExitOK, []string{p.resume()})
	p.wantKeysOn(partitioner.SchemeJava, "new")
}

func TestCopy_RecordsWithoutAKeyFollowTheirPartition(t *testing.T) {
	inBothModes(t, 3, nil, func(t *testing.T, p *copyPair, mode []string) {
		p.to.CreateTopic("t", 2, nil)
		values := numbered("", 2000, 300)
		p.writeValues(1, values...)
		p.writeValues(2, "from the third")

		p.copy(cli.ExitUsage, append(mode, "--keep-partition"), "at least the source's 3 partitions")
		p.copy(cli.ExitOK, mode)
		p.wantValues(append([]string{"from the third"}, values...)...)
	})
}

func TestCopy_ATranslatedKeyGoesWhereProducersWillPutIt(t *testing.T) {
	t.Parallel()
	from, to := t.TempDir(), t.TempDir()
	keySchema := filepath.Join(t.TempDir(), "key.avsc")
	must(t, os.WriteFile(keySchema, []byte(`"string"`), 0o600))
	send := func(data, topic string) {
		var lines strings.Builder
		for i := range 40 {
			fmt.Fprintf(&lines, `{"name":"user%d"}`+"\n", i)
		}
		args := []string{"produce", topic, "--embedded", "--data", data, "--key", ".name", "--key-schema", keySchema, "--register"}
		checkCopy(t, clitest.Command{Stdin: lines.String()}.Run(t.Context(), t, args...), cli.ExitOK)
	}

	checkCopy(t, clitest.Run(t, "topic", "create", "users", "--partitions", "5", "--embedded", "--data", from), cli.ExitOK)
	send(from, "users")
	otherSchema := filepath.Join(t.TempDir(), "other.avsc")
	must(t, os.WriteFile(otherSchema, []byte(`"long"`), 0o600))
	checkCopy(t, clitest.Command{Stdin: "1\n"}.Run(t.Context(), t, "produce", "other", "--embedded", "--data", to, "--value-schema", otherSchema, "--register"), cli.ExitOK)

	checkCopy(t, clitest.Run(t, "copy", "users", "--from-embedded", "--from-data", from, "--embedded", "--data", to, "--register"), cli.ExitOK)
	checkCopy(t, clitest.Run(t, "copy", "users", "--from-embedded", "--from-data", from, "--embedded", "--data", to, "--verify"), cli.ExitOK, "40 records")
	send(to, "users")

	places := make(map[string]int)
	for line := range strings.Lines(clitest.Run(t, "consume", "users", "--embedded", "--data", to, "-o", "beginning", "-e", "--format", "envelope").Out) {
		var place struct {
			Partition  int
			Key, Key64 string
		}
		must(t, json.Unmarshal([]byte(line), &place))
		places[fmt.Sprint(place)]++
	}
	if len(places) != 40 {
		t.Errorf("40 keys are in %d places: %v", len(places), places)
	}
}
