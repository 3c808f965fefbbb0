package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
)

// plan finds out what is left to copy, and checks that the target can take it.
func (c *topicCopy) plan(ctx context.Context) error {
	if err := c.describeTarget(ctx); err != nil {
		return err
	}
	if err := c.findEnds(ctx); err != nil {
		return err
	}
	if err := c.chooseState(ctx); err != nil {
		return err
	}
	if err := c.checkPlacement(); err != nil {
		return cli.UsageError(err)
	}
	if err := c.growPositions(c.sourceMeta.Partitions()); err != nil {
		return cli.UsageError(err)
	}
	if err := c.findSpans(ctx); err != nil {
		return c.sourceError(err)
	}

	c.tombstones = c.newTombstoneWatch()
	return c.checkTarget(ctx)
}

// loadState returns the state of the last run, or nil.
func (c *topicCopy) loadState() (*State, error) {
	if c.config.LoadState == nil {
		return nil, nil
	}
	last, err := c.config.LoadState(c.stateName)
	if err != nil {
		return nil, cli.Fatal(fmt.Errorf("%s: %w", c.config.StateDir, err))
	}

	if last != nil && (last.Source.Name != c.source || last.Target.Name != c.target) {
		return nil, cli.UsageError(fmt.Errorf("%s belongs to the copy from %s to %s: choose another folder with --resume=DIR",
			c.config.StateDir, last.Source.Name, last.Target.Name))
	}
	return last, nil
}

func (c *topicCopy) findEnds(ctx context.Context) (err error) {
	c.endsAt = time.Now()
	if c.ends, err = c.from.Ends(ctx, c.sourceMeta.Partitions()); err != nil {
		return c.sourceError(err)
	}
	return nil
}

// chooseState sets the state and the window.
func (c *topicCopy) chooseState(ctx context.Context) error {
	last, err := c.loadState()
	if err != nil {
		return err
	}

	if c.config.DryRun { // it reads all records, wherever the copy is
		c.hasBegunForDryRun = last != nil
		last = nil
	}

	c.continues = last != nil
	if c.continues {
		c.state, err = c.continueState(ctx, last)
	} else {
		c.state, err = c.newState(ctx, c.config.since)
	}
	if err != nil {
		return err
	}

	until, err := c.chooseUntil()
	if err != nil {
		return c.cannotContinue(err)
	}
	c.window = window{since: c.state.Since, until: until}

	c.state.Translate = c.translation()
	c.state.RenewsTimestamps = c.config.renewTimestamps
	return nil
}

// newState returns the state of a copy that begins at a time, or else at the source's first records.
func (c *topicCopy) newState(ctx context.Context, since timeFlag) (*State, error) {
	var starts []int64
	var err error
	if since.at.IsZero() {
		starts, err = c.from.Starts(ctx, len(c.ends))
	} else {
		starts, err = c.from.OffsetsAt(ctx, len(c.ends), since.at)
	}
	if err != nil {
		return nil, c.sourceError(err)
	}

	state := &State{Source: c.sourceMeta.Identity, Since: since, Placement: c.firstPlacement(), CaughtUpAt: c.endsAt}
	for i, start := range starts {
		// A partition without a record from that time on has its end, which may have passed such a record just now.
		state.Positions = append(state.Positions, fetch.Position{Offset: min(start, c.ends[i]), Epoch: fetch.NoEpoch})
	}
	return state, nil
}

// continueState returns the state with which a run continues after the last one.
func (c *topicCopy) continueState(ctx context.Context, last *State) (*State, error) {
	if err := c.checkFlagsContinue(last); err != nil {
		return nil, c.cannotContinue(err)
	}

	if c.isTargetMissing() || !c.targetMeta.Is(last.Target) {
		if err := c.resolveDoubt("target "+c.target, errors.New("it was deleted or recreated, or is on another cluster"), replacedTargetRemedy); err != nil {
			return nil, c.targetError(err)
		}
	}
	if !c.sourceMeta.Is(last.Source) {
		if err := c.resolveDoubt("source "+c.source, fetch.ErrReplaced, replacedSourceRemedy); err != nil {
			return nil, c.sourceError(err)
		}
		return c.newState(ctx, last.Since)
	}

	if known := len(last.Positions); known > c.sourceMeta.Partitions() {
		return nil, c.sourceError(fmt.Errorf("a broker knows only %d of its %d partitions: run the copy again", c.sourceMeta.Partitions(), known))
	}
	return last, nil
}

