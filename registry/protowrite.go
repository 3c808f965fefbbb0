package registry

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// protoWriter encodes the usual JSON of a message without building the message, which is most of protojson's time. Its bytes are those
// of protojson and a deterministic proto.Marshal. It gives up on all other JSON, valid or not: protojson then decides, and provides
// the error.
type protoWriter struct {
	descriptor protoreflect.MessageDescriptor
	options    protojson.UnmarshalOptions
	form       protoForm
	fields     []protoField   // in the order in which they are written
	index      map[string]int // by both names of a field
}

// protoForm is the JSON form of a message.
type protoForm uint8

const (
	protoObject    protoForm = iota
	protoTimestamp           // a string
	protoWrapper             // the value of its only field
	protoOther               // protojson encodes this message
)

// protoField has what the writer needs of a field, because the methods of a descriptor are slow.
type protoField struct {
	protoreflect.FieldDescriptor
	kind                    protoreflect.Kind
	tag                     uint64 // of one value
	list, packed, isMap     bool
	omitsZero               bool
	required, nullIsNotNone bool
	oneof                   int          // 1 + the index of its oneof, or 0
	message                 *protoWriter // for a map, the entry
}

// newProtoWriter returns the writer of a message. seen has those that are finished or begun, because messages may be recursive.
func newProtoWriter(d protoreflect.MessageDescriptor, options protojson.UnmarshalOptions, seen map[protoreflect.FullName]*protoWriter) *protoWriter {
	if w := seen[d.FullName()]; w != nil {
		return w
	}
	w := &protoWriter{descriptor: d, options: options, form: protoFormOf(d), index: make(map[string]int)}
	seen[d.FullName()] = w
	for i := 0; i < d.Fields().Len() && w.form != protoOther; i++ {
		f := newProtoField(d.Fields().Get(i))
		if f.Message() != nil {
			f.message = newProtoWriter(f.Message(), options, seen)
		}
		w.fields = append(w.fields, f)
	}
	slices.SortFunc(w.fields, func(a, b protoField) int {
		return cmp.Or(cmp.Compare(a.oneof, b.oneof), cmp.Compare(a.Number(), b.Number()))
	})
	for i, f := range w.fields {
		for _, name := range []string{f.JSONName(), f.TextName()} {
			if findField(d, name) == f.FieldDescriptor && !strings.HasPrefix(name, "[") { // [name] is an extension
				w.index[name] = i
			}
		}
	}
	return w
}

// fieldOf is the fieldFinder of a message.
func (w *protoWriter) fieldOf(name string, _ int) (int, bool) {
	index, ok := w.index[name]
	return index, ok
}

func protoFormOf(d protoreflect.MessageDescriptor) protoForm {
	name, wellKnown := strings.CutPrefix(string(d.FullName()), "google.protobuf.")
	switch {
	case d.FullName() == timestampMessage:
		return protoTimestamp
	case wellKnown && slices.Contains(protoWrappers, name) && d.Fields().Len() == 1:
		return protoWrapper
	case wellKnown, d.ExtensionRanges().Len() > 0:
		return protoOther
	}
	return protoObject
}

var protoWrappers = []string{"BoolValue", "Int32Value", "Int64Value", "UInt32Value", "UInt64Value", "FloatValue", "DoubleValue", "StringValue", "BytesValue"}

func newProtoField(d protoreflect.FieldDescriptor) protoField {
	wire := protowire.VarintType
	switch d.Kind() {
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		wire = protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		wire = protowire.Fixed64Type
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		wire = protowire.BytesType
	}
	f := protoField{
		FieldDescriptor: d, kind: d.Kind(), tag: protowire.EncodeTag(d.Number(), wire), list: d.IsList(), packed: d.IsPacked(), isMap: d.IsMap(),
		omitsZero: !d.HasPresence(), required: d.Cardinality() == protoreflect.Required,
	}
	f.nullIsNotNone = d.Message() != nil && d.Message().FullName() == "google.protobuf.Value" ||
		d.Enum() != nil && d.Enum().FullName() == "google.protobuf.NullValue"
	if oneof := d.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		f.oneof = 1 + oneof.Index()
	}
	return f
}

// appendMessage appends the fields of a message.
func (w *protoWriter) appendMessage(dst []byte, v *jsonValue) (_ []byte, ok bool) {
	switch w.form {
	case protoTimestamp:
		return appendProtoTime(dst, v)
	case protoWrapper:
		return w.fields[0].appendField(dst, v)
	case protoOther:
		text := []byte(v.text)
		if v.isString() {
			text = appendJSONString(nil, v.text)
		}
		dst, err := w.appendWithProtoJSON(dst, text)
		return dst, err == nil && checkMessageNumbers(w.descriptor, v) == nil
	}
	members, all := v.membersByField(make([]*jsonValue, 0, inlineMembers), len(w.fields), w.fieldOf)
	if !all || !v.isObject() {
		return nil, false
	}
	oneof := 0 // of the field that was written last; those of a oneof are next to each other
	for i, value := range members {
		f := &w.fields[i]
		if value == nil || value.isNull() && !f.nullIsNotNone {
			if f.required {
				return nil, false
			}
			continue
		}
		if dst, ok = f.appendField(dst, value); !ok || f.oneof != 0 && f.oneof == oneof {
			return nil, false
		}
		oneof = f.oneof
	}
	return dst, true
}

// appendProtoTime appends the fields of a google.protobuf.Timestamp, whose range is the years 1 to 9999.
func appendProtoTime(dst []byte, v *jsonValue) ([]byte, bool) {
	at, ok := parseProtoTime(v)
	if year := at.UTC().Year(); !ok || year < 1 || year > 9999 {
		return nil, false
	}
	for i, n := range [...]int64{at.Unix(), int64(at.Nanosecond())} {
		if n != 0 {
			dst = binary.AppendUvarint(protowire.AppendTag(dst, protowire.Number(i+1), protowire.VarintType), uint64(n))
		}
	}
	return dst, true
}

