package topiccopy

import (
	"context"
	"errors"
	"fmt"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/partitioner"
)

// Partitioner is a producer's rule for the partitions of keys.
type Partitioner struct {
	// Name is the value of --partitioner.
	Name string
	// Hashes is false if a key may go to any partition. Scheme has no meaning then.
	Hashes bool
	Scheme partitioner.Scheme
}

// placement says which partition a record gets. Its values are stored.
type placement int

const (
	// byKey hashes each key, because the topics have different numbers of partitions.
	byKey placement = iota
	// byNumber keeps the partition, unless the translation changes the key.
	byNumber
	// kept keeps it in any case: --keep-partition.
	kept
)

// firstPlacement returns the placement of a new copy.
func (c *topicCopy) firstPlacement() placement {
	if c.isTargetMissing() || c.targetMeta.Partitions() == c.sourceMeta.Partitions() {
		return byNumber
	}
	return byKey
}

// checkPlacement applies --keep-partition, and returns an error if the placement cannot work.
func (c *topicCopy) checkPlacement() error {
	if c.config.keepPartition {
		if !c.continues && !c.isTargetMissing() && c.targetMeta.Partitions() < c.sourceMeta.Partitions() {
			return fmt.Errorf("--keep-partition needs a target with at least the source's %s, and %s has %d",
				cli.Plural(c.sourceMeta.Partitions(), "partition"), c.target, c.targetMeta.Partitions())
		}
		c.state.Placement = kept
	}

	if c.state.Placement == byKey && !c.config.Partitioner.Hashes {
		return fmt.Errorf("%s and its target have different numbers of partitions, so records go by their keys: %w", c.source, errNoHash)
	}
	return nil
}

var errNoHash = errors.New("use a partitioner that hashes them, such as the default")

// targetPartitions returns the number of partitions that the target has or will get.
func (c *topicCopy) targetPartitions() int32 {
	if c.isTargetMissing() {
		return int32(c.sourceMeta.Partitions())
	}
	return int32(c.targetMeta.Partitions())
}

// mustHash reports whether a record goes by its key.
func (c *topicCopy) mustHash(isKeyChanged bool) bool {
	return c.state.Placement == byKey || (c.state.Placement == byNumber && isKeyChanged)
}

// hash returns the target's partition for a record from a partition of the source. A record without a key follows that partition.
func (c *topicCopy) hash(ctx context.Context, from int32, sourceKey, targetKey []byte) (int32, error) {
	rule := &c.config.Partitioner
	if sourceKey == nil || !rule.Scheme.UsesKeyHash(sourceKey) {
		return from % c.targetPartitions(), nil
	}
	if !rule.Hashes {
		return 0, fmt.Errorf("the translation changes the keys, so records go by them: %w", errNoHash)
	}

	if !c.isHashedTo(from, sourceKey) {
		if err := c.refreshSource(ctx); err != nil { // producers may know of new partitions
			return 0, err
		}
		if !c.isHashedTo(from, sourceKey) {
			return 0, c.explainMisplacedKey()
		}
	}

	c.state.Partitioner = rule.Name
	to, _ := rule.Scheme.Partition(targetKey, c.targetPartitions())
	return to, nil
}

// isHashedTo reports whether the partitioner puts a key into a partition of the source.
func (c *topicCopy) isHashedTo(partition int32, key []byte) bool {
	hashed, _ := c.config.Partitioner.Scheme.Partition(key, int32(c.sourceMeta.Partitions()))
	return hashed == partition
}

// refreshSource learns of partitions that the source has got.
func (c *topicCopy) refreshSource(ctx context.Context) error {
	now, err := c.from.Describe(ctx)
	if err != nil {
		return c.sourceError(err)
	}
	if now.Is(c.sourceMeta.Identity) && now.Partitions() > c.sourceMeta.Partitions() {
		c.sourceMeta = now
	}
	return nil
}

func (c *topicCopy) explainMisplacedKey() error {
	why := "the translation changes its key"
	otherwise := "add --keep-partition, after which producers may write a key to a second partition"
	if c.state.Placement == byKey {
		why = "the topics have different numbers of partitions"
		otherwise = fmt.Sprintf("give the target the source's %s, or %s", cli.Plural(c.sourceMeta.Partitions(), "partition"), otherwise)
	}
	if c.stream != nil {
		otherwise += "; " + c.newCopyAdvice()
	}

	return fmt.Errorf("the record has to go by its key, because %s, but it is not where the partitioner %q puts that key, so keys could end on "+
		"old records: name the producers' partitioner, such as --partitioner consistent_random for librdkafka or sarama-hash for sarama; "+
		"if the source has got more partitions, or its producers choose them, %s", why, c.config.Partitioner.Name, otherwise)
}

// checkTargetPartitions returns an error if records keep their partitions, and the target has fewer than the source. Sending them by
// their keys from then on would change the order of keys.
func (c *topicCopy) checkTargetPartitions(ctx context.Context, needed int) error {
	if c.state.Placement == byKey || c.isTargetMissing() || c.targetMeta.Partitions() >= needed {
		return nil
	}

	now, err := c.to.Describe(ctx)
	if err != nil {
		return c.targetError(err)
	}
	c.targetMeta = now
	if now.Partitions() >= needed {
		return nil
	}

	if err := c.refreshSource(ctx); err != nil {
		return err
	}
	return c.targetError(fmt.Errorf("it has %s, and the source has got more: add them with omnibus topic alter %s --partitions %d, and run the copy again",
		cli.Plural(now.Partitions(), "partition"), c.target, max(needed, c.sourceMeta.Partitions())))
}

// hasHashedKeys reports whether the records of a partition may be spread over the target's.
func (c *topicCopy) hasHashedKeys() bool {
	return c.state.Placement == byKey || c.state.Partitioner != ""
}
