package advice

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// source provides the records of a replay.
type source interface {
	// next returns the time of the next records. ok is false if there are none before a caller gets an answer.
	next() (at time.Duration, ok bool)
	// take returns the next records. refused returns them to the source, because there was no memory.
	take() arrival
	refused()
	// answered is called for each arrival that has its outcome.
	answered(now time.Duration)
}

// source returns the source of the load's records. now is the replay's time.
func (l *load) source(now *time.Duration) source {
	if l.callers == 0 {
		return &recorded{arrivals: l.arrivals}
	}
	c := &callers{now: now, until: l.lasted, think: l.think, arrivals: l.singles}
	for i := range l.callers {
		c.ready = append(c.ready, l.think*time.Duration(i)/time.Duration(l.callers))
	}
	return c
}

// recorded provides records at their recorded times.
type recorded struct {
	arrivals []arrival
	at       int
}

func (s *recorded) next() (time.Duration, bool) {
	if s.at == len(s.arrivals) {
		return 0, false
	}
	return s.arrivals[s.at].at, true
}

func (s *recorded) take() arrival {
	s.at++
	return s.arrivals[s.at-1]
}

func (s *recorded) refused()               { s.at-- }
func (s *recorded) answered(time.Duration) {}

// callers send a record after the answer to the previous one, like a loop that calls Send, or a callback that sends the next
// record. They send the recorded records one by one, repeatedly.
type callers struct {
	arrivals []arrival
	at       int
	now      *time.Duration
	until    time.Duration
	think    time.Duration
	ready    []time.Duration // times at which callers with an answer send again, sorted
}

func (s *callers) next() (time.Duration, bool) {
	if len(s.ready) == 0 || s.ready[0] > s.until || s.at >= arrivalsMax {
		return 0, false
	}
	return s.ready[0], true
}

func (s *callers) take() arrival {
	a := s.arrivals[s.at%len(s.arrivals)]
	a.at = *s.now
	s.at++
	s.ready = s.ready[1:]
	return a
}

func (s *callers) refused() {
	s.at--
	s.ready = append([]time.Duration{*s.now}, s.ready...)
}

func (s *callers) answered(now time.Duration) { s.ready = append(s.ready, now+s.think) }

// answersMin is the minimum number of answers for findCallers.
const answersMin = 20

// coupled is the minimum fraction of batches that must begin right after an answer, in addition to those that do by chance.
const coupled = .5

// afterAnswer is the time in which a caller sends again after an answer.
const afterAnswer = time.Millisecond

// findCallers returns the number of callers that wait for an answer before they send again, or 0. There are such callers if
// batches begin right after answers much more often than by chance, and if in addition batches are sent because a caller waits,
// or begin at the times of answers rather than at regular intervals. Each caller then either has a record under way or has just
// got its answer. So the number of callers is the total time that all records were under way, divided by the elapsed time.
func (l *load) findCallers() (callers int) {
	answers := l.ends()
	if len(answers) < answersMin {
		return 0
	}
	lasted := answers[len(answers)-1] - answers[0]
	window := min(afterAnswer, lasted/time.Duration(2*len(answers)))
	var near time.Duration // total time right after answers
	for i, at := range answers[1:] {
		near += min(window, at-answers[i])
	}
	var thought, begun []time.Duration
	waited := 0
	for i := range l.batches {
		at := l.batches[i].at - l.batches[i].boarded
		if at < answers[0] {
			continue
		}
		begun = append(begun, at)
		if l.batches[i].waited {
			waited++
		}
		last, _ := slices.BinarySearch(answers, at+1)
		if after := at - answers[last-1]; after < window {
			thought = append(thought, after)
		}
	}
	chance := float64(near) / float64(lasted)
	if float64(len(thought))/float64(max(len(begun), 1)) < chance+coupled*(1-chance) {
		return 0
	}
	slices.Sort(thought)
	if 2*waited < len(begun) && !follow(thought, begun) {
		return 0
	}
	l.think = thought[len(thought)/2]
	spent, records := l.spent()
	callers = max(int(math.Round(float64(spent+l.think*time.Duration(records))/float64(lasted))), 1)
	l.single(callers)
	return callers
}

// clearer is how much more regular the intervals between answers and batches must be than the intervals between batches.
const clearer = 4

// follow reports whether answers cause batches to begin. thought are the intervals from answers to batches, begun the times at
// which batches began. If a program sends at its own rate, its batches may also begin after each answer, if the rate happens to
// fit. But then the intervals between batches are just as regular.
func follow(thought, begun []time.Duration) bool {
	begun = together(begun)
	apart := make([]time.Duration, 0, len(begun))
	for i := range begun[1:] {
		apart = append(apart, begun[i+1]-begun[i])
	}
	slices.Sort(apart)
	return len(apart) > 0 && spread(apart) > clearer*spread(thought)
}

// spread returns the interquartile range of sorted times.
func spread(sorted []time.Duration) time.Duration {
	return sorted[len(sorted)*3/4] - sorted[len(sorted)/4]
}

// ends returns the times at which batches had their outcome, without duplicates.
func (l *load) ends() (at []time.Duration) {
	for i := range l.batches {
		if b := &l.batches[i]; b.age > 0 {
			at = append(at, b.at-b.boarded+b.age)
		}
	}
	return together(at)
}

// together sorts times, and removes those that are practically equal to the previous one.
func together(at []time.Duration) []time.Duration {
	slices.Sort(at)
	return slices.CompactFunc(at, func(a, b time.Duration) bool { return (b - a).Abs() < 50*time.Microsecond })
}

// spent returns the total time from records to their outcomes, and the number of records.
func (l *load) spent() (took time.Duration, records int) {
	for i := range l.batches {
		b := &l.batches[i]
		if b.age == 0 {
			continue
		}
		records += int(b.records)
		for after, n := range b.moments() {
			took += time.Duration(n) * (b.age - after)
		}
	}
	return took, records
}

// single divides the arrivals into single records, and shuffles those that arrived at about the same time, because the order in
// which callers get answers is random.
func (l *load) single(callers int) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, a := range l.arrivals {
		for i := range a.records {
			one := a
			one.records, one.bytes = 1, part(a.bytes, int(i), int(a.records))
			l.singles = append(l.singles, one)
		}
	}
	for some := range slices.Chunk(l.singles, callers) {
		random.Shuffle(len(some), func(i, j int) { some[i], some[j] = some[j], some[i] })
	}
}
