package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// comparedAtOnce is the number of topics that are read at once.
const comparedAtOnce = 4

// Verdict says whether a target has the records of its source.
type Verdict struct {
	// Topic is the name of the target.
	Topic string `json:"topic"`
	// By is "order", "key" if keys have moved, or "last value" if a topic is compacted.
	By string `json:"by,omitempty"`
	// Error is why the topics could not be compared to their end.
	Error      string             `json:"error,omitempty"`
	Partitions []PartitionVerdict `json:"partitions"`
}

// PartitionVerdict is the part of a Verdict about one partition of the target.
type PartitionVerdict struct {
	Partition int32 `json:"partition"`
	// Equal counts the records, or the last values, that both sides have.
	Equal int64 `json:"equal"`
	// Deleted counts the target's records from before the source's first. Expired counts the source's first records that are past the
	// target's retention. Later counts those that the source has got after the copy's position.
	Deleted int64 `json:"deleted"`
	Expired int64 `json:"expired"`
	Later   int64 `json:"later"`
	// Difference is the first one, or empty.
	Difference string `json:"difference,omitempty"`
}

// Verify compares each target with its source. It changes nothing.
func (j *Job) Verify(ctx context.Context) ([]Verdict, error) {
	verdicts := make([]Verdict, len(j.topics))
	j.eachTopic(comparedAtOnce, func(c *topicCopy) { c.planErr = c.verify(ctx, &verdicts[slices.Index(j.topics, c)]) })
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}

	for i, c := range j.topics {
		if cli.ExitCodeOf(c.planErr) == cli.ExitUsage {
			return nil, j.planError(ctx)
		}
		verdicts[i].Topic = c.target
		if c.planErr != nil {
			verdicts[i].Error = c.planErr.Error()
		}
	}
	return verdicts, nil
}

func (c *topicCopy) verify(ctx context.Context, verdict *Verdict) error {
	if err := c.describeTarget(ctx); err != nil {
		return err
	}
	if c.isTargetMissing() {
		return cli.Fatal(c.targetError(fetch.ErrMissing))
	}
	if err := c.chooseVerifiedState(); err != nil {
		return err
	}

	m, err := c.newComparison(ctx)
	if err != nil {
		return err
	}
	v := &verification{comparison: m, verdict: verdict, expiresBefore: m.expiryOfTarget()}
	return v.run(ctx)
}

// chooseVerifiedState sets the state that the target should have. Without a saved one, that is all of the source.
func (c *topicCopy) chooseVerifiedState() error {
	last, err := c.loadState()
	if err != nil {
		return err
	}

	if last == nil {
		c.state = &State{Since: c.config.since, Placement: c.firstPlacement(), RenewsTimestamps: c.config.renewTimestamps}
	} else {
		if !c.sourceMeta.Is(last.Source) {
			return c.sourceError(fmt.Errorf("%w, so the position in %s is not its own", fetch.ErrReplaced, c.config.StateDir))
		}
		if err := c.checkFlagsContinue(last); err != nil {
			return cli.UsageError(fmt.Errorf("--verify needs the flags of the copy in %s: %s: %w", c.config.StateDir, c.source, err))
		}
		c.state = last
	}

	if err := c.checkPlacement(); err != nil {
		return cli.UsageError(err)
	}
	c.window = window{since: c.state.Since, until: c.config.until}
	if c.state.PassedUntil.isSet() {
		c.window.until = c.state.PassedUntil
	}
	return nil
}

// expiryOfTarget returns the time before which the target may have deleted records, or the zero time.
func (m *comparison) expiryOfTarget() time.Time {
	retention := timestamp.Retention(m.targetSettings)
	if retention == 0 || !m.comparesTimestamps || slices.Max(m.targetStarts) == 0 {
		return time.Time{}
	}
	return time.Now().Add(-retention)
}

