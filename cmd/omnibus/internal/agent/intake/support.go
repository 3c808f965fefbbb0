package intake

import (
	"context"
	"sync"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
)

// Journal is the agent's journal. It also knows the topics for which exactly once cannot work.
type Journal struct {
	omnibus.Journal // of package journal

	source *journalsource.Source
	checks sync.Map // a *sync.Once for each topic that has had a request
}

// Open implements omnibus.Journal.
func (j *Journal) Open() (journalsource.Handle, error) {
	opened, err := j.Journal.Open()
	if err == nil {
		j.source = opened.Disk
		j.source.RejectStuckTopicsAtOnce() // a request that waits holds a workspace, which other topics need
	}
	return opened, err
}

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
