package core

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

const (
	ms       = time.Millisecond
	nearby   = 200 * time.Microsecond
	loadSpan = 500 // in the broker's response times
)

// withSlots returns the result of a load whose producer has that many slots, after a warm-up.
func withSlots(t *testing.T, slots int, broker timedBroker, start func(*load) *load) loadResult {
	l := newLoad(t, 12, broker)
	l.core.Config.InFlightMax = slots
	start(l).run(30 * (broker.way + broker.turn))
	return l.run(loadSpan * (broker.way + broker.turn))
}

func steadily(l *load) *load { return l.atRate(500) }

func waiting(l *load) *load { return l.fromCallers(64) }

// passingBy has callers that wait for one record each, and do not come back.
func passingBy(l *load) *load {
	l.isAwaited = true
	return l.atRate(500)
}

func requireAtMost(t *testing.T, what string, got, limit time.Duration) {
	t.Helper()
	if got > limit {
		t.Errorf("%s is %v, want at most %v", what, got, limit)
	}
}

func TestASlowBrokerNearbyIsAsQuickAsWithOneRequestInFlight(t *testing.T) {
	for _, broker := range []timedBroker{{nearby, 7 * ms, 0}, {nearby, 10 * ms, 0.05}, {nearby, 40 * ms, 0.05}, {nearby, 16 * ms, 0.7}} {
		for name, start := range map[string]func(*load) *load{"steady": steadily, "callers": waiting} {
			t.Run(fmt.Sprint(broker.turn, " ", name), func(t *testing.T) {
				five := withSlots(t, 5, broker, start)
				one := withSlots(t, 1, broker, start)
				requireAtMost(t, "the median", five.percentile(50), one.percentile(50)*11/10)
				requireAtMost(t, "the 95th percentile", five.percentile(95), one.percentile(95)*11/10)
			})
		}
	}
}

// Five requests in flight would give five and a half turns, and one would give one and a half times way and turn.
func TestRequestsCoverTheWayToASlowBroker(t *testing.T) {
	for _, broker := range []timedBroker{{10 * ms, 10 * ms, 0.1}, {40 * ms, 20 * ms, 0.1}} {
		got := withSlots(t, 5, broker, steadily)
		ideal := broker.way + broker.turn*3/2
		requireAtMost(t, fmt.Sprint("the median at ", broker.way), got.percentile(50), ideal*11/10)
	}
}

func TestABrokerThatWorksOnRequestsAtOnceGetsThemAll(t *testing.T) {
	for _, broker := range []timedBroker{{10 * ms, 0, 0.05}, {50 * ms, 0, 0.05}, {50 * ms, 0, 0.5}, {250 * ms, 0, 0.3}} {
		for name, start := range map[string]func(*load) *load{"steady": steadily, "callers": waiting} {
			t.Run(fmt.Sprint(broker.way, " ", broker.jitter, " ", name), func(t *testing.T) {
				// Responses come in order, so with jitter most requests take as long as a slow one.
				slow := time.Duration(float64(broker.way) * (1 + broker.jitter/2))
				got := withSlots(t, 5, broker, start)
				requireAtMost(t, "the median", got.percentile(50), slow*14/10)
			})
		}
	}
}

// A measurement lets the requests drain, which makes some records wait a whole round trip.
func TestABrokerThatWorksOnRequestsAtOnceIsNotMeasuredAgain(t *testing.T) {
	broker := timedBroker{way: 40 * ms, jitter: 0.05}
	got := withSlots(t, 5, broker, steadily)
	requireAtMost(t, "the longest latency", slices.Max(got.latencies), broker.way*14/10)
}

// Otherwise they would form two groups, and each would take two turns.
func TestCallersThatComeBackShareOneRequest(t *testing.T) {
	for _, broker := range []timedBroker{{nearby, 10 * ms, 0.05}, {nearby, 16 * ms, 0.7}} {
		got := withSlots(t, 5, broker, waiting)
		requireAtMost(t, fmt.Sprint("the median at ", broker.turn), got.percentile(50), broker.turn*12/10)
	}
}

// Without any wait, a record needs half a turn until its request leaves, and then the way and a turn.
func TestNoRequestWaitsForCallersThatDoNotComeBack(t *testing.T) {
	broker := timedBroker{way: nearby, turn: 10 * ms, jitter: 0.05}
	got := withSlots(t, 5, broker, passingBy)

	if possible := loadSpan; got.requests < possible*99/100 {
		t.Errorf("%d requests in the time for %d", got.requests, possible)
	}
	requireAtMost(t, "the 99th percentile", got.percentile(99), broker.turn*22/10) // a measurement that follows late lets a request wait
}

// With the way a small part of the turn, and turns that vary, a request that left before the response would often wait at the broker.
func TestNoRequestLeavesJustBeforeAResponse(t *testing.T) {
	broker := timedBroker{way: nearby, turn: 40 * ms, jitter: 0.5}
	got := withSlots(t, 5, broker, passingBy)
	requireAtMost(t, "the median", got.percentile(50), broker.turn*16/10)
}

