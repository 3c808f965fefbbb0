package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
	"github.com/omnibus-kafka/omnibus/registry"
)

func (c *Copy) isTargetMissing() bool { return c.targetMeta.Partitions() == 0 }

// describeTarget looks up the target, which may be missing.
func (c *Copy) describeTarget(ctx context.Context) (err error) {
	c.targetMeta, err = c.to.Describe(ctx)
	switch {
	case errors.Is(err, fetch.ErrMissing):
	case err != nil:
		return c.targetError(err)
	case c.targetMeta.Is(c.sourceMeta.Identity):
		return cli.UsageError(fmt.Errorf("the topic %s on %s would be copied onto itself: name another TARGET, or the source's cluster with --from-brokers",
			c.config.Target.Topic, c.config.Target.Cluster))
	}

	namesNoRegistry := c.config.Source.Registry == nil && c.config.Target.Registry == nil
	if namesNoRegistry && c.targetMeta.SharesClusterWith(&c.sourceMeta) {
		c.translator = nil // an id means the same in both topics
	}
	return nil
}

// prepareTarget refuses a run that would go wrong from its first records on, and creates a missing target.
func (c *Copy) prepareTarget(ctx context.Context) error {
	if c.isTargetMissing() {
		return c.prepareMissingTarget(ctx)
	}

	if err := c.checkEmpty(ctx); err != nil {
		return err
	}
	if err := c.checkTargetPartitions(ctx, c.sourceMeta.Partitions()); err != nil {
		return err
	}

	settings, err := c.to.Settings(ctx)
	if err != nil {
		return c.targetError(err)
	}
	if err := c.checkTimestamps(ctx, settings.All); err != nil {
		return err
	}
	return c.checkFirstRecords(ctx)
}

func (c *Copy) prepareMissingTarget(ctx context.Context) error {
	plan, err := c.planCreation(ctx)
	if err != nil {
		return err
	}
	if err := c.checkTimestamps(ctx, plan.effective); err != nil {
		return err
	}
	if err := c.checkFirstRecords(ctx); err != nil {
		return err
	}

	if err := c.create(ctx, plan); err != nil {
		return err
	}
	return c.checkTargetPartitions(ctx, c.sourceMeta.Partitions()) // somebody else may have been faster
}

// checkEmpty returns an error if a first run finds records in the target. They may be those of an earlier copy.
func (c *Copy) checkEmpty(ctx context.Context) error {
	if c.continues || c.config.append || c.mayBeDryRunOfLaterRun() {
		return nil
	}

	ends, err := c.to.Ends(ctx, c.targetMeta.Partitions())
	if err != nil {
		return c.targetError(err)
	}
	starts, err := c.to.Starts(ctx, c.targetMeta.Partitions())
	if err != nil {
		return c.targetError(err)
	}

	for i := range ends {
		if starts[i] < ends[i] {
			return cli.UsageError(fmt.Errorf("the target %s on %s already has records, and if they are from an earlier copy, this one would duplicate them: "+
				"delete the target to begin again, or add --append to write behind them", c.config.Target.Topic, c.config.Target.Cluster))
		}
	}
	return nil
}

// mayBeDryRunOfLaterRun reports whether the same command without --dry-run may continue a copy.
func (c *Copy) mayBeDryRunOfLaterRun() bool {
	if !c.config.DryRun || c.config.StateDir == "" {
		return false
	}
	files, _ := os.ReadDir(c.config.StateDir) // a folder that cannot be read continues nothing
	return len(files) > 0
}

