package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
)

func TestATopicMapAgreesWithAMapAndKeepsItsEarlierVersions(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var topics TopicMap
	want := make(map[string]*Topic)
	for range 200 {
		before, wantBefore := topics, maps.Clone(want)
		replaced := make(map[string]*Topic)
		for range random.IntN(40) {
			name := fmt.Sprint(random.IntN(1000))
			replaced[name], want[name] = nil, nil
			if random.IntN(3) > 0 {
				replaced[name] = &Topic{Name: name}
				want[name] = replaced[name]
			}
		}
		maps.DeleteFunc(want, func(_ string, t *Topic) bool { return t == nil })
		topics = topics.with(replaced)
		if !maps.Equal(maps.Collect(topics.All()), want) || !maps.Equal(maps.Collect(before.All()), wantBefore) {
			t.Fatalf("after replacing %v", replaced)
		}
		for name, topic := range replaced {
			if topics.Get(name) != topic {
				t.Fatalf("%s is %v, want %v", name, topics.Get(name), topic)
			}
		}
	}
}
