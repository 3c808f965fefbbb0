package topiccopy

import (
	"bytes"
	"encoding/binary"
	"math"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
)

var lastRun = time.UnixMilli(1_795_000_000_000)

// sampleState returns what the sample of a format has.
func sampleState(format int) *State {
	s := &State{
		Source: fetch.Identity{Name: "orders", Cluster: "old", ID: [16]byte{1, 15: 2}}, Target: fetch.Identity{Name: "orders-copy", Cluster: "new"},
		Since: timeFlag{text: "2h"}, Translate: "auto", Placement: kept, CaughtUpAt: lastRun,
		Positions: []fetch.Position{{Offset: 0, Epoch: fetch.NoEpoch}, {Offset: 1 << 40, Epoch: 7}},
	}
	if format > 1 {
		s.Since.at = lastRun.Add(-2 * time.Hour)
		s.Placement = byNumber
		s.Partitioner = "sarama-hash"
		s.PassedUntil = timeFlag{text: "1h", at: lastRun.Add(-time.Hour)}
		s.IsAtEnd = true
		s.CaughtUpAt = lastRun.Add(-time.Minute)
	}
	return s
}

func TestState_OpensTheStoredSamples(t *testing.T) {
	for i, name := range []string{"testdata/format-1", "testdata/format-2"} {
		format := i + 1
		sample, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}

		if got, err := ParseState(sample, lastRun); err != nil || !reflect.DeepEqual(got, sampleState(format)) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
		if encoded := sampleState(format).Append(nil); format == formatVersion && !bytes.Equal(encoded, sample) {
			t.Errorf("the encoding has changed without a new version: %q", encoded)
		}
	}
}

func TestState_RejectsDamageAndNewerFormats(t *testing.T) {
	encoded := sampleState(formatVersion).Append(nil)
	for size := range encoded {
		if _, err := ParseState(encoded[:size], lastRun); err == nil {
			t.Errorf("the first %d bytes were accepted", size)
		}
	}
	if _, err := ParseState(binary.AppendVarint(nil, formatVersion+1), lastRun); err == nil || !strings.Contains(err.Error(), "newer") {
		t.Errorf("a newer format: %v", err)
	}
}

func TestState_FitsIntoANoteAtItsLimit(t *testing.T) {
	const noteBytesMax = 64 << 10
	s := sampleState(formatVersion)
	s.Source = fetch.Identity{Name: strings.Repeat("x", 249), Cluster: strings.Repeat("x", 100)}
	s.Target = s.Source
	s.Positions = slices.Repeat([]fetch.Position{{Offset: 1<<48 - 1, Epoch: math.MaxInt32}}, storedPartitionsMax)
	if size := len(s.Append(nil)); size > noteBytesMax {
		t.Errorf("%d bytes", size)
	}
}
