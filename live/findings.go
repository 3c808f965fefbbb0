package live

import (
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

const (
	// silentAfter is the time without a response after which a broker is reported as silent, unless it is always slow.
	silentAfter = time.Second
	// metadataWaitThreshold is the time after which a call that waits for a topic's metadata is reported. The first call for each topic
	// always waits for a moment.
	metadataWaitThreshold = time.Second
	// callbackBacklogSeconds is the backlog of callbacks that is not reported, in seconds' worth of records.
	callbackBacklogSeconds = 1
)

// findings returns the problems that delay records or lose them, the most important first. It returns none if all is well.
func (w *monitor) findings(s *pageState, stats omnibus.Stats, snapshot omnibus.Snapshot) []finding {
	if s.Closed {
		return []finding{{Kind: "closed"}}
	}
	then, _ := w.sampleBefore(statsSample{snapshot.At, stats}, latencyWindow)
	list := append([]finding{}, w.lossFindings(stats, then.stats)...)
	if w.noAcks && stats.ConnectionsLost > then.stats.ConnectionsLost {
		list = append(list, finding{Kind: "unconfirmed"})
	}
	list = append(list, doubtFindings(stats.JournalWaits)...)
	if w.full.trouble != "" {
		list = append(list, finding{Kind: "journal", Reason: "full", Records: stats.JournalRecords, Error: truncate(w.full.trouble)})
	}
	overQuota := stats.Throttled > then.stats.Throttled
	outage := w.outageFindings(stats)
	brokers := brokerFindings(s.Brokers)
	if len(outage) > 0 && outage[0].Reason == "login" { // it is the cause, and the brokers can be reached
		brokers = outage
		outage = nil
	}
	list = append(list, brokers...)
	list = append(list, partitionFindings(snapshot.Partitions)...)
	if len(brokers) == 0 {
		list = append(list, w.delayedPartitionFindings(s, snapshot.Partitions, overQuota)...)
	}
	list = append(list, topicFindings(snapshot.TopicWaits)...)
	if stats.Blocked > 0 {
		list = append(list, memoryFinding(s))
	}
	if refused := stats.Refused - then.stats.Refused; refused > 0 {
		list = append(list, finding{Kind: "refused", Records: refused, Error: truncate(stats.RefusalTrouble)})
	}
	if pending := stats.CallbacksPending; float64(pending) > callbackBacklogSeconds*s.Flow.Records && stats.CallbacksHeld > then.stats.CallbacksHeld {
		list = append(list, finding{Kind: "callbacks", Records: pending})
	}
	list = append(list, outage...)
	if stats.JournalTrouble != "" {
		list = append(list, journalFinding(stats))
	}
	if stats.DataLosses > 0 && stats.DataLosses == then.stats.DataLosses {
		list = append(list, finding{Kind: "data lost"}) // some time ago, but still important
	}
	if len(list) == 0 {
		return append(list, slowBatchFindings(s, w.traced.linger)...)
	}
	return list
}

// outageFindings returns a finding if no broker serves this client.
func (w *monitor) outageFindings(stats omnibus.Stats) []finding {
	err := w.cluster.err(stats.LastAnswer)
	if err == nil {
		return nil
	}
	return []finding{{Kind: "no cluster", Reason: loginReason(err.Error()), Error: errorText(err)}}
}

// loginReason returns the reason "login" if an error means that a broker has responded, and rejected the credentials.
func loginReason(trouble string) string {
	if strings.Contains(trouble, "sasl: the broker rejected this client") {
		return "login"
	}
	return ""
}

// journalFinding returns a finding about records that an error keeps in the journal. It has the first of the topics that wait.
func journalFinding(stats omnibus.Stats) finding {
	f := finding{Kind: "journal", Records: stats.JournalRecords, Error: truncate(stats.JournalTrouble)}
	if waits := stats.JournalWaits; len(waits) > 0 {
		f.Topic = waits[0].Topic
		f.Topics = len(waits)
		f.Error = truncate(waits[0].Trouble)
	}
	return f
}

// doubtFindings returns one finding for the topics in doubt, however many there are.
func doubtFindings(waits []omnibus.JournalWait) []finding {
	doubts := slices.DeleteFunc(slices.Clone(waits), func(w omnibus.JournalWait) bool { return !w.InDoubt })
	if len(doubts) == 0 {
		return nil
	}
	return []finding{{Kind: "doubt", Topic: doubts[0].Topic, Topics: len(doubts), Error: truncate(doubts[0].Trouble)}}
}

// lossFindings returns findings about records that failed or were lost.
func (w *monitor) lossFindings(now, then omnibus.Stats) []finding {
	var list []finding
	if now.DataLosses > then.DataLosses {
		list = append(list, finding{Kind: "data lost"})
	}
	if failed := now.NotWritten + now.Unknown - then.NotWritten - then.Unknown; failed > 0 {
		f := finding{Kind: "failed", Records: failed}
		w.traced.mu.Lock()
		defer w.traced.mu.Unlock()
		for _, e := range w.traced.mu.events.list {
			if e.Kind == "failed" {
				f.Error = e.Error
			}
		}
		list = append(list, f)
	}
	return list
}

// brokerFindings returns one finding for each kind of problem, however many brokers have it.
func brokerFindings(brokers []brokerState) []finding {
	var list []finding
	for _, b := range brokers {
		f := finding{Broker: &b.ID, Brokers: 1, Partitions: b.Waiting, Error: b.Error}
		switch {
		case b.Waiting == 0 || !b.Held:
			continue
		case b.State != "connected":
			f.Kind = "unreachable"
			f.Reason = loginReason(b.Error)
		case b.Throttled > 0:
			f.Kind, f.ForMillis = "throttled", b.Throttled
		default:
			f.Kind, f.ForMillis = "silent", b.Silent
		}
		if i := slices.IndexFunc(list, func(other finding) bool { return other.Kind == f.Kind && other.Reason == f.Reason }); i >= 0 {
			list[i].Brokers++
			list[i].Partitions += f.Partitions
			list[i].ForMillis = max(list[i].ForMillis, f.ForMillis)
			continue
		}
		list = append(list, f)
	}
	return list
}

// partitionFindings returns the reasons why partitions do not send, except for problems with brokers.
func partitionFindings(all []omnibus.PartitionSnapshot) []finding {
	list := []finding{{Kind: "halted"}, {Kind: "leader"}, {Kind: "producer id"}, {Kind: "recovery"}, {Kind: "retry"}}
	for i := range all {
		p := &all[i]
		if at := slices.IndexFunc(list, func(f finding) bool { return f.Kind == p.Wait }); at >= 0 {
			list[at].Partitions++
			list[at].Records += int64(p.Records)
			list[at].Error = truncate(p.Trouble)
		}
	}
	return slices.DeleteFunc(list, func(f finding) bool { return f.Partitions == 0 })
}

// topicFindings returns one finding for each reason why calls wait for a topic, however many topics they wait for. The finding
// has the topic with the longest wait.
func topicFindings(waits []omnibus.TopicWait) []finding {
	var list []finding
	for _, w := range waits {
		if w.Age < metadataWaitThreshold {
			continue
		}
		at := slices.IndexFunc(list, func(f finding) bool { return f.Reason == w.Wait })
		if at < 0 {
			at = len(list)
			list = append(list, finding{Kind: "topic", Reason: w.Wait, Topic: w.Topic, ForMillis: millis(w.Age), Error: truncate(w.Trouble)})
		}
		list[at].Topics++
		list[at].Callers += w.Callers
	}
	return list
}

// memoryFinding returns a finding about callers that wait for memory. If the records for one broker take most of the buffer, it
// has that broker.
func memoryFinding(s *pageState) finding {
	f := finding{Kind: "memory", Callers: s.Memory.Callers}
	for _, b := range s.Brokers {
		if len(s.Brokers) > 1 && int64(b.Queued) > s.Memory.Used/2 {
			f.Broker = &b.ID
		}
	}
	return f
}

// delayedPartitionFindings counts partitions whose records have waited for long although all brokers respond.
func (w *monitor) delayedPartitionFindings(s *pageState, all []omnibus.PartitionSnapshot, overQuota bool) []finding {
	f := finding{Kind: "late", ForMillis: s.Stages.InFlight.Millis}
	if overQuota { // between two pauses
		f.Reason = "quota"
	}
	for i := range all {
		p := &all[i]
		if p.Age > w.traced.linger+lateAfter && (p.Wait == "" || p.Wait == "request" || p.Wait == "answer") {
			f.Partitions++
		}
	}
	if f.Partitions == 0 {
		return nil
	}
	return []finding{f}
}

// slowBatchFindings returns a finding if some batches were slow. It is used if there is no other explanation.
func slowBatchFindings(s *pageState, linger time.Duration) []finding {
	if s.Flow.P99 < millis(lateAfter+linger) {
		return nil
	}
	return []finding{{Kind: "slow", ForMillis: s.Flow.P99}}
}
