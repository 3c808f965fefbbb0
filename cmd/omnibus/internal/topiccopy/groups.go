package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

// GroupResult says what became of a consumer group.
type GroupResult struct {
	Group string `json:"group"`
	// Partitions is the number of positions that the group has got in the target. Unread is the number of records behind them.
	Partitions int   `json:"partitions"`
	Unread     int64 `json:"unread"`
	// OtherTopics have positions of the group, and are not part of the copy.
	OtherTopics []string `json:"other_topics,omitempty"`
	// Error is why nothing was committed for the group.
	Error string `json:"error,omitempty"`
}

// MoveGroups gives each group of --groups the positions in the targets from which it reads exactly what it has not read in the sources.
// The targets must have all records that the states have passed.
func (j *Job) MoveGroups(ctx context.Context) (results []GroupResult) {
	for _, group := range j.config.Groups {
		result := GroupResult{Group: group}
		if err := j.moveGroup(ctx, &result); err != nil {
			result = GroupResult{Group: group, Error: err.Error()}
		}
		results = append(results, result)
	}
	return results
}

func (j *Job) moveGroup(ctx context.Context, result *GroupResult) error {
	group := result.Group
	before, err := j.sourceOffsets(ctx, group)
	if err != nil {
		return err
	}
	existing, err := offsetsOfEmptyGroup(ctx, j.to, group, "target")
	if err != nil {
		return err
	}

	for _, topic := range slices.Sorted(maps.Keys(before)) {
		if !slices.ContainsFunc(j.topics, func(c *topicCopy) bool { return c.source == topic }) {
			result.OtherTopics = append(result.OtherTopics, topic)
		}
	}
	if len(result.OtherTopics) == len(before) {
		return errors.New("it has no position in these topics of the source")
	}
	if j.config.DryRun {
		return nil
	}

	moved, err := j.translateOffsets(ctx, before, result)
	if err != nil {
		return err
	}
	if err := j.checkOverwriting(existing, moved); err != nil {
		return err
	}
	if err := j.checkGroupRests(ctx, group, before); err != nil {
		return err
	}

	if err := j.to.CommitGroup(ctx, group, moved); err != nil {
		return j.config.Target.explain("target", "", err)
	}
	return nil
}

// sourceOffsets returns a group's positions in the source. A dry run comes long before its programs are stopped.
func (j *Job) sourceOffsets(ctx context.Context, group string) (kadm.Offsets, error) {
	if j.config.DryRun {
		return offsetsOfGroup(ctx, j.from, group, "source")
	}
	return offsetsOfEmptyGroup(ctx, j.from, group, "source")
}

func offsetsOfEmptyGroup(ctx context.Context, cluster *fetch.Cluster, group, role string) (kadm.Offsets, error) {
	hasMembers, err := cluster.GroupHasMembers(ctx, group)
	if err != nil {
		return nil, fmt.Errorf("in the %s: %w", role, err)
	}
	if hasMembers {
		return nil, fmt.Errorf("it has members in the %s: stop its programs first", role)
	}
	return offsetsOfGroup(ctx, cluster, group, role)
}

func offsetsOfGroup(ctx context.Context, cluster *fetch.Cluster, group, role string) (kadm.Offsets, error) {
	offsets, err := cluster.GroupOffsets(ctx, group)
	if err != nil {
		return nil, fmt.Errorf("in the %s: %w", role, err)
	}
	return offsets, nil
}

// checkGroupRests returns an error if a program has read on meanwhile. One that assigns its partitions itself is no member.
func (j *Job) checkGroupRests(ctx context.Context, group string, before kadm.Offsets) error {
	now, err := j.sourceOffsets(ctx, group)
	if err != nil {
		return err
	}
	if !slices.Equal(now.Sorted(), before.Sorted()) {
		return errors.New("its positions in the source are still moving: stop its programs first")
	}
	return nil
}

