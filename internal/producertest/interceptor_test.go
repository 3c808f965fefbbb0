package producertest

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/sim"
	"github.com/omnibus-kafka/omnibus/serde"
)

// recorder is an interceptor that records its calls in a diary, which the whole chain shares.
type recorder struct {
	name   string
	diary  *diary
	before func(*omnibus.Outgoing) error
	after  func(omnibus.Ack, error)
}

// diary has the calls of a chain, in order.
type diary struct {
	mu struct {
		sync.Mutex
		lines []string
	}
}

func (d *diary) note(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.lines = append(d.mu.lines, fmt.Sprintf(format, args...))
}

func (d *diary) read() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.Join(d.mu.lines, ", ")
}

func (i *recorder) Before(_ context.Context, r *omnibus.Outgoing) (any, error) {
	i.diary.note("before %s", i.name)
	if i.before != nil {
		if err := i.before(r); err != nil {
			return nil, err
		}
	}
	return i.name + "'s state", nil
}

func (i *recorder) After(state any, ack omnibus.Ack, err error) {
	i.diary.note("after %s with %v, failed: %v", i.name, state, err != nil)
	if i.after != nil {
		i.after(ack, err)
	}
}

func TestInterceptorsRunInOrderAndBackwardsWithTheirState(t *testing.T) {
	d := new(diary)
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{&recorder{name: "a", diary: d}, &recorder{name: "b", diary: d}}}
	inBubble(t, 1, config, func(r *rig) {
		r.enqueueFunc(record("x"), func(omnibus.Ack, error) { d.note("callback") })
		r.flush()
		synctest.Wait()
		const want = "before a, before b, after b with b's state, failed: false, after a with a's state, failed: false, callback"
		if got := d.read(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

func TestAfterRunsForEveryVerb(t *testing.T) {
	d := new(diary)
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{&recorder{name: "a", diary: d}}}
	inBubble(t, 1, config, func(r *rig) {
		r.send(record("x"))
		r.enqueue(record("x"))
		r.enqueueFunc(record("x"), nil)
		if _, err := r.producer.TryEnqueue(r.Context(), record("x")); err != nil {
			t.Error(err)
		}
		r.producer.SendAll(r.Context(), []omnibus.Record{record("x"), record("x")})
		r.flush()
		synctest.Wait()
		if n := strings.Count(d.read(), "after a"); n != 6 {
			t.Errorf("%d of 6: %s", n, d.read())
		}
	})
}

func TestAnInterceptorMayChangeTheRecord(t *testing.T) {
	at := time.UnixMilli(12345)
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{&recorder{name: "a", diary: new(diary), before: func(o *omnibus.Outgoing) error {
		o.Topic, o.Partition, o.Timestamp = "u", omnibus.At(1), at
		o.Headers = append(o.Headers, omnibus.Header{Key: "trace", Value: []byte("1")})
		o.Key, o.Value = append([]byte("k"), o.Key.([]byte)...), []byte(nil)
		o.Tag++
		return nil
	}}}}
	inBubble(t, 1, config, func(r *rig) {
		r.cluster.AddTopic("u", 2, sim.TopicOptions{})
		given := omnibus.Record{Topic: "t", Key: []byte("ey"), Value: []byte("v"), Headers: []omnibus.Header{{Key: "own"}}, Tag: 7}
		ack := r.send(given)
		if ack.Topic != "u" || ack.Partition != 1 || !ack.Timestamp.Equal(at) || ack.Tag != 8 {
			t.Errorf("%+v", ack)
		}
		got := r.cluster.Records("u", 1)[0]
		if string(got.Key) != "key" || got.Value != nil || !got.Timestamp.Equal(at) || len(got.Headers) != 2 || got.Headers[0].Key != "own" || got.Headers[1].Key != "trace" {
			t.Errorf("%+v", got)
		}
		if given.Topic != "t" || len(given.Headers) != 1 {
			t.Errorf("the caller's record was changed: %+v", given)
		}
	})
}

func TestAnInterceptorThatRefusesIsHeard(t *testing.T) {
	d := new(diary)
	no := errors.New("not on Sundays")
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{
		&recorder{name: "a", diary: d, after: func(ack omnibus.Ack, err error) {
			if !errors.Is(err, no) || ack.Offset != -1 || ack.Topic != "t" || ack.Tag != 5 {
				d.note("told %+v, %v", ack, err)
			}
		}},
		&recorder{name: "b", diary: d, before: func(*omnibus.Outgoing) error { return no }},
		&recorder{name: "c", diary: d},
	}}
	inBubble(t, 1, config, func(r *rig) {
		called := false
		err := r.producer.EnqueueFunc(r.Context(), omnibus.Record{Topic: "t", Tag: 5}, func(omnibus.Ack, error) { called = true })
		if e := r.failed(err, true, "not on Sundays", "interceptor 1"); e.Where != "interceptor" || e.Tag != 5 || !errors.Is(err, no) {
			t.Errorf("%+v", e)
		}
		synctest.Wait()
		if got := d.read(); called || got != "before a, before b, after a with a's state, failed: true" {
			t.Errorf("callback called: %v; %s", called, got)
		}
		if s := r.producer.Stats(); s.Refused != 1 || s.Accepted != 0 {
			t.Errorf("%d refused, %d accepted", s.Refused, s.Accepted)
		}
	})
}

