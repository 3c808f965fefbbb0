package service

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/outage"
)

const (
	watchInterval = time.Second
	// settleTime is how long a state must last to be a trouble, and be gone to have ended. Elections and retries take less.
	settleTime = 3 * time.Second
)

// These are the kinds of trouble.
const (
	kindCluster  = "cluster"  // no broker responds
	kindTopic    = "topic"    // a topic's records wait
	kindDoubt    = "doubt"    // they wait for an operator
	kindSending  = "sending"  // records wait, and no topic is the cause
	kindJournal  = "journal"  // State.JournalErr, or State.Refusals
	kindDatabase = "database" // State.DatabaseErr
	kindSource   = "source"   // State.SourceErr
)

// messages has the log's lines for each kind. Package sqloutbox logs the database's troubles itself.
var messages = map[string]struct{ began, ended string }{
	kindCluster: {"the cluster is unavailable", "the cluster is available again"},
	kindTopic:   {"a topic's records wait", "a topic's records no longer wait"},
	kindDoubt:   {"a topic is in doubt, and its records wait for an operator", "a topic is no longer in doubt"},
	kindSending: {"stored records are not being sent", "stored records are being sent again"},
	kindJournal: {"new records are rejected", "new records are accepted again"},
	kindSource:  {"the source cannot be read", "the source can be read again"},
}

// Trouble is a state that makes records wait.
type Trouble struct {
	// Kind is cluster, topic, doubt, sending, journal, database or source.
	Kind string `json:"kind"`
	// Topic is set for the kinds topic and doubt, and for journal if only that topic's records are rejected.
	Topic string `json:"topic,omitempty"`
	// Since is when the trouble was first seen.
	Since time.Time `json:"since"`
	// Error is the latest reason.
	Error string `json:"error"`
}

type troubleKey struct{ kind, topic string }

// findings has the reason for each trouble that exists now.
type findings map[troubleKey]string

type openTrouble struct {
	Trouble
	seen    time.Time // last time
	counted time.Time // from when it counts towards settleTime for the log
	logged  bool
}

// watcher follows a service's troubles. One goroutine uses it.
type watcher struct {
	log     *slog.Logger
	words   cli.ErrorRewriter
	cluster outage.Probe
	open    map[troubleKey]*openTrouble
}

// update logs the troubles that have begun or ended. Without a producer, known is false.
func (w *watcher) update(found findings, known bool) {
	now := time.Now()
	for key, reason := range found {
		t := w.open[key]
		if t == nil {
			t = &openTrouble{Trouble: Trouble{Kind: key.kind, Topic: key.topic, Since: now}, counted: now}
			if key.kind == kindCluster { // the probe may have waited for a response
				t.Since, t.counted = w.cluster.Since(), w.cluster.Since()
			}
			w.open[key] = t
		}
		t.Error, t.seen = w.words.Rewrite(reason), now
	}
	_, down := found[troubleKey{kind: kindCluster}]
	for _, key := range w.sortedKeys() {
		t := w.open[key]
		_, present := found[key]
		switch {
		case down && (key.kind == kindTopic || key.kind == kindSending): // the outage explains it
			t.counted = now
		case present && !t.logged && now.Sub(t.counted) >= settleTime:
			t.logged = true
			w.logBegin(t)
		case !present && (!t.logged || key.kind == kindCluster || now.Sub(t.seen) >= settleTime):
			delete(w.open, key)
			w.logEnd(t, known)
		}
	}
}

func (w *watcher) sortedKeys() []troubleKey {
	return slices.SortedFunc(maps.Keys(w.open), func(a, b troubleKey) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.topic, b.topic))
	})
}

func (w *watcher) logBegin(t *openTrouble) {
	if m, ok := messages[t.Kind]; ok {
		w.log.Warn(m.began, append(t.attrs("began"), "error", t.Error)...)
	}
}

func (w *watcher) logEnd(t *openTrouble, known bool) {
	m, ok := messages[t.Kind]
	if !ok || !t.logged {
		return
	}
	event := "ended"
	if !known && t.Kind != kindSource {
		event, m.ended = "unknown", "this process no longer sends, so it cannot see a trouble end"
	}
	lasted := (t.seen.Sub(t.Since) + watchInterval).Round(time.Second)
	w.log.Info(m.ended, append(t.attrs(event), "lasted", lasted)...)
}

func (t *openTrouble) attrs(event string) []any {
	attrs := []any{"trouble", t.Kind, "event", event}
	if t.Topic != "" {
		attrs = append(attrs, "topic", t.Topic)
	}
	return append(attrs, "since", t.Since)
}

// lasting returns the troubles that have lasted for settleTime.
func (w *watcher) lasting() (list []Trouble) {
	for _, key := range w.sortedKeys() {
		if t := w.open[key]; t.seen.Sub(t.Since) >= settleTime {
			list = append(list, t.Trouble)
		}
	}
	return list
}
