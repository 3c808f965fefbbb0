package advice

import (
	"math"
	"slices"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sender/core"
)

// analysis has the recorded behavior of a producer, and a replay of it.
type analysis struct {
	config omnibus.Config
	load   *workload
	// measured is the actual outcome, baseline the outcome of a replay with the same settings. Predictions are corrected by the
	// difference.
	measured, baseline outcome
	// blocked is the total time that all callers waited for memory, as a fraction of the recorded time.
	blocked float64
	// stillBlocked is set if callers are waiting for memory now.
	stillBlocked bool
}

// batchesMin is the minimum number of batches for advice.
const batchesMin = 50

// analyze analyses the recording. ok is false if there is too little data.
func (o *Observer) analyze() (a *analysis, ok bool) {
	a = &analysis{config: o.producer.Config()}
	a.blocked = float64(blockedTime(o.producer)-o.blocked) / float64(time.Since(o.recorder.since))
	a.stillBlocked = o.producer.Stats().Blocked > 0
	a.load = o.recorder.buildWorkload(maxArrivalBytes(&a.config))
	if len(a.load.batches) < batchesMin || len(a.load.responses) == 0 {
		return nil, false
	}
	a.measured = a.load.measuredOutcome()
	a.load.measureDelays(&a.config)
	a.fitCallerModel()
	return a, true
}

// callerModel has properties of the program that a replay needs, but the recording does not show.
type callerModel struct {
	// callers is the number of goroutines or callbacks that wait for a response before they send again. It is 0 if records do
	// not depend on responses.
	callers int
	// pinned is set if the program chose the partitions of records without a key.
	pinned bool
}

// fitCallerModel finds the callerModel with which a replay matches the measurement: the first one that is close enough, or else the
// closest.
func (a *analysis) fitCallerModel() {
	callers := a.load.estimateCallers()
	assumptions := []callerModel{{callers: callers}}
	if callers > 0 { // records may have followed responses by chance
		assumptions = append(assumptions, callerModel{})
	}
	if slices.ContainsFunc(a.load.arrivals, func(r arrival) bool { return r.keyless }) {
		assumptions = append(assumptions, callerModel{pinned: true})
	}
	nearest := math.Inf(1)
	var best callerModel
	for _, assumed := range assumptions {
		a.load.callerModel = assumed
		base := a.load.replay(&a.config)
		if assumed.callers > 0 { // set the think time with which callers send as fast as they did
			cycle := func(o *outcome) float64 {
				return float64(a.load.duration) * float64(assumed.callers) / float64(max(o.records, 1))
			}
			a.load.thinkTime = max(a.load.thinkTime+time.Duration(cycle(&a.measured)-cycle(&base)), 0)
			base = a.load.replay(&a.config)
		}
		if off := a.modelError(&base); off < nearest {
			nearest, best, a.baseline = off, assumed, base
		}
		if nearest <= fairFit {
			break
		}
	}
	a.load.callerModel = best
}

// maxArrivalBytes returns the maximum size of an arrival. It is a fraction of batch.size, so that batches in a replay are full at
// about the right time.
func maxArrivalBytes(c *omnibus.Config) int {
	return min(max(int(currentSettings(c).number("batch.size"))/16, 64), 1024)
}

// measureDelays measures two delays that the models do not include. Batches are sent later than planned, because timers fire late,
// especially in an idle process (timerDelay). And outcomes follow some time after the brokers' responses (outcomeDelay).
func (l *workload) measureDelays(c *omnibus.Config) {
	var late, answered, told []time.Duration
	lingers := make(map[string]time.Duration)
	for i := range l.batches {
		b := &l.batches[i]
		if b.age > 0 {
			told = append(told, b.age-b.queueTime)
		}
		if !b.lingerExpired {
			continue
		}
		topic := l.partitions[b.partition].topic
		linger, ok := lingers[topic]
		if !ok {
			_, linger = topicSettings(*c, topic)
			lingers[topic] = linger
		}
		late = append(late, b.queueTime-core.AdjustLinger(linger))
	}
	l.timerDelay = 500 * time.Microsecond
	if len(late) > 0 {
		slices.Sort(late)
		l.timerDelay = min(max(late[len(late)/2], 0), 2*time.Millisecond)
	}
	for i := range l.responses {
		answered = append(answered, l.responses[i].latency)
	}
	if len(told) > 0 {
		l.outcomeDelay = max(firstQuartile(told)-firstQuartile(answered), 0)
	}
}