// verification is a comparison of two whole topics.
type verification struct {
	*comparison
	verdict       *Verdict
	expiresBefore time.Time
	// hasMovedKeys is set once a record may belong into another partition than its own.
	hasMovedKeys bool
}

func (v *verification) run(ctx context.Context) error {
	if !v.hasHashedKeys() {
		err := v.compareEachPartition(ctx)
		if !errors.Is(err, errKeysMoved) {
			return err
		}
	}

	v.hasMovedKeys = true
	v.resetVerdict("key")
	return v.compareKeys(ctx, spansBetween(v.sourceStarts, v.sourceEnds), spansBetween(v.targetStarts, v.targetEnds))
}

func spansBetween(starts, ends []int64) (spans []fetch.Span) {
	for i := range starts {
		spans = append(spans, fetch.Between(starts[i], ends[i]))
	}
	return spans
}

func (v *verification) resetVerdict(by string) {
	v.verdict.By = by
	if v.isCompacted() {
		v.verdict.By = "last value"
	}

	v.verdict.Partitions = make([]PartitionVerdict, max(len(v.sourceEnds), len(v.targetEnds)))
	if v.state.Placement == byKey {
		v.verdict.Partitions = v.verdict.Partitions[:len(v.targetEnds)]
	}
	for i := range v.verdict.Partitions {
		v.verdict.Partitions[i].Partition = int32(i)
	}
}

// compareEachPartition returns errKeysMoved if a record belongs into another partition than its own.
func (v *verification) compareEachPartition(ctx context.Context) error {
	v.resetVerdict("order")

	for i := range v.verdict.Partitions {
		partition := int32(i)
		var source, target []fetch.Span // a side without that partition has no records
		if i < len(v.sourceEnds) {
			source = spanOf(partition, v.sourceStarts[i], v.sourceEnds[i])
		}
		if i < len(v.targetEnds) {
			target = spanOf(partition, v.targetStarts[i], v.targetEnds[i])
		}

		var err error
		if v.isCompacted() {
			err = v.compareKeys(ctx, source, target)
		} else {
			err = v.compareOrder(ctx, &v.verdict.Partitions[i], source, target)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// expected is the source's records that the target should have.
type expected struct {
	*items
	verification *verification
	// hasCurrent has the partitions in which a record was found that has not expired.
	hasCurrent []bool
	// onExpired gets the records that are left out for that reason.
	onExpired func(*item)
	// newest is the highest timestamp so far, also of the records that are left out.
	newest time.Time
}

func (v *verification) expectedItems(spans []fetch.Span, onExpired func(*item)) *expected {
	return &expected{
		items: v.sourceItems(spans), verification: v, hasCurrent: make([]bool, len(spans)), onExpired: onExpired,
	}
}

func (e *expected) next(ctx context.Context) (*item, error) {
	v := e.verification
	for {
		next, err := e.items.next(ctx)
		if next == nil {
			return nil, err
		}
		if next.timestamp.After(e.newest) {
			e.newest = next.timestamp
		}

		switch {
		case next.targetPartition != next.partition && !v.hasMovedKeys:
			return nil, errKeysMoved
		case !v.window.has(next.timestamp):
		case !e.hasCurrent[next.partition] && next.timestamp.Before(v.expiresBefore):
			e.onExpired(next)
		default:
			e.hasCurrent[next.partition] = true
			return next, nil
		}
	}
}

// isLater reports whether a record came after the copy had reached its end. A copy that has not owes all records.
func (v *verification) isLater(source *item) bool {
	return v.state.IsAtEnd && source.offset >= v.position(source.partition)
}

// olderRecordsMax returns how many records the target may have from before the first expected one of these spans.
func (v *verification) olderRecordsMax(source []fetch.Span) (count int64) {
	if v.config.append || !v.expiresBefore.IsZero() {
		return math.MaxInt64
	}
	if v.sourceSettings.All["cleanup.policy"] == "compact" {
		return 0
	}
	for _, span := range source {
		count += span.From.Offset
	}
	return count
}
