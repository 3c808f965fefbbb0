package produce_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestCopy_KeepsEveryPartOfARecord(t *testing.T) {
	inBothModes(t, 3, map[string]string{"cleanup.policy": "compact"}, func(t *testing.T, p *copyPair, mode []string) {
		long := time.Now().AddDate(-1, 0, 0)
		p.write(
			&kgo.Record{Partition: 2, Key: []byte("k"), Value: []byte("\x00\xff"), Timestamp: long},
			&kgo.Record{Partition: 2, Key: []byte("k"), Value: nil, Headers: []kgo.RecordHeader{{Key: "h"}, {Key: "h", Value: []byte{}}}},
			&kgo.Record{Partition: 0, Key: []byte{}, Value: []byte{}, Headers: []kgo.RecordHeader{{Key: "", Value: []byte("v")}}},
			&kgo.Record{Partition: 0, Key: []byte("k"), Value: []byte("elsewhere")},
		)

		r := p.copy(cli.ExitOK, mode, "4 of 4 records", "created the topic t")
		if lines := strings.Count(r.Err, "\n"); lines != 1 || r.summary.Source != "t" {
			t.Errorf("want the summary alone:\n%s%s", r.Err, r.Out)
		}
		describe := func(c *kafkatest.Cluster) (all []string) {
			for _, r := range slices.Concat(c.Records("t")...) {
				all = append(all, fmt.Sprintf("%d %#v %#v %#v %d", r.Partition, r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli()))
			}
			return all
		}
		if got, want := describe(p.to), describe(p.from); !slices.Equal(got, want) || len(p.to.Records("t")) != 3 {
			t.Errorf("got %q\nwant %q", got, want)
		}
		if settings := clitest.Run(t, "topic", "describe", "t", "-b", p.to.Brokers()[0]).Out; !strings.Contains(settings, "compact") {
			t.Errorf("the target is not compacted:\n%s", settings)
		}
	})
}

func TestCopy_ReadsEveryCodec(t *testing.T) {
	inBothModes(t, 1, nil, func(t *testing.T, p *copyPair, mode []string) {
		var want []string
		for i, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
			p.writer = clientOf(t, p.from, kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(50_000))
			values := numbered(strconv.Itoa(i), 3000, 200)
			p.writeValues(0, values...)
			want = append(want, values...)
		}
		p.copy(cli.ExitOK, mode)
		p.wantValues(want...)
	})
}

// The transactions are larger than a piece, so that the decoder has to remember which of them have ended.
func TestCopy_ReadsOnlyCommittedRecords(t *testing.T) {
	inBothModes(t, 1, nil, func(t *testing.T, p *copyPair, mode []string) {
		p.writer = clientOf(t, p.from, kgo.TransactionalID("x"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(20_000))
		var want []string
		for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
			values := numbered(strconv.Itoa(i), 80, 1000)
			must(t, p.writer.BeginTransaction())
			p.writeValues(0, values...)
			must(t, p.writer.EndTransaction(t.Context(), end))
			if end == kgo.TryCommit {
				want = append(want, values...)
			}
		}
		p.copy(cli.ExitOK, mode)
		p.wantValues(want...)
	})
}

func TestCopy_WaitsForAnOpenTransactionAndEndsAtItsFirstEnd(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	open := clientOf(t, p.from, kgo.TransactionalID("x"))
	must(t, open.BeginTransaction())
	must(t, open.ProduceSync(t.Context(), recordsOf(0, "open")...).FirstErr())
	p.writeValues(0, "behind it")

	fetches := p.from.Observe(kmsg.Fetch)
	wait, _ := p.start()
	must(t, fetches.Wait(t.Context(), 1))
	p.writeValues(0, "later")
	must(t, open.EndTransaction(t.Context(), kgo.TryCommit))

	checkCopy(t, wait(), cli.ExitOK)
	p.wantValues("open", "behind it")
}

