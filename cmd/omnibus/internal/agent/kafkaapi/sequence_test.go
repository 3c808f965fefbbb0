package kafkaapi

import (
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

func TestChecksum_DependsOnTheLengthsOfFields(t *testing.T) {
	seen := make(map[uint32]int)
	for i, records := range [][]omnibus.Record{
		{{}},
		{{Key: []byte{}}},
		{{Value: []byte{}}},
		{{Key: []byte{}, Value: []byte{}}},
		{{Key: []byte("ab"), Value: []byte("c")}},
		{{Key: []byte("a"), Value: []byte("bc")}},
		{{Value: []byte("1")}, {Value: []byte("23")}},
		{{Value: []byte("12")}, {Value: []byte("3")}},
	} {
		if other, found := seen[checksum(records)]; found {
			t.Errorf("batches %d and %d have the same checksum", other, i)
		}
		seen[checksum(records)] = i
	}
}
