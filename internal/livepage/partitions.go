package livepage

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

const (
	// namedMax is the number of busiest partitions that are shown by name, and also the number of delayed partitions. The
	// rates of all partitions are shown in groupsMax groups.
	namedMax  = 8
	groupsMax = 96
	// shownFor is how long the busiest partitions stay the same.
	shownFor = 10 * time.Second
	// lateAfter is the time after linger.ms from which on a batch without an outcome counts as delayed.
	lateAfter = time.Second
	// steadyRate is the number of records per second from which on a partition is not called idle.
	steadyRate = 0.5
)

// partitionRow is a partition that has records, or had some recently. There may be thousands, so only the rows that are shown are
// converted to a partitionState.
type partitionRow struct {
	at       broker.TopicPartition
	now      *omnibus.PartitionSnapshot // nil if all its records have an outcome
	counters *partitionCounters         // nil if no batch was sent recently
	held     bool                       // see partitionState
}

func (r *partitionRow) rate() float64 {
	if r.counters == nil {
		return 0
	}
	return r.counters.rate
}

// isBetweenBatches reports whether a partition is in steady use, although it has no record at this moment.
func (r *partitionRow) isBetweenBatches() bool { return r.now == nil && r.rate() >= steadyRate }

// isDelayed reports whether a partition's records are delayed by something other than linger.ms or a busy broker.
func (w *monitor) isDelayed(p *omnibus.PartitionSnapshot) bool {
	switch p.Wait {
	case "leader", "connection", "throttle", "recovery", "retry", "halted":
		return true
	}
	return p.Trouble != "" || p.Age > w.traced.linger+lateAfter
}

func (r *partitionRow) state(rewrite func(string) string) partitionState {
	s := partitionState{Topic: r.at.Topic, Partition: r.at.Partition, Leader: -1, Held: r.held}
	if p := r.now; p != nil {
		s.Leader, s.Records, s.InFlight, s.Wait = p.Leader, p.Records, p.InFlight, p.Wait
		s.Fill = float64(p.RecordsBytes) / float64(max(p.BatchBytes, 1))
		s.Due, s.Age, s.Error = millis(p.Due), millis(p.Age), truncate(rewrite(p.Trouble))
		s.Cause = health.CauseOf(p.Err)
	}
	if r.isBetweenBatches() {
		s.Wait = "between"
	}
	if l := r.counters; l != nil {
		s.Rate, s.Reason = l.rate, l.mostCommonSendReason()
		if l.batchRate > 0 {
			s.Batch = l.rate / l.batchRate
		}
	}
	return s
}

// summarizePartitions summarizes all partitions in use.
func (w *monitor) summarizePartitions(snapshot omnibus.Snapshot) partitionSummary {
	all := partitionSummary{Total: len(snapshot.Partitions) + snapshot.Idle, Waits: make(map[string]int)}
	for i := range snapshot.Partitions {
		all.Waits[cmp.Or(snapshot.Partitions[i].Wait, "sent")]++
	}
	w.traced.mu.Lock()
	defer w.traced.mu.Unlock()
	w.rows = w.partitionRows(snapshot)
	all.countIdle(w.rows, snapshot.Idle)
	w.partitionCounts = snapshot.PartitionCounts
	all.Strip = groupPartitions(w.rows)
	all.Troubled, all.Busiest = w.selectListedPartitions(w.rows, snapshot.At)
	return all
}

// countIdle adds the partitions without records to Waits.
func (s *partitionSummary) countIdle(rows []partitionRow, idle int) {
	for i := 0; i < len(rows) && idle > 0; i++ {
		if rows[i].isBetweenBatches() {
			s.Waits["between"]++
			idle--
		}
	}
	if idle > 0 {
		s.Waits["idle"] = idle
	}
}