func TestCopy_GoesByKeyIfThePartitionsDiffer(t *testing.T) {
	inBothModes(t, 2, nil, func(t *testing.T, p *copyPair, mode []string) {
		p.to.CreateTopic("t", 5, nil)
		var records []*kgo.Record
		for i := range 1000 {
			records = append(records, hashedRecord(partitioner.SchemeJava, 2, fmt.Sprint(i%20), fmt.Sprintf("%04d", i)))
		}
		p.write(records...)

		p.copy(cli.ExitUsage, append(mode, "--partitioner", "round-robin"), "partitioner")
		p.copy(cli.ExitOK, mode, "1,000 of 1,000")
		java := kgo.StickyKeyPartitioner(nil).ForTopic("t")
		last := make(map[string]string)
		for _, r := range slices.Concat(p.to.Records("t")...) {
			if want := java.Partition(r, 5); int(r.Partition) != want || string(r.Value) <= last[string(r.Key)] {
				t.Fatalf("key %s has %s after %s in partition %d, want partition %d", r.Key, r.Value, last[string(r.Key)], r.Partition, want)
			}
			last[string(r.Key)] = string(r.Value)
		}
	})
}

func TestCopy_SinceAndUntil(t *testing.T) {
	inBothModes(t, 2, nil, func(t *testing.T, p *copyPair, mode []string) {
		now := time.Now()
		for hours := 5; hours > 0; hours-- {
			p.write(&kgo.Record{Value: fmt.Append(nil, hours), Timestamp: now.Add(time.Duration(-hours) * time.Hour)})
		}
		p.copy(cli.ExitOK, append(mode, "--since", "270m", "--until", fmt.Sprint(now.Add(-2*time.Hour).UnixMilli())))
		p.wantValues("4", "3")
	})
}

func TestCopy_StopsBeforeRecordsThatTheTargetWouldDelete(t *testing.T) {
	inBothModes(t, 1, map[string]string{"retention.ms": "-1"}, func(t *testing.T, p *copyPair, mode []string) {
		p.to.CreateTopic("t", 1, nil)
		p.write(&kgo.Record{Value: []byte("old"), Timestamp: time.Now().AddDate(0, 0, -30)})
		p.writeValues(0, "new")
		p.copy(cli.ExitUsage, mode, "delete them at once", "--renew-timestamps")
		p.copy(cli.ExitUsage, mode, "retention.ms=604800000")
		p.copy(cli.ExitOK, append(mode, "--since", "1d", "--dry-run"), "1 of 1 records are valid")
		p.copy(cli.ExitOK, append(mode, "--renew-timestamps"))
		p.wantValues("old", "new")
		if age := time.Since(p.to.Records("t")[0][0].Timestamp); age > time.Hour {
			t.Errorf("the record is %v old", age)
		}
	})
}

func TestCopy_LetsRecordsOfTheSourcesSizeThrough(t *testing.T) {
	inBothModes(t, 1, map[string]string{"max.message.bytes": "3000000"}, func(t *testing.T, p *copyPair, mode []string) {
		large := strings.Repeat("x", 2_000_000)
		p.writer = clientOf(t, p.from, kgo.ProducerBatchMaxBytes(3_000_000))
		p.writeValues(0, large)
		p.copy(cli.ExitOK, mode)
		p.wantValues(large)
	})
}

func TestCopy_ARecordThatIsTooLargeIsBadInput(t *testing.T) {
	inBothModes(t, 1, nil, func(t *testing.T, p *copyPair, mode []string) {
		large := strings.Repeat("x", 2000)
		p.writeValues(0, "a", large, "b")
		mode = append(mode, "-X", "max.request.size=1000")
		p.copy(cli.ExitBadInput, mode, "t/0, offset 1: ", "stopped at bad input")
		p.wantValues("a")

		dlq := filepath.Join(t.TempDir(), "dlq")
		r := p.copy(cli.ExitBadInput, append(mode, "--append", "--on-bad-input", "dlq", "--dlq", dlq))
		if got := journaledValues(p.to, "t"); r.summary.Skipped != 1 || got[len(got)-1] != "b" {
			t.Errorf("%+v, values %q", r.summary, got)
		}
		if replayed := clitest.Run(t, "replay", dlq, "-b", p.to.Brokers()[0]); replayed.Code != cli.ExitOK || !slices.Contains(journaledValues(p.to, "t"), large) {
			t.Errorf("%+v", replayed)
		}
	})
}

