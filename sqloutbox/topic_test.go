package sqloutbox_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/serde"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

// fakePgx has the method of pgx's transactions, and keeps the arguments of its last statement.
type fakePgx struct {
	args []any
	err  error
}

func (tx *fakePgx) Exec(_ context.Context, _ string, args ...any) (tag string, err error) {
	tx.args = args
	return "INSERT 0 1", tx.err
}

// notingInterceptor adds a header with its name, and notes its calls.
type notingInterceptor struct {
	name   string
	calls  *[]string
	change func(*omnibus.Outgoing) error
}

func (i notingInterceptor) Before(_ context.Context, r *omnibus.Outgoing) (any, error) {
	r.Headers = append(slices.Clip(r.Headers), omnibus.Header{Key: i.name})
	if i.change != nil {
		return i.name, i.change(r)
	}
	return i.name, nil
}

func (i notingInterceptor) After(state any, ack omnibus.Ack, err error) {
	*i.calls = append(*i.calls, fmt.Sprintf("%v %d %v", state, ack.Offset, err != nil))
}

// uninterested selects no record.
type uninterested struct{ notingInterceptor }

func (uninterested) Select(_ context.Context, headers []omnibus.Header) ([]omnibus.Header, bool) {
	return append(slices.Clip(headers), omnibus.Header{Key: "selected"}), false
}

func TestATypedEventPassesInterceptorsAndSerializers(t *testing.T) {
	var calls []string
	value := func(dst []byte, m serde.Meta, v int) ([]byte, error) {
		m.Headers.Add("schema", []byte(m.Topic))
		return fmt.Append(dst, v), nil
	}
	double := func(r *omnibus.Outgoing) error {
		r.Value = 2 * r.Value.(int)
		return nil
	}
	orders := sqloutbox.ForTopic(sqloutbox.DefaultTable.MySQL(), "orders", serde.String, value,
		notingInterceptor{"a", &calls, double}, uninterested{notingInterceptor{"never", &calls, nil}}, notingInterceptor{"b", &calls, nil})
	var tx fakePgx
	err := orders.InsertRecord(t.Context(), sqloutbox.Pgx(&tx), omnibus.TopicRecord[string, int]{
		Key: "17", Value: 21, Partition: omnibus.At(3), Timestamp: time.UnixMilli(1234), Headers: []omnibus.Header{{Key: "own"}},
	})
	want := []any{"orders", []byte("17"), []byte("42"), `{"own":null,"a":null,"selected":null,"b":null,"schema":"orders"}`, 3, 1234}
	if err != nil || fmt.Sprint(tx.args) != fmt.Sprint(want) || !slices.Equal(calls, []string{"b -1 false", "a -1 false"}) {
		t.Errorf("arguments %v, calls %q, %v", tx.args, calls, err)
	}
}

func TestATypedEventTellsEmptyFromNull(t *testing.T) {
	var tx fakePgx
	orders := sqloutbox.ForTopic(sqloutbox.DefaultTable, "orders", serde.String, serde.String)
	err := orders.InsertRecord(t.Context(), sqloutbox.Pgx(&tx), omnibus.TopicRecord[string, string]{Value: "ignored", Tombstone: true})
	if err != nil || tx.args[1] == nil || tx.args[2] != nil {
		t.Errorf("arguments %#v, %v", tx.args, err)
	}
}

func TestATypedEventFailsInItsTransaction(t *testing.T) {
	failure := errors.New("failure")
	value := func(dst []byte, _ serde.Meta, v string) ([]byte, error) {
		if v == "invalid" {
			return nil, failure
		}
		return dst, nil
	}
	for name, e := range map[string]struct {
		change         func(*omnibus.Outgoing)
		rejection, sql error
		want           error
	}{
		"interceptor":    {rejection: failure, want: failure},
		"database":       {sql: failure, want: failure},
		"serializer":     {change: func(r *omnibus.Outgoing) { r.Value = "invalid" }, want: failure},
		"another type":   {change: func(r *omnibus.Outgoing) { r.Key = 17 }, want: omnibus.ErrInvalidRecord},
		"bad topic":      {change: func(r *omnibus.Outgoing) { r.Topic = "bad topic" }, want: omnibus.ErrInvalidRecord},
		"long topic":     {change: func(r *omnibus.Outgoing) { r.Topic = strings.Repeat("a", 250) }, want: omnibus.ErrInvalidRecord},
		"internal topic": {change: func(r *omnibus.Outgoing) { r.Topic = "__consumer_offsets" }, want: omnibus.ErrInvalidRecord},
		"before 1970":    {change: func(r *omnibus.Outgoing) { r.Timestamp = time.UnixMilli(-1) }, want: omnibus.ErrInvalidRecord},
		"after 9999":     {change: func(r *omnibus.Outgoing) { r.Timestamp = time.Unix(1<<40, 0) }, want: omnibus.ErrInvalidRecord},
	} {
		var calls []string
		tx := fakePgx{err: e.sql}
		second := notingInterceptor{"b", &calls, func(r *omnibus.Outgoing) error {
			if e.change != nil {
				e.change(r)
			}
			return e.rejection
		}}
		orders := sqloutbox.ForTopic(sqloutbox.DefaultTable, "orders", serde.String, value, notingInterceptor{"a", &calls, nil}, second)
		err := orders.Insert(t.Context(), sqloutbox.Pgx(&tx), "17", "paid")
		if !errors.Is(err, e.want) || (tx.args != nil) != (e.sql != nil) || !slices.Contains(calls, "a -1 true") {
			t.Errorf("%s: arguments %v, calls %q, %v", name, tx.args, calls, err)
		}
	}
}

// testTimestamps needs an outbox with a relay.
func (o *outbox) testTimestamps(table sqloutbox.Inserter) {
	began := time.Now().Truncate(time.Millisecond)
	own := began.Add(-time.Hour).In(time.FixedZone("", 5*3600))
	err := table.Insert(o.Context(), o.db, omnibus.Record{Topic: "timed", Partition: omnibus.At(0), Timestamp: own},
		omnibus.Record{Topic: "timed", Partition: omnibus.At(0)})
	if err != nil {
		o.Fatal(err)
	}
	if got := o.read("timed", 2); !got[0].Timestamp.Equal(own) || got[1].Timestamp.Before(began) {
		o.Errorf("the timestamps are %v and %v, want %v and now", got[0].Timestamp, got[1].Timestamp, own)
	}
}

func TestARecordKeepsItsTimestampInTheFirstFormat(t *testing.T) {
	t.Parallel()
	o := newOutbox(t)
	tables, err := os.ReadFile("testdata/format-1.sql")
	if err != nil {
		t.Fatal(err)
	}
	o.exec(string(tables))
	defer o.relay()()
	o.testTimestamps(sqloutbox.DefaultTable)
}