func TestInterceptorsSeeRecordsThatAreRefusedBehindThem(t *testing.T) {
	d := new(diary)
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{&recorder{name: "a", diary: d}}, MaxBlock: time.Second}
	inBubble(t, 1, config, func(r *rig) {
		for _, topic := range []string{"missing", "not a name"} {
			_, err := r.producer.Send(r.Context(), omnibus.Record{Topic: topic})
			r.failed(err, true)
		}
		if n := strings.Count(d.read(), "after a with a's state, failed: true"); n != 2 {
			t.Error(d.read())
		}
	})
}

func TestInterceptorsAreToldOfFailuresToo(t *testing.T) {
	d := new(diary)
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{&recorder{name: "a", diary: d}}}
	inBubble(t, 1, config, func(r *rig) {
		r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.PolicyViolation.Code)))
		_, err := r.producer.Send(r.Context(), record("x"))
		r.failed(err, true)
		synctest.Wait()
		if got := d.read(); got != "before a, after a with a's state, failed: true" {
			t.Error(got)
		}
	})
}

func TestAnInterceptorMustKeepTheTypes(t *testing.T) {
	for what, change := range map[string]func(*omnibus.Outgoing) error{
		"key":   func(o *omnibus.Outgoing) error { o.Key = "text"; return nil },
		"value": func(o *omnibus.Outgoing) error { o.Value = 5; return nil },
	} {
		d := new(diary)
		config := omnibus.Config{Interceptors: []omnibus.Interceptor{&recorder{name: "a", diary: d, before: change}}}
		inBubble(t, 1, config, func(r *rig) {
			_, err := r.producer.Send(r.Context(), record("x"))
			r.failed(err, true, what, "type must not change")
			typed := omnibus.ForTopic(r.producer, "t", serde.Bytes, serde.Bytes)
			_, err = typed.Send(r.Context(), []byte("k"), []byte("v"))
			r.failed(err, true, what, "type must not change")
			if n := strings.Count(d.read(), "after a"); n != 2 {
				t.Errorf("%s: %s", what, d.read())
			}
		})
	}
}

func TestAPanickingInterceptorRefusesItsRecordOnly(t *testing.T) {
	d := new(diary)
	panics := true
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{
		&recorder{name: "a", diary: d, after: func(omnibus.Ack, error) { panic("after") }},
		&recorder{name: "b", diary: d, before: func(*omnibus.Outgoing) error {
			if panics {
				panic("before")
			}
			return nil
		}},
	}}
	inBubble(t, 1, config, func(r *rig) {
		_, err := r.producer.Send(r.Context(), record("x"))
		r.failed(err, true, "before")
		if !errors.Is(err, omnibus.ErrPanic) {
			t.Error(err)
		}
		panics = false
		called := make(chan struct{})
		r.enqueueFunc(record("y"), func(omnibus.Ack, error) { close(called) })
		<-called
		if n := r.producer.Stats().Panics; n != 3 {
			t.Errorf("%d panics, want one in Before and two in After", n)
		}
		r.holds(0, "y")
	})
}

func TestTypedTopicsShowInterceptorsTheirTypes(t *testing.T) {
	type order struct{ Number int }
	var seen []string
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{&recorder{name: "a", diary: new(diary), before: func(o *omnibus.Outgoing) error {
		seen = append(seen, fmt.Sprintf("%T %T", o.Key, o.Value))
		if v, ok := o.Value.(order); ok {
			v.Number++
			o.Value = v
		}
		return nil
	}}}}
	inBubble(t, 1, config, func(r *rig) {
		orders := omnibus.ForTopic(r.producer, "t", serde.String, serde.JSON[order])
		if _, err := orders.Send(r.Context(), "k", order{41}); err != nil {
			t.Fatal(err)
		}
		if _, err := orders.Delete(r.Context(), "k"); err != nil {
			t.Fatal(err)
		}
		if want := []string{"string producertest.order", "string <nil>"}; !slices.Equal(seen, want) {
			t.Errorf("%q", seen)
		}
		log := r.cluster.Records("t", 0)
		if string(log[0].Value) != `{"Number":42}` || log[1].Value != nil {
			t.Errorf("%s, %v", log[0].Value, log[1].Value)
		}
	})
}