func TestCopy_ADryRunChangesNothing(t *testing.T) {
	p := newCopyPair(t, 2, nil)
	p.writeValues(1, "a", "b")
	r := p.copy(cli.ExitOK, []string{"--dry-run", p.resume()}, "would be created with 2 partitions")
	p.wantNoTarget()
	if files, _ := os.ReadDir(p.dir); r.summary.Valid != 2 || len(files) > 0 {
		t.Errorf("%+v, files %v", r.summary, files)
	}
}

func TestCopy_WithinOneCluster(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, "a")
	first, second := p.from.Brokers()[0], p.from.Brokers()[1]

	checkCopy(t, clitest.Run(t, "copy", "t", "-b", first), cli.ExitUsage, "onto itself")
	checkCopy(t, clitest.Run(t, "copy", "t", "-b", first, "--from-brokers", second), cli.ExitUsage, "onto itself")
	checkCopy(t, clitest.Run(t, "copy", "typo", "u", "-b", first), cli.ExitUsage, "source typo on "+first+": it does not exist")
	r := checkCopy(t, clitest.Run(t, "copy", "t", "u", "-b", first, "-o", "%f %n %t %o"), cli.ExitOK)
	if got := journaledValues(p.from, "u"); !slices.Equal(got, []string{"a"}) || r.Out != "t/0 0 u 0" {
		t.Errorf("values %q, output %q", got, r.Out)
	}
}

func TestCopy_TheSourceHasItsOwnVariables(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, "a")
	env := map[string]string{"OMNIBUS_FROM_BROKERS": p.from.Brokers()[0], "OMNIBUS_BROKERS": p.to.Brokers()[0]}
	checkCopy(t, clitest.Command{Env: env}.Run(t.Context(), t, "copy", "t"), cli.ExitOK)
	p.wantValues("a")

	env["OMNIBUS_SASL_PASSWORD"] = "the target's"
	checkCopy(t, clitest.Command{Env: env}.Run(t.Context(), t, "copy", "t", "--from-sasl-username", "u"), cli.ExitUsage,
		"--from-sasl-username needs a password: put it in the variable OMNIBUS_FROM_SASL_PASSWORD")
}

func TestCopy_TakesAConsumersFileForTheSource(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	for name, text := range map[string]string{
		"consumer.properties": "group.id=g\nisolation.level=read_committed\n",
		"kcat.conf":           "group.id=g\nqueued.min.messages=5\n",
	} {
		file := filepath.Join(p.dir, name)
		must(t, os.WriteFile(file, []byte(text), 0o600))
		if r := p.copy(cli.ExitOK, []string{"--from-config", file, "--quiet"}); r.Err != "" {
			t.Errorf("%s: %s", name, r.Err)
		}
	}
}

