package test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/sim/front"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// TestResume_WithoutDescribeProducersWhileAFollowerIsPaused kills the command 30 times. Its last batches are then often in the leader's
// log, but above the high watermark, where the next process cannot read them.
func TestResume_WithoutDescribeProducersWhileAFollowerIsPaused(t *testing.T) {
	const topic, rounds = "undescribed", 10
	t.Parallel()
	kafka := kafkatest.StartKafka(t, 3, kafkatest.Property("broker.session.timeout.ms", "9000"))
	kafka.CreateTopic(topic, 1, nil)
	hiding := front.Start(t, kafka.Brokers(), front.Options{Without: []kmsg.Key{kmsg.DescribeProducers}})
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))

	file, err := os.OpenFile(privateFile(t, ""), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	lines := 0
	addLines := func() {
		for range 500 + random.IntN(3000) {
			fmt.Fprintln(file, lines)
			lines++
		}
	}
	args := []string{"produce", topic, file.Name(), "--resume", "--follow", "--brokers", strings.Join(hiding.Brokers(), ",")}
	start := func() *runningCommand {
		addLines()
		return startCommand(t, nil, args...)
	}
	killSoon := func(c *runningCommand) {
		time.Sleep(time.Duration(100+random.IntN(1500)) * time.Millisecond)
		c.kill()
		if c.cmd.ProcessState.Exited() {
			t.Fatalf("the command has ended by itself:\n%s", c.output())
		}
	}

	for range rounds {
		sender := start()
		testutil.Eventually(t, "the topic has all lines", func() bool { return countRecords(t, kafka, topic) >= lines })
		leader := kafka.Leader(topic, 0)
		follower := kafka.Node((leader+random.Int32N(2))%3 + 1)
		follower.Pause()

		addLines()
		testutil.Eventually(t, "the leader is ahead", func() bool { return logBytes(t, kafka, leader, topic) > logBytes(t, kafka, follower.ID(), topic) })
		sender.kill()
		killSoon(start())

		sender = start()
		time.Sleep(time.Duration(random.IntN(1000)) * time.Millisecond)
		follower.Resume()
		killSoon(sender)
		kafka.WaitInSync(topic)
	}

	start()
	testutil.Eventually(t, "the topic has all lines", func() bool { return countRecords(t, kafka, topic) >= lines })
	readsWhole(t, kafka, topic, lines)
	t.Logf("%d lines, %d kills", lines, 3*rounds)
}

// logBytes returns the size of a node's copy of a topic's first partition.
func logBytes(t *testing.T, kafka *kafkatest.Kafka, node int32, topic string) (size int64) {
	t.Helper()
	for _, segment := range kafka.Segments(node, topic, 0) {
		info, err := os.Stat(segment)
		if err != nil {
			t.Fatal(err)
		}
		size += info.Size()
	}
	return size
}
