package workload

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
)

// The sizes of the payloads. Together they are larger than any cache, so that no client is measured with data that
// happens to be in one.
const (
	ValuesBytesMin = 64 << 20
	Keys           = 131_072
	KeyBytes       = 16
)

// keyStep is a step through all keys in which neighbours differ. It has no common divisor with Keys.
const keyStep = 48_271

// Payloads has the payloads of a workload, in two blocks of memory without pointers. Records refer to them. Keys and values are in
// the order in which they are used, so that no client pays for fetching them from memory: an application has usually just
// created or read the record that it sends.
type Payloads struct {
	values    []byte
	valueSize int
	count     int    // of values
	keys      []byte // in the order of the records; empty without keys
}

// NewPayloads creates the payloads of a workload. The same seed gives the same bytes.
func NewPayloads(w Workload, seed uint64) *Payloads {
	random := rand.New(rand.NewPCG(seed, 0x62656e6368))
	count := (ValuesBytesMin + w.ValueBytes - 1) / w.ValueBytes
	if w.Network.IsMostlyIdle() || w.Steady { // a run has no time for more
		count = min(count, w.Records)
	}
	d := &Payloads{values: make([]byte, count*w.ValueBytes), valueSize: w.ValueBytes, count: count}
	if w.JSON {
		for i := range count {
			fillJSONDocument(d.Value(i), random)
		}
	} else {
		fillRandom(d.values, random)
	}
	if w.Keyed {
		d.keys = make([]byte, 0, Keys*KeyBytes) // the exact size, so that the peak memory contains nothing but the payloads
		for i := range Keys {
			d.keys = fmt.Appendf(d.keys, "user-%0*d", KeyBytes-len("user-"), i*keyStep%Keys)
		}
	}
	return d
}

// fillRandom fills p with random bytes.
func fillRandom(p []byte, random *rand.Rand) {
	for len(p) >= 8 {
		binary.LittleEndian.PutUint64(p, random.Uint64())
		p = p[8:]
	}
	for i := range p {
		p[i] = byte(random.Uint32())
	}
}

// Value returns the value of the i-th record. The values repeat after at least ValuesBytesMin bytes.
func (d *Payloads) Value(i int) []byte {
	at := i % d.count * d.valueSize
	return d.values[at : at+d.valueSize : at+d.valueSize]
}

// Key returns the key of the i-th record, or nil for a workload without keys. The keys repeat after Keys records.
func (d *Payloads) Key(i int) []byte {
	if len(d.keys) == 0 {
		return nil
	}
	at := i % Keys * KeyBytes
	return d.keys[at : at+KeyBytes : at+KeyBytes]
}

// Blocks returns all values and all keys, without separators. There may be no keys.
func (d *Payloads) Blocks() (values, keys []byte) { return d.values, d.keys }

// Bytes returns the size of the payloads.
func (d *Payloads) Bytes() int { return len(d.values) + len(d.keys) }
