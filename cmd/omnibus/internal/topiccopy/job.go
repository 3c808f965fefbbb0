package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// plannedAtOnce is the number of topics whose requests may be under way at once. Each takes about ten round trips.
const plannedAtOnce = 8

// Job is one run of a copy, for one topic or many. Its methods are called in this order: Describe; Verify, or else Plan, Next until
// io.EOF, ConfirmTargets and MoveGroups; Close. Its errors carry the exit code.
//
// One goroutine calls these. Any may call the methods of watch.go, and LocationOf.
type Job struct {
	config     Config
	from, to   *fetch.Cluster
	translator *translate.Translator // each topic has one of its family; nil if ids stay as they are

	topics []*topicCopy
	reading
	watched watched
	slots   slots
	codecs  sync.Map // a recordbatch.Codec by the name of the target
	// registryErrs has an error for each *topicCopy that waits for a registry.
	registryErrs sync.Map

	done, total atomic.Int64 // offsets
	isPlanned   atomic.Bool
	// background has the goroutine that looks for new topics.
	background     sync.WaitGroup
	stopBackground func()
}

// Open returns a job that has not connected yet.
func Open(config Config) (_ *Job, err error) {
	j := &Job{config: config, stopBackground: func() {}}

	options := config.Translate
	options.DryRun = config.DryRun
	options.Register = options.Register && !config.Verify
	j.translator, err = translate.New(translate.Side{Registry: config.Source.Registry}, translate.Side{Registry: config.Target.Registry}, options)
	if err != nil {
		return nil, cli.UsageError(err)
	}

	if j.from, err = j.openCluster(&config.Source, "source"); err != nil {
		return nil, err
	}
	if j.to, err = j.openCluster(&config.Target, "target"); err != nil {
		j.from.Close()
		return nil, err
	}
	j.to.Operation = broker.OperationWrite
	return j, nil
}

func (j *Job) openCluster(side *Side, role string) (*fetch.Cluster, error) {
	cluster, err := fetch.Open(side.Config)
	if err != nil {
		return nil, err
	}

	if !j.config.savesState() {
		cluster.Patience = max(time.Duration(admin.IntSetting(side.Config, "max.block.ms")), 1) * time.Millisecond
	}
	cluster.Notify = func(topic string, err error) { j.config.OnTrouble(side.explain(role, topic, err), role == "source") }
	return cluster, nil
}

// Close ends all requests.
func (j *Job) Close() {
	j.stopBackground()
	j.background.Wait()
	if j.reader != nil {
		j.reader.Close()
	}
	j.from.Close()
	j.to.Close()
}

// Describe finds the topics, and looks up their sources.
func (j *Job) Describe(ctx context.Context) error {
	if len(j.config.Topics) == 0 {
		j.topics = []*topicCopy{j.newTopicCopy(j.config.SourceTopic, j.config.TargetTopic)}
	} else if err := j.findTopics(ctx); err != nil {
		return err
	}

	j.eachTopic(plannedAtOnce, func(c *topicCopy) { c.planErr = c.describeSource(ctx) })
	return context.Cause(ctx)
}

// findTopics adds the topics that match --topics.
func (j *Job) findTopics(ctx context.Context) error {
	names, err := j.matchingTopics(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		j.topics = append(j.topics, j.newTopicCopy(name, name))
	}

	var m cli.UsageErrors
	for _, pattern := range j.config.Topics {
		isUsed := slices.ContainsFunc(names, func(name string) bool { return matches(name, pattern) })
		m.AddIf(!isUsed, "--topics has %q, which matches no topic of the source on %s", pattern, j.config.Source.Cluster)
	}
	if err := m.Err(); err != nil {
		return cli.UsageError(err)
	}
	return nil
}

func (j *Job) matchingTopics(ctx context.Context) ([]string, error) {
	names, err := j.from.TopicNames(ctx)
	if err != nil {
		return nil, j.config.Source.explain("source", "", err)
	}

	return slices.DeleteFunc(names, func(name string) bool {
		return !slices.ContainsFunc(j.config.Topics, func(pattern string) bool { return matches(name, pattern) })
	}), nil
}

// matches leaves out the topics of a cluster's own services, such as _schemas, unless the pattern begins like them.
func matches(topic, pattern string) bool {
	isInternal := strings.HasPrefix(topic, "_") && !strings.HasPrefix(pattern, "_")
	return !isInternal && admin.MatchesTopic(topic, pattern)
}

