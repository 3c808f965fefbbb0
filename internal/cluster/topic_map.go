package cluster

import (
	"hash/maphash"
	"iter"
)

// TopicMap is an immutable map of topics by name. The zero value is empty. It is divided into shards, so that a snapshot with one
// more topic copies only a small part of the others.
type TopicMap struct {
	shards [256]map[string]*Topic
}

var shardSeed = maphash.MakeSeed()

func shardOf(name string) uint8 { return uint8(maphash.String(shardSeed, name)) }

// Get returns the topic with the name, or nil.
func (m *TopicMap) Get(name string) *Topic { return m.shards[shardOf(name)][name] }

// All returns an iterator over the names and their topics, in no order.
func (m *TopicMap) All() iter.Seq2[string, *Topic] {
	return func(yield func(string, *Topic) bool) {
		for _, shard := range &m.shards {
			for name, t := range shard {
				if !yield(name, t) {
					return
				}
			}
		}
	}
}

// with returns a copy in which some topics are replaced; nil removes one. It builds new maps, because maps do not shrink.
func (m *TopicMap) with(replaced map[string]*Topic) TopicMap {
	next := *m
	var rebuilt [len(m.shards)]bool
	for name, t := range replaced {
		i := shardOf(name)
		if !rebuilt[i] {
			rebuilt[i], next.shards[i] = true, make(map[string]*Topic)
			for other, kept := range m.shards[i] {
				if _, ok := replaced[other]; !ok {
					next.shards[i][other] = kept
				}
			}
		}
		if t != nil {
			next.shards[i][name] = t
		}
	}
	return next
}
