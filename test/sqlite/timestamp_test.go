package sqlite

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

func TestRecordsKeepTheirTimestamps(t *testing.T) {
	t.Parallel()
	db, err := open(filepath.Join(t.TempDir(), "shop.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	records := make([]omnibus.Record, 500)
	for i := range records {
		records[i] = omnibus.Record{Topic: "orders", Timestamp: time.UnixMilli(int64(i) * 3_500_000_001)}
	}
	if err := sqloutbox.Insert(t.Context(), db, records...); err != nil {
		t.Fatal(err)
	}
	topics := kafkatest.Start(t, kafkatest.Topic("orders", 1))
	defer run(t, &sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: topics.Brokers()}})()
	awaitRows(t, db, 0)
	got := topics.Records("orders")[0]
	if len(got) != len(records) {
		t.Fatalf("%d records, want %d", len(got), len(records))
	}
	for i, r := range got {
		if !r.Timestamp.Equal(records[i].Timestamp) {
			t.Fatalf("record %d has the timestamp %v, want %v", i, r.Timestamp, records[i].Timestamp)
		}
	}
}
