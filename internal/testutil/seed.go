package testutil

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Seed returns the seed of a random test, and logs it. It is 1, so that a commit always gets the same result, unless
// OMNIBUS_TEST_SEED is another number, or "fresh" for a random one.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(1)
	switch value := os.Getenv("OMNIBUS_TEST_SEED"); value {
	case "":
	case "fresh":
		seed = rand.Uint64()
	default:
		var err error
		if seed, err = strconv.ParseUint(value, 10, 64); err != nil {
			t.Fatalf("OMNIBUS_TEST_SEED is %q: want a number, or fresh", value)
		}
	}
	t.Logf("OMNIBUS_TEST_SEED=%d", seed)
	return seed
}
