package checkpoint

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
)

// namedCluster has an id and topics. Those with the zero id are hidden from the client.
type namedCluster struct {
	fakeCluster
	id       string
	topics   map[string]TopicID
	failures int // of TopicIDs, before it succeeds
	asked    bool
}

func (c *namedCluster) ID(context.Context) (string, error) { return c.id, nil }

func (c *namedCluster) Topic(_ context.Context, name string) (TopicID, int32, error) {
	c.asked = true
	return c.topics[name], 1, nil
}

func (c *namedCluster) TopicIDs(_ context.Context, names []string) (map[string]TopicID, map[string]bool, error) {
	if c.failures--; c.failures >= 0 {
		return nil, nil, errors.New("connection reset")
	}
	ids, missing := make(map[string]TopicID), make(map[string]bool)
	for _, name := range names {
		if id, exists := c.topics[name]; !exists {
			missing[name] = true
		} else if id != (TopicID{}) {
			ids[name] = id
		}
	}
	return ids, missing, nil
}

// usedWith returns a checkpointer that has sent a record to each of the topics a and b, which have the ids 1 and 2.
func usedWith(t *testing.T, saved string, c *namedCluster) *Checkpointer {
	sent := map[int32]PartitionCheckpoint{0: {ProducerID: 7, Next: 1, From: 2, OffsetBy: 7}}
	l := NewCheckpointer(Checkpoint{ClusterID: saved, Topics: map[string]TopicCheckpoint{
		"a": {ID: TopicID{1}, Partitions: 1, ByPartition: sent}, "b": {ID: TopicID{2}, Partitions: 1, ByPartition: sent},
	}}, func(Checkpoint) error { return nil })
	t.Cleanup(l.Close)
	l.SetCluster(c)
	return l
}

func TestANewTopicIsSentOnlyToTheClusterOfTheCheckpoints(t *testing.T) {
	const embedded = sharedEmbeddedID + "-X"
	type topics = map[string]TopicID
	for name, test := range map[string]struct {
		saved, now string
		topics     topics
		other      bool
		learned    string
	}{
		"the same id, and the topics are gone":  {"x", "x", nil, false, "x"},
		"another id, and the same topics":       {"x", "y", topics{"a": {1}, "b": {2}}, true, "x"},
		"no id, and one topic is left":          {"", "y", topics{"a": {9}, "b": {2}}, false, "y"},
		"no id, and other topics":               {"", "y", topics{"a": {9}}, true, ""},
		"no id, and no topics":                  {"", "y", nil, true, ""},
		"no id, and hidden topics":              {"", "y", topics{"a": {}, "b": {}}, false, ""},
		"the shared id, and its directory":      {sharedEmbeddedID, embedded, topics{"a": {1}}, false, embedded},
		"the shared id, and another directory":  {sharedEmbeddedID, embedded, topics{"a": {9}}, true, sharedEmbeddedID},
		"the shared id, and no embedded broker": {sharedEmbeddedID, "y", topics{"a": {}, "b": {}}, true, sharedEmbeddedID},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := &namedCluster{id: test.now, topics: test.topics, failures: 1}
			l := usedWith(t, test.saved, c)
			_, err := l.Topic("new").Recover(t.Context())
			doubt, inDoubt := errors.AsType[*InDoubtError](err)
			if other := inDoubt && doubt.Cluster != nil; other != test.other || !other && err != nil {
				t.Errorf("%s: %v", name, err)
			}
			if test.other && c.asked {
				t.Errorf("%s: the topic was asked for, which may create it", name)
			}
			if got := l.Checkpoint().ClusterID; got != test.learned {
				t.Errorf("%s: the checkpoints name %q, want %q", name, got, test.learned)
			}
		})
	}
}

func TestAnotherClusterHasLostNothing(t *testing.T) {
	l := usedWith(t, "x", &namedCluster{id: "y"})
	before := l.Checkpoint().Topics
	losses, err := l.FindLosses(t.Context())
	if len(losses) > 0 || !errors.As(err, new(*OtherClusterError)) || !reflect.DeepEqual(l.Checkpoint().Topics, before) {
		t.Errorf("got %+v, %v, %+v", losses, err, l.Checkpoint())
	}
}

func TestAllTopicsMoveToAnotherClusterOnce(t *testing.T) {
	l := usedWith(t, "x", &namedCluster{id: "y", topics: map[string]TopicID{"a": {1}, "b": {9}}})
	_, err := l.Topic("a").Recover(t.Context())
	doubt, ok := errors.AsType[*InDoubtError](err)
	if !ok {
		t.Fatal(err)
	}
	l.Topic("a").resendFromCheckpoint(doubt)
	for _, name := range []string{"a", "b"} {
		_, err := l.Topic(name).Recover(t.Context())
		if m := l.Checkpoint().Topics[name].ByPartition[0]; err != nil || m.HasSequences() || m.From != 2 {
			t.Errorf("topic %s: %+v, %v", name, m, err)
		}
	}
	l.Topic("a").BeginEpoch(0, 8, 0, 2, func() {})
	l.Topic("b").resendFromCheckpoint(doubt)
	if got := l.Checkpoint(); got.ClusterID != "y" || got.Topics["a"].ByPartition[0].ProducerID != 8 {
		t.Errorf("after a second doubt from before the move: %+v", got)
	}
}
