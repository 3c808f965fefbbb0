package registry

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const protoWithAllKinds = `syntax = "proto3";
import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto"; import "google/protobuf/struct.proto";
import "google/protobuf/wrappers.proto";
message M {
  enum E { A = 0; B = 1; C = -2; }
  oneof late { string s1 = 40; M m1 = 3; }
  oneof early { int32 i1 = 1; bool b1 = 41; }
  int32 i_32 = 30; int64 i_64 = 4; uint32 u32 = 5; uint64 u64 = 6; sint32 s32 = 7; sint64 s64 = 8; fixed32 f32 = 9; fixed64 f64 = 10;
  sfixed32 sf32 = 11; sfixed64 sf64 = 12; float f = 13; double d = 14; bool b = 15; string s = 16 [json_name = "text"]; bytes raw = 17;
  E e = 18; M m = 19; optional int32 maybe = 2; optional string maybe_text = 2000;
  repeated sint64 numbers = 20; repeated double loose = 21 [packed = false]; repeated string texts = 22; repeated M ms = 23; repeated E es = 24;
  map<string, M> by_name = 25; map<sint32, string> by_number = 26; map<uint64, E> by_id = 27; map<bool, int32> by_flag = 28;
  google.protobuf.Timestamp at = 31; google.protobuf.Duration took = 32; google.protobuf.Struct free = 33; google.protobuf.Value any = 34;
  google.protobuf.NullValue nothing = 35; google.protobuf.Int64Value count = 36; google.protobuf.StringValue label = 37;
  repeated google.protobuf.Value values = 38; map<string, google.protobuf.Timestamp> times = 39;
}`

var protoSchemas = []string{
	protoWithAllKinds,
	`syntax = "proto2"; message M { required int32 id = 2; optional string s = 1 [default = "x"]; repeated int32 loose = 3;
	  repeated float tight = 4 [packed = true]; optional group G = 5 { optional int32 n = 6; } optional X x = 7; optional M m = 8; }
	message X { optional bool b = 1; extensions 10 to 20; }`,
	`edition = "2023"; message M { int32 a = 1; int32 b = 2 [features.field_presence = IMPLICIT]; repeated int32 c = 3;
	  M m = 4 [features.message_encoding = DELIMITED]; M n = 5; }`,
}

var (
	sampleIntegers = strings.Fields(`0 1 7 127 128 300 2147483647 "12" "0"`)
	sampleStrings  = []string{`""`, `"a"`, `"\u0000"`, `"é\n\"😀"`, `"` + strings.Repeat("long", 40) + `"`}
	sampleKeys     = strings.Fields(`0 1 9 10 -1 -9 -10 200 01 +1 -0 true false a`)
	sampleOddities = strings.Fields(`null true [] {} [null] {"a":1} "" "x" -1 -0 "-0" "+1" "01" 1.0 1e2 1.5 -0.0 1e-60 1e39 1e400 16777217 2147483648
		-2147483649 4294967296 9007199254740993 -9223372036854775808 18446744073709551615 18446744073709551616 "NaN" "1.5" "YQ" "-_-_" "YQ==\n" "1"
		"0000-01-01T00:00:00Z" "9999-12-31T23:59:59-01:00" "2026-03-02T06:10:00"`)
	sampleWellKnown = map[protoreflect.Name][]string{
		"Timestamp": {`"1970-01-01T00:00:00Z"`, `"1969-12-31T23:59:59.5Z"`, `"2026-03-02T06:10:00.123456789+05:30"`, `"2026-03-02 06:10:00+00"`},
		"Duration":  {`"0s"`, `"-1.5s"`}, "Struct": {`{}`, `{"b":[1,null],"a":"x"}`}, "Value": {`null`, `1`, `"x\n"`, `{"a":{}}`},
		"Int64Value": sampleIntegers, "StringValue": sampleStrings,
	}
)

// protoJSONGenerator makes JSON for a message. Most of it fits.
type protoJSONGenerator struct{ *rand.Rand }

func (g protoJSONGenerator) oneOf(texts ...string) string { return texts[g.IntN(len(texts))] }

func (g protoJSONGenerator) join(brackets string, part func() string) string {
	parts := make([]string, g.IntN(4))
	for i := range parts {
		parts[i] = part()
	}
	return brackets[:1] + strings.Join(parts, g.oneOf(",", " , ")) + brackets[1:]
}

func (g protoJSONGenerator) message(d protoreflect.MessageDescriptor) string {
	if known := sampleWellKnown[d.Name()]; known != nil {
		return g.oneOf(known...)
	}
	return g.join("{}", func() string {
		f := d.Fields().Get(g.IntN(d.Fields().Len()))
		return fmt.Sprintf("%q:%s", g.oneOf(f.JSONName(), f.TextName()), g.field(f))
	})
}

func (g protoJSONGenerator) field(f protoreflect.FieldDescriptor) string {
	switch {
	case g.IntN(20) == 0:
		return g.oneOf("null", g.oneOf(sampleOddities...))
	case f.IsMap():
		return g.join("{}", func() string { return fmt.Sprintf("%q:%s", g.oneOf(sampleKeys...), g.value(f.MapValue())) })
	case f.IsList():
		return g.join("[]", func() string { return g.value(f) })
	}
	return g.value(f)
}

func (g protoJSONGenerator) value(f protoreflect.FieldDescriptor) string {
	if g.IntN(6) == 0 {
		return g.oneOf(sampleOddities...)
	}
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return g.message(f.Message())
	case protoreflect.StringKind:
		return g.oneOf(sampleStrings...)
	case protoreflect.BytesKind:
		return g.oneOf(`""`, `"AA=="`, `"+/+/"`, `"`+strings.Repeat("YWJj", 50)+`"`)
	case protoreflect.BoolKind:
		return g.oneOf("true", "false")
	case protoreflect.EnumKind:
		return g.oneOf(`"A"`, `"B"`, `"C"`, "0", "9")
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return g.oneOf("0", "0.1", "-2.5e3", "12")
	}
	return g.oneOf(sampleIntegers...)
}

func TestProtoWriterWritesTheBytesOfProtoJSON(t *testing.T) {
	g := protoJSONGenerator{rand.New(rand.NewPCG(testutil.Seed(t), 0))}
	p := newJSONParser()
	defer p.release()
	for _, source := range protoSchemas {
		d, _, err := schema(TypeProtobuf, source).findMessage("M")
		if err != nil {
			t.Fatal(err)
		}
		w := newProtoWriter(d, protojson.UnmarshalOptions{}, make(map[protoreflect.FullName]*protoWriter))
		valid, written := 0, 0
		for range 10_000 {
			text := g.message(d)
			v := p.parse([]byte(text))
			if v == nil {
				continue // a key is there twice
			}
			got, ok := w.appendMessage([]byte("frame"), v)
			normalizeMessageTimes(d, v)
			want, err := w.appendWithProtoJSON([]byte("frame"), appendJSON(nil, v))
			if err == nil {
				valid++
				err = checkMessageNumbers(d, v)
			}
			if !ok {
				continue
			}
			written++
			if err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%s: got %x, want %x, %v", text, got, want, err)
			}
		}
		if written < max(valid/2, 100) {
			t.Errorf("the writer took %d of %d valid messages of %s", written, valid, source)
		}
	}
}