func TestATypedTopicCarriesEverything(t *testing.T) {
	inBubble(t, 4, omnibus.Config{}, func(r *rig) {
		at := time.UnixMilli(99)
		plain := omnibus.ForTopic(r.producer, "t", serde.String, serde.Int64)
		ack, err := plain.SendRecord(r.Context(), omnibus.TopicRecord[string, int64]{
			Key: "k", Value: 7, Partition: omnibus.At(3), Timestamp: at, Headers: []omnibus.Header{{Key: "h"}}, Tag: 5,
		})
		if err != nil || ack.Partition != 3 || ack.Tag != 5 || !ack.Timestamp.Equal(at) {
			t.Errorf("%+v, %v", ack, err)
		}
		got := r.cluster.Records("t", 3)[0]
		if string(got.Key) != "k" || !sameBytes(got.Value, []byte{0, 0, 0, 0, 0, 0, 0, 7}) || len(got.Headers) != 1 || got.Headers[0].Value != nil {
			t.Errorf("%+v", got)
		}
		d, err := plain.Enqueue(r.Context(), "k", 1)
		if err != nil {
			t.Fatal(err)
		}
		if ack, err := d.Wait(r.Context()); err != nil || ack.Partition != omnibus.JavaPartition([]byte("k"), 4) {
			t.Error(ack, err)
		}
		var seen ledger
		if err := plain.EnqueueFunc(r.Context(), "k", 2, seen.note); err != nil {
			t.Error(err)
		}
		if _, err := plain.TryEnqueue(r.Context(), "k", 0); err != nil {
			t.Error(err)
		}
		r.flush()
		synctest.Wait()
		if all := seen.all(); len(all) != 1 || all[0].err != nil || all[0].ack.Offset != 1 {
			t.Errorf("%+v", all)
		}
	})
}

func TestNullAndEmptyAreDifferentForTypedTopics(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		texts := omnibus.ForTopic(r.producer, "t", serde.String, serde.String)
		raw := omnibus.ForTopic(r.producer, "t", serde.NoKey, serde.Bytes)
		for _, send := range []func() (omnibus.Ack, error){
			func() (omnibus.Ack, error) { return texts.Send(r.Context(), "", "") },
			func() (omnibus.Ack, error) { return texts.Delete(r.Context(), "") },
			func() (omnibus.Ack, error) { return raw.Send(r.Context(), struct{}{}, nil) },
			func() (omnibus.Ack, error) { return raw.Send(r.Context(), struct{}{}, []byte{}) },
		} {
			if _, err := send(); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for _, rec := range r.cluster.Records("t", 0) {
			got = append(got, fmt.Sprint(rec.Key == nil, rec.Value == nil))
		}
		if want := []string{"false false", "false true", "true true", "true false"}; !slices.Equal(got, want) {
			t.Errorf("null keys and values: %v, want %v", got, want)
		}
	})
}

func TestSerializersMayAddHeaders(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		schema := func(dst []byte, m serde.Meta, v string) ([]byte, error) {
			if m.Topic != "t" || m.IsKey || m.Context == nil {
				t.Errorf("%+v", m)
			}
			m.Headers.Add("schema", []byte{byte(m.Headers.Len())})
			return append(dst, v...), nil
		}
		typed := omnibus.ForTopic(r.producer, "t", serde.String, schema)
		for range 2 { // the second record must not see data of the first
			_, err := typed.SendRecord(r.Context(), omnibus.TopicRecord[string, string]{Value: "v", Headers: []omnibus.Header{{Key: "own", Value: []byte("1")}}})
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, rec := range r.cluster.Records("t", 0) {
			if len(rec.Headers) != 2 || rec.Headers[0].Key != "own" || rec.Headers[1].Key != "schema" || rec.Headers[1].Value[0] != 1 {
				t.Errorf("%+v", rec.Headers)
			}
		}
	})
}

