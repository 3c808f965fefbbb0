package omnibus

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFakeCanReturnEachFailure(t *testing.T) {
	r := Record{Topic: "t", Partition: At(2), Value: []byte("v"), Tag: 7, Opaque: "o"}
	for _, test := range []struct {
		err, cause error
		notWritten bool
	}{
		{NewNotWrittenError(r, ErrBufferFull), ErrBufferFull, true},
		{NewUnknownError(r, ErrDeliveryTimeout), ErrDeliveryTimeout, false},
		{NewUnknownError(r, ErrKept), ErrKept, false},
	} {
		_, waited := NewDelivery(Ack{}, test.err).Wait(t.Context())
		for _, err := range []error{test.err, waited} {
			e, ok := errors.AsType[*RecordError](err)
			if !ok || !errors.Is(err, test.cause) || NotWritten(err) != test.notWritten || Unknown(err) == test.notWritten ||
				e.Topic != "t" || e.Partition != 2 || e.Tag != 7 || e.Opaque != "o" {
				t.Errorf("got %#v, want %v, not written: %t", err, test.cause, test.notWritten)
			}
		}
		if got, ok := test.err.(*RecordError).Record(); !ok || !reflect.DeepEqual(got, r) {
			t.Errorf("the error's record is %+v", got)
		}
	}
	if _, err := NewDelivery(Ack{}, ErrInDoubt).Wait(t.Context()); !Unknown(err) || !errors.Is(err, ErrInDoubt) {
		t.Errorf("a bare cause became %v", err)
	}
}

func TestAFakeDeliveryReturnsItsAck(t *testing.T) {
	for _, appended := range []bool{false, true} {
		want := Ack{Topic: "t", Partition: 2, Offset: 41, Timestamp: time.UnixMilli(1e12), LogAppendTime: appended, Tag: 7, Opaque: "o"}
		d := NewDelivery(want, nil)
		if got, err := d.Wait(t.Context()); got != want || err != nil || !d.Done() || d.Stored(t.Context()) != nil {
			t.Errorf("got %+v, %v; want %+v, done and stored", got, err, want)
		}
	}
}

func TestAFakeDeliveryCanStayPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := NewDelivery(Ack{}, &PendingError{Trouble: ErrNoLeader})
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_, err := d.Wait(ctx)
		if pending, ok := errors.AsType[*PendingError](err); !ok || pending.Trouble != ErrNoLeader || ctx.Err() == nil || d.Done() {
			t.Errorf("got %v, want a wait until the context ends", err)
		}
	})
}
