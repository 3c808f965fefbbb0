package produce_test

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestCopyResume_LaterRunsCopyWhatWasAdded(t *testing.T) {
	p := newCopyPair(t, 2, nil)
	resume := []string{p.resume()}
	p.writeValues(0, "a")
	p.copy(cli.ExitOK, resume, "1 of 1")
	p.copy(cli.ExitOK, resume, "0 of 0")

	p.writeValues(0, "b")
	p.writeValues(1, "c")
	p.copy(cli.ExitOK, resume, "2 of 2")
	p.wantValues("a", "b", "c")

	p.copy(cli.ExitUsage, append(resume, "--since", "1h"), "has begun without --since 1h")
	p.copy(cli.ExitUsage, append(resume, "other"), "belongs to the copy from t to t")
}

func TestCopyResume_FindsItsFolderFromAnyDirectory(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, "a")
	command := clitest.Command{Env: map[string]string{"XDG_DATA_HOME": p.dir, "HOME": p.dir, "LocalAppData": p.dir}}
	for range 2 {
		checkCopy(t, command.Run(t.Context(), t, p.args("--resume")...), cli.ExitOK, "stored in "+p.dir)
	}
	p.wantValues("a")
}

func TestCopyResume_AnInterruptInTheMiddleOfABatchLosesAndRepeatsNothing(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.to.CreateTopic("t", 1, nil)
	values := numbered("", 5000, 4)
	p.writeValues(0, values...)

	for range 2 {
		requests := p.to.Observe(kmsg.Produce)
		wait, interrupt := p.start(p.resume(), "--rate", "200/s")
		must(t, requests.Wait(t.Context(), 1))
		interrupt()
		checkCopy(t, wait(), cli.ExitInterrupted, "Kafka has acknowledged these")
	}
	p.copy(cli.ExitOK, []string{p.resume()})
	p.wantValues(values...)
}

func TestCopyResume_ReportsWhatRetentionHasDeleted(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	resume := []string{p.resume()}
	p.writeValues(0, "gone before the copy", "a")
	p.deleteBefore(1)
	p.copy(cli.ExitOK, resume)

	p.writeValues(0, "lost", "lost", "b")
	p.deleteBefore(4)
	r := p.copy(cli.ExitBadInput, resume, "offsets 2 to 3 were deleted", "lost: up to 2 records")
	if want := []fetch.Loss{{Topic: "t", FromOffset: 2, ToOffset: 3}}; r.summary.Lost != 2 || !slices.Equal(r.summary.Losses, want) {
		t.Errorf("%+v", r.summary)
	}
	p.copy(cli.ExitOK, resume)
	p.wantValues("a", "b")
}

func TestCopyResume_KeepsAPositionThatHasPassedNoRecord(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	fromNow := []string{p.resume(), "--since", "0s"}
	p.copy(cli.ExitOK, fromNow, "0 of 0")
	p.write(&kgo.Record{Value: []byte("a"), Timestamp: time.Now().Add(time.Millisecond)})
	p.copy(cli.ExitOK, fromNow, "1 of 1")

	p.writeValues(0, "lost")
	p.deleteBefore(2)
	p.copy(cli.ExitBadInput, fromNow, "offsets 1 to 1 were deleted")
	p.copy(cli.ExitOK, fromNow, "0 of 0")
}

func TestCopyResume_ARecreatedSourceIsInDoubt(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	resume := []string{p.resume(), "--since", "1h"}
	p.writeValues(0, "a")
	p.copy(cli.ExitOK, resume)

	p.recreate(p.from)
	p.write(&kgo.Record{Value: []byte("before the window"), Timestamp: time.Now().Add(-2 * time.Hour)})
	p.writeValues(0, "b", "c")
	p.copy(cli.ExitFatal, resume, "source t on", "in doubt", "--on-doubt again")
	p.copy(cli.ExitOK, append(resume, "--on-doubt", "again"))
	p.copy(cli.ExitOK, resume, "0 of 0")
	p.wantValues("a", "b", "c")
}

func TestCopyResume_EachRunChecksTheRetention(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.to.CreateTopic("t", 1, map[string]string{"retention.ms": "3600000"})
	resume := []string{p.resume()}
	p.copy(cli.ExitOK, resume)

	p.write(&kgo.Record{Value: []byte("old"), Timestamp: time.Now().Add(-2 * time.Hour)})
	p.copy(cli.ExitUsage, resume, "add --renew-timestamps, or give")
	p.copy(cli.ExitOK, append(resume, "--renew-timestamps"), "1 of 1")
	p.copy(cli.ExitUsage, resume, "has renewed the timestamps so far")
	p.copy(cli.ExitOK, append(resume, "--renew-timestamps=false"))
}

