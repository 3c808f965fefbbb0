//go:build perf

package test

import (
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// TestPerfRelay_BesideABlockedTopic measures the way of a row from its insert to the broker, while two million rows wait for a missing
// topic. It lasts long enough for the relay's audits.
func TestPerfRelay_BesideABlockedTopic(t *testing.T) {
	const lasts = 25 * time.Second
	program := buildCommand(t)
	inEachDurableShop(t, func(s *shop) {
		broker := startServe(s.T, program, "--listen", "127.0.0.1:0", "--data", s.TempDir(), "--no-sync")
		admin := kadm.NewClient(broker.client(s.T))
		if _, err := admin.CreateTopic(s.Context(), 1, 1, nil, shopTopic); err != nil {
			s.Fatal(err)
		}

		s.init(program, "--order", "insert") // which is filled faster
		for range 2 {
			s.exec(`insert into omnibus_outbox (topic, value) select 'gone', 'x' from orders a, orders b`)
		}
		s.init(program, "--order", "commit")

		relay := exec.CommandContext(s.Context(), program, "relay", s.url, "--brokers", broker.addr, "-X", "omnibus.allow.auto.create.topics=false")
		if err := relay.Start(); err != nil {
			s.Fatal(err)
		}
		defer relay.Wait()
		defer relay.Process.Kill()

		var took []time.Duration
		send := func() {
			began := time.Now()
			if _, err := s.db.Exec(s.translate(shopRecords.insert), "17", "paid"); err != nil {
				s.Fatal(err)
			}
			testutil.Eventually(s, "the row arrives", func() bool {
				ends, _ := admin.ListEndOffsets(s.Context(), shopTopic)
				return ends[shopTopic][0].Offset > int64(len(took))
			})
			took = append(took, time.Since(began))
		}
		send()
		for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			send()
		}

		later := slices.Sorted(slices.Values(took[1:]))
		longest := later[len(later)-1]
		s.Logf("the first row took %v from the relay's start; %d later ones %v in the median, and at most %v; memory %s",
			took[0], len(later), later[len(later)/2], longest, peakOf(s.T, strconv.Itoa(relay.Process.Pid)))
		testutil.Goal(s, longest < time.Second, "a row took %v, want under a second", longest)
	})
}
