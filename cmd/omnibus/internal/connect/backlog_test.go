package connect

import (
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/journal"
)

func TestHasUnassignedBacklog(t *testing.T) {
	dir, embedded := t.TempDir(), &Flags{Embedded: true}
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: []string{testutil.FreeAddr(t)}, Journal: journal.Dir(dir), CloseTimeout: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	if embedded.HasUnassignedBacklog(dir) {
		t.Error("an empty journal has a backlog")
	}
	if _, err := p.Enqueue(t.Context(), omnibus.Record{Topic: "orders"}); err != nil {
		t.Error(err)
	}
	p.Close() // the record stays in the journal
	if !embedded.HasUnassignedBacklog(dir) || new(Flags).HasUnassignedBacklog(dir) {
		t.Error("want true only with --embedded")
	}
}
