package service

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// Health is the response of GET /health.
type Health struct {
	// Status is ok, degraded while there are troubles, rejected records or losses, or failing while there is an Error.
	Status string `json:"status"`
	// Role is active, or standby while another relay works.
	Role string `json:"role"`
	// Error is why the service cannot use its journal or database. An outage of the cluster is not an error: records wait for its end.
	Error string `json:"error,omitempty"`
	// Waiting is the number of records that Kafka does not have yet, and WaitingFor the reason, if one is known.
	Waiting    int64  `json:"waiting"`
	WaitingFor string `json:"waiting_for,omitempty"`
	// Behind is State.Behind.
	Behind *int64 `json:"behind,omitempty"`
	// Rejected is State.Rejected.
	Rejected int64 `json:"rejected"`
	// Troubles has the troubles that have lasted for a few seconds.
	Troubles []Trouble `json:"troubles"`
	// Lost is the number of losses since the start, and Losses has the latest ones.
	Lost   int64  `json:"lost"`
	Losses []Loss `json:"losses"`
}

// Loss is a range of records that Kafka has lost or that the source of a copy has deleted, or a part of a file that was gone before it was sent.
type Loss struct {
	// At is when the loss was found.
	At time.Time `json:"at"`
	*LostOffsets
	*LostBytes
}

// LostOffsets is omnibus.DataLoss.
type LostOffsets struct {
	Topic      string `json:"topic"`
	Partition  int32  `json:"partition"`
	FromOffset int64  `json:"from_offset"`
	ToOffset   int64  `json:"to_offset"`
}

// LostBytes is a part of a file.
type LostBytes struct {
	File  string `json:"file"`
	From  int64  `json:"from_byte"`
	Bytes int64  `json:"bytes"`
}

// lossesMax limits Health.Losses.
const lossesMax = 100

// OnDataLost is the producer's Trace.DataLost.
func (s *Service) OnDataLost(loss omnibus.DataLoss) {
	s.addLoss(Loss{At: time.Now(), LostOffsets: new(LostOffsets(loss))})
}

// OnFileLost records that bytes of a file were not sent.
func (s *Service) OnFileLost(file string, from, bytes int64) {
	s.addLoss(Loss{At: time.Now(), LostBytes: &LostBytes{file, from, bytes}})
}

func (s *Service) addLoss(loss Loss) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.lost++
	s.mu.losses = append(s.mu.losses[max(len(s.mu.losses)+1-lossesMax, 0):], loss)
}

var words cli.ErrorRewriter

func (s *Service) health() Health {
	state := s.state()
	h := Health{Status: "ok", Role: "active", Waiting: state.Backlog, Behind: state.Behind, Rejected: state.Rejected}
	s.mu.Lock()
	h.Troubles, h.Lost, h.Losses = append([]Trouble{}, s.mu.troubles...), s.mu.lost, append([]Loss{}, s.mu.losses...)
	s.mu.Unlock()
	if p := state.Producer; p != nil {
		stats := p.Stats()
		h.Waiting, h.WaitingFor = stats.JournalRecords, words.Rewrite(stats.JournalTrouble)
		if p.Config().Journal == nil {
			h.Waiting = stats.Pending
		}
	}
	if i := slices.IndexFunc(h.Troubles, func(t Trouble) bool { return t.Kind == kindDoubt }); h.Waiting > 0 && i >= 0 {
		h.WaitingFor = h.Troubles[i].Error // the one that will not end by itself
	}
	if state.Standby {
		h.Role = "standby"
	}
	if err := cmp.Or(state.JournalErr, state.DatabaseErr); err != nil {
		h.Status, h.Error = "failing", words.Rewrite(err.Error())
	} else if len(h.Troubles) > 0 || h.Rejected > 0 || h.Lost > 0 {
		h.Status = "degraded"
	}
	return h
}

// ServeHTTP responds with the Health. The status is 503 if that has an error.
func (s *Service) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	health := s.health()
	w.Header().Set("Content-Type", "application/json")
	if health.Error != "" {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	cli.WriteJSONLine(w, health) // an error means that the client has gone
}