// eachTopic calls a function for the topics that have not failed, for several at once.
func (j *Job) eachTopic(atOnce int, call func(*topicCopy)) {
	var calls errgroup.Group
	calls.SetLimit(atOnce)
	for _, c := range j.topics {
		if c.planErr != nil {
			continue
		}
		calls.Go(func() error {
			defer j.config.Recover()
			call(c)
			return nil
		})
	}
	calls.Wait()
}

// MessageBytesMax returns the highest max.message.bytes of the sources, or 0 if that is unknown.
func (j *Job) MessageBytesMax() (highest int64) {
	for _, c := range j.topics {
		highest = max(highest, c.messageBytesMax())
	}
	return highest
}

// Plan finds out what is left to copy, checks that the targets can take it, and creates the missing ones. A mistake that the user can
// correct stops all topics. Any other error stops only its own. The states must be saved before the first record: a later run would find
// another beginning.
func (j *Job) Plan(ctx context.Context) error {
	j.eachTopic(plannedAtOnce, func(c *topicCopy) { c.planErr = c.plan(ctx) })
	if err := j.planError(ctx); err != nil {
		return err
	}

	j.eachTopic(plannedAtOnce, func(c *topicCopy) { c.planErr = c.createTarget(ctx) })
	if err := j.planError(ctx); err != nil {
		return err
	}

	j.reader = j.from.NewReader(fetch.FullSpeed)
	j.byStream = make(map[*fetch.Stream]*topicCopy)
	for _, c := range j.topics {
		j.begin(c)
	}
	j.isPlanned.Store(true)

	if j.takesNewTopics() {
		j.startJoining(ctx)
	}
	return nil
}

// planError returns the errors of all topics if the run cannot begin.
func (j *Job) planError(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	var all []error
	hasMistake := false
	for _, c := range j.topics {
		if c.planErr != nil {
			all = append(all, c.planErr)
			hasMistake = hasMistake || cli.ExitCodeOf(c.planErr) == cli.ExitUsage
		}
	}

	switch {
	case hasMistake:
		return cli.UsageError(errors.Join(all...))
	case len(all) == len(j.topics):
		return cli.Fatal(errors.Join(all...))
	}
	return nil
}

// begin reads a topic that was planned, or reports why it was not.
func (j *Job) begin(c *topicCopy) {
	if c.planErr != nil {
		j.fail(c.target, c.planErr)
		return
	}

	c.stream = j.reader.Add(c.sourceMeta, c.readOptions())
	j.byStream[c.stream] = c
	j.watched.add(c)
	for _, span := range c.spans {
		j.total.Add(max(span.End-span.From.Offset, 0))
	}
}

// States yields the state of each topic that has begun, with the name under which it is saved.
func (j *Job) States() iter.Seq2[string, *State] {
	return func(yield func(string, *State) bool) {
		for _, c := range j.topics {
			if c.stream != nil && !yield(c.stateName, c.state) {
				return
			}
		}
	}
}

// Topics returns the number of topics.
func (j *Job) Topics() int { return len(j.topics) }

// Created returns the targets that this run has created.
func (j *Job) Created() (names []string) {
	for _, c := range j.topics {
		if c.isCreated {
			names = append(names, c.target)
		}
	}
	return names
}

// Registered returns the target's subject of each schema that this run has added.
func (j *Job) Registered() []string { return j.translator.Registered() }

// A record's tag is the slot of its partition, and its offset in the source.
const (
	tagOffsetBits = 48
	slotsMax      = 1 << (64 - tagOffsetBits)
)

// slots numbers the partitions of all sources.
type slots struct {
	mu   sync.RWMutex
	list []slot
}

type slot struct {
	topic     string
	partition int32
}

// add returns the tag of a partition's offset 0.
func (s *slots) add(topic string, partition int) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.list) == slotsMax {
		return 0, fmt.Errorf("with the source %s there are more than the %d partitions that a copy can read", topic, slotsMax)
	}

	s.list = append(s.list, slot{topic: topic, partition: int32(partition)})
	return uint64(len(s.list)-1) << tagOffsetBits, nil
}

// LocationOf returns the place in its source of the record with a tag.
func (j *Job) LocationOf(tag uint64) input.RecordLocation {
	j.slots.mu.RLock()
	defer j.slots.mu.RUnlock()
	at := j.slots.list[tag>>tagOffsetBits]
	return input.LocationInTopic(at.topic, at.partition, tag&(1<<tagOffsetBits-1))
}
