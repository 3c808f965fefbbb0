package sqlite

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
	"github.com/omnibus-kafka/omnibus/test/upgrade"
)

var update = flag.Bool("update", false, "add a sample of what this version leaves")

func TestTheOutboxOfAnEarlierVersionIsSentOnce(t *testing.T) {
	t.Parallel()
	const (
		records = 5000
		first   = 1 << 40 // position of the first row
		name    = "shop.db"
	)
	if *update {
		upgrade.Add(t, &upgrade.Program{
			Kind: "outbox", Records: records, Topics: map[string]int32{"orders": 3, "audit": 2, "log": 3},
			Command: func(dir, broker string) *exec.Cmd {
				var rows []omnibus.Record
				for i := range records {
					rows = append(rows, upgrade.Record(i))
				}
				insertRecords(t, filepath.Join(dir, name), rows)
				cmd := exec.Command(os.Args[0])
				cmd.Env = append(os.Environ(), relayOf+"="+broker+" "+name)
				return cmd
			},
		})
	}
	for _, sample := range upgrade.Samples(t, "outbox") {
		t.Run(filepath.Base(sample), func(t *testing.T) {
			dir, broker := upgrade.Open(t, sample)
			topics := upgrade.Topics{"orders": make([][]string, 3), "audit": make([][]string, 2), "log": make([][]string, 3)}
			for i := range records {
				topics.Put(upgrade.Record(i), first+uint64(i))
			}
			var later []omnibus.Record // with the same keys
			for i := records; i < records+100; i++ {
				if r := upgrade.Record(i); r.Key != nil {
					later = append(later, r)
					topics.Put(r, 0)
				}
			}
			path := filepath.Join(dir, name)
			insertRecords(t, path, later)
			db, err := open(path)
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			end := run(t, &sqloutbox.Relay{DB: db, Config: omnibus.Config{Brokers: []string{broker.Addr()}}})
			awaitRows(t, db, 0)
			end()
			topics.Compare(t, broker)
		})
	}
}

func insertRecords(t *testing.T, path string, records []omnibus.Record) {
	t.Helper()
	db, err := open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := sqloutbox.DefaultTable.CreateWith(t.Context(), db, sqloutbox.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	for few := range slices.Chunk(records, 1000) {
		if err := sqloutbox.Insert(t.Context(), db, few...); err != nil {
			t.Fatal(err)
		}
	}
}
