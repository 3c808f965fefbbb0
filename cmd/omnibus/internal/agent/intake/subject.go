package intake

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/registry"
)

const (
	// refreshPause is the least time between two refreshes of a subject, so that clients cannot multiply the requests to the registry.
	refreshPause = 50 * time.Millisecond
	// textsMax limits subjectState.texts.
	textsMax = 100
)

// subject is the agent's copy of a subject of the registry. Requests read only the copy, so an outage does not stop them.
type subject struct {
	name    string
	catalog *SchemaCatalog
	state   atomic.Pointer[subjectState]
	// awaited is set once this process has given the registry the time to correct the stored copy.
	awaited atomic.Bool

	mu      sync.Mutex
	running *subjectRefresh // or nil
	next    *subjectRefresh // begins after running; or nil
	err     error           // of the last refresh
	timer   *time.Timer     // begins the next refresh
}

// subjectState is a subject at one time. Only its encoders change.
type subjectState struct {
	versions []*registry.Schema // newest first
	// since is the version that was the latest when the agent first saw the subject. Programs may still write JSON for it.
	since int
	texts map[string]int // the ids of schemas that requests gave as text, by textHash

	encoders sync.Map // an encoderResult for each encoderKey
}

// subjectRefresh is one attempt to read a subject.
type subjectRefresh struct {
	done    chan struct{}
	overdue chan struct{} // closed when it has run for WaitTimeout
}

func (s *subjectState) byID(id int) *registry.Schema {
	return s.find(func(version *registry.Schema) bool { return version.ID == id })
}

func (s *subjectState) find(matches func(*registry.Schema) bool) *registry.Schema {
	if i := slices.IndexFunc(s.versions, matches); i >= 0 {
		return s.versions[i]
	}
	return nil
}

// forRule returns the versions for a rule, in the order in which they are tried. Keys get the oldest one first, because another id would
// move them to other partitions.
func (s *subjectState) forRule(rule *schema.Rule) (versions []*registry.Schema) {
	for _, version := range s.versions {
		if version.Version == rule.Version || rule.Version == 0 && version.Version >= s.since {
			versions = append(versions, version)
		}
	}

	if rule.IsKey {
		slices.Reverse(versions)
	}
	return versions
}

func textHash(s *registry.Schema) string {
	sum := sha256.Sum256([]byte(string(s.Type) + " " + s.Text))
	return hex.EncodeToString(sum[:])
}

// current returns the copy.
func (s *subject) current() *subjectState { return s.state.Load() }

// lastErr returns why the last refresh failed, or nil.
func (s *subject) lastErr() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// awaitRefresh returns when the copy is newer than the call, or when the registry has not responded for WaitTimeout.
func (s *subject) awaitRefresh() {
	defer s.awaited.Store(true)
	running, next := s.requestRefresh()
	for _, refresh := range []*subjectRefresh{running, next} {
		select {
		case <-refresh.done:
		case <-refresh.overdue:
			return
		}
	}
}

// requestRefresh returns the refresh that is running, and one that begins after the call. They may be the same.
func (s *subject) requestRefresh() (running, next *subjectRefresh) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = &subjectRefresh{done: make(chan struct{}), overdue: make(chan struct{})}
	}

	next = s.next
	if s.running == nil {
		s.startNextLocked()
	}
	return s.running, next
}

func (s *subject) startNextLocked() {
	s.running, s.next = s.next, nil
	if s.running != nil {
		go s.refresh(s.running)
	}
}

func (s *subject) refresh(r *subjectRefresh) {
	overdue := time.AfterFunc(WaitTimeout, func() {
		if err := s.lastErr(); !errors.Is(err, registry.ErrUnreachable) { // an earlier one has the cause
			s.setErr(registry.ErrUnreachable)
		}
		close(r.overdue)
	})
	versions, err := s.catalog.Topics.Registry.History(s.catalog.ctx, s.name, 1)
	overdue.Stop()

	if err == nil || errors.Is(err, registry.ErrNotFound) { // the ids of a subject that is gone may be given to other schemas
		s.setVersions(versions)
	}
	s.setErr(err)
	s.awaited.Store(true)
	close(r.done)

	time.Sleep(refreshPause)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
	}
	if s.catalog.ctx.Err() == nil { // also without requests, so that the next one gets no version that was deleted long ago
		s.timer = time.AfterFunc(s.catalog.Topics.Refresh, func() { s.requestRefresh() })
	}
	s.startNextLocked()
}

func (s *subject) setErr(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

func (s *subject) setVersions(versions []*registry.Schema) {
	s.update(func(before *subjectState) *subjectState {
		if slices.EqualFunc(before.versions, versions, isSameVersion) {
			return nil
		}
		if len(versions) == 0 {
			return new(subjectState)
		}

		now := &subjectState{versions: versions, since: versions[0].Version, texts: make(map[string]int)}
		if len(before.versions) > 0 {
			now.since = min(now.since, before.since)
			s.catalog.logChange(s.name, before.versions[0], versions[0])
		}
		for hash, id := range before.texts {
			if old, kept := before.byID(id), now.byID(id); old != nil && kept != nil && isSameVersion(old, kept) {
				now.texts[hash] = id
			}
		}
		return now
	})
}

func isSameVersion(a, b *registry.Schema) bool {
	return a.Version == b.Version && a.ID == b.ID && a.Text == b.Text && a.HasRules() == b.HasRules()
}

// update replaces the copy by the result of change, unless that is nil, and stores it.
func (s *subject) update(change func(before *subjectState) *subjectState) {
	c := s.catalog
	c.saving.Lock()
	defer c.saving.Unlock()
	now := change(s.state.Load())
	if now == nil {
		return
	}

	s.state.Store(now)
	if err := c.saveLocked(); err != nil {
		c.Log.Warn("the schemas cannot be stored: after a restart during an outage of the registry, records may be rejected", "error", err)
	}
}

// learnText asks the registry for the id of a schema that a request gave as text. It registers the schema if the catalog allows that.
func (s *subject) learnText(text *registry.Schema) error {
	ctx, cancel := context.WithTimeout(s.catalog.ctx, WaitTimeout)
	defer cancel()
	client := s.catalog.Topics.Registry
	found, err := client.Lookup(ctx, s.name, text)
	if errors.Is(err, registry.ErrNotFound) && s.catalog.Register {
		found, err = client.Register(ctx, s.name, text)
	}
	if !errors.Is(err, registry.ErrUnreachable) {
		s.awaitRefresh() // it also shows whether a rejection was about the schema, or about the agent's login
	}
	if err != nil {
		return err
	}

	s.update(func(before *subjectState) *subjectState {
		now := &subjectState{versions: before.versions, since: before.since, texts: make(map[string]int)}
		if len(before.texts) < textsMax {
			maps.Copy(now.texts, before.texts)
		}
		now.texts[textHash(text)] = found.ID
		return now
	})
	return nil
}
