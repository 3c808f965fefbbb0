package cluster

import (
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Creations collects the topics that brokers have created for a producer. The zero value is ready, and safe for concurrent use.
//
// A response does not say that it has created a topic. So a manager with Creations asks without the permission first, and again with it
// only if a topic is missing.
type Creations struct {
	// OnCreated, if not nil, is called when a topic that was missing exists. It must not call Topics.
	OnCreated func(topic string)

	mu     sync.Mutex
	topics map[string]bool // those that were missing, and whether they exist now
}

// Topics returns the sorted names of the topics that were missing, and exist now.
func (c *Creations) Topics() []string {
	c.mu.Lock()
	defer c.mu.Unlock()

	names := slices.Sorted(maps.Keys(c.topics))
	return slices.DeleteFunc(names, func(name string) bool { return !c.topics[name] })
}

// addMissing records the topics that a response does not know, and reports whether there are any.
func (c *Creations) addMissing(response *metadataResponse) (found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for name, topic := range response.topics {
		if topic.Code != kerr.UnknownTopicOrPartition.Code {
			continue
		}
		if c.topics == nil {
			c.topics = make(map[string]bool)
		}
		c.topics[name] = false
		found = true
	}
	return found
}

// markCreated records which of the missing topics a response has.
func (c *Creations) markCreated(response *metadataResponse) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for name, exists := range c.topics {
		if topic := response.topics[name]; exists || topic == nil || topic.Code != 0 {
			continue
		}
		c.topics[name] = true
		if c.OnCreated != nil {
			c.OnCreated(name)
		}
	}
}