func TestCopyResume_ARunThatOmitsTheRegistriesIsRefused(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, "no schema")
	resume := []string{p.resume()}
	named := slices.Clone(resume)
	for _, flag := range []string{"--from-registry", "--registry"} {
		registry := httptest.NewServer(http.NotFoundHandler())
		defer registry.Close()
		named = append(named, flag, registry.URL)
	}

	p.copy(cli.ExitOK, named)
	p.copy(cli.ExitUsage, resume, "has translated schema ids so far")
	p.copy(cli.ExitOK, append(named, "--translate", "values"))
	p.copy(cli.ExitUsage, named, "has used --translate values so far")
	p.copy(cli.ExitOK, append(resume, "--translate", "none"))
}

func TestCopyResume_AnotherClusterIsInDoubt(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, "a")
	p.copy(cli.ExitOK, []string{p.resume()})

	other := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1))
	p.copy(cli.ExitFatal, []string{p.resume(), "--from-brokers", other.Brokers()[0]}, "source t on", "in doubt")
	p.copy(cli.ExitFatal, []string{p.resume(), "-b", other.Brokers()[0]}, "target t on", "in doubt")
}

func TestCopyResume_ASourceThatHasDivergedIsInDoubt(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	resume := []string{p.resume()}
	p.writeValues(0, "a", "b")
	p.copy(cli.ExitOK, resume)
	p.writeValues(0, "c")

	// The leader responds as Kafka does if its log has other records from offset 1 on.
	p.from.Kfake().ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		p.from.Kfake().KeepControl()
		request := r.(*kmsg.FetchRequest)
		if request.Topics[0].Partitions[0].LastFetchedEpoch < 0 || request.Topics[0].Partitions[0].FetchOffset != 2 {
			return nil, nil, false
		}
		partition := kmsg.NewFetchResponseTopicPartition()
		partition.DivergingEpoch.Epoch = 0
		partition.DivergingEpoch.EndOffset = 1
		response := request.ResponseKind().(*kmsg.FetchResponse)
		response.Topics = []kmsg.FetchResponseTopic{{TopicID: request.Topics[0].TopicID, Partitions: []kmsg.FetchResponseTopicPartition{partition}}}
		return response, nil, true
	})
	p.copy(cli.ExitFatal, resume, "in doubt", "partition 0 has lost records before offset 2")
	p.copy(cli.ExitOK, append(resume, "--on-doubt", "again"), "again from offset 1")
	p.wantValues("a", "b", "b", "c")
}

func TestCopyResume_NewPartitionsOfTheSourceMoveNoKey(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	resume := []string{p.resume()}
	p.writeValues(0, "a")
	p.copy(cli.ExitOK, resume)

	p.from.AddPartitions("t", 1)
	p.writer = clientOf(t, p.from)
	p.writeValues(1, "b")
	p.copy(cli.ExitFatal, resume, "omnibus topic alter t --partitions 2")
	p.to.AddPartitions("t", 1)
	r := p.copy(cli.ExitOK, resume)
	if got := p.to.Records("t"); len(got[0]) != 1 || len(got[1]) != 1 || strings.Contains(r.Err, "WARN") {
		t.Errorf("%v\n%s", got, r.Err)
	}
}

func TestCopyFollow_CopiesUntilASignal(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.to.CreateTopic("t", 1, nil)
	p.writeValues(0, "a")
	wait, interrupt := p.start(p.resume(), "--follow", "--log-format", "json")
	awaitValues(t, p.to, "t", 1)

	p.from.MoveLeader("t", 0, 1-p.from.Leader("t", 0))
	p.writer = clientOf(t, p.from)
	p.writeValues(0, "b")
	awaitValues(t, p.to, "t", 2)
	interrupt()

	if r := checkCopy(t, wait(), cli.ExitOK, `"level":"INFO"`, "2 of 2"); strings.Contains(r.Err, "WARN") {
		t.Error(r.Err)
	}
	p.wantValues("a", "b")
}

func TestCopyFollow_StopsAtARecreatedSource(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.to.CreateTopic("t", 1, nil)
	p.writeValues(0, "a")
	wait, _ := p.start(p.resume(), "--follow")
	awaitValues(t, p.to, "t", 1)

	p.recreate(p.from)
	p.writeValues(0, "b", "c")
	checkCopy(t, wait(), cli.ExitFatal, "in doubt")
	p.wantValues("a")
}