// checkOverwriting returns an error if the group has other positions in the targets, unless the user has allowed that.
func (j *Job) checkOverwriting(existing, moved kadm.Offsets) error {
	if j.config.overwriteGroups {
		return nil
	}
	for _, want := range moved.Sorted() {
		if old, isSet := existing.Lookup(want.Topic, want.Partition); isSet && old.At != want.At {
			return fmt.Errorf("it already has the position %d in partition %d of the target %s, where it would get %d: add --overwrite-groups to replace that",
				old.At, want.Partition, want.Topic, want.At)
		}
	}
	return nil
}

// translateOffsets returns a group's positions in all targets.
func (j *Job) translateOffsets(ctx context.Context, source kadm.Offsets, result *GroupResult) (kadm.Offsets, error) {
	for _, c := range j.topics {
		if len(source[c.source]) > 0 && !c.isFinished() {
			return nil, fmt.Errorf("it reads %s, which is not copied to its end", c.source)
		}
	}

	var mu sync.Mutex
	var moved kadm.Offsets
	failures := make(map[string]error)
	j.eachTopic(comparedAtOnce, func(c *topicCopy) {
		if len(source[c.source]) == 0 {
			return
		}
		offsets, unread, err := c.translateOffsets(ctx, source[c.source])

		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			failures[c.source] = err
		}
		for _, offset := range offsets {
			moved.Add(offset)
		}
		result.Partitions += len(offsets)
		result.Unread += unread
	})

	if len(failures) > 0 {
		return nil, firstAndOthers(failures)
	}
	return moved, nil
}

// firstAndOthers returns the error of the first topic, and names the others.
func firstAndOthers(byTopic map[string]error) error {
	topics := slices.Sorted(maps.Keys(byTopic))
	if len(topics) == 1 {
		return byTopic[topics[0]]
	}
	return fmt.Errorf("%w (it has no exact position in %s either)", byTopic[topics[0]], strings.Join(topics[1:], ", "))
}

// isFinished reports whether this run has copied the topic to its end.
func (c *topicCopy) isFinished() bool {
	hasFailed := slices.ContainsFunc(c.job.Failures(), func(f Failure) bool { return f.Topic == c.target })
	return c.stream != nil && !c.isDropped && !hasFailed
}

// translateOffsets returns a group's positions in the target, and the number of records behind them.
func (c *topicCopy) translateOffsets(ctx context.Context, source map[int32]kadm.Offset) (moved []kadm.Offset, unread int64, err error) {
	m, err := c.newComparison(ctx)
	if err != nil {
		return nil, 0, err
	}
	if c.hasHashedKeys() {
		return m.translateEnds(ctx, source)
	}

	for _, partition := range slices.Sorted(maps.Keys(source)) {
		offset, count, err := m.translateOffset(ctx, partition, source[partition].At)
		if err != nil {
			return nil, 0, fmt.Errorf("%s, partition %d: %w", c.source, partition, err)
		}

		moved = append(moved, kadm.Offset{Topic: c.target, Partition: partition, At: offset, LeaderEpoch: fetch.NoEpoch, Metadata: source[partition].Metadata})
		unread += count
	}
	return moved, unread, nil
}

// unreadSpan returns the offsets from a group's position to the copy's.
func (m *comparison) unreadSpan(partition int32, committed int64) (fetch.Span, error) {
	switch {
	case int(partition) >= len(m.sourceStarts) || committed > m.position(partition):
		return fetch.Span{}, fmt.Errorf("the group's position %d is beyond the copy's: stop the producers, and run the copy again", committed)
	case committed < m.sourceStarts[partition]:
		return fetch.Span{}, fmt.Errorf("the source has deleted the records at the group's position %d, so it has to be reset", committed)
	}
	return fetch.Between(committed, m.position(partition)), nil
}

