package pipeline

import (
	"context"
	"errors"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/cluster"
)

// errSilent ends the wait of RouteUnlessSilent.
var errSilent = errors.New("no broker has responded")

// RouteUnlessSilent is like Route, but returns nil and no error if the cluster has said nothing about the topic after
// patience, or when wait or ctx ends before that. It does not wait at all for a cluster that is known to be unreachable.
func (p *Pipeline) RouteUnlessSilent(
	ctx context.Context, topic string, wait, patience time.Duration,
) (r *Route, left time.Duration, err error) {
	if (wait <= 0 || patience <= 0 || p.Metadata.Failing()) && !p.Metadata.Rejects(topic) {
		if r, _, err = p.Route(ctx, topic, 0); errors.Is(err, ErrPending) {
			err = nil
		}
		return r, wait, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(patience, func() {
		if !p.Metadata.Rejects(topic) {
			cancel(errSilent)
		}
	}).Stop()
	r, left, err = p.Route(ctx, topic, wait)
	if e, ok := errors.AsType[*cluster.TopicError](err); ok && e.Ended != nil && (errors.Is(e.Ended, errSilent) || !p.Metadata.Rejects(topic)) {
		err = nil
	}
	return r, left, err
}
