package registry

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

func TestANumberThatKeepsItsDigitsCostsNoMemory(t *testing.T) {
	type record struct {
		Weight float64 `avro:"weight"`
		Count  int64   `avro:"count"`
		Share  *int    `avro:"share"`
	}
	_, client := registryOf(t, schema(TypeAvro, `{"type":"record","name":"R","fields":[{"name":"weight","type":"float"},
		{"name":"count","type":"double"},{"name":"share","type":["null","double"]}]}`))
	serialize, meta, scratch := Avro[record](client), on(t, "t"), make([]byte, 0, 100)
	v := record{0.1, 1 << 40, new(7)}
	if n := testing.AllocsPerRun(100, func() {
		if _, err := serialize(scratch, meta, v); err != nil {
			t.Fatal(err)
		}
	}); n >= 1 {
		t.Errorf("%v allocations for a struct", n)
	}
}

func TestMessagesOfTwoTypesInTurnMakeNoSchemaAnew(t *testing.T) {
	_, client := started(t, Config{})
	write := Protobuf[proto.Message](client, RegisterOwn(), Subject(TopicRecordName))
	m, scratch, messages := on(t, "t"), make([]byte, 0, 100), []proto.Message{&timestamppb.Timestamp{Seconds: 5}, &durationpb.Duration{Seconds: 5}}
	if n := testing.AllocsPerRun(100, func() {
		for _, message := range messages {
			if _, err := write(scratch, m, message); err != nil {
				t.Fatal(err)
			}
		}
	}); n > 4 { // parsing the text of the schema would take hundreds
		t.Errorf("%v allocations for two messages", n)
	}
}

func TestJSONIsEncodedWithoutATree(t *testing.T) {
	text := []byte(`{"price":0.12345678901234567,"id":1700000000000,"tags":[` + strings.Repeat(`"tag",`, 200) + `"last"]}`)
	for _, s := range []*Schema{
		schema(TypeProtobuf, `syntax = "proto3"; message M { int64 id = 1; double price = 2; repeated string tags = 3; }`),
		schema(TypeAvro, `{"type":"record","name":"M","fields":[{"name":"id","type":"long"},{"name":"price","type":["null","double"]},
			{"name":"tags","type":{"type":"array","items":"string"}}]}`),
	} {
		codec, err := NewCodec(s)
		if err != nil {
			t.Fatal(err)
		}
		meta, scratch := on(t, "t"), make([]byte, 0, 2*len(text))
		if n := testing.AllocsPerRun(100, func() {
			if _, err := codec.Serialize(scratch, meta, text); err != nil {
				t.Fatal(err)
			}
		}); n > 20 { // it is 0, but the race detector empties pools at random
			t.Errorf("%s: %v allocations for 200 values", s.Type, n)
		}
	}
}

func TestAUnionWithinItselfTakesNoTimeWithoutEnd(t *testing.T) {
	_, client := registryOf(t, schema(TypeAvro, `{"type":"record","name":"A","fields":[{"name":"next","type":["null","A",
		{"type":"record","name":"B","fields":[{"name":"next","type":["null","A","B"]},{"name":"z","type":"int"}]}]}]}`))
	type object = map[string]any
	type link struct {
		Next any `avro:"next"`
		Z    int `avro:"z"`
	}
	for _, wrap := range []func(any) any{
		func(next any) any { return link{next, 1} },
		func(next any) any { return object{"B": link{next, 1}} },
		func(next any) any { return object{"next": next, "z": 1} },
	} {
		var chain any
		for range 60 { // would take 2^60 steps if each took both branches
			chain = wrap(chain)
		}
		_, err := Avro[object](client)(nil, on(t, "t"), object{"next": chain})
		if err != nil && !strings.Contains(err.Error(), "specify the type") {
			t.Error(err)
		}
	}
}
