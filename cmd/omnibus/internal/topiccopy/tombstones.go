package topiccopy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

const (
	// defaultTombstoneLife is Kafka's default for delete.retention.ms.
	defaultTombstoneLife = 24 * time.Hour
	// toleratedLag is how far a running copy may be behind in any case. Some topics keep tombstones for less than a request takes.
	toleratedLag = time.Hour
	// caughtUpSteps is how often in a tombstone's life a followed copy saves that it has caught up.
	caughtUpSteps = 16
)

// tombstoneWatch tells whether a gap in the source may have had a tombstone for a key in the target. Kafka keeps a tombstone for
// delete.retention.ms, so none can be missed within that time of State.CaughtUpAt.
type tombstoneWatch struct {
	isOn bool
	life time.Duration
	// wasPausedTooLong is set if that time had passed when this run began.
	wasPausedTooLong bool
	// isAccepted is set after --on-doubt again has applied.
	isAccepted bool
}

func (c *topicCopy) newTombstoneWatch() tombstoneWatch {
	settings := c.sourceSettings.All
	policy, isKnown := settings["cleanup.policy"]
	w := tombstoneWatch{isOn: c.config.savesState() && (!isKnown || strings.Contains(policy, "compact")), life: defaultTombstoneLife}

	if _, isKnown := settings["delete.retention.ms"]; isKnown {
		const century = 100 * 365 * defaultTombstoneLife // more would overflow
		w.life = time.Duration(min(numberIn(settings, "delete.retention.ms"), century.Milliseconds())) * time.Millisecond
	}
	w.wasPausedTooLong = c.endsAt.Sub(c.state.CaughtUpAt) > w.life
	return w
}

// checkGap returns an error if a piece with a gap is in doubt.
func (c *topicCopy) checkGap(piece *fetch.Piece) error {
	w := &c.tombstones
	behind := time.Since(c.state.CaughtUpAt)
	mayHaveMissed := w.wasPausedTooLong || behind > max(w.life, toleratedLag)
	if !w.isOn || w.isAccepted || !mayHaveMissed {
		return nil
	}

	doubt := fmt.Errorf("partition %d was compacted from offset %d on, and tombstones may be gone: the copy last caught up %s ago, "+
		"and they stay for %s (delete.retention.ms)", piece.Partition, piece.From, cli.FormatDuration(behind.Round(time.Second)), cli.FormatDuration(w.life))
	if err := c.resolveDoubt("source "+c.source, doubt, "continues, and the target may keep keys that were deleted"); err != nil {
		return c.sourceError(err)
	}
	w.isAccepted = true
	return nil
}

// markCaughtUp is called when the positions have passed all records that the source had at a time.
func (c *topicCopy) markCaughtUp(at time.Time) {
	w := &c.tombstones
	if !w.isOn || !at.After(c.state.CaughtUpAt) || slices.Contains(c.isHeld, true) {
		return
	}
	c.state.CaughtUpAt = at
	w.wasPausedTooLong = false
	w.isAccepted = false
}

// trackCatchingUp follows the reader's progress in steps, because each of them has to be saved, even without a record.
func (c *topicCopy) trackCatchingUp() {
	w := &c.tombstones
	if !w.isOn || c.isDropped {
		return
	}

	at := c.stream.CaughtUpAt()
	step := max(w.life/caughtUpSteps, time.Second)
	if w.wasPausedTooLong || at.Sub(c.state.CaughtUpAt) >= step {
		c.markCaughtUp(at)
	}
}
