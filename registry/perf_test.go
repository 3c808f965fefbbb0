//go:build perf

package registry

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// The compiler's descriptors search all fields for each one.
func TestPerfEachFieldCostsTheSameHoweverManyThereAre(t *testing.T) {
	least := func(fields int) time.Duration {
		schema, text := new(strings.Builder), []string(nil)
		schema.WriteString(`syntax = "proto3"; message Wide {`)
		for i := range fields {
			fmt.Fprintf(schema, "string f%d = %d;", i, i+1)
			text = append(text, fmt.Sprintf(`"f%d":"x"`, i))
		}
		codec, err := NewCodec(&Schema{ID: 1, Type: TypeProtobuf, Text: schema.String() + "}"})
		if err != nil {
			t.Fatal(err)
		}
		shortest := time.Hour
		for range 5 {
			began := time.Now()
			for range 8000 / fields { // the same total number of fields each time, so that a busy machine affects both equally
				if _, err := codec.Encode([]byte("{" + strings.Join(text, ",") + "}")); err != nil {
					t.Fatal(err)
				}
			}
			shortest = min(shortest, time.Since(began))
		}
		return shortest
	}

	few, many := least(400), least(8000) // 20 times as long if the cost of a field grew with their number
	testutil.Goal(t, many <= 10*few, "8,000 fields took %v, want at most ten times the %v of 20 times 400", many, few)
}
