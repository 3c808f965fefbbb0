package registry

import (
	"bytes"
	"testing"
)

func TestIsShortASCIILooksAtExactlyTheStringsBytes(t *testing.T) {
	for n := range 17 {
		for high := range 20 {
			b := bytes.Repeat([]byte{'a'}, 20)
			b[high] = 0x80
			if got, want := isShortASCII(b, n), high >= n; got != want {
				t.Errorf("%d bytes, with 0x80 at %d: got %v, want %v", n, high, got, want)
			}
		}
	}
}
