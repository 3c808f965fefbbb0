package fetch

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// missingMax is how long a topic may be missing before it counts as deleted. A broker's metadata may lag.
const missingMax = 10 * time.Second

var (
	// ErrDeleted means that a topic has been missing for longer than a broker's metadata lags.
	ErrDeleted = errors.New("it was deleted")
	// ErrReplaced means that the topic is no longer the known one.
	ErrReplaced = errors.New("it was recreated, or is on another cluster")
)

// absence is the time since which a topic is missing. It is zero while the topic is there.
type absence struct{ since time.Time }

// judge returns ErrDeleted or ErrReplaced if a description shows that the topic is no longer the known one.
func (a *absence) judge(known Identity, now description) error {
	if !errors.Is(now.err, ErrMissing) {
		a.since = time.Time{}
		if now.err == nil && !now.Is(known) {
			return ErrReplaced
		}
		return nil
	}

	if a.since.IsZero() {
		a.since = time.Now()
	}
	if time.Since(a.since) >= missingMax {
		return ErrDeleted
	}
	return nil
}

// Watch tells which topics are no longer the known ones. It is not safe for concurrent use.
type Watch struct {
	cluster *Cluster
	absent  map[string]*absence
}

// NewWatch returns a watch for topics of the cluster.
func (c *Cluster) NewWatch() *Watch { return &Watch{cluster: c, absent: make(map[string]*absence)} }

// Look makes one request. gone has ErrDeleted or ErrReplaced by the names of topics. unknown is why there is no verdict on another one.
func (w *Watch) Look(ctx context.Context, known []Identity) (gone map[string]error, unknown error) {
	if len(known) == 0 {
		return nil, nil
	}
	var names []string
	for _, topic := range known {
		names = append(names, topic.Name)
	}
	described := w.cluster.requestMetadata(ctx, names...)

	gone = make(map[string]error)
	for _, topic := range known {
		if w.absent[topic.Name] == nil {
			w.absent[topic.Name] = new(absence)
		}

		now := described[topic.Name]
		switch verdict := w.absent[topic.Name].judge(topic, now); {
		case verdict != nil:
			gone[topic.Name] = verdict
		case errors.Is(now.err, ErrMissing):
			unknown = kerr.UnknownTopicOrPartition
		case now.err != nil:
			unknown = now.err
		}
	}
	return gone, unknown
}

// Confirm is like Look, but retries until there is a verdict on each topic.
func (w *Watch) Confirm(ctx context.Context, known []Identity) (gone map[string]error, err error) {
	err = w.cluster.retry(ctx, "", func() (unknown error) {
		gone, unknown = w.Look(ctx, known)
		return unknown
	})
	return gone, err
}
