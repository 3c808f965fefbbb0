package intake

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

const (
	// RefreshInterval is the time between two refreshes of all topics, and retryInterval the same during an outage.
	RefreshInterval = 15 * time.Second
	retryInterval   = time.Second
	// lookupInterval is the minimum time between two requests to the cluster.
	lookupInterval = 50 * time.Millisecond
	// freshFor is how long a topic's limits may reject records without being read again.
	freshFor = time.Second
	// wantedMax limits the unknown topics of one such request.
	wantedMax = 1000
)

// CatalogConfig is the configuration of a TopicCatalog.
type CatalogConfig struct {
	Allowed Allowlist
	Cluster kmsg.Requestor
	// Create lets the cluster create a missing topic when a client uses it.
	Create bool
	// Dir is where the topics are stored, so that the agent can start during an outage.
	Dir string
	Log *slog.Logger
}

// TopicCatalog has the allowed topics of the cluster. Only Run talks to the cluster, so clients cannot multiply its requests.
type TopicCatalog struct {
	CatalogConfig
	wake         chan struct{}
	saved        []byte // the content of the file
	limitsWarned bool

	mu     sync.Mutex
	topics map[string]*Topic  // those that exist
	names  map[TopicID]string // of all topics that have existed
	outage bool               // the last request to the cluster failed
	next   *metadataLookup
}

// metadataLookup is one request to the cluster for unknown topics.
type metadataLookup struct {
	wanted map[string]bool
	found  map[string]*Topic // valid when done is closed
	done   chan struct{}
}

func newMetadataLookup() *metadataLookup {
	return &metadataLookup{wanted: make(map[string]bool), done: make(chan struct{})}
}

// OpenCatalog returns a catalog with the topics that an earlier process has stored.
func OpenCatalog(config CatalogConfig) *TopicCatalog {
	c := &TopicCatalog{CatalogConfig: config, wake: make(chan struct{}, 1), next: newMetadataLookup()}
	c.topics, c.names = make(map[string]*Topic), make(map[TopicID]string)
	if err := c.load(); err != nil {
		c.Log.Warn("the stored topics cannot be read: Kafka clients wait until the cluster is reached", "error", err)
	}
	return c
}

// CheckAllowed returns an error unless --topics has the topic.
func (c *TopicCatalog) CheckAllowed(name string) error {
	if broker.IsInternalTopic(name) {
		return Forbidden.Errorf("topic %q is internal to Kafka", name)
	}
	if fault := broker.CheckTopicName(name); fault != "" {
		return Forbidden.Errorf("topic %.249q is invalid: a name must have %s", name, fault)
	}
	if !c.Allowed.allows(name) {
		return Forbidden.Errorf("topic %.249q is not in the agent's --topics", name)
	}
	return nil
}

// All returns the known topics, by name.
func (c *TopicCatalog) All() []*Topic {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Values(c.topics), func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
}

func (c *TopicCatalog) addLocked(topic *Topic) {
	c.topics[topic.Name], c.names[topic.ID()] = topic, topic.Name
}

// NameOf returns the name of the topic with an id.
func (c *TopicCatalog) NameOf(id TopicID) (name string, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	name, found = c.names[id]
	return name, found
}

// Topic returns one topic, like Topics.
func (c *TopicCatalog) Topic(name string) *Topic {
	c.mu.Lock()
	topic := c.topics[name]
	c.mu.Unlock()
	if topic != nil {
		return topic
	}
	return c.Topics([]string{name})[0]
}

// Topics returns a Topic for each name. For unknown ones it waits for the cluster, for up to WaitTimeout.
func (c *TopicCatalog) Topics(names []string) []*Topic {
	topics := make([]*Topic, len(names))
	var unknown []string
	c.mu.Lock()
	for i, name := range names {
		if topics[i] = c.topics[name]; topics[i] != nil {
			continue
		}
		if topics[i] = (&Topic{Name: name, err: c.CheckAllowed(name)}); topics[i].err == nil {
			unknown = append(unknown, name)
		}
	}
	c.mu.Unlock()
	found := c.awaitLookup(unknown)
	for i, name := range names {
		topics[i] = cmp.Or(found[name], topics[i])
	}
	return topics
}

// isReachable reports whether the cluster has told this process of the topic, and has responded to the last request.
func (c *TopicCatalog) isReachable(topic *Topic) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.outage && !topic.fetched.IsZero()
}

// refreshIfStale returns the current state of a topic, unless that of the argument is recent or the cluster does not respond.
func (c *TopicCatalog) refreshIfStale(topic *Topic) *Topic {
	if topic.Partitions == 0 || time.Since(topic.fetched) < freshFor {
		return topic
	}
	return cmp.Or(c.awaitLookup([]string{topic.Name})[topic.Name], topic)
}

// awaitLookup has Run look up topics. It returns nil during an outage, or after WaitTimeout.
func (c *TopicCatalog) awaitLookup(names []string) map[string]*Topic {
	c.mu.Lock()
	l, skip := c.next, c.outage || len(names) == 0
	for _, name := range names {
		if !skip && len(l.wanted) < wantedMax {
			l.wanted[name] = true
		}
	}
	c.mu.Unlock()
	if skip {
		return nil
	}
	select {
	case c.wake <- struct{}{}:
	default:
	}
	select {
	case <-l.done:
		return l.found
	case <-time.After(WaitTimeout):
		return nil
	}
}

// Run refreshes the topics and looks up unknown ones, until ctx ends.
func (c *TopicCatalog) Run(ctx context.Context) {
	refresh := time.NewTimer(0)
	defer refresh.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
			c.lookUpUnknownTopics(ctx)
		case <-refresh.C:
			found, err := c.fetchMetadata(ctx, c.Allowed.names(), false)
			c.update(ctx, found, err, c.Allowed.names() == nil)
			refresh.Reset(RefreshInterval)
		}
		if c.outage {
			refresh.Reset(retryInterval)
		}
		time.Sleep(lookupInterval)
	}
}

func (c *TopicCatalog) lookUpUnknownTopics(ctx context.Context) {
	c.mu.Lock()
	l := c.next
	c.next = newMetadataLookup()
	c.mu.Unlock()
	defer close(l.done)
	if len(l.wanted) > 0 {
		found, err := c.fetchMetadata(ctx, slices.Collect(maps.Keys(l.wanted)), c.Create)
		c.update(ctx, found, err, false)
		l.found = found
	}
}

// update applies the result of fetchMetadata. complete means that topics that are not in found do not exist.
func (c *TopicCatalog) update(ctx context.Context, found map[string]*Topic, err error, complete bool) {
	if err != nil && !c.outage && ctx.Err() == nil {
		c.Log.Debug("the topics cannot be refreshed: the stored ones are used", "error", err)
	}
	c.mu.Lock()
	c.outage = err != nil
	if complete && err == nil {
		clear(c.topics)
	}
	for name, topic := range found {
		if delete(c.topics, name); topic.Partitions > 0 {
			c.addLocked(topic)
		}
	}
	c.mu.Unlock()
	if err := c.save(); err != nil {
		c.Log.Warn("the topics cannot be stored: after a restart during an outage, Kafka clients may have to wait", "error", err)
	}
}