func TestASerializerThatFailsOrPanicsRefusesItsRecordOnly(t *testing.T) {
	broken := errors.New("no such field")
	fails := func([]byte, serde.Meta, int) ([]byte, error) { return nil, broken }
	panics := func([]byte, serde.Meta, int) ([]byte, error) { panic("oh no") }
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		_, err := omnibus.ForTopic(r.producer, "t", serde.String, fails).Send(r.Context(), "k", 1)
		if e := r.failed(err, true, "no such field"); e.Where != "value serializer" || !errors.Is(err, broken) {
			t.Errorf("%+v", e)
		}
		_, err = omnibus.ForTopic(r.producer, "t", panics, serde.String).Send(r.Context(), 1, "v")
		if e := r.failed(err, true, "oh no"); e.Where != "key serializer" || !errors.Is(err, omnibus.ErrPanic) {
			t.Errorf("%+v", e)
		}
		if s := r.producer.Stats(); s.Panics != 1 || s.Refused != 2 {
			t.Errorf("%d panics, %d refused", s.Panics, s.Refused)
		}
		r.send(record("fine"))
		r.holds(0, "fine")
	})
}

func TestBytesThatASerializerKeepsAreNotOverwritten(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		kept := append(make([]byte, 0, 1024), "kept"...)
		typed := omnibus.ForTopic(r.producer, "t", serde.NoKey, func(dst []byte, _ serde.Meta, v string) ([]byte, error) {
			if v == "" {
				return kept, nil // this violates the rules for serializers, but is an easy mistake
			}
			return append(dst, v...), nil
		})
		for _, v := range []string{"", "other", strings.Repeat("long", 300), "", "other"} {
			if _, err := typed.Send(r.Context(), struct{}{}, v); err != nil {
				r.Fatal(err)
			}
		}
		if string(kept) != "kept" {
			r.Errorf("the application's bytes became %q", kept)
		}
	})
}

// picky is a recorder that wants only records with a header "wanted", and adds a header to the others.
type picky struct{ recorder }

func (i *picky) Select(_ context.Context, headers []omnibus.Header) ([]omnibus.Header, bool) {
	for _, h := range headers {
		switch h.Key {
		case "wanted":
			return headers, true
		case "harmful":
			panic("harmful")
		}
	}
	return []omnibus.Header{{Key: "seen by " + i.name}}, false
}

func TestSelectiveInterceptorsSeeWhatTheyWant(t *testing.T) {
	d := new(diary)
	a, b := &picky{recorder{name: "a", diary: d}}, &picky{recorder{name: "b", diary: d}}
	for _, e := range []struct {
		name         string
		interceptors []omnibus.Interceptor
		header       string
		did, headers string
	}{
		{"nobody", []omnibus.Interceptor{a, b}, "x", "callback", "seen by b"},
		{"both", []omnibus.Interceptor{a, b}, "wanted",
			"before a, before b, after b with b's state, failed: false, after a with a's state, failed: false, callback", "wanted"},
		{"the others", []omnibus.Interceptor{a, &recorder{name: "c", diary: d}, b}, "x",
			"before c, after c with c's state, failed: false, callback", "seen by b"},
	} {
		t.Run(e.name, func(t *testing.T) {
			inBubble(t, 1, omnibus.Config{Interceptors: e.interceptors}, func(r *rig) {
				headers := []omnibus.Header{{Key: e.header}}
				callback := func(omnibus.Ack, error) { d.note("callback") }
				r.enqueueFunc(omnibus.Record{Topic: "t", Headers: headers}, callback)
				r.flush()
				synctest.Wait()
				typed := omnibus.ForTopic(r.producer, "t", serde.String, serde.String)
				second := omnibus.TopicRecord[string, string]{Headers: headers}
				if err := typed.EnqueueRecordFunc(r.Context(), second, callback); err != nil {
					t.Error(err)
				}
				r.flush()
				synctest.Wait()
				if want := e.did + ", " + e.did; d.read() != want {
					t.Errorf("got  %s\nwant %s", d.read(), want)
				}
				for _, sent := range r.cluster.Records("t", 0) {
					if len(sent.Headers) != 1 || sent.Headers[0].Key != e.headers {
						t.Errorf("headers %v instead of %q", sent.Headers, e.headers)
					}
				}
			})
			d.mu.lines = nil
		})
	}
}

func TestPanicsInSelectRefuseTheRecord(t *testing.T) {
	d := new(diary)
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{
		&recorder{name: "a", diary: d}, &picky{recorder{name: "b", diary: d}},
	}}
	inBubble(t, 1, config, func(r *rig) {
		_, err := r.producer.Send(r.Context(), omnibus.Record{Topic: "t", Headers: []omnibus.Header{{Key: "harmful"}}})
		if !errors.Is(err, omnibus.ErrPanic) || !omnibus.NotWritten(err) ||
			!strings.Contains(err.Error(), "interceptor 1") {
			t.Error(err)
		}
		if got := d.read(); got != "before a, after a with a's state, failed: true" {
			t.Error(got)
		}
	})
}

