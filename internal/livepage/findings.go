package livepage

import (
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

// callbackBacklogSeconds is the backlog of callbacks that is not reported, in seconds' worth of records.
const callbackBacklogSeconds = 1

// findings returns what the last seconds show beside the troubles: records that have failed, and then delays.
func (w *monitor) findings(s *pageState, stats omnibus.Stats, snapshot omnibus.Snapshot) []finding {
	if s.Closed {
		return []finding{{Kind: "closed", IsFailure: true}}
	}

	then, _ := w.sampleBefore(statsSample{snapshot.At, stats}, latencyWindow)
	list := append(w.failureFindings(&stats, &then.stats), w.delayFindings(s, &stats, &then.stats, snapshot.Partitions)...)

	isOtherwiseWell := len(list) == 0 && len(s.Health.Troubles) == 0
	if isOtherwiseWell && s.Flow.P99 >= millis(lateAfter+w.traced.linger) {
		return []finding{{Kind: "slow", ForMillis: s.Flow.P99}}
	}
	return list
}

// failureFindings returns findings about records that have failed or were lost. A service counts its own losses and rejections.
func (w *monitor) failureFindings(now, then *omnibus.Stats) []finding {
	list := []finding{}
	if now.DataLosses > 0 && !w.isOfService {
		list = append(list, finding{Kind: "data lost", IsFailure: true})
	}
	if failed := now.NotWritten + now.Unknown - then.NotWritten - then.Unknown; failed > 0 {
		last := w.traced.lastEvent("failed")
		list = append(list, finding{Kind: "failed", IsFailure: true, Records: failed, Cause: last.Cause, Error: last.Error})
	}
	if w.noAcks && now.ConnectionsLost > then.ConnectionsLost {
		list = append(list, finding{Kind: "unconfirmed", IsFailure: true})
	}
	if refused := now.Refused - then.Refused; refused > 0 && !w.isOfService {
		err := now.RefusalErr
		list = append(list, finding{Kind: "refused", IsFailure: true, Records: refused, Cause: health.CauseOf(err), Error: errorText(err)})
	}
	return list
}

// delayFindings returns what slows the records down.
func (w *monitor) delayFindings(s *pageState, now, then *omnibus.Stats, partitions []omnibus.PartitionSnapshot) (list []finding) {
	isExplained := s.Health.has(health.Cluster) || s.Health.has(health.Broker) || s.Health.has(health.Topic)
	if throttled := throttleFinding(s.Brokers); throttled.Brokers > 0 {
		list = append(list, throttled)
	} else if late := w.lateFinding(partitions, now.Throttled-then.Throttled); late.Partitions > 0 && !isExplained {
		list = append(list, late)
	}

	if now.Blocked > 0 {
		list = append(list, memoryFinding(s))
	}

	hasBacklog := float64(now.CallbacksPending) > callbackBacklogSeconds*s.Flow.Records
	if hasBacklog && now.CallbacksHeld > then.CallbacksHeld {
		list = append(list, finding{Kind: "callbacks", Records: now.CallbacksPending})
	}
	return list
}

// throttleFinding counts the brokers that make records pause.
func throttleFinding(brokers []brokerState) finding {
	f := finding{Kind: "throttled"}
	for _, b := range brokers {
		if b.Throttled == 0 || b.Waiting == 0 {
			continue
		}
		if f.Broker == nil {
			f.Broker = &b.ID
		}
		f.Brokers++
		f.Partitions += b.Waiting
		f.ForMillis = max(f.ForMillis, b.Throttled)
	}
	return f
}

// lateFinding counts the partitions whose records have waited for long. throttled is the time of the recent pauses.
func (w *monitor) lateFinding(all []omnibus.PartitionSnapshot, throttled time.Duration) finding {
	f := finding{Kind: "late"}
	if throttled > 0 { // between two pauses
		f.Reason = "quota"
	}
	for i := range all {
		if all[i].Age > w.traced.linger+lateAfter {
			f.Partitions++
		}
	}
	return f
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
