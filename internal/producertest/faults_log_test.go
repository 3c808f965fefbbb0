package producertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
)

func TestARollingRestartIsNoWarning(t *testing.T) {
	log := new(logged)
	onNodes(t, 3, 6, omnibus.Config{Logger: log.logger()}, func(r *rig) {
		write := func(records int) {
			for i := range records {
				r.enqueue(omnibus.Record{Topic: "t", Partition: omnibus.At(int32(i % 6)), Value: []byte("a")})
				time.Sleep(time.Millisecond)
			}
		}
		write(100)
		for node := int32(1); node <= 3; node++ {
			r.cluster.SetScript(func(q sim.Request) sim.ScriptAction { // the node stops with unanswered requests
				if q.Node == node {
					return sim.ScriptAction{Delay: time.Hour}
				}
				return sim.ScriptAction{}
			})
			write(20)
			for partition := range int32(6) {
				r.cluster.MoveLeader("t", partition, 1+(node+partition%2)%3)
			}
			r.cluster.StopNode(node)
			r.cluster.SetScript(nil)
			write(500)
			if err := r.cluster.StartNode(node); err != nil {
				t.Fatal(err)
			}
			write(500)
		}
		r.flush()
		if s := r.producer.Stats(); s.RequestsLost == 0 || s.NotWritten+s.Unknown > 0 {
			t.Errorf("%d requests lost, %d records not written, %d unknown", s.RequestsLost, s.NotWritten, s.Unknown)
		}
	})
	if strings.Contains(log.String(), "level=WARN") {
		t.Errorf("the log says:\n%s", log)
	}
}

func TestTroubleThatLastsIsAWarning(t *testing.T) {
	for name, trouble := range map[string]struct {
		begin func(r *rig)
		want  string
	}{
		"a stopped broker": {func(r *rig) { r.cluster.StopNode(1) }, "broker cannot be reached"},
		"a code that never passes": {func(r *rig) {
			r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(19)))
		}, "retrying batch"},
		"a silent leader": {func(r *rig) {
			r.cluster.SetScript(func(q sim.Request) sim.ScriptAction {
				switch q.API {
				case sim.Produce:
					return sim.ScriptAction{End: sim.CutAfter}
				case sim.DescribeProducers, sim.OffsetForLeaderEpoch:
					return refuse(-1)
				}
				return sim.ScriptAction{}
			})
		}, "producer state failed"},
		"no producer id": {func(r *rig) {
			r.cluster.SetScript(sim.ScriptAll(sim.InitProducerID, refuse(15)))
		}, "no producer id yet"},
	} {
		t.Run(name, func(t *testing.T) {
			log := new(logged)
			inBubble(t, 1, omnibus.Config{Logger: log.logger()}, func(r *rig) {
				if name != "no producer id" {
					r.send(record("first"))
				}
				trouble.begin(r)
				r.enqueue(record("second"))
				warned := func() bool {
					for line := range strings.Lines(log.String()) {
						if strings.Contains(line, "level=WARN") && strings.Contains(line, trouble.want) {
							return true
						}
					}
					return false
				}
				if time.Sleep(3 * time.Second); warned() {
					t.Error(fmt.Sprint("a warning after 3 s:\n", log))
				}
				if time.Sleep(20 * time.Second); !warned() {
					t.Error(fmt.Sprint("no warning after 23 s:\n", log))
				}
				r.cluster.SetScript(nil)
				if name == "a stopped broker" {
					if err := r.cluster.StartNode(1); err != nil {
						t.Fatal(err)
					}
				}
				r.flush()
			})
		})
	}
}

func TestABrokerThatIsAwayFillsNoLog(t *testing.T) {
	log := new(logged)
	inBubble(t, 1, omnibus.Config{Logger: log.logger()}, func(r *rig) {
		r.send(record("first"))
		r.cluster.StopNode(1)
		for range 100 {
			r.enqueue(record("waits"))
			time.Sleep(time.Second)
		}
		if lines := strings.Count(log.String(), "broker cannot be reached"); lines > 10 {
			t.Errorf("%d lines in 100 s:\n%s", lines, log)
		}
		if err := r.cluster.StartNode(1); err != nil {
			t.Fatal(err)
		}
		r.flush()
	})
}
