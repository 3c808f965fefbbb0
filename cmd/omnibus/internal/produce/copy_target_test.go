package produce_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestCopy_ACreatedTargetGetsTheSourcesSettings(t *testing.T) {
	p := newCopyPair(t, 1, map[string]string{
		"retention.ms": "31536000000", "segment.bytes": "5000000", "min.insync.replicas": "2", "leader.replication.throttled.replicas": "0:1",
	})
	p.write(&kgo.Record{Value: []byte("old"), Timestamp: time.Now().AddDate(0, -2, 0)})
	p.copy(cli.ExitOK, nil)

	got := settingsOf(t, p.to)
	for name, want := range map[string]string{
		"retention.ms": "31536000000", "segment.bytes": "5000000",
		"min.insync.replicas":                   "1", // the target's cluster has one broker
		"leader.replication.throttled.replicas": "",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
}

func TestCopy_ACreatedTargetGetsTheRetentionOfTheSourcesBrokers(t *testing.T) {
	t.Parallel()
	from := t.TempDir() // an embedded broker keeps records for ever
	checkCopy(t, clitest.Command{Stdin: "a\n"}.Run(t.Context(), t, "produce", "t", "--embedded", "--data", from), cli.ExitOK)

	to := kafkatest.Start(t, kafkatest.Nodes(1))
	checkCopy(t, clitest.Run(t, "copy", "t", "--from-embedded", "--from-data", from, "-b", to.Brokers()[0]), cli.ExitOK)
	if got := settingsOf(t, to)["retention.ms"]; got != "-1" {
		t.Errorf("retention.ms is %s", got)
	}
}

func TestCopy_ABackupDoesNotExpire(t *testing.T) {
	p := newCopyPair(t, 2, map[string]string{"retention.ms": "3600000", "retention.bytes": "1000000", "cleanup.policy": "compact,delete"})
	p.write(&kgo.Record{Partition: 1, Key: []byte("k"), Value: []byte("a")})

	r := checkCopy(t, clitest.Run(t, "copy", "t", "--from-brokers", p.from.Brokers()[0], "--embedded", "--data", p.dir, "-q"), cli.ExitOK)
	described := clitest.Run(t, "topic", "describe", "t", "--embedded", "--data", p.dir).Out
	if r.Err != "" || strings.Contains(described, "3600000") || strings.Contains(described, "1000000") || !strings.Contains(described, "compact") {
		t.Errorf("%s%s", r.Err, described)
	}
}

func TestCopy_StopsIfTheTargetRejectsASetting(t *testing.T) {
	p := newCopyPair(t, 1, map[string]string{"segment.ms": "1000"})
	p.writeValues(0, "a")
	p.to.Fail(kmsg.CreateTopics, kerr.PolicyViolation.Code, 100, kafkatest.When(func(r kmsg.Request) bool {
		return len(r.(*kmsg.CreateTopicsRequest).Topics[0].Configs) > 0
	}))

	p.copy(cli.ExitUsage, nil, "segment.ms=1000", "POLICY_VIOLATION", "create the target")
	p.wantNoTarget()
}

func TestCopy_RecordsKeepTheTimestampsThatTheSourcesBrokersGaveThem(t *testing.T) {
	p := newCopyPair(t, 1, map[string]string{"message.timestamp.type": "LogAppendTime"})
	p.writeValues(0, "a")

	p.copy(cli.ExitOK, nil, "omnibus topic alter t --config message.timestamp.type=LogAppendTime")
	if got, want := p.to.Records("t")[0][0], p.from.Records("t")[0][0]; !got.Timestamp.Equal(want.Timestamp) || got.Attrs.TimestampType() != 0 {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestCopy_DoesNotRefuseWhatTheSourceIsAboutToDeleteToo(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.write(&kgo.Record{Value: []byte("in a segment with newer ones"), Timestamp: time.Now().AddDate(0, 0, -8)})
	p.writeValues(0, "a")
	p.copy(cli.ExitOK, nil, "2 of 2")
}

func TestCopy_AFirstRunNeedsAnEmptyTarget(t *testing.T) {
	p := newCopyPair(t, 2, nil)
	p.writeValues(1, "a")
	p.copy(cli.ExitOK, nil)

	for _, flags := range [][]string{nil, {"--dry-run"}, {p.resume()}} {
		p.copy(cli.ExitUsage, flags, "already has records", "--append")
	}
	p.wantValues("a")

	p.copy(cli.ExitOK, []string{p.resume(), "--append"})
	p.copy(cli.ExitOK, []string{p.resume()}, "0 of 0")
	p.copy(cli.ExitOK, []string{p.resume(), "--dry-run"})
	p.wantValues("a", "a")
}

// The producer would go on in the new topic, and all records would be acknowledged.
func TestCopy_EndsIfItsTargetIsRecreated(t *testing.T) {
	inBothModes(t, 1, nil, func(t *testing.T, p *copyPair, mode []string) {
		p.to.CreateTopic("t", 1, nil)
		p.writeValues(0, numbered("", 100, 2)...)
		wait, _ := p.start(append(mode, "--rate", "100/s")...)
		awaitValues(t, p.to, "t", 1)

		p.recreate(p.to)
		checkCopy(t, wait(), cli.ExitFatal, "gave up: ", "recreated")
	})
}

func TestCopy_DoesNotCreateADeletedTargetAgain(t *testing.T) {
	if testing.Short() {
		t.Skip("a topic counts as deleted after 10 seconds")
	}
	inBothModes(t, 1, nil, func(t *testing.T, p *copyPair, mode []string) {
		p.to = kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Kfake(kfake.AllowAutoTopicCreation()), kafkatest.Topic("t", 1))
		p.writeValues(0, numbered("", 100, 2)...)
		wait, _ := p.start(append(mode, "--rate", "50/s")...)
		awaitValues(t, p.to, "t", 1)

		_, err := kadm.NewClient(clientOf(t, p.to)).DeleteTopic(t.Context(), "t")
		must(t, err)
		checkCopy(t, wait(), cli.ExitFatal, "target t on", "it was deleted")
		p.wantNoTarget()
	})
}

func TestCopy_AnIDDoesNotCrossToAnotherClusterUnasked(t *testing.T) {
	for name, record := range map[string]*kgo.Record{
		"value":  {Value: []byte("\x00\x00\x00\x00\x07\x02a")},
		"header": {Key: []byte("\x02a"), Headers: []kgo.RecordHeader{{Key: "__key_schema_id", Value: []byte("\x00\x00\x00\x00\x07")}}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCopyPair(t, 1, nil)
			p.writeValues(0, "no schema")
			p.write(record)

			p.copy(cli.ExitUsage, nil, "offset 1", "schema id 7", "--from-registry and --registry", "--translate none")
			p.wantNoTarget()
			p.copy(cli.ExitOK, []string{"--translate", "none"}, "2 of 2")

			sameCluster := []string{"copy", "t", "u", "-b", p.from.Brokers()[0], "--from-brokers", p.from.Brokers()[1]}
			checkCopy(t, clitest.Run(t, sameCluster...), cli.ExitOK, "2 of 2")
			if got := slices.Concat(p.from.Records("u")...)[1]; string(got.Value) != string(record.Value) {
				t.Errorf("the value is %q", got.Value)
			}
		})
	}
}
