package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

const (
	timestampType = "message.timestamp.type"
	inSyncMin     = "min.insync.replicas"
)

// retentionSettings decide which records a topic keeps. A created target gets their values even if they are the defaults of the
// source's brokers.
var retentionSettings = []string{
	"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms", timestampType,
}

// clusterPrefixes begin the settings that name a cluster's brokers or its storage. They stay behind.
var clusterPrefixes = []string{
	"leader.replication.throttled.", "follower.replication.throttled.", "confluent.placement.",
	"remote.", "local.retention.", "message.format.version", "message.downconversion.", "confluent.tier.", "redpanda.", "retention.local.",
}

// creation is how a missing target is created.
type creation struct {
	spec fetch.Spec
	// effective has all settings that the topic will have, as far as the brokers tell them in advance.
	effective map[string]string
	// postponed has settings of the source that would replace or reject the timestamps of copied records.
	postponed map[string]string
}

// planCreation returns a target that behaves like the source. The brokers have said that they would create it.
func (c *topicCopy) planCreation(ctx context.Context) (*creation, error) {
	if c.sourceSettings.All == nil {
		return nil, cli.UsageError(fmt.Errorf("the target %s does not exist, and the settings of the source cannot be read: "+
			"create the target, or allow DescribeConfigs on the source", c.target))
	}

	replicas, defaults, err := c.chooseReplicas(ctx)
	if err != nil {
		return nil, c.targetError(err)
	}

	plan := c.inheritSettings(defaults)
	plan.spec.Partitions = c.sourceMeta.Partitions()
	plan.spec.Replicas = replicas
	if defaults.Replicas > 0 && numberIn(plan.spec.Settings, inSyncMin) > int64(defaults.Replicas) {
		plan.spec.Settings[inSyncMin] = strconv.Itoa(defaults.Replicas)
	}

	preview, err := c.to.Preview(ctx, plan.spec)
	if isRejection(err) {
		return nil, cli.UsageError(fmt.Errorf("the target's cluster rejects the settings of %s (%s): %w; create the target with settings of your choice",
			c.source, formatSettings(plan.spec.Settings, ", "), err))
	}
	if err != nil {
		return nil, c.targetError(err)
	}
	plan.effective = preview.Settings
	return plan, nil
}

// chooseReplicas returns the source's replication as far as the cluster allows it, but never less than the cluster's default. It also
// returns what a topic with that replication and no settings would be.
func (c *topicCopy) chooseReplicas(ctx context.Context) (replicas int, defaults fetch.Spec, err error) {
	spec := fetch.Spec{Partitions: c.sourceMeta.Partitions(), Replicas: fetch.BrokersDefault}
	usual, usualErr := c.to.Preview(ctx, spec)
	if usualErr != nil && !isRejection(usualErr) {
		return 0, usual, usualErr
	}

	spec.Replicas = min(c.sourceMeta.Replicas, len(c.targetMeta.Brokers))
	if usualErr == nil && usual.Replicas >= spec.Replicas {
		return fetch.BrokersDefault, usual, nil
	}

	likeSource, err := c.to.Preview(ctx, spec)
	if isRejection(err) {
		return fetch.BrokersDefault, usual, usualErr
	}
	return spec.Replicas, likeSource, err
}

// isRejection reports whether the brokers do not want a topic as it was described.
func isRejection(err error) bool {
	return errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidReplicationFactor)
}

// inheritSettings returns the settings for a target that would have these defaults.
func (c *topicCopy) inheritSettings(defaults fetch.Spec) *creation {
	source := c.sourceSettings
	settings := maps.Clone(source.Own)
	maps.DeleteFunc(settings, func(name, _ string) bool {
		return slices.ContainsFunc(clusterPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})

	// A value that is the default is not set, so that the topic follows its cluster as the source does.
	require := func(name, value string) {
		if _, isOwn := settings[name]; isOwn || value != defaults.Settings[name] {
			settings[name] = value
		}
	}
	for _, name := range retentionSettings {
		if value, isKnown := source.All[name]; isKnown {
			require(name, value)
		}
	}
	if c.messageBytesMax() > numberIn(defaults.Settings, "max.message.bytes") {
		require("max.message.bytes", source.All["max.message.bytes"])
	}
	if c.config.IsBackup {
		require("retention.ms", "-1")
		require("retention.bytes", "-1")
	}

	plan := &creation{spec: fetch.Spec{Settings: settings}, postponed: make(map[string]string)}
	if !c.config.renewTimestamps {
		plan.keepTimestamps()
	}
	return plan
}

// keepTimestamps postpones the settings under which the copied records would not keep their timestamps.
func (p *creation) keepTimestamps() {
	settings := p.spec.Settings
	if settings[timestampType] == "LogAppendTime" {
		p.postponed[timestampType] = settings[timestampType]
		settings[timestampType] = "CreateTime"
	}

	for _, name := range []string{admin.AgeSetting, "message.timestamp.difference.max.ms"} {
		if value, isSet := settings[name]; isSet {
			p.postponed[name] = value
			delete(settings, name)
		}
	}
}

func (c *topicCopy) create(ctx context.Context, plan *creation) (err error) {
	name := c.target
	if c.config.DryRun {
		c.config.Inform(fmt.Sprintf("the topic %s would be created with %s", name, plan.describe()))
		return nil
	}

	if c.targetMeta, err = c.to.Create(ctx, plan.spec); err != nil {
		return c.targetError(err)
	}
	c.isCreated = true

	if len(plan.postponed) > 0 && !c.config.IsBackup {
		c.config.Inform(fmt.Sprintf("the target takes the timestamps of the copied records; before producers switch to it, give it the rest of the "+
			"source's settings: omnibus topic alter %s --config %s", name, formatSettings(plan.postponed, " --config ")))
	}
	return nil
}

func (p *creation) describe() string {
	text := cli.Plural(p.spec.Partitions, "partition")
	if len(p.spec.Settings) > 0 {
		text += " and " + formatSettings(p.spec.Settings, ", ")
	}
	return text
}

func formatSettings(settings map[string]string, separator string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		pairs = append(pairs, name+"="+settings[name])
	}
	return strings.Join(pairs, separator)
}
