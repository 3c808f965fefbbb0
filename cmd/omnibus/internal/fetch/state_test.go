package fetch

import (
	"bytes"
	"encoding/binary"
	"math"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var sampleState = &State{
	Source: Identity{Name: "orders", Cluster: "old", ID: [16]byte{1, 15: 2}}, Target: Identity{Name: "orders-copy", Cluster: "new"},
	Since: "2h", Translate: "auto", KeepsPartitions: true, Positions: []Position{{Offset: 0, Epoch: NoEpoch}, {Offset: 1 << 40, Epoch: 7}},
}

func TestState_OpensTheStoredSample(t *testing.T) {
	sample, err := os.ReadFile("testdata/format-1")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := ParseState(sample); err != nil || !reflect.DeepEqual(got, sampleState) {
		t.Errorf("got %+v, %v", got, err)
	}
	if encoded := sampleState.Append(nil); !bytes.Equal(encoded, sample) {
		t.Errorf("the encoding has changed without a new version: %q", encoded)
	}
}

func TestState_RejectsDamageAndNewerFormats(t *testing.T) {
	encoded := sampleState.Append(nil)
	for size := range encoded {
		if _, err := ParseState(encoded[:size]); err == nil {
			t.Errorf("the first %d bytes were accepted", size)
		}
	}
	if _, err := ParseState(binary.AppendVarint(nil, formatVersion+1)); err == nil || !strings.Contains(err.Error(), "newer") {
		t.Errorf("a newer format: %v", err)
	}
}

func TestState_FitsIntoANoteAtItsLimit(t *testing.T) {
	const noteBytesMax = 64 << 10
	topic := Identity{Name: strings.Repeat("x", 249), Cluster: strings.Repeat("x", 100)}
	s := State{Source: topic, Target: topic, Positions: slices.Repeat([]Position{{Offset: 1<<48 - 1, Epoch: math.MaxInt32}}, StoredPartitionsMax)}
	if size := len(s.Append(nil)); size > noteBytesMax {
		t.Errorf("%d bytes", size)
	}
}

func TestIdentity_IDsDecideIfBothHaveOne(t *testing.T) {
	a := Identity{Name: "t", Cluster: "c", ID: [16]byte{1}}
	for other, want := range map[Identity]bool{
		{Name: "t", Cluster: "c", ID: [16]byte{2}}: false,
		{Name: "t", Cluster: "", ID: [16]byte{1}}:  true,
		{Name: "t", Cluster: "c"}:                  true,
		{Name: "t", Cluster: "d"}:                  false,
		{Name: "u", Cluster: "c"}:                  false,
	} {
		if a.Is(other) != want {
			t.Errorf("%+v: want %v", other, want)
		}
	}
}
