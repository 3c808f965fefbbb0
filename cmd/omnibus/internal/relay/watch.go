package relay

import (
	"context"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
	"github.com/omnibus-kafka/omnibus/metrics"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// watch lets the service report on a relay, until ctx ends. The table's status is queried only for --metrics.
func (o *Options) watch(ctx context.Context, s *service.Service, r *sqloutbox.Relay) {
	r.Config.Trace = &omnibus.Trace{DataLost: s.OnDataLost}
	status := func() (sqloutbox.Status, error) { return sqloutbox.Status{}, nil }
	if o.Observe.Metrics != "" {
		collector := metrics.NewRelayCollector(ctx, r)
		s.Register(collector)
		status = collector.Status
	}
	s.SetLiveProducer(r.Producer)
	s.Watch(func() service.State {
		table, err := status()
		producer := r.Producer()
		return service.State{Producer: producer, Standby: producer == nil, Backlog: table.Rows, Rejected: table.Refused, DatabaseErr: err}
	})
}