// appendField appends all values of a field with their tags.
func (f *protoField) appendField(dst []byte, v *jsonValue) (_ []byte, ok bool) {
	switch {
	case f.isMap:
		return f.appendMap(dst, v)
	case f.list:
		return f.appendList(dst, v)
	}
	start := len(dst)
	dst = binary.AppendUvarint(dst, f.tag)
	value := len(dst)
	if dst, ok = f.appendValue(dst, v); ok && f.omitsZero && !slices.ContainsFunc(dst[value:], func(b byte) bool { return b != 0 }) {
		dst = dst[:start]
	}
	return dst, ok
}

func (f *protoField) appendList(dst []byte, v *jsonValue) (_ []byte, ok bool) {
	if v.count == 0 || !v.isArray() {
		return dst, v.isArray()
	}
	if f.packed {
		dst = append(protowire.AppendTag(dst, f.Number(), protowire.BytesType), 0)
	}
	start := len(dst)
	for _, item := range v.parts() {
		if !f.packed {
			dst = binary.AppendUvarint(dst, f.tag)
		}
		if dst, ok = f.appendValue(dst, item); !ok {
			return nil, false
		}
	}
	if f.packed {
		dst = setLength(dst, start)
	}
	return dst, true
}

// appendMap appends the entries of a map in the order of their keys.
func (f *protoField) appendMap(dst []byte, v *jsonValue) (_ []byte, ok bool) {
	key, value := &f.message.fields[0], &f.message.fields[1]
	if !v.isObject() || key.kind == protoreflect.BoolKind {
		return nil, false
	}
	entries := v.sortedMembers(make([]*jsonValue, 0, inlineMembers))
	if key.kind != protoreflect.StringKind {
		slices.SortFunc(entries, func(a, b *jsonValue) int { return compareIntegers(a.key, b.key) })
	}
	name := jsonString("")
	for _, entry := range entries {
		dst = append(binary.AppendUvarint(dst, f.tag), 0)
		start := len(dst)
		name.text = entry.key
		if dst, ok = key.appendValue(binary.AppendUvarint(dst, key.tag), name); !ok {
			return nil, false
		}
		if dst, ok = value.appendValue(binary.AppendUvarint(dst, value.tag), entry); !ok {
			return nil, false
		}
		dst = setLength(dst, start)
	}
	return dst, true
}

// compareIntegers compares two integers without leading zeros.
func compareIntegers(a, b string) int {
	order := cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
	switch negativeA, negativeB := strings.HasPrefix(a, "-"), strings.HasPrefix(b, "-"); {
	case negativeA && negativeB:
		return -order
	case negativeA:
		return -1
	case negativeB:
		return 1
	}
	return order
}

// appendValue appends one value without its tag.
func (f *protoField) appendValue(dst []byte, v *jsonValue) (_ []byte, ok bool) {
	switch f.kind {
	case protoreflect.GroupKind:
		return nil, false
	case protoreflect.MessageKind:
		start := len(dst) + 1
		if dst, ok = f.message.appendMessage(append(dst, 0), v); !ok {
			return nil, false
		}
		return setLength(dst, start), true
	case protoreflect.StringKind:
		return protowire.AppendString(dst, v.text), v.isString()
	case protoreflect.BytesKind:
		out, err := base64.StdEncoding.AppendDecode(append(dst, 0), []byte(v.text))
		return setLength(out, len(dst)+1), err == nil && v.isString() && len(v.text)%4 == 0
	case protoreflect.BoolKind:
		return append(dst, v.boolByte()), v.isBool()
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		if !v.isNumber() {
			return nil, false
		}
		if f.kind == protoreflect.FloatKind {
			n, err := floatType.parseFloatValue(v)
			return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(n))), err == nil
		}
		n, err := doubleType.parseFloatValue(v)
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(n)), err == nil
	case protoreflect.EnumKind:
		if v.isString() {
			symbol := f.Enum().Values().ByName(protoreflect.Name(v.text))
			if symbol == nil {
				return nil, false
			}
			return binary.AppendUvarint(dst, uint64(symbol.Number())), true
		}
	}
	return f.appendInteger(dst, v.text)
}

// appendInteger appends an integer, which may have been in quotes. It must be in its shortest form, so that no two keys of a map are
// the same number.
func (f *protoField) appendInteger(dst []byte, text string) ([]byte, bool) {
	if digits := strings.TrimPrefix(text, "-"); text != "0" && (digits == "" || digits[0] < '1') {
		return nil, false
	}
	bits := 32
	switch f.kind {
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind, protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		bits = 64
	}
	var n uint64
	var err error
	switch f.kind {
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind, protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		n, err = strconv.ParseUint(text, 10, bits)
	default:
		var signed int64
		signed, err = strconv.ParseInt(text, 10, bits)
		n = uint64(signed)
	}
	switch f.kind {
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return binary.LittleEndian.AppendUint32(dst, uint32(n)), err == nil
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return binary.LittleEndian.AppendUint64(dst, n), err == nil
	case protoreflect.Sint32Kind, protoreflect.Sint64Kind:
		n = protowire.EncodeZigZag(int64(n))
	}
	return binary.AppendUvarint(dst, n), err == nil
}

// setLength writes the length of b[start:] into the byte before it, and moves the content if the length needs more bytes.
func setLength(b []byte, start int) []byte {
	var room [binary.MaxVarintLen64]byte
	length := binary.AppendUvarint(room[:0], uint64(len(b)-start))
	b[start-1] = length[0]
	return slices.Insert(b, start, length[1:]...)
}
