package topiccopy

import (
	"fmt"
	"time"
)

// window is the timestamps of the records that are copied. Timestamps need not ascend, so each record is compared.
type window struct{ since, until timeFlag }

func (w *window) beginsAfter(t time.Time) bool { return !w.since.at.IsZero() && t.Before(w.since.at) }

func (w *window) endsBefore(t time.Time) bool { return w.until.isSet() && !t.Before(w.until.at) }

func (w *window) has(t time.Time) bool { return !w.beginsAfter(t) && !w.endsBefore(t) }

// chooseUntil returns the end of this run's window. A later run may move it, unless a position has passed a record that is then in the
// window. That record could only follow later ones of its key.
func (c *topicCopy) chooseUntil() (timeFlag, error) {
	asked, passed := c.config.until, c.state.PassedUntil
	if !passed.isSet() || (asked.isSet() && !asked.at.After(passed.at)) {
		return asked, nil
	}

	repeatsUnfinishedRun := asked.text == passed.text && !c.state.IsAtEnd
	if repeatsUnfinishedRun { // an age means the time that it meant then
		return passed, nil
	}
	return timeFlag{}, fmt.Errorf("it has left out records from %s on, which lay between older ones: keep --until %[1]s; %s, "+
		"and add --ordered-timestamps if later runs are to move the end", passed.at.UTC().Format(time.RFC3339Nano), c.newCopyAdvice())
}

// hold keeps a partition's position at a record after the window, so that a later run can copy it.
func (c *topicCopy) hold(partition int32) { c.isHeld[partition] = true }

// release lets the position move again, because a record of the window has followed.
func (c *topicCopy) release(partition int32) {
	if c.isHeld[partition] {
		c.isHeld[partition] = false
		c.state.PassedUntil = c.window.until
	}
}