// firstQuartile returns the first quartile: the usual duration without special delays.
func firstQuartile(all []time.Duration) time.Duration {
	slices.Sort(all)
	return all[len(all)/4]
}

// Limits for the difference between a replay and the measurement, as the logarithm of their ratio.
const (
	goodFit = .1
	fairFit = .2
	poorFit = .35
)

// modelError returns the difference between an outcome and the measurement, in records per batch or, with half the weight, in the
// total number of records.
func (a *analysis) modelError(o *outcome) float64 {
	ratio := func(a, b float64) float64 { return math.Abs(math.Log(a / b)) }
	now, then := a.measured.toPerformance(a.load), o.toPerformance(a.load)
	if o.batches == 0 {
		return math.Inf(1)
	}
	return max(ratio(now.BatchRecords, then.BatchRecords), ratio(float64(a.measured.records), float64(o.records))/2)
}

// predict returns the effect of another value of a setting.
func (a *analysis) predict(setting, value string) (Advice, error) {
	then := a.config
	if _, err := then.Set(setting, value); err != nil {
		return Advice{}, err
	}
	out := a.load.replay(&then)
	return a.evaluateChange(setting, value, &out), nil
}

// evaluateChange returns advice from a replay with another value. It assumes that this replay has the same error as the one with the
// current settings.
func (a *analysis) evaluateChange(setting, value string, out *outcome) Advice {
	now, base, then := a.measured.toPerformance(a.load), a.baseline.toPerformance(a.load), out.toPerformance(a.load)
	// The error in the size of batches comes from records that arrive just before or after a batch is sent. Their number does
	// not grow with the size.
	wrong := (now.BatchRecords - base.BatchRecords) * min(1, then.BatchRecords/base.BatchRecords)
	records := max(then.BatchRecords+wrong, then.BatchRecords/2, 1)
	smaller := records / then.BatchRecords
	then.BatchRecords, then.BatchBytes = records, then.BatchBytes*smaller
	then.RequestsPerSecond /= smaller
	if a.load.callers == 0 {
		then.RecordsPerSecond = now.RecordsPerSecond
	} else {
		faster := now.RecordsPerSecond / base.RecordsPerSecond
		then.RequestsPerSecond, then.RecordsPerSecond = then.RequestsPerSecond*faster, then.RecordsPerSecond*faster
	}
	then.P50Millis = max(then.P50Millis+now.P50Millis-base.P50Millis, then.P50Millis/2)
	then.P99Millis = max(then.P99Millis+now.P99Millis-base.P99Millis, then.P99Millis/2)
	advice := Advice{
		Setting: setting, From: currentSettings(&a.config)[setting], To: value, Now: now, Then: then, Confidence: a.confidence(),
	}
	faster := then.RecordsPerSecond > 2*now.RecordsPerSecond
	if advice.Confidence != unsure && (faster || a.overloadsBrokers(out)) {
		advice.Confidence = low // the brokers were never observed with that much work
	}
	return advice
}

// overloadsBrokers reports whether the brokers would have much more work than now, and be busy for at least half of the time.
func (a *analysis) overloadsBrokers(out *outcome) bool {
	var capacity float64
	for _, m := range a.load.models {
		capacity += m.workRate()
	}
	return out.work > 1.5*a.baseline.work && out.work > capacity*float64(a.load.duration)/2
}

// Values of Advice.Confidence. Observer.Advice omits unsure advice.
const (
	high   = "high"
	medium = "medium"
	low    = "low"
	unsure = ""
)

// failuresMax is the maximum fraction of batches that failed or were resent. Replays do not include failures.
const failuresMax = .02

// confidence returns the confidence in predictions. It depends on how well the replay with the current settings matches the
// measurement.
func (a *analysis) confidence() string {
	// With another setting, callers that waited for memory would have sent at other times.
	doubtful := a.load.failureRate > failuresMax || a.blocked > blockedFractionMin
	switch m := a.modelError(&a.baseline); {
	case m <= fairFit && doubtful:
		return low
	case m <= goodFit:
		return high
	case m <= fairFit:
		return medium
	case m <= poorFit:
		return low
	}
	return unsure
}
