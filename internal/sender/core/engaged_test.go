package core

import (
	"testing"
	"time"
)

// If a broker has as many requests in flight as it may have, no batch can leave for it, so the send loop sleeps until one is
// answered.
func TestNewsForABrokerWithAllItsRequestsWakesNobody(t *testing.T) {
	s := newTrips(t, 7)
	partitions := s.topics[0].acc.Partitions()
	wakes := func(partition int) bool {
		s.acc.Inbox.Park()
		if _, err := s.appendRecord(partitions[partition], []byte("x"), true); err != nil {
			t.Fatal(err)
		}
		select {
		case <-s.acc.Inbox.C():
			return true
		default:
			return false
		}
	}
	for i := range s.core.Config.InFlightMax {
		if !wakes(i) {
			t.Errorf("%d requests on the way: the loop sleeps on", i)
		}
		s.news()
	}
	if len(s.requests) != s.core.Config.InFlightMax {
		t.Fatalf("%d requests left", len(s.requests))
	}
	if wakes(5) {
		t.Error("the loop was woken although nothing can leave")
	}
	s.answer(s.requests[0])
	if !wakes(6) {
		t.Error("the loop sleeps on although there is room for a request again")
	}
	s.news()
	if got := len(s.requests[s.core.Config.InFlightMax].Batches); got != 2 {
		t.Errorf("%d of the 2 batches that came together left with the next request", got)
	}
}

// A broker that has as many requests as it may have and answers none takes no data. The time since when must not change while
// other brokers keep the send loop busy. Otherwise, records without a key would continue to go there
// (partitioner.availability.timeout.ms).
func TestABrokerThatAnswersNothingIsStalledSinceItsLastRequest(t *testing.T) {
	s := newTrips(t, 7)
	partitions := s.topics[0].acc.Partitions()
	send := func(partition int) {
		if _, err := s.appendRecord(partitions[partition], []byte("x"), true); err != nil {
			t.Fatal(err)
		}
		s.news()
		s.now += time.Second
		s.core.Tick(s.now)
	}
	for i := range s.core.Config.InFlightMax {
		if since := partitions[0].StalledSince(); since != 0 {
			t.Errorf("stalled since %v with %d requests on the way", since, i)
		}
		send(i)
	}
	full := s.now - time.Second
	if since := partitions[0].StalledSince(); since != full {
		t.Errorf("stalled since %v, the last request left at %v", since, full)
	}
	send(5)
	if since := partitions[0].StalledSince(); since != full {
		t.Errorf("stalled since %v once more is ready, the last request left at %v", since, full)
	}
	s.answer(s.requests[0]) // makes room for the batch that is ready
	s.answer(s.requests[1])
	if since := partitions[0].StalledSince(); since != 0 {
		t.Errorf("stalled since %v after it answered", since)
	}
}