func TestCopy_NamesTheRemedyForALargeCompressedRecord(t *testing.T) {
	inBothModes(t, 1, nil, func(t *testing.T, p *copyPair, mode []string) {
		large := strings.Repeat("x", 2_000_000)
		p.writer = clientOf(t, p.from, kgo.ProducerBatchMaxBytes(3_000_000), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
		p.writeValues(0, large)
		p.copy(cli.ExitBadInput, mode, "-X max.request.size=", "--compression zstd")
		p.copy(cli.ExitOK, append(mode, "-X", "max.request.size=3000000", "--compression", "zstd"))
		p.wantValues(large)
	})
}

func TestCopy_RejectsMistakes(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"":                                 "SOURCE is missing",
		"a b --follow":                     "--follow requires --resume",
		"a b --on-doubt again":             "--on-doubt requires --resume",
		"a b --resume --follow --until 1h": "--follow and --until",
		"a b --since 1h --until 2h":        "not before --until",
		"a b --ordered-timestamps":         "requires --until",
		"a --topics b --from-brokers x:1":  "cannot be used together",
		"--topics a":                       "--from-brokers",
		"--topics a/*":                     "--topics has",
		"a b --verify --groups g":          "another run",
		"a b --resume --follow --groups g": "without --follow",
		"a b --overwrite-groups":           "requires --groups",
		"a b --since yesterday":            "an age such as",
		"a --resume state":                 "write --resume=state",
		"a b --resume=d -o %o":             "cannot contain",
		"a/b c":                            "a/b",
		"a b --embedded --from-tls":        "specify one with --from-brokers",
	} {
		command := clitest.Command{Env: map[string]string{"XDG_DATA_HOME": t.TempDir(), "HOME": t.TempDir(), "LocalAppData": t.TempDir()}}
		checkCopy(t, command.Run(t.Context(), t, strings.Fields("copy "+line)...), cli.ExitUsage, want)
	}
}

func TestCopy_SurvivesFailuresOfTheSource(t *testing.T) {
	inBothModes(t, 2, nil, func(t *testing.T, p *copyPair, mode []string) {
		p.writeValues(0, "a")
		p.writeValues(1, "b")
		p.from.Fail(kmsg.ListOffsets, kerr.OffsetNotAvailable.Code, 1)
		p.from.Fail(kmsg.Fetch, kerr.NotLeaderForPartition.Code, 1)
		p.from.DisconnectAnswer(kmsg.Fetch, 2)
		p.copy(cli.ExitOK, mode)
		p.wantValues("a", "b")
	})
}

func TestCopy_GivesUpASourceThatStaysAway(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, "a")
	p.from.Fail(kmsg.Fetch, kerr.NotLeaderForPartition.Code, 1000)
	p.copy(cli.ExitFatal, []string{"--from-set", "max.block.ms=200"}, "source t on", "NOT_LEADER")
}

func TestCopy_NamesAMissingPermission(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, "a")
	p.from.Fail(kmsg.Fetch, kerr.TopicAuthorizationFailed.Code, 1000)
	p.copy(cli.ExitFatal, []string{p.resume()}, "source t on", "Read")
}

func TestCopy_TranslatesSchemaIDs(t *testing.T) {
	t.Parallel()
	from, to, schemas := t.TempDir(), t.TempDir(), t.TempDir()
	send := func(data, topic, field, line string) {
		file := filepath.Join(schemas, topic+".avsc")
		must(t, os.WriteFile(file, fmt.Appendf(nil, `{"type":"record","name":"R","fields":[{"name":%q,"type":"int"}]}`, field), 0o600))
		checkCopy(t, clitest.Command{Stdin: line}.Run(t.Context(), t, "produce", topic, "--embedded", "--data", data, "--value-schema", file, "--register"), cli.ExitOK)
	}
	send(from, "orders", "cents", `{"cents":100}`)
	send(to, "users", "age", `{"age":7}`)

	line := []string{"copy", "orders", "--from-embedded", "--from-data", from, "--embedded", "--data", to, "--summary", "json"}
	checkCopy(t, clitest.Run(t, line...), cli.ExitUsage, "--register")
	r := checkCopy(t, clitest.Run(t, append(line, "--register")...), cli.ExitOK, "created the topic orders")
	got := clitest.Run(t, "consume", "orders", "--embedded", "--data", to, "-o", "beginning", "-e", "--decode").Out
	if got != `{"cents":100}`+"\n" || !slices.Equal(r.summary.Registered, []string{"orders-value"}) {
		t.Errorf("the target has %s; registered: %q", got, r.summary.Registered)
	}

	other := kafkatest.Start(t, kafkatest.Nodes(1))
	checkCopy(t, clitest.Run(t, "copy", "orders", "--from-embedded", "--from-data", from, "-b", other.Brokers()[0]), cli.ExitUsage, "--registry", "--translate none")
}
