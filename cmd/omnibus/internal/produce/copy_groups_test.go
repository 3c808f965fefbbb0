package produce_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// commit sets the positions of the group "g" in the first partitions of "t".
func commit(t *testing.T, c *kafkatest.Cluster, positions ...int64) {
	t.Helper()
	var offsets kadm.Offsets
	for partition, at := range positions {
		offsets.AddOffset("t", int32(partition), at, -1)
	}
	must(t, kadm.NewClient(clientOf(t, c)).CommitAllOffsets(t.Context(), "g", offsets))
}

// wantUnread checks the values that the group "g" has yet to read in the target, one partition after another.
func (p *copyPair) wantUnread(want ...string) {
	p.t.Helper()
	offsets, err := kadm.NewClient(clientOf(p.t, p.to)).FetchOffsets(p.t.Context(), "g")
	if !errors.Is(err, kerr.GroupIDNotFound) {
		must(p.t, err)
	}

	var got []string
	for _, r := range slices.Concat(p.to.Records("t")...) {
		if position, isSet := offsets.Lookup("t", r.Partition); !isSet || r.Offset >= position.At {
			got = append(got, string(r.Value))
		}
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("the group has yet to read %q, want %q", got, want)
	}
}

func (p *copyPair) wantGroupNotMoved() {
	p.t.Helper()
	p.wantUnread(journaledValues(p.to, "t")...)
}

func TestCopyGroups_AGroupReadsExactlyWhatItHadNotRead(t *testing.T) {
	inBothModes(t, 3, nil, func(t *testing.T, p *copyPair, mode []string) {
		p.writeValues(0, "deleted", "deleted")
		p.deleteBefore(2)
		p.writeValues(1, "read to the end")
		p.writer = clientOf(t, p.from, kgo.TransactionalID("x"))
		for _, transaction := range []struct {
			end    kgo.TransactionEndTry
			values []string
		}{{kgo.TryAbort, []string{"x"}}, {kgo.TryCommit, []string{"a", "b"}}, {kgo.TryAbort, []string{"x"}}, {kgo.TryCommit, []string{"c"}}} {
			must(t, p.writer.BeginTransaction())
			p.writeValues(0, transaction.values...)
			must(t, p.writer.EndTransaction(t.Context(), transaction.end))
		}

		const afterA = 5
		commit(t, p.from, afterA, 1, 0)
		r := p.copy(cli.ExitOK, append(mode, "--groups", "g"), "the group g has its positions in 3 partitions of the target, before 2 unread records")
		p.wantUnread("b", "c")
		if groups := r.summary.Groups; len(groups) != 1 || groups[0].Unread != 2 {
			t.Errorf("%+v", groups)
		}
	})
}

func TestCopyGroups_OverwritesAPositionOnlyOnRequest(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	flags := []string{p.resume(), "--groups", "g"}
	p.writeValues(0, "a", "b", "c")
	commit(t, p.from, 1)
	p.copy(cli.ExitOK, flags)
	p.copy(cli.ExitOK, flags) // the same position again

	commit(t, p.from, 2)
	p.copy(cli.ExitFatal, flags, "the group g was not moved", "--overwrite-groups")
	p.wantUnread("b", "c")

	p.copy(cli.ExitOK, append(flags, "--overwrite-groups"))
	p.wantUnread("c")
}

func TestCopyGroups_TheGroupMustBeEmptyOnBothSides(t *testing.T) {
	for _, side := range []string{"source", "target"} {
		t.Run(side, func(t *testing.T) {
			p := newCopyPair(t, 1, nil)
			p.writeValues(0, "a", "b")
			p.copy(cli.ExitOK, []string{p.resume()})
			commit(t, p.from, 1)

			cluster := map[string]*kafkatest.Cluster{"source": p.from, "target": p.to}[side]
			member := clientOf(t, cluster, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
			must(t, member.PollFetches(t.Context()).Err())

			p.copy(cli.ExitFatal, []string{p.resume(), "--groups", "g,misspelt"}, "has members in the "+side, "misspelt was not moved: it has no position")
			p.wantGroupNotMoved()
		})
	}
}

func TestCopyGroups_CommitsNothingIfTheTargetHasOtherRecords(t *testing.T) {
	for name, position := range map[string]int64{"in the middle": 1, "at the end": 2} {
		t.Run(name, func(t *testing.T) {
			p := newCopyPair(t, 1, nil)
			p.writeValues(0, "a", "b")
			p.copy(cli.ExitOK, []string{p.resume()})
			commit(t, p.from, position)

			must(t, clientOf(t, p.to).ProduceSync(t.Context(), recordsOf(0, "of a producer that has switched")...).FirstErr())
			p.copy(cli.ExitFatal, []string{p.resume(), "--groups", "g"}, "t, partition 0: the target does not end on", "does not end on the records")
			p.wantGroupNotMoved()
		})
	}
}

func TestCopyGroups_MovedKeysHaveAPositionOnlyAtTheirEnd(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.to.CreateTopic("t", 3, nil)
	p.write(keyedRecords(1, time.Now())...)
	flags := []string{p.resume(), "--groups", "g"}

	commit(t, p.from, 49)
	p.copy(cli.ExitFatal, flags, "keys have moved to other partitions", "read the source to its end")
	p.wantGroupNotMoved()

	commit(t, p.from, 50)
	p.copy(cli.ExitOK, flags, "3 partitions")
	p.wantUnread()
}

func TestCopyGroups_SaysIfCompactionHasLeftOtherRecords(t *testing.T) {
	p := newCopyPair(t, 1, map[string]string{"cleanup.policy": "compact"})
	flags := []string{p.resume(), "--groups", "g"}
	for _, pair := range []string{"a1", "b1", "c1", "c2", "d1"} {
		p.write(&kgo.Record{Key: []byte(pair[:1]), Value: []byte(pair)})
		p.copy(cli.ExitOK, flags[:1]) // the last batch is never compacted
	}
	commit(t, p.from, 1)

	p.from.Kfake().Compact()
	p.copy(cli.ExitFatal, flags, "compaction has left other records")
	p.wantGroupNotMoved()

	p.to.Kfake().Compact()
	p.copy(cli.ExitOK, flags)
	p.wantUnread("b1", "c2", "d1")
}

func TestCopyGroups_ADryRunLetsTheProgramsOfTheSourceRun(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, "a", "b")
	commit(t, p.from, 1)
	member := clientOf(t, p.from, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	must(t, member.PollFetches(t.Context()).Err())

	p.copy(cli.ExitOK, []string{"--dry-run", "--groups", "g"}, "the group g has positions in the source")
}

func TestCopyGroups_APartitionMayHaveNoRecordInTheWindow(t *testing.T) {
	p := newCopyPair(t, 2, nil)
	p.writeAged(9, 8)
	p.writeValues(1, "a", "b")
	commit(t, p.from, 2, 1)

	p.copy(cli.ExitOK, []string{"--since", "1h", "--groups", "g"}, "2 partitions")
	p.wantUnread("b")
}
