package produce_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/topiccopy"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// verified has the sums of --verify.
type verified struct{ Equal, Deleted, Expired, Later, Different int64 }

func (p *copyPair) verify(want verified, flags []string, parts ...string) {
	p.t.Helper()
	code := cli.ExitCodeIf(want.Different > 0, cli.ExitNotWritten)
	r := clitest.Run(p.t, p.args(append(flags, "--verify")...)...)
	out := r.Out
	r.Out = ""
	checkCopy(p.t, r, code, parts...)

	var got verified
	must(p.t, json.Unmarshal([]byte(out), &got))
	if want.Different > 0 {
		got = verified{Different: got.Different}
	}
	if got != want {
		p.t.Errorf("got %+v, want %+v\n%s", got, want, r.Err)
	}
}

// faults change one place in a list of records. The two that are swapped have the same key.
var faults = map[string]func(records []*kgo.Record) []*kgo.Record{
	"the first is missing": func(r []*kgo.Record) []*kgo.Record { return r[1:] },
	"one is missing":       func(r []*kgo.Record) []*kgo.Record { return slices.Delete(r, 30, 31) },
	"the last is missing":  func(r []*kgo.Record) []*kgo.Record { return r[:len(r)-1] },
	"the first is doubled": func(r []*kgo.Record) []*kgo.Record { return slices.Insert(r, 0, new(*r[0])) },
	"the last is doubled":  func(r []*kgo.Record) []*kgo.Record { return append(r, new(*r[len(r)-1])) },
	"a value is changed":   func(r []*kgo.Record) []*kgo.Record { r[30].Value = []byte("other"); return r },
	"a value is null":      func(r []*kgo.Record) []*kgo.Record { r[30].Value = nil; return r },
	"a header is added":    func(r []*kgo.Record) []*kgo.Record { r[30].Headers = []kgo.RecordHeader{{}}; return r },
	"a timestamp is later": func(r []*kgo.Record) []*kgo.Record { r[30].Timestamp = r[30].Timestamp.Add(time.Millisecond); return r },
	"two are swapped":      func(r []*kgo.Record) []*kgo.Record { r[20], r[30] = r[30], r[20]; return r },
}

// keyedRecords returns 50 records with 10 keys, as Java's producer places them.
func keyedRecords(partitions int32, at time.Time) (records []*kgo.Record) {
	for i := range 50 {
		record := hashedRecord(partitioner.SchemeJava, partitions, fmt.Sprint("key", i%10), fmt.Sprint(i))
		record.Timestamp = at
		records = append(records, record)
	}
	return records
}

func TestCopyVerify_FindsOneWrongRecord(t *testing.T) {
	t.Parallel()
	for way, targetPartitions := range map[string]int32{"by order": 2, "by key": 3} {
		t.Run(way, func(t *testing.T) {
			p := newCopyPair(t, 2, nil)
			now := time.Now()
			p.write(keyedRecords(2, now)...)

			fillTarget := func(records []*kgo.Record) {
				kadm.NewClient(clientOf(t, p.to)).DeleteTopic(t.Context(), "t") // at first there is none
				p.to.CreateTopic("t", int(targetPartitions), nil)
				must(t, clientOf(t, p.to).ProduceSync(t.Context(), records...).FirstErr())
			}
			fillTarget(keyedRecords(targetPartitions, now))
			p.verify(verified{Equal: 50}, nil, "no difference in")

			for name, fault := range faults {
				t.Log(name)
				fillTarget(fault(keyedRecords(targetPartitions, now)))
				p.verify(verified{Different: 1}, nil, "t, partition ", "offset ")
			}
		})
	}
}

