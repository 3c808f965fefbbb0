package registry

import (
	"encoding/binary"
	"reflect"
	"strconv"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// avroWireLayout finds the strings and dates in the output of the avro package, which writes those of Go values unchecked. The
// output has all of them, wherever they came from: text marshalers, slices, values in interfaces.
type avroWireLayout struct {
	typ      *avroType
	encoding avroEncoding
	size     int               // size of each value, for avroFixed
	parts    []*avroWireLayout // for a record's fields, a union's branches, or the items of an array or a map
}

// avroEncoding is a value's wire encoding (varint, fixed size, length prefix, …), which determines its length.
type avroEncoding uint8

const (
	avroNumber avroEncoding = iota // ends at a byte without the highest bit
	avroDate                       // the same; not every number is valid
	avroFixed
	avroBytes
	avroString
	avroUUID // as text
	avroRecord
	avroUnion
	avroItems
)

// wireLayout returns the layout of a type. seen has the layouts that are finished or begun, because types may be recursive.
func (t *avroType) wireLayout(seen map[*avroType]*avroWireLayout) *avroWireLayout {
	if l := seen[t]; l != nil {
		return l
	}
	l := &avroWireLayout{typ: t}
	seen[t] = l
	switch t.kind {
	case "int":
		if t.logical == "date" {
			l.encoding = avroDate
		}
	case "null":
		l.encoding = avroFixed
	case "boolean":
		l.encoding, l.size = avroFixed, 1
	case "float":
		l.encoding, l.size = avroFixed, 4
	case "double":
		l.encoding, l.size = avroFixed, 8
	case "fixed":
		l.encoding, l.size = avroFixed, t.size
	case "bytes":
		l.encoding = avroBytes
	case "string":
		l.encoding = avroString
		if t.logical == "uuid" {
			l.encoding = avroUUID
		}
	case "record":
		l.encoding = avroRecord
		for _, f := range t.fields {
			l.parts = append(l.parts, f.typ.wireLayout(seen))
		}
	case "union":
		l.encoding = avroUnion
		for _, b := range t.branches {
			l.parts = append(l.parts, b.wireLayout(seen))
		}
	case "array", "map":
		l.encoding, l.parts = avroItems, []*avroWireLayout{t.items.wireLayout(seen)}
	}
	return l
}

// checkValue returns where the value at b[at] ends. It returns an error if a string in the value is not UTF-8. If v is given, it
// also returns an error if a union's branch lacks a part of the Go value.
func (l *avroWireLayout) checkValue(b []byte, at int, v *reflect.Value) (end int, err error) {
	switch l.encoding {
	case avroFixed:
		return at + l.size, nil
	case avroDate:
		days, at := readAvroLong(b, at)
		if timestamp.IsCompactDate(int64(days)) {
			err = l.typ.timeMismatchError(jsonNumber(strconv.Itoa(days)))
		}
		return at, err
	case avroBytes, avroString, avroUUID:
		length, at := readAvroLong(b, at)
		text := b[at : at+length]
		switch l.encoding {
		case avroString:
			err = checkUTF8(text)
		case avroUUID:
			if !isUUID(text) { // the avro package accepts any text
				err = l.typ.uuidMismatchError(string(text))
			}
		}
		return at + length, err
	case avroRecord:
		for i, f := range l.parts {
			var part *reflect.Value
			if v != nil {
				part = new(l.typ.fieldValue(*v, l.typ.fields[i].name))
			}
			if at, err = f.checkValue(b, at, part); err != nil {
				return 0, prependPath(fieldPathSegment(l.typ.fields[i].name), err)
			}
		}
		return at, nil
	case avroUnion:
		branch, at := readAvroLong(b, at)
		if v != nil && v.IsValid() {
			kept, err := l.typ.checkEncodedUnionBranch(branch, *v)
			if err != nil {
				return 0, err
			}
			v = &kept
		}
		return l.parts[branch].checkValue(b, at, v)
	case avroItems:
		return l.checkItems(b, at, v)
	default:
		for b[at] >= utf8.RuneSelf {
			at++
		}
		return at + 1, nil
	}
}

// checkItems is checkValue for arrays and maps: blocks that begin with their count, up to a block with count 0.
func (l *avroWireLayout) checkItems(b []byte, at int, v *reflect.Value) (end int, err error) {
	for i := 0; ; {
		count, next := readAvroLong(b, at)
		at = next
		if count == 0 {
			return at, nil
		}
		if count < 0 { // the block's length in bytes follows
			count = -count
			_, at = readAvroLong(b, at)
		}
		for ; count > 0; count-- {
			if at, err = l.checkItem(b, at, i, v); err != nil {
				return 0, err
			}
			i++
		}
	}
}

func (l *avroWireLayout) checkItem(b []byte, at, i int, v *reflect.Value) (end int, err error) {
	if l.typ.kind == "array" {
		if v != nil {
			v = new(itemValue(*v, i))
		}
		if end, err = l.parts[0].checkValue(b, at, v); err != nil {
			return 0, prependPath(itemPathSegment(i), err)
		}
		return end, nil
	}
	length, start := readAvroLong(b, at)
	key := b[start : start+length]
	if v != nil {
		v = new(l.typ.fieldValue(*v, string(key)))
	}
	if err = checkUTF8(key); err == nil {
		end, err = l.parts[0].checkValue(b, start+length, v)
	}
	if err != nil {
		return 0, prependPath(entryPathSegment(string(key)), err)
	}
	return end, nil
}

// readAvroLong reads an integer, and returns where it ends.
func readAvroLong(b []byte, at int) (n, end int) {
	if c := b[at]; c < utf8.RuneSelf { // most integers have one byte
		return int(c>>1) ^ -int(c&1), at + 1
	}
	long, size := binary.Varint(b[at:])
	return int(long), at + size
}
