package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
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

func (c *topicCopy) isTargetMissing() bool { return c.targetMeta.Partitions() == 0 }

// describeTarget looks up the target, which may be missing.
func (c *topicCopy) describeTarget(ctx context.Context) (err error) {
	c.targetMeta, err = c.to.Describe(ctx)
	switch {
	case errors.Is(err, fetch.ErrMissing):
	case err != nil:
		return c.targetError(err)
	case c.targetMeta.Is(c.sourceMeta.Identity):
		return cli.UsageError(fmt.Errorf("the topic %s on %s would be copied onto itself: name another TARGET, or the source's cluster with --from-brokers",
			c.target, c.config.Target.Cluster))
	}

	namesNoRegistry := c.config.Source.Registry == nil && c.config.Target.Registry == nil
	if namesNoRegistry && c.targetMeta.SharesClusterWith(&c.sourceMeta) {
		c.translator = nil // an id means the same in both topics
	}
	return nil
}

// checkTarget refuses a run that would go wrong from its first records on.
func (c *topicCopy) checkTarget(ctx context.Context) error {
	if c.isTargetMissing() {
		return c.checkMissingTarget(ctx)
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

func (c *topicCopy) checkMissingTarget(ctx context.Context) (err error) {
	if c.creation, err = c.planCreation(ctx); err != nil {
		return err
	}
	if err := c.checkTimestamps(ctx, c.creation.effective); err != nil {
		return err
	}
	return c.checkFirstRecords(ctx)
}

// createTarget is called when all topics were checked.
func (c *topicCopy) createTarget(ctx context.Context) error {
	if c.creation != nil {
		if err := c.create(ctx, c.creation); err != nil {
			return err
		}
	}

	c.state.Target = c.targetMeta.Identity
	return c.checkTargetPartitions(ctx, c.sourceMeta.Partitions()) // somebody else may have been faster
}

// checkEmpty returns an error if a first run finds records in the target. They may be those of an earlier copy.
func (c *topicCopy) checkEmpty(ctx context.Context) error {
	if c.continues || c.config.append || c.hasBegunForDryRun {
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
				"continue that copy with its --resume=DIR, delete the target to begin again, or add --append to write behind them", c.target, c.config.Target.Cluster))
		}
	}
	return nil
}

// checkTimestamps returns an error if a target with these settings would reject the oldest records, or delete them before the source does.
func (c *topicCopy) checkTimestamps(ctx context.Context, target map[string]string) error {
	if c.config.renewTimestamps {
		return nil
	}
	if target[timestampType] == "LogAppendTime" {
		c.config.Warn(fmt.Sprintf("target %s has message.timestamp.type=LogAppendTime, so the records get new timestamps; "+
			"--renew-timestamps says that this is intended", c.target))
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
			return cli.UsageError(fmt.Errorf("the source %s has %s: %s", c.source, limit.Explain("the target "+c.target, old), c.oldRecordsRemedy(limit.Setting)))
		}
	}
	return nil
}

// sourceDeletesWithin reports whether the source's records of an age are past their retention there too.
func (c *topicCopy) sourceDeletesWithin(age time.Duration) bool {
	settings := c.sourceSettings.All
	own := timestamp.Retention(map[string]string{"cleanup.policy": settings["cleanup.policy"], "retention.ms": settings["retention.ms"]})
	return own > 0 && own <= age
}

// oldRecordsRemedy says what to do about records that are older than a setting of the target allows.
func (c *topicCopy) oldRecordsRemedy(setting string) string {
	if c.continues {
		return "add --renew-timestamps, or give the target a higher " + setting
	}
	return "add --renew-timestamps, leave them out with --since, or give the target a higher " + setting
}

// findTimestampBefore returns a timestamp from the beginning of a span that is before a time, or the zero time.
func (c *topicCopy) findTimestampBefore(ctx context.Context, cutoff time.Time) (time.Time, error) {
	offsets, err := c.from.OffsetsAt(ctx, len(c.spans), cutoff)
	if err != nil {
		return time.Time{}, err
	}
	spans := slices.Clone(c.spans)
	for i := range spans {
		spans[i].End = min(spans[i].End, offsets[i])
	}

	records, done, err := c.peek(ctx, spans) // these offsets may have no committed record
	defer done()
	for _, record := range records {
		if hasTimestamp(record) && record.Timestamp.Before(cutoff) {
			return record.Timestamp, nil
		}
	}
	return time.Time{}, err
}

// checkFirstRecords returns an error if the first records cannot be translated or placed, for another reason than bad input.
func (c *topicCopy) checkFirstRecords(ctx context.Context) error {
	// A later run has copied records anyway, and must not wait here for an open transaction.
	if c.continues || (c.translator == nil && c.state.Placement != byKey) {
		return nil
	}
	records, done, err := c.peek(ctx, c.spans)
	defer done()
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
			return cli.UsageError(c.errorAt(record.Tag, err))
		}
	}
	return nil
}

// peekBytesMax limits the responses of peek.
const peekBytesMax = 256 << 10

// peek returns the first records of the window in any of the spans. They are valid until done is called.
func (c *topicCopy) peek(ctx context.Context, spans []fetch.Span) (records []*kgo.Record, done func(), err error) {
	reader := c.job.from.NewReader(peekBytesMax)
	reader.Add(c.sourceMeta, fetch.ReadOptions{ // the copy itself meets the same losses and truncations
		Spans: spans, OnLoss: func(fetch.Loss) {}, OnTruncation: func(*fetch.TruncatedError) error { return nil }, OnOpenTransaction: c.reportOpenTransaction,
	})

	for len(records) == 0 && err == nil {
		var pieces []fetch.Piece
		pieces, err = reader.Next(ctx)

		for _, piece := range pieces {
			err = cmp.Or(err, piece.Err)
			for _, record := range piece.Records {
				if c.window.has(record.Timestamp) {
					records = append(records, record)
				}
			}
		}
	}

	if err == io.EOF { // a connection's own EOF is wrapped
		err = nil
	}
	return records, reader.Close, err
}
