package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
)

// Config defines a run of a copy.
type Config struct {
	Flags
	Source, Target Side

	// StateDir is the folder of --resume, or empty. With one, requests wait for the end of any outage.
	StateDir string
	// Follow, Again and DryRun are --follow, --on-doubt again and --dry-run.
	Follow, Again, DryRun bool
	// IsBackup is set if the target is a folder of --embedded.
	IsBackup bool
	// Partitioner is the rule by which the target's producers place keys.
	Partitioner Partitioner
	// GroupMax limits the records that Next returns.
	GroupMax int

	// Warn and Inform print a line.
	Warn, Inform func(text string)
	// LogsTroubles is set if the caller reports what Trouble returns.
	LogsTroubles bool
	// OnLoss is called before the state passes the loss.
	OnLoss func(fetch.Loss)
}

// Side is the source or the target.
type Side struct {
	Topic string
	// Cluster is the name of the cluster for messages.
	Cluster string
	Config  omnibus.Config
	// Registry is nil if the side names none.
	Registry *schema.Registry
}

// explain says that an error is this side's, and gives it an exit code.
func (s *Side) explain(role string, err error) error {
	named := fmt.Errorf("%s %s on %s: %w", role, s.Topic, s.Cluster, err)
	if errors.Is(err, fetch.ErrMissing) {
		return cli.UsageError(named)
	}
	return cli.Fatal(named)
}

// Copy is one run of a copy. Its methods are called in this order: Describe, Plan, Next until an error, ConfirmTarget and Close.
// Only Progress, Trouble and AwaitTargetLoss may be called concurrently. Its errors carry the exit code.
type Copy struct {
	config     Config
	from, to   *fetch.Topic
	translator *translate.Translator // nil if ids stay as they are

	sourceMeta     fetch.Metadata
	sourceSettings admin.Settings // empty if the user may not read them
	targetMeta     fetch.Metadata // without partitions while it is missing
	isCreated      bool

	state      *State
	continues  bool // an earlier run has begun the copy
	spans      []fetch.Span
	ends       []int64   // of the source's partitions
	endsAt     time.Time // before ends were requested
	window     window
	tombstones tombstoneWatch

	reading
	done, total atomic.Int64 // offsets; total is -1 without an end
}

// Open returns a copy that has not connected yet.
func Open(config Config) (_ *Copy, err error) {
	c := &Copy{config: config}

	options := config.Translate
	options.DryRun = config.DryRun
	c.translator, err = translate.New(
		translate.Side{Registry: config.Source.Registry, Topic: config.Source.Topic},
		translate.Side{Registry: config.Target.Registry, Topic: config.Target.Topic},
		options)
	if err != nil {
		return nil, cli.UsageError(err)
	}

	if c.from, err = c.openTopic(&config.Source, c.sourceError); err != nil {
		return nil, err
	}
	if c.to, err = c.openTopic(&config.Target, c.targetError); err != nil {
		c.from.Close()
		return nil, err
	}
	if config.LogsTroubles {
		c.from.Notify = nil
	}
	return c, nil
}

func (c *Copy) openTopic(side *Side, explain func(error) error) (*fetch.Topic, error) {
	topic, err := fetch.Open(side.Config, side.Topic)
	if err != nil {
		return nil, err
	}

	if !c.savesState() {
		topic.Patience = max(time.Duration(admin.IntSetting(side.Config, "max.block.ms")), 1) * time.Millisecond
	}
	topic.Notify = func(err error) { c.config.Warn("still trying: " + explain(err).Error()) }
	return topic, nil
}

// savesState reports whether a later run can continue this one.
func (c *Copy) savesState() bool { return c.config.StateDir != "" && !c.config.DryRun }

func (c *Copy) sourceError(err error) error { return c.config.Source.explain("source", err) }
func (c *Copy) targetError(err error) error { return c.config.Target.explain("target", err) }

// Close ends all requests.
func (c *Copy) Close() {
	if c.reader != nil {
		c.reader.Close()
	}
	c.from.Close()
	c.to.Close()
}

// Describe looks up the source.
func (c *Copy) Describe(ctx context.Context) (err error) {
	if c.sourceMeta, err = c.from.Describe(ctx); err != nil {
		return c.sourceError(err)
	}
	if n := c.sourceMeta.Partitions(); n > tagPartitionCount {
		return cli.UsageError(fmt.Errorf("source %s has %d partitions, and a copy can read at most %d", c.config.Source.Topic, n, tagPartitionCount))
	}

	if c.sourceSettings, err = c.from.Settings(ctx); err != nil {
		return c.sourceError(err)
	}
	return nil
}

// MessageBytesMax returns the source's max.message.bytes, or 0 if that is unknown.
func (c *Copy) MessageBytesMax() int64 { return numberIn(c.sourceSettings.All, "max.message.bytes") }

// numberIn returns a setting, or 0 if it is unknown.
func numberIn(settings map[string]string, name string) int64 {
	n, _ := strconv.ParseInt(settings[name], 10, 64)
	return n
}

// Trouble returns why the source cannot be read at the moment, or nil.
func (c *Copy) Trouble() error { return c.from.Trouble() }

// Progress returns the offsets that this run has passed, and all that it is to pass. total is -1 without an end.
func (c *Copy) Progress() (done, total int64) { return c.done.Load(), c.total.Load() }

// HasCreatedTarget reports whether this run has created the target.
func (c *Copy) HasCreatedTarget() bool { return c.isCreated }

// Registered returns the target's subject of each schema that this run has added.
func (c *Copy) Registered() []string { return c.translator.Registered() }

// AwaitTargetLoss returns an error once the target was deleted or recreated, or nil when ctx ends.
func (c *Copy) AwaitTargetLoss(ctx context.Context) error {
	return c.explainTargetLoss(c.to.AwaitReplacement(ctx, c.state.Target))
}

// ConfirmTarget returns an error unless the target is still the topic that has got the first record.
func (c *Copy) ConfirmTarget(ctx context.Context) error {
	return c.explainTargetLoss(c.to.Confirm(ctx, c.state.Target))
}

func (c *Copy) explainTargetLoss(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fetch.ErrDeleted), errors.Is(err, fetch.ErrReplaced):
		return c.targetError(c.explainDoubt(fmt.Errorf("%w, so it lacks the records that were copied", err), replacedTargetRemedy))
	}
	return c.targetError(err)
}

// These say what --on-doubt again does.
const (
	replacedSourceRemedy = "copies the source that is there now, from its beginning"
	replacedTargetRemedy = "continues with the records that were not copied yet"
)

// resolveDoubt returns nil if the run is to continue although a topic is in doubt: --on-doubt again.
func (c *Copy) resolveDoubt(topic string, doubt error, remedy string) error {
	if !c.config.Again {
		return c.explainDoubt(doubt, remedy)
	}
	c.config.Warn(fmt.Sprintf("%s: %v: --on-doubt again %s", topic, doubt, remedy))
	return nil
}

// explainDoubt adds to a doubt what the user can do.
func (c *Copy) explainDoubt(doubt error, remedy string) error {
	if !c.savesState() {
		return doubt
	}
	return fmt.Errorf("in doubt: %w; a run with --on-doubt again %s; %s", doubt, remedy, c.newCopyAdvice())
}

// newCopyAdvice says how to begin again after some records were copied.
func (c *Copy) newCopyAdvice() string {
	if !c.savesState() {
		return "to begin a new copy, delete the target"
	}
	return "to begin a new copy, delete the target and the folder " + c.config.StateDir
}
