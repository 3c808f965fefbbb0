package sender

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// When a connection breaks, all partitions of a broker are in doubt, and none of them sends until that is settled.
func TestABrokerIsAskedAboutThousandsOfPartitionsInLittleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions, each = 800, 10 * time.Millisecond // all must be done before queryTimeout
		var told, most, now atomic.Int32
		s := &Sender{ctx: t.Context(), inbox: accumulator.NewInbox(accumulator.NewClock()), stats: new(Stats), deps: Dependencies{
			Logger: slog.New(slog.DiscardHandler),
			QueryLeader: func(_ context.Context, _ int32, questions []idempotence.StateQuery, tell func(int, idempotence.LeaderState)) {
				most.Store(max(most.Load(), now.Add(1)))
				defer now.Add(-1)
				for i := range questions {
					time.Sleep(each)
					told.Add(1)
					tell(i, idempotence.LeaderState{})
				}
			},
		}}
		began := time.Now()
		s.queryBroker(1, make([]leaderQuery, partitions))
		if took := time.Since(began); took > partitions*each/queryWorkersMax {
			t.Errorf("it took %v", took)
		}
		if told.Load() != partitions || most.Load() != queryWorkersMax {
			t.Errorf("%d of %d partitions were asked about, by %d at once, want %d", told.Load(), partitions, most.Load(), queryWorkersMax)
		}
	})
}
