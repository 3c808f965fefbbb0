package producertest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/journal"
)

func (r *rig) wantNote(p *omnibus.Producer, name, want string) {
	r.Helper()
	if got, found, err := p.Note(r.Context(), name); string(got) != want || found != (want != "") || err != nil {
		r.Errorf("note %s: %q, %v, %v; want %q", name, got, found, err, want)
	}
}

func TestEnqueueAll_NoteOutlivesRecordsAndProcess(t *testing.T) {
	config := omnibus.Config{Journal: &journal.Journal{Dir: t.TempDir(), BytesMax: 20_000}}
	inBubble(t, 1, config, func(r *rig) {
		var want []string
		for i := range 60 { // several times BytesMax, so the first segments are removed
			value, note := strings.Repeat(string(rune('a'+i%26)), 500), omnibus.JournalNote{}
			switch i {
			case 0:
				note = omnibus.JournalNote{Name: "permanent", Value: []byte("1")}
			case 1:
				note = omnibus.JournalNote{Name: "expiring", Value: []byte("2"), Keep: time.Hour}
			}
			if _, err := r.producer.EnqueueAll(r.Context(), []omnibus.Record{record(value), record("end")}, note); err != nil {
				r.Fatal(err)
			}
			want = append(want, value, "end")
		}
		if err := r.producer.Close(); err != nil {
			r.Fatal(err)
		}
		r.holds(0, want...)
		if _, _, err := r.producer.Note(r.Context(), "permanent"); !errors.Is(err, omnibus.ErrClosed) {
			r.Errorf("after Close: %v", err)
		}
		next := r.open(config)
		defer next.Close()
		r.wantNote(next, "expiring", "2")
		time.Sleep(time.Hour)
		r.wantNote(next, "expiring", "")
		r.wantNote(next, "permanent", "1")
	})
}

// rejectingInterceptor rejects the value "rejected", and collects the outcomes of the other records.
type rejectingInterceptor struct{ outcomes chan error }

var errIntercepted = errors.New("intercepted")

func (i rejectingInterceptor) Before(_ context.Context, r *omnibus.Outgoing) (any, error) {
	if string(r.Value.([]byte)) == "rejected" {
		return nil, errIntercepted
	}
	r.Key = []byte("changed")
	return nil, nil
}

func (i rejectingInterceptor) After(_ any, _ omnibus.Ack, err error) { i.outcomes <- err }

func TestEnqueueAll_StoresNothingAfterAnError(t *testing.T) {
	interceptor := rejectingInterceptor{make(chan error, 100)}
	config := omnibus.Config{Journal: &journal.Journal{Dir: t.TempDir(), BytesMax: 20_000}, Interceptors: []omnibus.Interceptor{interceptor}}
	inBubble(t, 1, config, func(r *rig) {
		note := omnibus.JournalNote{Name: "n", Value: []byte("1")}
		for want, last := range map[error]omnibus.Record{
			errIntercepted:            record("rejected"),
			omnibus.ErrInvalidRecord:  {Topic: "not a name"},
			omnibus.ErrRecordTooLarge: record(strings.Repeat("x", 10_000)),
		} {
			if _, err := r.producer.EnqueueAll(r.Context(), []omnibus.Record{record("first"), last}, note); !errors.Is(err, want) {
				r.Errorf("got %v, want %v", err, want)
			}
			for first := true; first || len(interceptor.outcomes) > 0; first = false {
				if err := <-interceptor.outcomes; !errors.Is(err, want) {
					r.Errorf("the interceptor got %v, want %v", err, want)
				}
			}
		}
		for _, invalid := range []omnibus.JournalNote{{Value: []byte("1")}, {Name: "n", Keep: -1}, {Name: "n", Value: make([]byte, 1<<20)}} {
			if _, err := r.producer.EnqueueAll(r.Context(), []omnibus.Record{record("first")}, invalid); !errors.Is(err, omnibus.ErrInvalidRecord) {
				r.Errorf("got %v", err)
			}
		}
		r.wantNote(r.producer, "n", "")
		records := []omnibus.Record{record("a"), record("b")}
		d, err := r.producer.EnqueueAll(r.Context(), records, note)
		if ack, waitErr := d.Wait(r.Context()); err != nil || waitErr != nil || ack.Offset != 1 || records[0].Key != nil {
			r.Errorf("%+v, %v, %v; the caller's key is %q", ack, err, waitErr, records[0].Key)
		}
		if err := errors.Join(<-interceptor.outcomes, <-interceptor.outcomes); err != nil {
			r.Error(err)
		}
		r.holds(0, "a", "b")
	})
}

func TestEnqueueAll_FullJournalRejectsWholeGroup(t *testing.T) {
	inBubble(t, 1, omnibus.Config{Journal: &journal.Journal{Dir: t.TempDir(), BytesMax: 20_000}}, func(r *rig) {
		r.cluster.StopNode(1)
		records := slices.Repeat([]omnibus.Record{record(strings.Repeat("x", 1000))}, 8)
		for i, want := range []error{nil, nil, omnibus.ErrBufferFull} {
			if _, err := r.producer.EnqueueAll(r.Context(), records, omnibus.JournalNote{Name: "n", Value: []byte{'0' + byte(i)}}); !errors.Is(err, want) {
				r.Errorf("group %d: %v", i, err)
			}
		}
		r.wantNote(r.producer, "n", "1")
		if got := r.producer.Stats().JournalRecords; got != 16 {
			r.Errorf("%d records are stored", got)
		}
		if err := r.cluster.StartNode(1); err != nil {
			r.Error(err)
		}
	})
}

func TestEnqueueAll_NeedsAJournalWithoutSpill(t *testing.T) {
	for _, config := range []omnibus.Config{{}, {Journal: &journal.Journal{Dir: t.TempDir(), Spill: true}}} {
		inBubble(t, 1, config, func(r *rig) {
			_, err := r.producer.EnqueueAll(r.Context(), []omnibus.Record{record("a")}, omnibus.JournalNote{})
			if _, _, noteErr := r.producer.Note(r.Context(), "n"); !errors.Is(err, omnibus.ErrNoJournal) || !errors.Is(noteErr, omnibus.ErrNoJournal) {
				r.Errorf("got %v and %v", err, noteErr)
			}
		})
	}
}
