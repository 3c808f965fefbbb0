package intake

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/forwarder"
	"github.com/omnibus-kafka/omnibus/internal/journalsource"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
)

// journalFailure is an error of the journal.
type journalFailure struct {
	err   error
	at    time.Time
	bytes int64 // the journal's size then
}

// failureLifetime is how long a failure makes the agent unhealthy if no later request succeeds and the journal does not shrink.
// An unhealthy agent may get none.
const failureLifetime = 30 * time.Second

// recordFailure records an error of the journal, and returns its rejection.
func (s *Store) recordFailure(err error) error {
	s.failure.Store(&journalFailure{err, time.Now(), s.journal.source.Log().Bytes()})
	return NoSpace.Errorf("%s", replaceFieldsWithFlags(err.Error()))
}

// replaceFieldsWithFlags returns a text of the library with the command's names in place of Go fields.
func replaceFieldsWithFlags(text string) string {
	return strings.ReplaceAll(words.Rewrite(text), "BytesMax", "--bytes-max")
}

var words cli.ErrorRewriter

// smallRequestBytes is the room without which the journal counts as full for all topics.
const smallRequestBytes = 4 << 10

// recordFull records that the journal has no room for a topic, and returns the rejection.
func (s *Store) recordFull(topic string, full *journalsource.FullError) error {
	if full.FreeBytes < smallRequestBytes {
		topic = forwarder.AllTopics
	}

	s.fullTopics.Store(topic, &journalFailure{full, time.Now(), s.journal.source.Log().Bytes()})
	return TopicBlocked.Errorf("%s", replaceFieldsWithFlags(full.Error()))
}

// Refusals returns the topics whose records are rejected for the time being, each with the cause.
func (s *Store) Refusals() map[string]error {
	refusals := s.journalRefusals()
	if s.Schemas.RegistryErr() == nil { // otherwise that is the trouble
		s.Schemas.addRefusals(refusals)
	}
	return refusals
}

func (s *Store) journalRefusals() map[string]error {
	refusals := make(map[string]error)
	for topic, failure := range s.fullTopics.Range {
		if failure := failure.(*journalFailure); time.Since(failure.at) < failureLifetime && !s.hasShrunkSince(failure) {
			refusals[topic.(string)] = failure.err
		} else {
			s.fullTopics.CompareAndDelete(topic, failure)
		}
	}

	maps.Copy(refusals, s.journal.source.FullTopics())
	maps.Copy(refusals, s.journal.source.Refusals())
	return refusals
}

// hasShrunkSince reports whether the journal has freed more space after a failure than other topics take and free all the time.
func (s *Store) hasShrunkSince(failure *journalFailure) bool {
	return s.journal.source.Log().Bytes() < failure.bytes/8*7
}

// Err returns why no request can be stored, whatever its topic. Otherwise it returns nil.
func (s *Store) Err() error {
	if f := s.failure.Load(); f != nil && time.Since(f.at) < failureLifetime && s.journal.source.Log().Bytes() >= f.bytes {
		return f.err
	}

	refusals := s.journalRefusals()
	names := s.Topics.Allowed.names()
	isAccepted := func(topic string) bool { return refusals[topic] == nil }
	if len(names) == 0 || slices.ContainsFunc(names, isAccepted) {
		return refusals[forwarder.AllTopics]
	}
	return refusals[names[0]]
}

// newRejectionCounter returns the metric of CountRejection. Its series exist from the start, or the first rejection would be no increase.
func newRejectionCounter() *prometheus.CounterVec {
	counter := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "omnibus_agent_rejections_total", Help: "HTTP requests and Kafka batches that the agent rejected, by the reason's HTTP status.",
	}, []string{"status"})
	for _, status := range []string{"400", "403", "404", "408", "413", "415", "422", "503"} {
		counter.WithLabelValues(status)
	}
	return counter
}

// CountRejection counts an HTTP request or a Kafka batch that was rejected with err.
func (s *Store) CountRejection(err error) {
	status := ReasonOf(err).Status
	s.Rejections.WithLabelValues(strconv.Itoa(status)).Inc()
	if status < http.StatusInternalServerError {
		s.badInput.Add(1)
	}
	if errors.Is(err, errBusy) {
		s.failure.Store(&journalFailure{err: err, at: time.Now()})
	}
}

// RejectedInput returns the number of HTTP requests and Kafka batches that were rejected for a fault of their own.
func (s *Store) RejectedInput() int64 { return s.badInput.Load() }

// WarnAtLeastOnce logs, once for each client, that its repeated requests cannot be recognized.
func (s *Store) WarnAtLeastOnce(client, remedy string) {
	if s.warned.add(client) {
		s.Log.WarnContext(ratelog.Unlimited(), "a client's retries can duplicate or reorder its records: "+remedy, "client", client)
	}
}

// clientSet is a set of limited size.
type clientSet struct {
	mu    sync.Mutex
	names map[string]bool
}

const (
	clientsMax         = 1000
	clientNameBytesMax = 200
)

// add reports whether a name was added.
func (c *clientSet) add(name string) bool {
	name = name[:min(len(name), clientNameBytesMax)]
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names[name] || len(c.names) >= clientsMax {
		return false
	}
	if c.names == nil {
		c.names = make(map[string]bool)
	}
	c.names[strings.Clone(name)] = true
	return true
}
