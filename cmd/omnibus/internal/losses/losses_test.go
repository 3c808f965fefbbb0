package losses

import (
	"bytes"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/fetch"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
)

func TestParse_OpensTheStoredSample(t *testing.T) {
	want := List{
		Offsets: []fetch.Loss{{Topic: "orders", Partition: 2, FromOffset: 10, ToOffset: 19}}, UnlistedOffsets: 5,
		Files:        []follow.Loss{{File: "app.log", From: 100, Bytes: 20, Why: "deleted or cut before it was sent"}},
		SkippedInput: true, ByJournal: true, ByKafka: true, ToldRejections: 3,
	}
	sample, err := os.ReadFile("testdata/format-1.json")
	if err != nil {
		t.Fatal(err)
	}

	if got, err := Parse(sample); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	if encoded := want.Encode(); !bytes.Equal(encoded, bytes.TrimSpace(sample)) {
		t.Errorf("the encoding has changed without a new version: %s", encoded)
	}
	if _, err := Parse([]byte(`{"version":2}`)); err == nil || !strings.Contains(err.Error(), "newer") {
		t.Errorf("a newer format: %v", err)
	}
}

func TestList_CountsARangeThatIsFoundAgainOnce(t *testing.T) {
	var l List
	l.AddOffsets(fetch.Loss{Partition: 1, FromOffset: 10, ToOffset: 19})
	l.AddOffsets(fetch.Loss{Partition: 2, FromOffset: 10, ToOffset: 10})
	l.AddOffsets(fetch.Loss{Partition: 1, FromOffset: 10, ToOffset: 29})
	if got := l.OffsetCount(); got != 21 {
		t.Errorf("%d offsets, want 21", got)
	}
}

func TestEncode_KeepsTheCountOfWhatDoesNotFit(t *testing.T) {
	var l List
	for partition := range int32(5000) {
		l.AddOffsets(fetch.Loss{Partition: partition, FromOffset: 1 << 40, ToOffset: 1<<40 + 1})
	}

	encoded := l.Encode()
	got, err := Parse(encoded)
	if err != nil || len(encoded) > encodedBytesMax || got.OffsetCount() != 10_000 {
		t.Errorf("%d bytes, %d offsets, %v", len(encoded), got.OffsetCount(), err)
	}
}
