package produce_test

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// newCopyOfMany returns a pair whose copy has --topics. Each of the source's topics has two partitions, and its name as a value in each.
func newCopyOfMany(t *testing.T, patterns string, topics ...string) *copyPair {
	p := newCopyPair(t, 1, nil)
	p.what = []string{"--topics", patterns, p.resume()}
	for _, topic := range topics {
		p.addTopic(topic)
	}
	return p
}

func (p *copyPair) addTopic(topic string) {
	p.from.CreateTopic(topic, 2, nil)
	p.writeTo(topic, 0, topic)
	p.writeTo(topic, 1, topic)
}

func (p *copyPair) writeTo(topic string, partition int32, values ...string) {
	records := recordsOf(partition, values...)
	for _, record := range records {
		record.Topic = topic
	}
	p.write(records...)
}

// wantTopics checks that the target has these topics and no others, each with the records of its source.
func (p *copyPair) wantTopics(want ...string) {
	p.t.Helper()
	topics, err := kadm.NewClient(clientOf(p.t, p.to)).ListTopics(p.t.Context())
	must(p.t, err)
	if got := topics.Names(); !slices.Equal(got, want) {
		p.t.Fatalf("the target has the topics %q, want %q", got, want)
	}

	for _, topic := range want {
		p.wantCopied(topic)
	}
}

func (p *copyPair) wantCopied(topic string) {
	p.t.Helper()
	if got, want := journaledValues(p.to, topic), journaledValues(p.from, topic); !slices.Equal(got, want) {
		p.t.Errorf("%s has %d values, want %d", topic, len(got), len(want))
	}
}

func TestCopyTopics_CopiesAllThatMatch(t *testing.T) {
	p := newCopyOfMany(t, "shop.*,*it", "shop.orders", "shop.users", "audit", "_audit", "shopping")
	r := p.copy(cli.ExitOK, nil, "3 topics: 6 of 6 records")
	if strings.Count(r.Err, "\n") != 1 || r.summary.Topics != 3 || len(r.summary.Created) != 3 {
		t.Errorf("want the summary alone:\n%s%s", r.Err, r.Out)
	}

	p.writeTo("shop.users", 1, "later")
	p.addTopic("shop.carts")
	p.copy(cli.ExitOK, nil, "4 topics: 3 of 3 records")
	p.wantTopics("audit", "shop.carts", "shop.orders", "shop.users")

	p.copy(cli.ExitUsage, []string{"--topics", "shpo.*"}, `"shpo.*", which matches no topic`)
}

func TestCopyTopics_OtherPatternsContinueInTheSameFolder(t *testing.T) {
	p := newCopyOfMany(t, "u", "u", "v")
	p.copy(cli.ExitOK, nil)

	p.what = []string{"--topics", "u,v"}
	p.copy(cli.ExitUsage, []string{"--resume=" + t.TempDir()}, "continue that copy with its --resume=DIR")
	p.copy(cli.ExitOK, []string{p.resume()}, "2 of 2 records")
	p.wantTopics("u", "v")
}

func TestCopyTopics_ReportsAllMistakesBeforeItChangesAnything(t *testing.T) {
	p := newCopyOfMany(t, "m*", "m-filled", "m-ids", "m-right")
	p.writeTo("m-ids", 0, "\x00\x00\x00\x00\x07\x02a")
	p.writeTo("m-ids", 1, "\x00\x00\x00\x00\x07\x02a")
	p.to.CreateTopic("m-filled", 2, nil)
	filled := []*kgo.Record{{Topic: "m-filled", Value: []byte("m-filled")}, {Topic: "m-filled", Partition: 1, Value: []byte("m-filled")}}
	must(t, clientOf(t, p.to).ProduceSync(t.Context(), filled...).FirstErr())

	for _, flags := range [][]string{{"--dry-run"}, nil} {
		p.copy(cli.ExitUsage, flags, "m-filled on", "--append", "m-ids/", "--translate none")
		p.wantTopics("m-filled")
	}
}

