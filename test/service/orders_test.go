package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	embeddedregistry "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/registry"
)

// fakeDB is a database with one transaction.
type fakeDB struct {
	pgx.Tx
	hasOrder  bool
	outboxErr error

	events    int
	committed bool
}

func (db *fakeDB) Begin(context.Context) (pgx.Tx, error) { return db, nil }
func (db *fakeDB) Rollback(context.Context) error        { return nil }

func (db *fakeDB) Commit(context.Context) error {
	db.committed = true
	return nil
}

func (db *fakeDB) Exec(_ context.Context, query string, _ ...any) (pgconn.CommandTag, error) {
	switch {
	case strings.Contains(query, "omnibus_outbox"):
		db.events++
		return pgconn.NewCommandTag("INSERT 0 1"), db.outboxErr
	case db.hasOrder:
		return pgconn.NewCommandTag("INSERT 0 0"), nil
	}
	return pgconn.NewCommandTag("INSERT 0 1"), nil
}

// startRegistry starts a schema registry in memory.
func startRegistry(t *testing.T) (url string, client *registry.Client) {
	t.Helper()
	server, err := embeddedregistry.Open(embeddedregistry.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	client, err = registry.New(registry.Config{URLs: []string{server.URL()}})
	if err != nil {
		t.Fatal(err)
	}
	return server.URL(), client
}

func TestAnOrderIsCommittedOnlyWithItsEvent(t *testing.T) {
	_, schemas := startRegistry(t)
	const order = `{"id":"17","cents":1250}`
	for name, e := range map[string]struct {
		db             fakeDB
		body           string
		status, events int
		committed      bool
	}{
		"new":           {fakeDB{}, order, http.StatusNoContent, 1, true},
		"repeated":      {fakeDB{hasOrder: true}, order, http.StatusNoContent, 0, true},
		"outbox fails":  {fakeDB{outboxErr: errors.New("disk full")}, order, http.StatusServiceUnavailable, 1, false},
		"without an id": {fakeDB{}, `{"cents":1250}`, http.StatusBadRequest, 0, false},
	} {
		response := httptest.NewRecorder()
		newOrders(&e.db, schemas).ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/orders", strings.NewReader(e.body)))
		if response.Code != e.status || e.db.events != e.events || e.db.committed != e.committed {
			t.Errorf("%s: status %d, %d events, committed: %v", name, response.Code, e.db.events, e.db.committed)
		}
	}
}