func TestRecordsThatNoInterceptorWantsCostNoMemory(t *testing.T) {
	config := omnibus.Config{Interceptors: []omnibus.Interceptor{disinterested{}}}
	inBubble(t, 1, config, func(r *rig) {
		value := make([]byte, 10)
		n := testing.AllocsPerRun(1000, func() {
			if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "t", Value: value}); err != nil {
				t.Fatal(err)
			}
		})
		if n > 0 {
			t.Errorf("%v allocations a record", n)
		}
	})
}

func TestTypedRecordsAndInterceptorsAllocateNothingOfTheirOwn(t *testing.T) {
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector empties pools at random")
	}
	type order struct{ ID int }
	const records = 500
	for _, interceptors := range [][]omnibus.Interceptor{nil, {idleInterceptor{}, idleInterceptor{}}} {
		inBubble(t, 1, omnibus.Config{Interceptors: interceptors}, func(r *rig) {
			orders, value := omnibus.ForTopic(r.producer, "t", serde.NoKey, serde.JSON[*order]), &order{7}
			n := testing.AllocsPerRun(5, func() {
				for range records {
					if err := orders.EnqueueFunc(r.Context(), struct{}{}, value, func(omnibus.Ack, error) {}); err != nil {
						t.Fatal(err)
					}
				}
				if err := r.producer.Flush(r.Context()); err != nil {
					t.Fatal(err)
				}
			})
			if n >= records { // the requests and the broker allocate
				t.Errorf("%d interceptors: %v allocations for %d records", len(interceptors), n, records)
			}
		})
	}
}

func TestInterceptorsWithoutStateGetEachOutcome(t *testing.T) {
	for _, outcome := range []string{"acknowledged", "refused", "expired while held"} {
		d, run := new(diary), inBubble
		if outcome == "expired while held" {
			run = duringOutage
		}
		run(t, 1, omnibus.Config{Interceptors: []omnibus.Interceptor{outcomeNoter{"a", d}, outcomeNoter{"b", d}}}, func(r *rig) {
			if outcome == "refused" {
				r.cluster.SetScript(sim.ScriptAll(sim.Produce, refuse(kerr.PolicyViolation.Code)))
			}
			callback := func(ack omnibus.Ack, err error) {
				if d.note("callback %d", ack.Tag); (err == nil) != (outcome == "acknowledged") {
					t.Errorf("%s: %v", outcome, err)
				}
			}
			for tag, own := range []func(omnibus.Ack, error){callback, callback, nil} {
				if err := r.producer.EnqueueFunc(r.Context(), omnibus.Record{Topic: "t", Tag: uint64(tag)}, own); err != nil {
					t.Fatal(err)
				}
			}
			if err := r.producer.Flush(r.Context()); err != nil {
				t.Fatal(err)
			}
			if got := d.read(); got != "b 0, a 0, callback 0, b 1, a 1, callback 1, b 2, a 2" {
				t.Errorf("%s: %s", outcome, got)
			}
		})
	}
}

// outcomeNoter is an interceptor without a state.
type outcomeNoter struct {
	name string
	*diary
}

func (outcomeNoter) Before(context.Context, *omnibus.Outgoing) (any, error) { return nil, nil }
func (n outcomeNoter) After(_ any, ack omnibus.Ack, _ error)                { n.note("%s %d", n.name, ack.Tag) }

func TestAnInterceptorMayKeepTheRecordInItsState(t *testing.T) {
	d := new(diary)
	inBubble(t, 1, omnibus.Config{Interceptors: []omnibus.Interceptor{recordKeeper{d}, idleInterceptor{}}}, func(r *rig) {
		for _, value := range []string{"a", "b"} {
			if _, err := r.producer.Enqueue(r.Context(), omnibus.Record{Topic: "t", Value: []byte(value)}); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.producer.Flush(r.Context()); err != nil {
			t.Fatal(err)
		}
		if got := d.read(); got != "a, b" {
			t.Error(got)
		}
	})
}

// recordKeeper is an interceptor whose state is the record.
type recordKeeper struct{ *diary }

func (recordKeeper) Before(_ context.Context, r *omnibus.Outgoing) (any, error) { return r, nil }
func (k recordKeeper) After(state any, _ omnibus.Ack, _ error) {
	k.note("%s", state.(*omnibus.Outgoing).Value)
}

// disinterested is an interceptor that wants no records.
type disinterested struct{ omnibus.Interceptor }

func (disinterested) Select(_ context.Context, headers []omnibus.Header) ([]omnibus.Header, bool) {
	return headers, false
}
