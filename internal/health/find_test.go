package health

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
)

func TestAJournalsErrorIsATroubleOfItsOwnOnlyIfNothingExplainsIt(t *testing.T) {
	err := errors.New("failed")
	waits := []omnibus.JournalWait{{Topic: "a", Err: err}}
	doubts := []omnibus.JournalWait{{Topic: "a", Err: err, InDoubt: true}}

	for name, test := range map[string]struct {
		before conditions
		waits  []omnibus.JournalWait
		want   Subject
	}{
		"alone":           {conditions{}, nil, Subject{Kind: Sending}},
		"beside a broker": {conditions{{Kind: Broker, Broker: "1"}: err}, nil, Subject{Kind: Broker, Broker: "1"}},
		"beside a topic":  {conditions{}, waits, Subject{Kind: Topic, Topic: "a"}},
		"beside a doubt":  {conditions{{Kind: Topic, Topic: "a"}: err}, doubts, Subject{Kind: Doubt, Topic: "a"}},
	} {
		found := test.before
		findInJournal(found, &omnibus.Stats{JournalStats: omnibus.JournalStats{JournalErr: err}, JournalWaits: test.waits})
		if got := slices.Collect(maps.Keys(found)); !slices.Equal(got, []Subject{test.want}) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestWhatAServiceKnowsItselfBeginsAndEndsWithoutAProducer(t *testing.T) {
	err := errors.New("failed")
	for kind, troubled := range map[Kind]State{
		Database: {DatabaseErr: err},
		Journal:  {Refusals: map[string]error{"a": err}},
		Cluster:  {ClusterErr: err},
		Registry: {RegistryErr: err},
		Source:   {SourceErr: err},
		File:     {UnsentFiles: []string{"app.log"}},
		Input:    {RejectedInput: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			state := troubled
			m := &Monitor{State: func() State { return state }, Rewrite: strings.Clone}

			var got []string
			for second := range 60 {
				if second == 10 {
					state = State{}
				}
				for _, e := range m.Check(t.Context()) {
					got = append(got, fmt.Sprintf("%s %s, %d listed", e.Kind, e.Change, len(m.Report().Troubles)))
				}
				time.Sleep(CheckInterval)
			}

			if want := []string{string(kind) + " began, 1 listed", string(kind) + " ended, 0 listed"}; !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