func TestALoneRequestThatIsSlowByChanceDoesNotHideTheQueue(t *testing.T) {
	broker := timedBroker{way: 40 * ms, turn: 20 * ms, jitter: 0.1}
	got := withSlots(t, 5, broker, waiting)
	requireAtMost(t, "the median", got.percentile(50), broker.way+broker.turn*3/2)
}

func TestThePaceFollowsABrokerThatChanges(t *testing.T) {
	const linger = 5 * ms
	fast := timedBroker{way: 2 * ms, turn: nearby, jitter: 0.1}
	slow := timedBroker{way: 2 * ms, turn: 40 * ms, jitter: 0.1}
	atOnce := timedBroker{way: 200 * ms, jitter: 0.1}

	l := newLoad(t, 12, fast).atRate(500)
	for i, phase := range []struct {
		broker timedBroker
		median time.Duration
	}{
		{fast, linger + fast.way},
		{slow, 70 * ms},
		{fast, linger + fast.way},
		{slow, 70 * ms},
		{atOnce, 250 * ms},
		{fast, linger + fast.way},
		{slow, 70 * ms},
	} {
		l.broker = phase.broker
		responseTime := max(phase.broker.way+phase.broker.turn, linger)
		l.run(50 * responseTime)
		requireAtMost(t, fmt.Sprint("the median in phase ", i), l.run(100*responseTime).percentile(50), phase.median)
	}
}

// Full batches keep all slots in use, so no request leaves alone by itself afterwards.
func TestAQueueThatABurstLeftBehindIsDissolved(t *testing.T) {
	l := newLoad(t, 12, timedBroker{way: nearby, turn: 40 * ms})
	l.valueBytes = 20 << 10
	l.atRate(200).run(200 * ms)
	l.valueBytes = 10
	l.run(3 * time.Second)
	requireAtMost(t, "the median", l.run(3*time.Second).percentile(50), 70*ms)
}

func TestABrokerGetsOneRequestForEachLingerWithAnyNumberOfPartitions(t *testing.T) {
	for _, partitions := range []int{12, 200, 2000} {
		l := newLoad(t, partitions, timedBroker{way: nearby, turn: nearby}).atRate(20_000)
		l.run(50 * ms)
		if got := l.run(500 * ms).requests; got > 100 {
			t.Errorf("%d partitions: %d requests in 100 lingers", partitions, got)
		}
	}
}

// Neither can join the other's request, so holding one back would only leave the broker idle.
func TestTwoCallersKeepTheBrokerBusy(t *testing.T) {
	broker := timedBroker{way: nearby, turn: ms, jitter: 0.5}
	got := withSlots(t, 5, broker, func(l *load) *load { return l.fromCallers(2) })
	possible := int(loadSpan * (broker.way + broker.turn) / broker.turn)
	if got.requests < possible*95/100 {
		t.Errorf("%d requests in the time for %d", got.requests, possible)
	}
}

// The partitioner avoids a broker that is stalled for Config.AvailabilityTimeout. A slow one never has all its slots in use.
func TestABrokerThatHoldsRequestsBackIsStalledUntilItResponds(t *testing.T) {
	const turn = 400 * ms
	l := newLoad(t, 12, timedBroker{way: nearby, turn: turn}).atRate(500)
	l.run(30 * turn)
	partition := l.topics[0].acc.Partitions()[0]

	var longest time.Duration
	for end := l.now + 3*turn; l.now < end; {
		l.step(end)
		if since := partition.StalledSince(); since != 0 {
			longest = max(longest, l.now-since)
		}
	}
	if longest < turn*3/4 || longest > turn*5/4 {
		t.Errorf("stalled for at most %v, want about the %v of a response", longest, turn)
	}
}

// Otherwise the first few records after each response would take the slot for a whole round trip.
func TestTheLastSlotOfAFarBrokerWaitsForCallersToFillTheFreedMemory(t *testing.T) {
	const way = 300 * ms
	l := newLoad(t, 12, timedBroker{way: way}).atRate(2000)
	l.core.Config.RequestBytes = 64 << 10
	l.run(20 * way)
	n := l.core.Nodes[0]

	lastSlots := 0
	for end := l.now + 10*way; l.now < end; {
		n.window.bytes = 1 << 20 // as after a backlog
		before := l.measured.requests
		l.step(end)

		tookLastSlot := l.measured.requests > before && n.freeRequestSlots(l.core.Config.InFlightMax) == 0
		if !tookLastSlot {
			continue
		}
		lastSlots++
		if waited := l.now - n.pace.lastResponseAt; waited < way/20 {
			t.Fatalf("the last slot was spent %v after a response", waited)
		}
	}
	if lastSlots == 0 {
		t.Error("no request took the last slot")
	}
}
