package pipeline

import (
	"maps"
	"slices"

	"github.com/omnibus-kafka/omnibus/internal/bufferpool"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
)

// The guaranteed half of the buffer is divided among the brokers that lead a partition of a topic in use, not among all brokers
// of the cluster. If a producer writes to three of a hundred brokers, the shares of the other ninety-seven would be useless.

// addBufferSharesLocked adds the leaders of one more topic to the brokers that have a share.
func (p *Pipeline) addBufferSharesLocked(known *cluster.Topic) {
	leading := maps.Collect(maps.All(p.mu.leading))
	addLeaders(known, leading)
	p.setLeaderAccountsLocked(leading)
}

// resetBufferSharesLocked divides the guaranteed half again among the current leaders.
func (p *Pipeline) resetBufferSharesLocked(cluster *cluster.Snapshot) {
	leading := make(map[int32]struct{})
	p.routes.Range(func(name, _ any) bool {
		if known := cluster.Topics.Get(name.(string)); known != nil {
			addLeaders(known, leading)
		}
		return true
	})
	p.setLeaderAccountsLocked(leading)
}

// setLeaderAccountsLocked sets the pool's accounts if the leaders have changed. While there is no leader, for instance because the
// cluster is down, the shares stay as they are.
func (p *Pipeline) setLeaderAccountsLocked(leading map[int32]struct{}) {
	if len(leading) == 0 || maps.Equal(leading, p.mu.leading) {
		return
	}
	p.mu.leading = leading
	p.pool.SetAccounts(append(slices.Collect(maps.Keys(leading)), bufferpool.Callbacks, bufferpool.Spare))
}

// addLeaders adds the leaders of a topic's partitions to leading.
func addLeaders(known *cluster.Topic, leading map[int32]struct{}) {
	for _, partition := range known.Partitions {
		if partition.Leader >= 0 {
			leading[partition.Leader] = struct{}{}
		}
	}
}