func TestCopyVerify_NamesTheFirstDifferenceOfEachPartition(t *testing.T) {
	p := newCopyPair(t, 2, nil)
	p.writeValues(0, "a")
	p.writeValues(1, "b")
	p.copy(cli.ExitOK, nil)
	p.writeValues(1, "c", "d")

	args := []string{"copy", "t", "--from-brokers", p.from.Brokers()[0], "-b", p.to.Brokers()[0], "--verify"}
	r := checkCopy(t, clitest.Run(t, args...), cli.ExitNotWritten, "differences in 1 of 2 partitions of 1 topic")
	want := "TOPIC PARTITION BY EQUAL DELETED EXPIRED LATER DIFFERENCE t 0 order 1 0 0 0 none t 1 order 1 0 0 0 the target lacks the record at offset 1 of the source"
	if got := strings.Join(strings.Fields(r.Out), " "); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestCopyVerify_CountsApartWhatTheSourceHasDeletedOrGotSince(t *testing.T) {
	t.Parallel()
	for way, targetPartitions := range map[string]int{"by order": 1, "by key": 3} {
		t.Run(way, func(t *testing.T) {
			p := newCopyPair(t, 1, nil)
			p.to.CreateTopic("t", targetPartitions, nil)
			p.write(keyedRecords(1, time.Now())...)
			resume := []string{p.resume()}
			p.copy(cli.ExitOK, resume)

			p.deleteBefore(15)
			p.write(keyedRecords(1, time.Now())[:4]...)
			p.verify(verified{Equal: 35, Deleted: 15, Later: 4}, resume, "after the copy's position: 4")
			p.copy(cli.ExitOK, resume, "4 of 4") // it has written nothing
		})
	}
}

func TestCopyVerify_CountsApartWhatIsPastTheTargetsRetention(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeAged(200, 190, 1, 0)
	p.copy(cli.ExitOK, nil)
	target := &copyPair{t: t, writer: clientOf(t, p.to)}

	target.deleteBefore(1)
	p.verify(verified{Equal: 2, Deleted: 1, Expired: 2}, nil)
	target.deleteBefore(3)
	p.verify(verified{Different: 1}, nil, "lacks the record at offset 2")
}

func TestCopyVerify_ComparesACompactedTopicByLastValues(t *testing.T) {
	p := newCopyPair(t, 2, map[string]string{"cleanup.policy": "compact"})
	resume := []string{p.resume()}
	tombstone := hashedRecord(partitioner.SchemeJava, 2, "key3", "")
	tombstone.Value = nil
	p.write(append(keyedRecords(2, time.Now()), tombstone)...)
	p.copy(cli.ExitOK, resume)

	p.write(hashedRecord(partitioner.SchemeJava, 2, "key4", "later"))
	p.from.Kfake().Compact()
	p.verify(verified{Equal: 8, Later: 1}, resume)

	write := func(c *kafkatest.Cluster, key string) {
		must(t, clientOf(t, c).ProduceSync(t.Context(), hashedRecord(partitioner.SchemeJava, 2, key, "outdated")).FirstErr())
	}
	write(p.to, "key3")
	p.verify(verified{Different: 1}, resume, "ends on another record")
}

func TestCopyVerify_ReadsAJournalThatIsInUse(t *testing.T) {
	p := newCopyOfMany(t, "u,v", "u", "v")
	p.to.CreateTopic("u", 2, nil)
	p.to.CreateTopic("v", 2, nil)
	p.start("--follow")
	awaitValues(t, p.to, "u", 2)
	awaitValues(t, p.to, "v", 2)
	p.verify(verified{Equal: 4}, nil, "4 partitions of 2 topics")
}

func TestCopyVerify_CreatesNoMissingTarget(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	r := clitest.Run(t, p.args("--verify", p.resume())...)
	r.Out = ""
	checkCopy(t, r, cli.ExitFatal, "t was not compared", "does not exist")
	p.wantNoTarget()
}

// A source that has deleted its first records excuses only records that may have been among them.
func TestCopyVerify_FindsSurplusRecordsBesideDeletedOnes(t *testing.T) {
	t.Parallel()
	at := time.Now().Add(-time.Hour)
	for name, surplus := range map[string][]*kgo.Record{
		"a second copy":                keyedRecords(3, at)[20:],
		"a producer that has switched": {hashedRecord(partitioner.SchemeJava, 3, "new key", "new")},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCopyPair(t, 1, nil)
			p.to.CreateTopic("t", 3, nil)
			p.write(keyedRecords(1, at)...)
			p.deleteBefore(20)
			p.copy(cli.ExitOK, []string{p.resume()})
			must(t, clientOf(t, p.to).ProduceSync(t.Context(), surplus...).FirstErr())

			if r := clitest.Run(t, p.args(p.resume(), "--verify")...); r.Code != cli.ExitNotWritten {
				t.Errorf("exit code %d\n%s", r.Code, r.Err)
			}

			commit(t, p.from, 50)
			p.copy(cli.ExitFatal, []string{p.resume(), "--groups", "g"}, "the group g was not moved")
		})
	}
}

