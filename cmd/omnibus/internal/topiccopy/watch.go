package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

// Targets are looked at every watchInterval, and less often if there are many.
const (
	watchInterval = 2 * time.Second
	watchForEach  = 25 * time.Millisecond
)

// watched is what other goroutines may know of the topics, by the names of their targets.
type watched struct {
	mu       sync.Mutex
	targets  map[string]watchedTarget // those that have begun, and can still take records
	failures map[string]error
	// toDrop has the failures that the reading has not seen yet.
	toDrop []string
}

type watchedTarget struct {
	identity fetch.Identity
	explain  func(gone error) error
}

func (w *watched) add(c *topicCopy) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.targets == nil {
		w.targets = make(map[string]watchedTarget)
	}
	w.targets[c.target] = watchedTarget{identity: c.state.Target, explain: c.explainTargetLoss}
}

func (w *watched) snapshot() map[string]watchedTarget {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.targets)
}

// takeDropped returns the topics that have failed since its last call.
func (w *watched) takeDropped() (targets []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	targets = w.toDrop
	w.toDrop = nil
	return targets
}

// fail leaves a topic unfinished. Only its first error is reported.
func (j *Job) fail(target string, err error) {
	w := &j.watched
	w.mu.Lock()
	_, hasFailed := w.failures[target]
	if !hasFailed {
		if w.failures == nil {
			w.failures = make(map[string]error)
		}
		w.failures[target] = err
		w.toDrop = append(w.toDrop, target)
	}
	w.mu.Unlock()

	if !hasFailed {
		j.config.OnFailure(err)
	}
}

// FailTarget leaves a topic unfinished because its target takes no records.
func (j *Job) FailTarget(target string, err error) {
	j.fail(target, err)

	j.watched.mu.Lock()
	defer j.watched.mu.Unlock()
	delete(j.watched.targets, target)
}

// HasTargets reports whether any target can still take records.
func (j *Job) HasTargets() bool {
	j.watched.mu.Lock()
	defer j.watched.mu.Unlock()
	return len(j.watched.targets) > 0
}

// Failure is a topic that the run has left unfinished.
type Failure struct {
	// Topic is the name of the target.
	Topic string `json:"topic"`
	Error string `json:"error"`
}

// Failures returns the topics that the run has left unfinished, by name.
func (j *Job) Failures() (list []Failure) {
	j.watched.mu.Lock()
	defer j.watched.mu.Unlock()
	for _, target := range slices.Sorted(maps.Keys(j.watched.failures)) {
		list = append(list, Failure{Topic: target, Error: j.watched.failures[target].Error()})
	}
	return list
}

// Trouble returns why some of the source is not read at the moment, or nil.
func (j *Job) Trouble() error {
	if err := oldestTrouble(j.from, &j.config.Source, "source"); err != nil {
		return err
	}

	var texts []string
	for _, failure := range j.Failures() {
		texts = append(texts, failure.Error)
	}
	if len(texts) == 0 {
		return nil
	}
	return errors.New(strings.Join(texts, "; "))
}

// TargetTrouble returns why the copy's own requests to the target fail at the moment, or nil.
func (j *Job) TargetTrouble() error { return oldestTrouble(j.to, &j.config.Target, "target") }

// RegistryTrouble returns why reading waits for a registry at the moment, or nil.
func (j *Job) RegistryTrouble() error {
	for _, err := range j.registryErrs.Range {
		return err.(error)
	}
	return nil
}

func oldestTrouble(cluster *fetch.Cluster, side *Side, role string) error {
	troubles := cluster.Troubles()
	if len(troubles) == 0 {
		return nil
	}
	oldest := slices.MinFunc(troubles, func(a, b fetch.Trouble) int { return a.Since.Compare(b.Since) })
	return side.explain(role, oldest.Topic, oldest.Err)
}

// Progress returns the offsets that this run has passed, and all that it knows of.
func (j *Job) Progress() (done, total int64) { return j.done.Load(), j.total.Load() }

// Behind returns the number of offsets that are left to read, or nil while that is unknown.
func (j *Job) Behind() *int64 {
	if !j.isPlanned.Load() {
		return nil
	}
	done, total := j.Progress()
	return new(max(total-done, 0))
}

// WatchTargets fails each topic whose target is deleted or recreated, until ctx ends.
func (j *Job) WatchTargets(ctx context.Context) {
	watch := j.to.NewWatch()
	for {
		targets := j.watched.snapshot()
		if !sleep(ctx, max(watchInterval, time.Duration(len(targets))*watchForEach)) {
			return
		}

		gone, _ := watch.Look(ctx, identitiesOf(targets)) // the producer reports an outage
		j.failGone(targets, gone)
	}
}

// ConfirmTargets fails each topic whose target is not the one that has got the first record.
func (j *Job) ConfirmTargets(ctx context.Context) error {
	targets := j.watched.snapshot()
	gone, err := j.to.NewWatch().Confirm(ctx, identitiesOf(targets))
	if err != nil {
		return j.config.Target.explain("target", "", fmt.Errorf("it is unknown whether the topics still exist: %w", err))
	}
	j.failGone(targets, gone)
	return nil
}

func identitiesOf(targets map[string]watchedTarget) (identities []fetch.Identity) {
	for _, target := range targets {
		identities = append(identities, target.identity)
	}
	return identities
}

func (j *Job) failGone(targets map[string]watchedTarget, gone map[string]error) {
	for name, why := range gone {
		j.FailTarget(name, targets[name].explain(why))
	}
}
