package produce

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// TestWhyAJobWasGivenUpIsToldThoughItEndsAtOnce ends a watch at the moment at which the job is given up.
func TestWhyAJobWasGivenUpIsToldThoughItEndsAtOnce(t *testing.T) {
	for range 50 {
		var said bytes.Buffer
		j := idle(&said)
		j.run.factory = &cli.Factory{IO: &cli.IO{}}
		reading, giveUp := context.WithCancelCause(t.Context())
		giveUp(errors.New("no such topic"))
		w := &monitor{sink: j.producerSink, stop: make(chan struct{}), ended: make(chan struct{})}
		close(w.stop)
		w.run(reading)
		if said.String() != "omnibus: gave up: no such topic\n" {
			t.Fatalf("it says %q", said.String())
		}
	}
}