// checkTimestamps returns an error if a target with these settings would reject the oldest records, or delete them before the source does.
func (c *Copy) checkTimestamps(ctx context.Context, target map[string]string) error {
	if c.config.renewTimestamps {
		return nil
	}
	if target[timestampType] == "LogAppendTime" {
		c.config.Warn(fmt.Sprintf("target %s has message.timestamp.type=LogAppendTime, so the records get new timestamps; "+
			"--renew-timestamps says that this is intended", c.config.Target.Topic))
		return nil
	}

	for _, limit := range AgeLimits(target) {
		if limit.Setting == "retention.ms" && c.sourceDeletesWithin(limit.Age) {
			continue
		}

		old, err := c.findTimestampBefore(ctx, time.Now().Add(-limit.Age))
		if err != nil {
			return c.sourceError(err)
		}
		if !old.IsZero() {
			return cli.UsageError(fmt.Errorf("the source has %s: %s", limit.Explain("the target "+c.config.Target.Topic, old), c.oldRecordsRemedy(limit.Setting)))
		}
	}
	return nil
}

// sourceDeletesWithin reports whether the source's records of an age are past their retention there too.
func (c *Copy) sourceDeletesWithin(age time.Duration) bool {
	settings := c.sourceSettings.All
	own := timestamp.Retention(map[string]string{"cleanup.policy": settings["cleanup.policy"], "retention.ms": settings["retention.ms"]})
	return own > 0 && own <= age
}

// oldRecordsRemedy says what to do about records that are older than a setting of the target allows.
func (c *Copy) oldRecordsRemedy(setting string) string {
	if c.continues {
		return "add --renew-timestamps, or give the target a higher " + setting
	}
	return "add --renew-timestamps, leave them out with --since, or give the target a higher " + setting
}

// findTimestampBefore returns a timestamp from the beginning of a span that is before a time, or the zero time.
func (c *Copy) findTimestampBefore(ctx context.Context, cutoff time.Time) (time.Time, error) {
	offsets, err := c.from.OffsetsAt(ctx, len(c.spans), cutoff)
	if err != nil {
		return time.Time{}, err
	}
	spans := slices.Clone(c.spans)
	for i := range spans {
		spans[i].End = min(spans[i].End, offsets[i])
	}

	records, err := c.peek(ctx, spans) // these offsets may have no committed record
	for _, record := range records {
		if hasTimestamp(record) && record.Timestamp.Before(cutoff) {
			return record.Timestamp, nil
		}
	}
	return time.Time{}, err
}

// checkFirstRecords returns an error if the first records cannot be translated or placed, for another reason than bad input.
func (c *Copy) checkFirstRecords(ctx context.Context) error {
	// A later run has copied records anyway. A service that restarts must not wait here for an open transaction.
	if (c.config.Follow && c.continues) || (c.translator == nil && c.state.Placement != byKey) {
		return nil
	}
	records, err := c.peek(ctx, c.spans)
	if err != nil {
		return c.sourceError(err)
	}

	hashedWith := c.state.Partitioner
	defer func() { c.state.Partitioner = hashedWith }() // these records are not sent

	var record omnibus.Record
	for _, fetched := range records {
		switch err := c.convert(ctx, fetched, &record); {
		case err == nil, errors.Is(err, translate.ErrBadRecord):
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, registry.ErrUnreachable):
			return cli.Fatal(err)
		default:
			return cli.UsageError(fmt.Errorf("%s: %w", c.LocationOf(record.Tag), err))
		}
	}
	return nil
}

// peek returns the first records of the window in any of the spans. They are valid until the source is read again.
func (c *Copy) peek(ctx context.Context, spans []fetch.Span) (records []*kgo.Record, err error) {
	reader := c.from.Read(c.sourceMeta, fetch.ReadOptions{ // the copy itself meets the same losses and truncations
		Spans: spans, OnLoss: func(fetch.Loss) {}, OnTruncation: func(*fetch.TruncatedError) error { return nil }, OnOpenTransaction: c.reportOpenTransaction,
	})
	defer reader.Close()

	for len(records) == 0 {
		pieces, err := reader.Next(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}

		for _, piece := range pieces {
			for _, record := range piece.Records {
				if c.window.has(record.Timestamp) {
					records = append(records, record)
				}
			}
		}
	}
	return records, nil
}
