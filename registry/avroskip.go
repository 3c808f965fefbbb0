package registry

import (
	"encoding/binary"
	"unicode/utf8"
)

// skipPlain returns where the value at b[at] ends, or -1 if checkValue would return an error for it. It takes a fraction of the
// time, because it keeps no path and makes no call for a number or an ASCII string.
func (l *avroWireLayout) skipPlain(b []byte, at int) int {
	return skipValues([]*avroWireLayout{l}, b, at)
}

// skipValues is skipPlain for one value of each layout.
func skipValues(layouts []*avroWireLayout, b []byte, at int) int {
	for _, l := range layouts {
		switch l.encoding {
		case avroFixed:
			at += l.size
		case avroNumber:
			for b[at] >= utf8.RuneSelf {
				at++
			}
			at++
		case avroString:
			if length := int(b[at] >> 1); isShortASCII(b[at+1:], length) { // a short length has one byte
				at += 1 + length
				continue
			}
			length, start := readAvroLong(b, at)
			at = start + length
			if !utf8.Valid(b[start:at]) {
				return -1
			}
		case avroRecord:
			at = skipValues(l.parts, b, at)
		case avroUnion:
			branch, start := readAvroLong(b, at)
			at = skipValues(l.parts[branch:branch+1], b, start)
		case avroItems:
			at = l.skipItems(b, at)
		default:
			end, err := l.checkValue(b, at, nil)
			if err != nil {
				return -1
			}
			at = end
		}
		if at < 0 {
			return -1
		}
	}
	return at
}

// skipItems is skipPlain for arrays and maps.
func (l *avroWireLayout) skipItems(b []byte, at int) int {
	item := l.parts
	switch {
	case l.typ.kind == "map":
		item = []*avroWireLayout{{encoding: avroString}, l.parts[0]}
	case item[0].encoding == avroRecord:
		item = item[0].parts
	}

	for {
		var count int
		count, at = readAvroLong(b, at)
		if count == 0 {
			return at
		}
		if count < 0 { // the block's length in bytes follows
			count = -count
			_, at = readAvroLong(b, at)
		}
		for range count {
			at = skipValues(item, b, at)
			if at < 0 {
				return -1
			}
		}
	}
}

// isShortASCII reports whether the first n bytes of b are ASCII. It may also return false if they are more than 16, or b has fewer.
func isShortASCII(b []byte, n int) bool {
	const highBits = 0x8080808080808080
	if n > 16 || len(b) < 16 {
		return false
	}
	// The shifts drop the bytes after the first n.
	first := binary.LittleEndian.Uint64(b) << uint(64-8*min(n, 8))
	second := binary.LittleEndian.Uint64(b[8:]) << uint(128-8*n)
	return (first|second)&highBits == 0
}
