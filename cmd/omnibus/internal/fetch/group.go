package fetch

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// GroupHasMembers reports whether programs of a consumer group are running.
func (c *Cluster) GroupHasMembers(ctx context.Context, group string) (hasMembers bool, err error) {
	err = c.retry(ctx, "", func() error {
		described, err := c.admin.DescribeGroups(ctx, group)
		if err = cmp.Or(err, described.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return err
		}

		// DescribeGroups does not know the groups of the protocol "consumer". The list has states since Kafka 2.6.
		listed, err := c.admin.ListGroups(ctx)
		state := listed[group].State
		isActive := state != "" && state != "Empty" && state != "Dead"
		hasMembers = isActive || len(described[group].Members) > 0
		return err
	})
	return hasMembers, err
}

// GroupOffsets returns the positions that a group has committed. It waits for open transactions that have committed one.
func (c *Cluster) GroupOffsets(ctx context.Context, group string) (offsets kadm.Offsets, err error) {
	err = c.retry(ctx, "", func() error {
		responses, err := c.admin.FetchOffsets(kadm.RequireStable(ctx), group)
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		offsets = responses.Offsets()
		return cmp.Or(err, responses.Error())
	})
	offsets.DeleteFunc(func(o kadm.Offset) bool { return o.At < 0 })
	return offsets, err
}

// CommitGroup sets the positions of a group without members, in one request.
func (c *Cluster) CommitGroup(ctx context.Context, group string, offsets kadm.Offsets) error {
	return c.retry(ctx, "", func() error {
		responses, err := c.admin.CommitOffsets(ctx, group, offsets)
		return cmp.Or(err, responses.Error())
	})
}
