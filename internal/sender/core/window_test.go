package core

import (
	"math"
	"testing"
	"time"
)

func TestWhatIsOnItsWayIsWhatIsAnsweredInASecond(t *testing.T) {
	const patience = 25 * time.Second
	for name, c := range map[string]struct {
		bytesPerSecond int
		slow           time.Duration // the minimum time that the broker takes
		least, most    int
	}{
		"a narrow line":                     {50_000, 50 * time.Millisecond, 40_000, 60_000},
		"a narrow line to a slow broker":    {50_000, 2 * time.Second, 40_000, 300_000},
		"a wide line to a slow broker":      {1 << 30, 1500 * time.Millisecond, 50 << 20, math.MaxInt32},
		"a wide line to a broker far away":  {1 << 30, 250 * time.Millisecond, 50 << 20, math.MaxInt32},
		"a broker nearby that answers fast": {1 << 30, 100 * time.Microsecond, 50 << 20, math.MaxInt32},
	} {
		f := flight{}
		for range 100 {
			behind := f.most
			if behind == 0 {
				behind = flightFirst
			}
			took := c.slow + time.Duration(float64(behind)/float64(c.bytesPerSecond)*float64(time.Second))
			f.learn(min(behind, 100<<20), took, 0, patience)
		}
		if f.most < c.least || f.most > c.most {
			t.Errorf("%s: %d bytes may be on their way, want %d to %d", name, f.most, c.least, c.most)
		}
	}
}

func TestTheLimitLeapsOnlyWithTwoWitnesses(t *testing.T) {
	const took = 250 * time.Millisecond
	for name, c := range map[string]struct {
		behind, width int
		took          time.Duration
		want          int
	}{
		"both":                             {31_000, 100 << 20, took + 2*time.Millisecond, 11_968_000},
		"a timer's tick longer":            {31_000, 100 << 20, took + time.Millisecond, 48_890_000},
		"a narrower line":                  {31_000, 1_000_000, took + time.Millisecond, 749_000},
		"the width is not known":           {31_000, 0, took, flightFirst},
		"a proxy before a narrow line":     {31_000, 100 << 20, 2 * took, flightFirst},
		"the last response was slow":       {31_000, 100 << 20, took / 2, flightFirst},
		"hardly more bytes":                {22_600, 100 << 20, took, flightFirst},
		"no more bytes than the last time": {15_000, 100 << 20, took, flightFirst},
	} {
		f := flight{most: flightFirst, behind: 15_000, took: took}
		if f.leap(c.behind, c.took, c.width); f.most/1000 != c.want/1000 {
			t.Errorf("%s: %d bytes may be in flight, want %d", name, f.most, c.want)
		}
	}
}

func TestPartitionsThatAResponseFreesCountAsBacklog(t *testing.T) {
	r := &Request{Node: &Node{grown: 1}}
	for _, p := range []*Partition{
		{batches: make([]*Batch, 3), InFlight: 1},              // a closed batch waits
		{batches: make([]*Batch, 3), InFlight: 1, grown: true}, // the node counts it already
		{batches: make([]*Batch, 2), InFlight: 1},              // the waiting batch may be open and small
	} {
		r.Batches = append(r.Batches, Sent{Partition: p})
	}
	if got := r.backlog(); got != 2 {
		t.Errorf("the backlog is %d, want 2", got)
	}
}
