package produce_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/sim/front"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestResumeSendsNothingWhereNobodyCouldGoOn uses brokers from which a second run could not find out what the topic has.
func TestResumeSendsNothingWhereNobodyCouldGoOn(t *testing.T) {
	t.Parallel()
	topic := kafkatest.Topic("drinks", 1)
	old := kafkatest.Start(t, kafkatest.Nodes(1), topic, kafkatest.Kfake(kfake.MaxVersions(front.VersionsWithout(kmsg.OffsetForLeaderEpoch))))
	unreadable := kafkatest.Start(t, kafkatest.Nodes(1), topic)
	unreadable.Fail(kafkatest.DescribeProducers, kerr.TopicAuthorizationFailed.Code, kafkatest.Always)
	path := filepath.Join(t.TempDir(), "in.txt")
	appended(t, path, "tea\n")
	for name, c := range map[string]*kafkatest.Cluster{
		"does not support OffsetForLeaderEpoch": old, "--add --allow-principal User:ANONYMOUS --operation Read --topic drinks": unreadable,
	} {
		for _, flags := range []string{" --resume", " --resume --follow"} {
			r := onCluster(t, c, nil, "produce drinks "+path+flags)
			if r.code != cli.ExitFatal || !strings.Contains(r.stderr, name) || len(valuesOf(c, "drinks")) > 0 {
				t.Errorf("%s:%s: code %d, the topic has %q: %s", name, flags, r.code, valuesOf(c, "drinks"), r.stderr)
			}
		}
		if r := onCluster(t, c, nil, "produce drinks "+path); r.code != 0 {
			t.Errorf("%s: without --resume: code %d: %s", name, r.code, r.stderr)
		}
	}
}

func TestResume_DoesNotAdviseDeletingTheBookmarkWithoutRead(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	path := filepath.Join(t.TempDir(), "in.txt")
	appended(t, path, "tea\n")
	line := "produce drinks " + path + " --resume"
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
	c.Fail(kafkatest.DescribeProducers, kerr.TopicAuthorizationFailed.Code, kafkatest.Always)
	appended(t, path, "gin\n")
	if r := onCluster(t, c, nil, line); r.code != cli.ExitFatal || !strings.Contains(r.stderr, "--operation Read") || strings.Contains(r.stderr, "delete") {
		t.Errorf("code %d: %s", r.code, r.stderr)
	}
}