func (c *topicCopy) cannotContinue(why error) error {
	return cli.UsageError(fmt.Errorf("this run cannot continue the copy of %s in %s: %w", c.source, c.config.StateDir, why))
}

// checkFlagsContinue returns an error if the flags contradict the last run. A flag may change what the records become, as the copy's own
// messages advise, but the omission of a flag or a variable must not. And no flag may move a key.
func (c *topicCopy) checkFlagsContinue(last *State) error {
	flags := &c.config.Flags
	changesPartitioner := last.Partitioner != "" && last.Partitioner != c.config.Partitioner.Name
	movesHashedKeys := flags.keepPartition && last.Partitioner != ""

	var m cli.UsageErrors
	m.AddIf(flags.since.isSet() && flags.since.text != last.Since.text, "it has begun without --since %s: omit that flag", &flags.since)
	m.AddIf(last.RenewsTimestamps && !flags.renewsGiven, "it has renewed the timestamps so far: add --renew-timestamps, or --renew-timestamps=false to keep them")
	m.AddIf(changesPartitioner, "it has hashed keys with --partitioner %s so far: use that; %s", last.Partitioner, c.newCopyAdvice())
	m.AddIf(movesHashedKeys, "it has hashed keys so far: omit --keep-partition; %s", c.newCopyAdvice())

	dropsTranslation := last.Translate != "" && flags.Translate.Parts == translate.Auto && c.translation() != last.Translate
	switch {
	case !dropsTranslation:
	case c.translation() == "":
		m.Addf("it has translated schema ids so far: name both registries with --from-registry and --registry, or keep the ids with --translate none")
	default:
		m.Addf("it has used --translate %s so far: add that flag", last.Translate)
	}
	return m.Err()
}

// translation returns the value of --translate if the sides have different registries, and else "".
func (c *topicCopy) translation() string {
	if !c.translator.HasOtherRegistry() {
		return ""
	}
	return c.config.Translate.Parts.String()
}

// growPositions adds the partitions that the source has got since the copy began. All of their records are new.
func (c *topicCopy) growPositions(partitions int) error {
	if c.config.savesState() && partitions > storedPartitionsMax {
		return fmt.Errorf("the source %s has %d partitions, and --resume can store the positions of at most %d", c.source, partitions, storedPartitionsMax)
	}

	for len(c.state.Positions) < partitions {
		c.state.Positions = append(c.state.Positions, fetch.Position{Epoch: fetch.NoEpoch})
	}
	for len(c.isHeld) < partitions {
		tag, err := c.job.slots.add(c.source, len(c.tags))
		if err != nil {
			return err
		}
		c.tags = append(c.tags, tag)
		c.isHeld = append(c.isHeld, false)
	}
	return nil
}

// findSpans sets the spans from the positions to the source's current ends.
func (c *topicCopy) findSpans(ctx context.Context) (err error) {
	if err := c.rewindTruncated(ctx); err != nil {
		return err
	}
	limits := c.ends
	if c.config.orderedTimestamps {
		if limits, err = c.from.OffsetsAt(ctx, len(c.ends), c.window.until.at); err != nil {
			return err
		}
	}

	for i, end := range c.ends {
		span := fetch.Span{From: c.state.Positions[i], End: min(end, limits[i])}
		c.spans = append(c.spans, span)
		if span.End > span.From.Offset {
			c.state.IsAtEnd = false
		}
	}
	return nil
}

// rewindTruncated handles the partitions that end before their positions.
func (c *topicCopy) rewindTruncated(ctx context.Context) (err error) {
	var starts []int64
	for i, end := range c.ends {
		position := &c.state.Positions[i]
		if position.Offset <= end {
			continue
		}
		if starts == nil {
			if starts, err = c.from.Starts(ctx, len(c.ends)); err != nil {
				return err
			}
		}
		if err := c.resolveTruncation(&fetch.TruncatedError{Partition: int32(i), Offset: position.Offset, From: starts[i]}); err != nil {
			return err
		}
		*position = fetch.Position{Offset: starts[i], Epoch: fetch.NoEpoch}
	}
	return nil
}

func (c *topicCopy) resolveTruncation(truncated *fetch.TruncatedError) error {
	remedy := fmt.Sprintf("reads it again from offset %d, which may duplicate records", truncated.From)
	return c.resolveDoubt("source "+c.source, truncated, remedy)
}
