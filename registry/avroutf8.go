package registry

import (
	"encoding/binary"
	"reflect"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// avroLayout finds the strings and dates in the output of the avro package, which writes those of Go values unchecked. The
// output has all of them, wherever they came from: text marshalers, slices, values in interfaces.
type avroLayout struct {
	typ   *avroType
	form  avroForm
	size  int           // size of each value, for avroFixed
	parts []*avroLayout // for a record's fields, a union's branches, or the items of an array or a map
}

// avroForm is the way in which the end of a value is found.
type avroForm uint8

const (
	avroNumber avroForm = iota // ends at a byte without the highest bit
	avroDate                   // the same; not every number is valid
	avroFixed
	avroBytes
	avroString
	avroUUID // as text
	avroRecord
	avroUnion
	avroItems
)

// layout returns the layout of a type. made has the layouts that are finished or begun, because types may be recursive.
func (t *avroType) layout(made map[*avroType]*avroLayout) *avroLayout {
	if l := made[t]; l != nil {
		return l
	}
	l := &avroLayout{typ: t}
	made[t] = l
	switch t.kind {
	case "int":
		if t.logical == "date" {
			l.form = avroDate
		}
	case "null":
		l.form = avroFixed
	case "boolean":
		l.form, l.size = avroFixed, 1
	case "float":
		l.form, l.size = avroFixed, 4
	case "double":
		l.form, l.size = avroFixed, 8
	case "fixed":
		l.form, l.size = avroFixed, t.size
	case "bytes":
		l.form = avroBytes
	case "string":
		l.form = avroString
		if t.logical == "uuid" {
			l.form = avroUUID
		}
	case "record":
		l.form = avroRecord
		for _, f := range t.fields {
			l.parts = append(l.parts, f.typ.layout(made))
		}
	case "union":
		l.form = avroUnion
		for _, b := range t.branches {
			l.parts = append(l.parts, b.layout(made))
		}
	case "array", "map":
		l.form, l.parts = avroItems, []*avroLayout{t.items.layout(made)}
	}
	return l
}

// texts returns where the value at b[at] ends. It returns an error if a string in the value is not UTF-8. If v is given, it
// also returns an error if a union's branch lacks a part of the Go value.
func (l *avroLayout) texts(b []byte, at int, v *reflect.Value) (end int, err error) {
	switch l.form {
	case avroFixed:
		return at + l.size, nil
	case avroDate:
		days, at := avroLong(b, at)
		if timestamp.IsCalendar(int64(days)) {
			err = l.typ.wantsTime(days)
		}
		return at, err
	case avroBytes, avroString, avroUUID:
		length, at := avroLong(b, at)
		text := b[at : at+length]
		switch l.form {
		case avroString:
			err = needUTF8(text)
		case avroUUID:
			if !isUUID(text) { // the avro package accepts any text
				err = l.typ.wantsUUID(string(text))
			}
		}
		return at + length, err
	case avroRecord:
		for i, f := range l.parts {
			var part *reflect.Value
			if v != nil {
				part = new(l.typ.partOf(*v, l.typ.fields[i].name))
			}
			if at, err = f.texts(b, at, part); err != nil {
				return 0, under(field(l.typ.fields[i].name), err)
			}
		}
		return at, nil
	case avroUnion:
		branch, at := avroLong(b, at)
		if v != nil && v.IsValid() {
			kept, err := l.typ.keptAs(branch, *v)
			if err != nil {
				return 0, err
			}
			v = &kept
		}
		return l.parts[branch].texts(b, at, v)
	case avroItems:
		return l.textsOfItems(b, at, v)
	default:
		for b[at] >= utf8.RuneSelf {
			at++
		}
		return at + 1, nil
	}
}

// textsOfItems is texts for arrays and maps: blocks that begin with their count, up to a block with count 0.
func (l *avroLayout) textsOfItems(b []byte, at int, v *reflect.Value) (end int, err error) {
	for i := 0; ; {
		count, next := avroLong(b, at)
		at = next
		if count == 0 {
			return at, nil
		}
		if count < 0 { // the block's length in bytes follows
			count = -count
			_, at = avroLong(b, at)
		}
		for ; count > 0; count-- {
			if at, err = l.textsOfItem(b, at, i, v); err != nil {
				return 0, err
			}
			i++
		}
	}
}

func (l *avroLayout) textsOfItem(b []byte, at, i int, v *reflect.Value) (end int, err error) {
	if l.typ.kind == "array" {
		if v != nil {
			v = new(itemOf(*v, i))
		}
		if end, err = l.parts[0].texts(b, at, v); err != nil {
			return 0, under(item(i), err)
		}
		return end, nil
	}
	length, start := avroLong(b, at)
	key := b[start : start+length]
	if v != nil {
		v = new(l.typ.partOf(*v, string(key)))
	}
	if err = needUTF8(key); err == nil {
		end, err = l.parts[0].texts(b, start+length, v)
	}
	if err != nil {
		return 0, under(entry(string(key)), err)
	}
	return end, nil
}

// avroLong reads an integer, and returns where it ends.
func avroLong(b []byte, at int) (n, end int) {
	if c := b[at]; c < utf8.RuneSelf { // most integers have one byte
		return int(c>>1) ^ -int(c&1), at + 1
	}
	long, size := binary.Varint(b[at:])
	return int(long), at + size
}
