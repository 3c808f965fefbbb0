package intake

import (
	"context"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
)

// Journal is the agent's journal. It also knows the topics for which exactly once cannot work.
type Journal struct {
	omnibus.Journal // of package journal

	source *journalsource.Source
	checks sync.Map // a *sync.Once for each topic that has had a request
}

// Open implements omnibus.Journal.
func (j *Journal) Open() (forwarder.Source, error) {
	source, err := j.Journal.Open()
	if err == nil {
		j.source = source.(*journalsource.Source)
	}
	return source, err
}

// Refusals returns the topics whose records are refused, each with the cause.
func (j *Journal) Refusals() map[string]error { return j.source.Refusals() }

// checkOnce asks the cluster about a topic before its first record is stored, so that not even that one is confirmed in vain. Without
// an answer in time, the record is stored as in any outage.
func (j *Journal) checkOnce(topic string) {
	once, found := j.checks.Load(topic)
	if !found {
		once, _ = j.checks.LoadOrStore(topic, new(sync.Once))
	}

	once.(*sync.Once).Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), supportTimeout)
		defer cancel()
		_ = j.source.CheckSupport(ctx, topic) // the journal keeps the answer
	})
}

// refusalOfAll returns a cause if every allowed topic is refused, or else nil.
func (j *Journal) refusalOfAll(allowed Allowlist) error {
	names := allowed.names()
	isAccepted := func(topic string) bool { return j.source.Refusal(topic) == nil }
	if len(names) == 0 || slices.ContainsFunc(names, isAccepted) {
		return j.source.Refusal(forwarder.AllTopics)
	}
	return j.source.Refusal(names[0])
}
