package tasks

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/journal"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 5 && os.Args[1] == "store" {
		log.Fatal(store(os.Args[2], os.Args[3], os.Args[4]))
	}
	m.Run()
}

// store enqueues numbered records until it is killed, and prints how many the journal has stored.
func store(broker, dir, round string) error {
	ctx := context.Background()
	p, err := omnibus.Open(ctx, omnibus.Config{Brokers: []string{broker}, Journal: journal.Dir(dir)})
	for n := 1; err == nil; n++ {
		var d omnibus.Delivery
		if d, err = p.Enqueue(ctx, omnibus.Record{Topic: "t", Value: fmt.Append(nil, round, " ", n)}); err == nil && n%100 == 0 {
			if err = d.Stored(ctx); err == nil {
				fmt.Println(n)
			}
		}
	}
	return err
}

func TestAJournalIsExactOverKills(t *testing.T) {
	w := newWorld(t)
	w.serve()
	dir, stored := t.TempDir(), make([]int, w.rounds())
	for round := range stored {
		process := exec.Command(os.Args[0], "store", w.broker, dir, strconv.Itoa(round))
		stdout, err := process.StdoutPipe()
		w.must(err)
		kill := w.start(process)
		for lines := bufio.NewReader(stdout); stored[round] < 100+round%4*5000; {
			_, err := fmt.Fscanln(lines, &stored[round])
			w.must(err)
		}
		kill()
	}
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: []string{w.broker}, Journal: journal.Dir(dir)})
	w.must(err)
	w.must(p.Flush(t.Context()))
	w.must(p.Close())

	arrived, newest := make([]int, len(stored)), 0
	for _, value := range w.all() {
		var round, n int
		_, err := fmt.Sscan(value, &round, &n)
		w.must(err)
		if arrived[round]++; n != arrived[round] || round < newest {
			t.Fatalf("record %d of process %d is number %d, after a record of process %d", arrived[round], round, n, newest)
		}
		newest = round
	}
	for round := range stored {
		if arrived[round] < stored[round] {
			t.Errorf("process %d stored %d records, and %d arrived", round, stored[round], arrived[round])
		}
	}
}
