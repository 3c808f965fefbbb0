package intake

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"time"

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

// Health is the response of the health check.
type Health struct {
	// Error is why the journal rejects records. An outage of the cluster is not an error: the agent exists to accept records then.
	Error string `json:"error,omitempty"`
	// Waiting is the number of records that Kafka does not have yet, and WaitingFor the reason, if one is known.
	Waiting    int64  `json:"waiting"`
	WaitingFor string `json:"waiting_for,omitempty"`
	// Rejected is the number of records that Kafka rejected after the agent had accepted them, until an operator deletes them.
	Rejected int64 `json:"rejected"`
}

// HealthPattern is the route of ServeHealth.
const HealthPattern = "GET /health"

// ServeHealth responds with a Health. The status is 503 if that has an error.
func (s *Store) ServeHealth(w http.ResponseWriter, _ *http.Request) {
	stats := s.producer.Stats()
	health := Health{Waiting: stats.JournalRecords, WaitingFor: replaceFieldsWithFlags(stats.JournalTrouble)}
	if s.Rejected != nil {
		health.Rejected = s.Rejected.Total()
	}
	w.Header().Set("Content-Type", "application/json")
	if f := s.failure.Load(); f != nil && time.Since(f.at) < failureLifetime && stats.JournalBytes >= f.bytes {
		health.Error = f.err.Error()
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	json.NewEncoder(w).Encode(health) // an error means that the client has gone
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