// translateOffset returns the offset from which the target has exactly the source's records from a position on, and their number.
func (m *comparison) translateOffset(ctx context.Context, partition int32, committed int64) (offset, unread int64, err error) {
	source, err := m.unreadSpan(partition, committed)
	if err != nil {
		return 0, 0, err
	}
	if unread, err = m.job.from.CountRecords(ctx, m.sourceMeta, partition, source); err != nil {
		return 0, 0, m.sourceError(err)
	}

	target := fetch.Between(m.targetStarts[partition], m.targetEnds[partition])
	if unread == 0 && target.From.Offset == target.End { // --since or retention has left it no record
		return target.End, 0, nil
	}

	// Without an unread record, the last one shows that the target has got no others.
	compared := unread
	if unread == 0 {
		whole := fetch.Between(m.sourceStarts[partition], source.End)
		if source.From.Offset, compared, err = m.job.from.OffsetOfLast(ctx, m.sourceMeta, partition, whole, 1); err != nil {
			return 0, 0, m.sourceError(err)
		}
	}

	hasNeverHadRecords := compared == 0 && m.sourceStarts[partition] == 0 && !m.config.append
	if hasNeverHadRecords { // so all that the target has is new
		return target.From.Offset, 0, nil
	}

	if target.From.Offset, _, err = m.job.to.OffsetOfLast(ctx, m.targetMeta, partition, target, compared); err != nil {
		return 0, 0, m.targetError(err)
	}
	if err := m.checkSameRecords(ctx, partition, source, target); err != nil {
		return 0, 0, err
	}

	if unread == 0 {
		return target.End, 0, nil
	}
	return target.From.Offset, unread, nil
}

// checkSameRecords returns an error unless two spans have the same records in the same order.
func (m *comparison) checkSameRecords(ctx context.Context, partition int32, sourceSpan, targetSpan fetch.Span) error {
	source := m.sourceItems(spanOf(partition, sourceSpan.From.Offset, sourceSpan.End))
	defer source.close()
	target := m.targetItems(spanOf(partition, targetSpan.From.Offset, targetSpan.End))
	defer target.close()

	for {
		want, wantErr := source.next(ctx)
		got, gotErr := target.next(ctx)
		switch {
		case wantErr != nil || gotErr != nil:
			return cmp.Or(wantErr, gotErr)
		case want == nil && got == nil:
			return nil
		case want == nil || got == nil || want.sum != got.sum:
			return m.explainOtherRecords(want, got)
		}
	}
}

func (m *comparison) explainOtherRecords(want, got *item) error {
	if m.isCompacted() {
		return errors.New("compaction has left other records behind the group's position than in the target: let the group read the source to its end first")
	}
	return fmt.Errorf("the target does not end on the records that the source ends on: %s", describeDifference(want, got))
}

// translateEnds serves a topic whose records have moved between partitions. Only a group that has read all of them has exact positions.
func (m *comparison) translateEnds(ctx context.Context, source map[int32]kadm.Offset) (moved []kadm.Offset, _ int64, err error) {
	for i, start := range m.sourceStarts {
		partition := int32(i)
		committed := start
		if offset, isSet := source[partition]; isSet {
			committed = offset.At
		}

		span, err := m.unreadSpan(partition, committed)
		if err != nil {
			return nil, 0, fmt.Errorf("%s, partition %d: %w", m.source, partition, err)
		}
		unread, err := m.job.from.CountRecords(ctx, m.sourceMeta, partition, span)
		if err != nil {
			return nil, 0, m.sourceError(err)
		}
		if unread > 0 {
			return nil, 0, fmt.Errorf("%s: %w, where read and unread records are mixed: let the group read the source to its end first", m.source, errKeysMoved)
		}
	}

	if err := m.checkNoDifference(ctx); err != nil {
		return nil, 0, err
	}
	for partition, end := range m.targetEnds {
		moved = append(moved, kadm.Offset{Topic: m.target, Partition: int32(partition), At: end, LeaderEpoch: fetch.NoEpoch})
	}
	return moved, 0, nil
}

// checkNoDifference returns an error if the target has other records than the copied ones, which a group at its end would miss.
func (m *comparison) checkNoDifference(ctx context.Context) error {
	v := &verification{comparison: m, verdict: new(Verdict), expiresBefore: m.expiryOfTarget()}
	if err := v.run(ctx); err != nil {
		return err
	}

	for _, partition := range v.verdict.Partitions {
		if partition.Difference != "" {
			return fmt.Errorf("%s, partition %d: %s", m.target, partition.Partition, partition.Difference)
		}
	}
	return nil
}