func TestCopyVerify_TellsDeletedRecordsFromIdenticalOnes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ values, flags []string }{
		"in one millisecond":  {values: []string{"on", "off", "on", "on", "end"}},
		"with new timestamps": {values: []string{"on", "off", "on", "off", "end"}, flags: []string{"--renew-timestamps"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCopyPair(t, 1, nil)
			now := time.Now()
			for _, value := range c.values {
				p.write(&kgo.Record{Value: []byte(value), Timestamp: now})
			}
			p.copy(cli.ExitOK, c.flags)

			p.deleteBefore(2)
			p.verify(verified{Equal: 3, Deleted: 2}, c.flags)
		})
	}
}

func TestCopyVerify_FindsDeletedRecordsInMergedPartitions(t *testing.T) {
	p := newCopyPair(t, 2, nil)
	p.to.CreateTopic("t", 1, nil)
	resume := []string{p.resume()}
	p.writeValues(1, "a")
	p.copy(cli.ExitOK, resume)
	p.writeValues(0, "deleted", "b")
	p.copy(cli.ExitOK, resume)

	p.deleteBefore(1)
	p.verify(verified{Equal: 2, Deleted: 1}, resume)
}

// Beside a running copy, the target gets records after the position was read.
func TestCopyVerify_AcceptsATargetThatIsAheadOfThePosition(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.to.CreateTopic("t", 3, nil)
	resume := []string{p.resume()}
	now := time.Now()
	p.write(keyedRecords(1, now)[:30]...)
	p.copy(cli.ExitOK, resume)

	p.write(keyedRecords(1, now)[30:]...)
	must(t, clientOf(t, p.to).ProduceSync(t.Context(), keyedRecords(3, now)[30:45]...).FirstErr())
	p.verify(verified{Equal: 30, Later: 20}, resume)

	p.deleteBefore(5)
	p.verify(verified{Equal: 25, Deleted: 5, Later: 20}, resume)
}

func TestCopyVerify_ACopyThatHasNotReachedItsEndLacksRecords(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	resume := []string{p.resume()}
	p.writeValues(0, "a", strings.Repeat("x", 2000), "b")
	p.copy(cli.ExitBadInput, append(resume, "-X", "max.request.size=1500"))
	p.verify(verified{Different: 1}, resume, "lacks the record at offset 1")

	wait, interrupt := p.start(p.resume(), "--follow")
	awaitValues(t, p.to, "t", 3)
	testutil.Eventually(t, "the followed copy has saved that it was at the end", func() bool { return hasSavedEnd(p.dir) })
	interrupt()
	wait()

	p.writeValues(0, "later")
	p.verify(verified{Equal: 3, Later: 1}, resume)
}

func TestCopyVerify_AFollowedCopyThatHasGivenUpLacksRecords(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	wait, _ := p.start(p.resume(), "--follow", "-X", "max.request.size=1500")
	testutil.Eventually(t, "the followed copy has saved that it was at the end", func() bool { return hasSavedEnd(p.dir) })

	p.writeValues(0, "a", strings.Repeat("x", 2000))
	checkCopy(t, wait(), cli.ExitBadInput)
	p.verify(verified{Different: 1}, []string{p.resume()}, "lacks the record at offset 1")
}

// hasSavedEnd reports whether the copy in a folder has reached its end.
func hasSavedEnd(dir string) bool {
	contents, err := stored.Inspect(dir)
	if err != nil || contents.Read(func(uint64, *stored.Record) error { return nil }) != nil {
		return false
	}
	note, _ := contents.Note("omnibus copy")
	state, err := topiccopy.ParseState([]byte(note), time.Time{})
	return err == nil && state.IsAtEnd
}
