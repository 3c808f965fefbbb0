package intake

import (
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
)

// journalFailure is the journal's last error.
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
	err = NoSpace.Errorf("%s", replaceFieldsWithFlags(err.Error()))
	s.failure.Store(&journalFailure{err, time.Now(), s.producer.Stats().JournalBytes})
	return err
}

// replaceFieldsWithFlags returns a text of the library with the command's names in place of Go fields.
func replaceFieldsWithFlags(text string) string {
	return strings.ReplaceAll(words.Rewrite(text), "BytesMax", "--bytes-max")
}

var words cli.ErrorRewriter

// Err returns why requests cannot be stored, or nil.
func (s *Store) Err() error {
	if f := s.failure.Load(); f != nil && time.Since(f.at) < failureLifetime && s.producer.Stats().JournalBytes >= f.bytes {
		return f.err
	}
	return s.journal.refusalOfAll(s.Topics.Allowed)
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
	s.Rejections.WithLabelValues(strconv.Itoa(ReasonOf(err).Status)).Inc()
	if errors.Is(err, errBusy) {
		s.failure.Store(&journalFailure{err: err, at: time.Now()})
	}
}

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
