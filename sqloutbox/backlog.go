package sqloutbox

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/metricdefs"
)

// Names returns the relay's table and its producer's client.id, with their defaults. They are the labels of its metrics.
func (r *Relay) Names() (table, clientID string) {
	return string(cmp.Or(r.Table, DefaultTable)), metricdefs.ClientID(r.Config)
}

// Backlog asks the database for [Status.Rows] and [Status.Refused]. since is when the oldest row began to wait, or the zero time if
// there is none or that is not known. Regular calls make it more exact.
func (r *Relay) Backlog(ctx context.Context) (rows, rejected int64, since time.Time, err error) {
	began := time.Now()
	status, err := cmp.Or(r.Table, DefaultTable).Status(ctx, r.DB)
	if err != nil {
		return 0, 0, time.Time{}, err
	}

	r.polls.Lock()
	defer r.polls.Unlock()
	return status.Rows, status.Refused, r.polls.history.add(began, &status), nil
}

// pollHistory has earlier polls, with rising times and ids. A row has not waited since before a poll that found only smaller ids. Its
// created_at may be much older, because that is the record's timestamp.
type pollHistory []poll

type poll struct {
	at     time.Time
	lastID int64
}

// add records a poll, and returns since when its oldest row has waited, or the zero time.
func (h *pollHistory) add(at time.Time, s *Status) (since time.Time) {
	*h = append(slices.DeleteFunc(*h, func(p poll) bool { return p.lastID >= s.LastID }), poll{at, s.LastID})
	if s.Oldest == nil {
		return time.Time{}
	}
	for len(*h) > 1 && (*h)[1].lastID < s.Oldest.ID {
		*h = (*h)[1:]
	}
	if s.Oldest.CommittedAt != nil {
		return *s.Oldest.CommittedAt
	}
	if s.Oldest.CreatedAt == nil {
		return time.Time{}
	}
	if before := (*h)[0]; before.lastID < s.Oldest.ID && before.at.After(*s.Oldest.CreatedAt) {
		return before.at
	}
	return *s.Oldest.CreatedAt
}
