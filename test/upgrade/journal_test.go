package upgrade

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/journal"
)

var update = flag.Bool("update", false, "add a sample of what this version leaves")

// journalOf makes the test binary a program with a journal. The value is the broker's address and the journal's directory.
const journalOf = "OMNIBUS_TEST_JOURNAL"

func TestMain(m *testing.M) {
	if broker, dir, ok := strings.Cut(os.Getenv(journalOf), " "); ok {
		fmt.Fprintln(os.Stderr, fillJournal(broker, dir))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// The kinds of samples. They are also the names of the journals' directories.
const (
	written = "journal"
	spilled = "spill"
)

func journalIn(dir string) *journal.Journal {
	return &journal.Journal{Dir: dir, Spill: filepath.Base(dir) == spilled}
}

const (
	journalRecords = 8000
	// journalGrown is the first record after the topic audit has got new partitions.
	journalGrown = 2000
	auditBefore  = 2
	auditAfter   = 5
)

// fillJournal enqueues all records, and waits to be killed.
func fillJournal(broker, dir string) error {
	ctx := context.Background()
	p, err := omnibus.Open(ctx, omnibus.Config{
		Brokers: []string{broker}, Journal: journalIn(dir), BatchBytes: 400, BatchBytesMax: 400, MetadataMaxAge: time.Second,
	})
	if err != nil {
		return err
	}
	for i := range journalRecords {
		switch i {
		case journalGrown - 1:
			err = growAudit(ctx, p, broker)
		case journalGrown: // an idle producer notices the new partitions with its next record, and uses them for those after it
			err = p.Flush(ctx)
		}
		if err != nil {
			return err
		}
		if _, err := p.Enqueue(ctx, Record(i)); err != nil {
			return err
		}
	}
	select {}
}

// growAudit adds partitions to the topic audit when all records are sent, so that only later records can go to the new
// partitions.
func growAudit(ctx context.Context, p *omnibus.Producer, broker string) error {
	if err := p.Flush(ctx); err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(broker))
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).UpdatePartitions(ctx, auditAfter, "audit"); err != nil {
		return err
	}
	time.Sleep(3 * time.Second) // MetadataMaxAge, and the second between two checks of it
	return nil
}

func TestTheJournalOfAnEarlierVersionIsSentOnce(t *testing.T) {
	for kind, first := range map[string]uint64{written: 1, spilled: 1 << 40} { // the positions of the first records
		if *update {
			Add(t, &Program{
				Kind: kind, Records: journalRecords, Topics: map[string]int32{"orders": 3, "audit": auditBefore, "log": 3},
				Command: func(dir, broker string) *exec.Cmd {
					cmd := exec.Command(os.Args[0])
					cmd.Env = append(os.Environ(), journalOf+"="+broker+" "+filepath.Join(dir, kind))
					return cmd
				},
			})
		}
		for _, sample := range Samples(t, kind) {
			t.Run(filepath.Base(sample), func(t *testing.T) {
				dir, broker := Open(t, sample)
				topics := Topics{"orders": make([][]string, 3), "audit": make([][]string, auditBefore), "log": make([][]string, 3)}
				for i := range journalRecords {
					if i == journalGrown {
						topics["audit"] = append(topics["audit"], make([][]string, auditAfter-auditBefore)...)
					}
					topics.Put(Record(i), first+uint64(i))
				}
				p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: []string{broker.Addr()}, Journal: journalIn(filepath.Join(dir, kind))})
				if err != nil {
					t.Fatal(err)
				}
				for i := journalRecords; i < journalRecords+100; i++ { // later records of the same keys follow
					if r := Record(i); r.Key != nil {
						if _, err := p.Enqueue(t.Context(), r); err != nil {
							t.Fatal(err)
						}
						topics.Put(r, 0)
					}
				}
				if err := p.Close(); err != nil {
					t.Fatal(err)
				}
				topics.Compare(t, broker)
			})
		}
	}
}

func TestTheJournalOfAnEarlierVersionIsNotSentToAnotherCluster(t *testing.T) {
	for _, sample := range Samples(t, written) {
		t.Run(filepath.Base(sample), func(t *testing.T) {
			dir, _ := Open(t, sample)
			other, err := embedded.Open(embedded.Config{Dir: t.TempDir(), NoSync: true})
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			createTopics(t, other.Addr(), map[string]int32{"unused": 1})
			p, err := omnibus.Open(t.Context(), omnibus.Config{
				Brokers: []string{other.Addr()}, Journal: journalIn(filepath.Join(dir, written)), CloseTimeout: time.Millisecond,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()
			d, err := p.Enqueue(t.Context(), omnibus.Record{Topic: "unused"})
			if err != nil {
				t.Fatal(err)
			}
			testutil.Eventually(t, "the record is sent, or the journal is in doubt", func() bool {
				return d.Done() || strings.Contains(p.Stats().JournalTrouble, "check the brokers' address")
			})
			if sent := recordsOf(t, other); sent > 0 {
				t.Errorf("the other cluster has %d records", sent)
			}
		})
	}
}