// partitionRows returns the partitions, sorted by name.
func (w *monitor) partitionRows(snapshot omnibus.Snapshot) []partitionRow {
	topics, idle := make(map[string][]partitionRow), len(w.traced.mu.partitions)
	for i := range snapshot.Partitions {
		p := &snapshot.Partitions[i]
		r := partitionRow{at: broker.TopicPartition{Topic: p.Topic, Partition: p.Partition}, now: p, held: w.isDelayed(p)}
		if r.counters = w.traced.mu.partitions[r.at]; r.counters != nil {
			r.counters.listed = snapshot.At
			idle--
		}
		topics[p.Topic] = append(topics[p.Topic], r)
	}
	for at, l := range w.traced.mu.partitions {
		if idle > 0 && l.listed != snapshot.At {
			topics[at.Topic] = append(topics[at.Topic], partitionRow{at: at, counters: l})
		}
	}
	var rows []partitionRow
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		list := topics[topic]
		slices.SortFunc(list, func(a, b partitionRow) int { return cmp.Compare(a.at.Partition, b.at.Partition) })
		rows = append(rows, list...)
	}
	return rows
}

// selectListedPartitions selects the partitions that are shown by name: the first ones that are delayed, beginning with those that have an
// error, and the busiest ones. Rows that keep changing are hard to read. So the busiest ones stay for shownFor, and then until another
// one is 1.5 times as busy.
func (w *monitor) selectListedPartitions(rows []partitionRow, now time.Time) (troubled, busiest []partitionState) {
	var held, busy topRows
	keep := now.Sub(w.shownAt) < shownFor
	if !keep {
		w.shownAt = now
	}
	for i := range rows {
		r := &rows[i]
		switch {
		case r.held && r.now.Trouble != "":
			held.add(r, 2)
		case r.held:
			held.add(r, 1)
		case w.shown[r.at] && keep:
			busy.add(r, math.Inf(1))
		case w.shown[r.at]:
			busy.add(r, 1.5*r.rate())
		default:
			busy.add(r, r.rate())
		}
	}
	clear(w.shown)
	for _, r := range busy.sorted() {
		w.shown[r.at] = true
		busiest = append(busiest, r.state(w.rewrite))
	}
	for _, r := range held.sorted() {
		troubled = append(troubled, r.state(w.rewrite))
	}
	return append([]partitionState{}, troubled...), append([]partitionState{}, busiest...)
}

// topRows keeps the namedMax rows with the greatest weights. Of rows with equal weights, it keeps the first.
type topRows struct {
	rows    []*partitionRow
	weights []float64 // descending
}

func (t *topRows) add(r *partitionRow, weight float64) {
	if len(t.rows) == namedMax {
		if weight <= t.weights[namedMax-1] {
			return
		}
		t.rows, t.weights = t.rows[:namedMax-1], t.weights[:namedMax-1]
	}
	at := len(t.rows)
	for at > 0 && t.weights[at-1] < weight {
		at--
	}
	t.rows, t.weights = slices.Insert(t.rows, at, r), slices.Insert(t.weights, at, weight)
}

// sorted returns the rows, sorted by name.
func (t *topRows) sorted() []*partitionRow {
	slices.SortFunc(t.rows, func(a, b *partitionRow) int {
		return cmp.Or(cmp.Compare(a.at.Topic, b.at.Topic), cmp.Compare(a.at.Partition, b.at.Partition))
	})
	return t.rows
}

// groupPartitions groups neighboring partitions, so that a limited number of groups covers all partitions.
func groupPartitions(rows []partitionRow) []partitionGroup {
	count := min(len(rows), groupsMax)
	groups := make([]partitionGroup, 0, count)
	for i := range count {
		members := rows[i*len(rows)/count : (i+1)*len(rows)/count]
		first, last := members[0].at, members[len(members)-1].at
		g := partitionGroup{
			From: fmt.Sprintf("%s/%d", first.Topic, first.Partition), To: fmt.Sprintf("%s/%d", last.Topic, last.Partition), Size: len(members),
		}
		for j := range members {
			g.Rate += members[j].rate()
			if members[j].held {
				g.Troubled++
			}
		}
		groups = append(groups, g)
	}
	return groups
}