func TestCopyTopics_ATopicInDoubtHoldsUpNoOther(t *testing.T) {
	p := newCopyOfMany(t, "t,u", "u")
	p.writeValues(0, "a")
	p.copy(cli.ExitOK, nil)

	p.recreate(p.from)
	p.writeTo("u", 0, "later")
	r := p.copy(cli.ExitFatal, nil, "t is not finished: source t on", "in doubt", "leaves it out, and "+p.resume())
	if len(r.summary.Unfinished) != 1 || r.summary.Unfinished[0].Topic != "t" {
		t.Errorf("%+v", r.summary)
	}
	p.wantCopied("u")
}

func TestCopyTopics_BadInputStopsOnlyItsTopic(t *testing.T) {
	p := newCopyOfMany(t, "t,u", "u")
	p.writeValues(0, "a", strings.Repeat("x", 2000), "b")
	p.writeTo("u", 0, numbered("", 3000, 500)...)

	p.copy(cli.ExitBadInput, []string{"-X", "max.request.size=1500"}, "t/0, offset 1")
	p.wantValues("a")
	p.wantCopied("u")
}

// Each topic has more than the reading may be ahead of the targets.
func TestCopyTopics_AStuckTopicHoldsUpNoOther(t *testing.T) {
	p := newCopyOfMany(t, "stuck,healthy", "stuck", "healthy")
	const records = 3000
	for _, topic := range []string{"stuck", "healthy"} {
		p.to.CreateTopic(topic, 2, nil)
		p.writeTo(topic, 0, numbered("", records, 2000)...)
	}
	stuck := p.to.Fail(kmsg.Produce, kerr.NotEnoughReplicas.Code, kafkatest.Always, kafkatest.OnTopic("stuck"))

	progress := &phraseWatch{phrase: "stuck waits for its target"}
	factory := &cli.Factory{IO: &cli.IO{Out: io.Discard, Err: progress}, Getenv: func(string) string { return "" }}
	code := make(chan int, 1)
	go func() {
		code <- root.Execute(t.Context(), factory, p.args("-X", "buffer.memory=4000000", "--progress-interval", "20ms"))
	}()

	awaitValues(t, p.to, "healthy", records+2)
	testutil.Eventually(t, "the progress names the stuck topic", progress.isSeen.Load)
	stuck.Remove()

	if got := <-code; got != cli.ExitOK {
		t.Errorf("exit code %d", got)
	}
	p.wantTopics("healthy", "stuck")
}

// phraseWatch notes whether a line with a phrase was written.
type phraseWatch struct {
	phrase string
	isSeen atomic.Bool
}

func (w *phraseWatch) Write(line []byte) (int, error) {
	if strings.Contains(string(line), w.phrase) {
		w.isSeen.Store(true)
	}
	return len(line), nil
}

func TestCopyTopics_NewTopicsJoinAFollowedCopy(t *testing.T) {
	p := newCopyOfMany(t, "new.*", "new.first")
	p.to.CreateTopic("new.first", 2, nil)
	wait, interrupt := p.start("--follow")
	awaitValues(t, p.to, "new.first", 2)

	p.to.CreateTopic("new.second", 2, nil)
	p.addTopic("new.second")
	awaitValues(t, p.to, "new.second", 2)
	interrupt()
	checkCopy(t, wait(), cli.ExitOK, "the new topic new.second")

	p.copy(cli.ExitOK, nil, "0 of 0")
	p.wantTopics("new.first", "new.second")
}

func TestCopyFollow_TellsHowFarItIsBehind(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeValues(0, numbered("", 5000, 4)...)
	address := testutil.FreeAddr(t)
	figures := func() (health struct{ Behind, Waiting int64 }) {
		health.Behind = -1 // unless it is told
		response, err := http.Get("http://" + address + "/health")
		if err != nil {
			return health
		}
		defer response.Body.Close()
		if response.StatusCode == http.StatusOK {
			must(t, json.NewDecoder(response.Body).Decode(&health))
		}
		return health
	}

	wait, interrupt := p.start(p.resume(), "--follow", "--rate", "20/s", "--metrics", address)
	testutil.Eventually(t, "most records are behind", func() bool { return figures().Behind > 4000 })
	interrupt()
	wait()

	p.start(p.resume(), "--follow", "--metrics", address)
	testutil.Eventually(t, "nothing is behind", func() bool { h := figures(); return h.Behind == 0 && h.Waiting == 0 })
	p.wantCopied("t")
}
