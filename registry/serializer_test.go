package registry

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/omnibus-kafka/omnibus/serde"
)

type order struct {
	ID    int64     `avro:"id" json:"id"`
	Price *big.Rat  `avro:"price,decimal(6,2)" json:"-"`
	At    time.Time `avro:"at" json:"-"`
	Note  *string   `avro:"note" json:"note,omitempty"`
}

const (
	orderFields = `{"name":"id","type":"long"},{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}},{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"note","type":["null","string"],"default":null}`
	orderSchema = `{"type":"record","name":"Order","namespace":"shop","fields":[` + orderFields + `]}`
)

func TestTypesAndJSONMakeTheSameBytes(t *testing.T) {
	fake, c := started(t, Config{})
	seed(fake, "orders-value", 1, 7, sr.Schema{Schema: orderSchema})
	at := time.UnixMilli(1700000000123).UTC()
	typed, err := Avro[order](c)(nil, on(t, "orders"), order{5, big.NewRat(123, 10), at, new("x")})
	if err != nil {
		t.Fatal(err)
	}
	pointed, err := Avro[*order](c)(nil, on(t, "orders"), &order{5, big.NewRat(123, 10), at, new("x")})
	if err != nil || string(pointed) != string(typed) {
		t.Errorf("by pointer % x, want % x, %v", pointed, typed, err)
	}
	text, err := JSON(c)(nil, on(t, "orders"), []byte(`{"id":5,"price":12.3,"at":"2023-11-14T22:13:20.123Z","note":"x"}`))
	if err != nil || string(text) != string(typed) {
		t.Errorf("from JSON % x, want % x, %v", text, typed, err)
	}
	back, err := AvroDeserializer[order](c)(on(t, "orders"), typed)
	if err != nil || back.ID != 5 || back.Price.FloatString(2) != "12.30" || !back.At.Equal(at) || *back.Note != "x" {
		t.Errorf("%+v, %v", back, err)
	}
	if _, err := Avro[*order](c)(nil, on(t, "orders"), nil); err == nil {
		t.Error("a nil pointer was written")
	}
	if null, err := serde.Nullable(Avro[order](c))(nil, on(t, "orders"), nil); null != nil || err != nil {
		t.Errorf("% x, %v, want null", null, err)
	}
}

func TestANewFieldDoesNotStopTheProgramsWithoutIt(t *testing.T) {
	fake, c := started(t, Config{})
	seed(fake, "orders-value", 1, 1, sr.Schema{Schema: strings.Replace(orderSchema, `,{"name":"note","type":["null","string"],"default":null}`, "", 1)})
	seed(fake, "orders-value", 2, 2, sr.Schema{Schema: orderSchema})
	seed(fake, "orders-value", 3, 3, sr.Schema{Schema: strings.Replace(orderSchema, `]}`, `,{"name":"new","type":"int","default":0}]}`, 1)})
	out, err := Avro[order](c)(nil, on(t, "orders"), order{Price: new(big.Rat)})
	if err != nil || out[4] != 2 {
		t.Errorf("% x, %v, want schema 2", out, err)
	}
	type wrong struct {
		Name string `avro:"name"`
	}
	_, err = Avro[wrong](c)(nil, on(t, "orders"), wrong{})
	if !errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), `version 3 of orders-value: does not match the schema at name: record shop.Order has no such field`) {
		t.Error(err)
	}
	type less struct {
		ID int64 `avro:"id"`
	}
	_, err = Avro[less](c)(nil, on(t, "orders"), less{})
	if !errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), "version 3 of orders-value") || !strings.Contains(err.Error(), "at price: want decimal(6,2), but the Go type has no such field") {
		t.Error(err)
	}
}

func TestANewVersionDoesNotStopTheProgramsOfTheOldOne(t *testing.T) {
	type user struct {
		ID   int64  `avro:"id"`
		Name string `avro:"name"`
	}
	for what, fields := range map[string]string{
		"removed":  `{"name":"id","type":"long"}`,
		"renamed":  `{"name":"id","type":"long"},{"name":"title","type":"string","aliases":["name"]}`,
		"replaced": `{"name":"id","type":"long"},{"name":"vip","type":"boolean","default":false}`,
	} {
		fake, c := started(t, Config{})
		seed(fake, "t-value", 1, 1, sr.Schema{Schema: `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},{"name":"name","type":"string"}]}`})
		seed(fake, "t-value", 2, 2, sr.Schema{Schema: `{"type":"record","name":"User","fields":[` + fields + `]}`})
		if out, err := Avro[user](c)(nil, on(t, "t"), user{5, "x"}); err != nil || out[4] != 1 {
			t.Errorf("%s: % x, %v, want schema 1", what, out, err)
		}
	}
	fake, c := started(t, Config{})
	seed(fake, "t-value", 1, 1, sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; package google.protobuf; message Timestamp { int64 seconds = 1; }`})
	seed(fake, "t-value", 2, 2, sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; package google.protobuf; message Moment { int64 seconds = 1; }`})
	if out, err := Protobuf[*timestamppb.Timestamp](c)(nil, on(t, "t"), &timestamppb.Timestamp{Seconds: 5}); err != nil || out[4] != 1 {
		t.Errorf("% x, %v, want schema 1", out, err)
	}
}

func TestANewVersionDoesNotStopAProgramThatSendsJSON(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		version, fields := 1, `{"name":"id","type":"long"},{"name":"name","type":"string"}`
		c := scripted(t, Config{}, func(*http.Request) (int, string) {
			text, _ := json.Marshal(`{"type":"record","name":"User","fields":[` + fields + `]}`)
			return 200, fmt.Sprintf(`{"subject":"t-value","version":%d,"id":%[1]d,"schema":%s}`, version, text)
		})
		write := JSON(c)
		for _, step := range []struct{ fields, fits, misfits string }{
			{fields, `{"id":5,"name":"x"}`, `{"id":5}`},
			{`{"name":"id","type":"long"}`, `{"id":5,"name":"x"}`, `{"id":5,"nmae":"x"}`},
			{`{"name":"id","type":"long"},{"name":"title","type":"string","aliases":["name"]}`, `{"id":5,"name":"x"}`, `{"id":"x","name":"x"}`},
		} {
			fields = step.fields
			time.Sleep(2 * time.Minute)
			write(nil, on(t, "t"), []byte(step.fits)) // makes the client request the newest version
			synctest.Wait()
			if out, err := write(nil, on(t, "t"), []byte(step.fits)); err != nil || out[4] != 1 {
				t.Errorf("version %d: % x, %v, want schema 1", version, out, err)
			}
			if _, err := write(nil, on(t, "t"), []byte(step.misfits)); !errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), " at ") {
				t.Errorf("version %d: %v", version, err)
			}
			version++
		}
		time.Sleep(2 * time.Minute)
	})
}

func TestWhichSchemaAndSubject(t *testing.T) {
	fake, c := started(t, Config{Key: []Option{UseID(6)}, Value: []Option{Subject(TopicRecordName)}})
	long := sr.Schema{Schema: `"long"`}
	for i, subject := range []string{"t-value", "t-key", "order", "t-order", "shop.Order", "t-shop.Order"} {
		seed(fake, subject, 1, i+1, sr.Schema{Schema: orderSchema})
		seed(fake, subject, 2, i+11, sr.Schema{Schema: strings.Replace(orderSchema, "shop", "shop", 1)})
	}
	seed(fake, "own", 1, 30, long)
	own := OwnSchema(&Schema{Text: orderSchema})
	for _, c2 := range []struct {
		key  bool
		with []Option
		id   byte
	}{
		{false, []Option{Subject(TopicName)}, 11},
		{true, nil, 6},
		{true, []Option{UseLatest()}, 12},
		{false, nil, 14},
		{false, []Option{own}, 16},
		{false, []Option{Message("shop.Order")}, 16},
		{false, []Option{own, Subject(RecordName)}, 15},
		{false, []Option{own, Subject(RecordName), UseVersion(1)}, 5},
		{false, []Option{own, Subject(TopicName), UseOwn()}, 1},
		{false, []Option{UseID(3)}, 3},
	} {
		m := on(t, "t")
		m.IsKey = c2.key
		out, err := Avro[order](c, c2.with...)(nil, m, order{Price: new(big.Rat)})
		if err != nil || out[4] != c2.id && !(c2.id == 1 && out[4] == 11) {
			t.Errorf("%+v: % x, %v", c2, out, err)
		}
	}
}

func TestAPointerHasTheSubjectAndSchemaOfItsType(t *testing.T) {
	type parcel struct{ Grams int64 }
	_, c := started(t, Config{Value: []Option{RegisterOwn(), Subject(RecordName)}})
	v := &parcel{7}
	want, err := JSONSchema[parcel](c)(nil, on(t, "t"), *v)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := JSONSchema[**parcel](c, UseOwn())(nil, on(t, "t"), &v); err != nil || string(got) != string(want) {
		t.Errorf("JSON: got %q, %v; want %q", got, err, want)
	}
	if want, err = Avro[parcel](c, Subject(TopicRecordName))(nil, on(t, "t"), *v); err != nil {
		t.Fatal(err)
	}
	if got, err := Avro[*parcel](c, Subject(TopicRecordName), UseOwn())(nil, on(t, "t"), v); err != nil || string(got) != string(want) {
		t.Errorf("Avro: got %q, %v; want %q", got, err, want)
	}
}

func TestASubjectNeverHasAnEmptyName(t *testing.T) {
	_, c := started(t, Config{Value: []Option{RegisterOwn(), Subject(TopicRecordName)}})
	_, inJSON := JSONSchema[map[string]int](c)(nil, on(t, "t"), map[string]int{"a": 1})
	_, inAvro := Avro[[]string](c)(nil, on(t, "t"), []string{"a"})
	for _, err := range []error{inJSON, inAvro} {
		if err == nil || !strings.Contains(err.Error(), "set it with Message") {
			t.Errorf("got %v", err)
		}
	}
}

func TestRegistrationOnlyWhenAskedFor(t *testing.T) {
	fake, c := started(t, Config{})
	m := on(t, "orders")
	for _, with := range []Option{UseLatest(), UseOwn()} {
		if _, err := Avro[order](c, with)(nil, m, order{Price: new(big.Rat)}); !errors.Is(err, ErrNotFound) || fake.SubjectExists("orders-value") {
			t.Errorf("%v", err)
		}
	}
	if _, err := Avro[order](c, RegisterOwn())(nil, m, order{Price: new(big.Rat)}); err != nil {
		t.Fatal(err)
	}
	there, _ := fake.GetSchema("orders-value", 1)
	if !strings.Contains(there.Schema.Schema, `"order"`) {
		t.Errorf("%+v", there)
	}
}

func TestARefusedSchemaSaysTheRegistrysWords(t *testing.T) {
	fake, c := started(t, Config{})
	fake.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		w.WriteHeader(http.StatusConflict)
		fmt.Fprint(w, `{"error_code":409,"message":"Schema being registered is incompatible: READER_FIELD_MISSING_DEFAULT_VALUE at /fields/1"}`)
		return true
	})
	_, err := Avro[order](c, RegisterOwn())(nil, on(t, "orders"), order{})
	if !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "READER_FIELD_MISSING_DEFAULT_VALUE at /fields/1") || strings.Contains(err.Error(), `"fields"`) {
		t.Error(err)
	}
}

func TestAContractThatIsNotBuiltInIsRefused(t *testing.T) {
	const rule = `{"name":"r","kind":"TRANSFORM","mode":"WRITEREAD","type":"ENCRYPT","tags":["PII"]}`
	for name, c := range map[string]struct {
		extra       string
		write, read bool // whether this is refused
	}{
		"none":           {``, false, false},
		"nothing":        {`,"ruleSet":null,"metadata":null`, false, false},
		"domain rule":    {`,"ruleSet":{"domainRules":[` + rule + `]}`, true, true},
		"encoding rule":  {`,"ruleSet":{"encodingRules":[` + rule + `]}`, true, true},
		"write rule":     {`,"ruleSet":{"domainRules":[{"name":"c","mode":"WRITE","type":"CEL"}]}`, true, false},
		"read rule":      {`,"ruleSet":{"domainRules":[{"name":"c","mode":"READ","type":"CEL"}]}`, false, true},
		"disabled":       {`,"ruleSet":{"domainRules":[{"name":"c","mode":"WRITE","type":"CEL","disabled":true}]}`, false, false},
		"migration":      {`,"ruleSet":{"migrationRules":[{"name":"c","mode":"UPGRADE","type":"JSONATA"}]}`, false, false},
		"rules to come":  {`,"ruleSet":{"futureRules":[{"name":"c"}]}`, true, true},
		"unreadable":     {`,"ruleSet":{"domainRules":5}`, true, true},
		"plain tag":      {`,"metadata":{"tags":{"id":["PII"]},"properties":{"owner":"a"}}`, false, false},
		"encryption tag": {`,"metadata":{"tags":{"id":["ENCRYPTED"]}}`, true, true},
		"encryption key": {`,"metadata":{"properties":{"encrypt.kek.name":"k"}}`, true, true},
	} {
		client := scripted(t, Config{}, func(*http.Request) (int, string) {
			return 200, `{"subject":"t-value","version":1,"id":7,"schema":"\"long\""` + c.extra + `}`
		})
		out, err := Avro[int64](client)(nil, on(t, "t"), 5)
		if errors.Is(err, ErrContract) != c.write || (err == nil) == c.write || err != nil && out != nil {
			t.Errorf("%s: wrote % x, %v", name, out, err)
		}
		_, err = AvroDeserializer[int64](client)(on(t, "t"), []byte{0, 0, 0, 0, 7, 10})
		if errors.Is(err, ErrContract) != c.read || (err == nil) == c.read {
			t.Errorf("%s: read, %v", name, err)
		}
	}
}

func TestTheIDInAHeader(t *testing.T) {
	fake, c := started(t, Config{})
	seed(fake, "orders-value", 1, 7, sr.Schema{Schema: `"long"`})
	seed(fake, "orders-key", 1, 8, sr.Schema{Schema: `"string"`})
	seed(fake, "types-value", 1, 9, sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax="proto3"; package google.protobuf; message A{} message Timestamp { int64 seconds = 1; int32 nanos = 2; }`})
	m := on(t, "orders")
	m.IsKey = true
	key, err := Avro[string](c, IDInHeader())(nil, m, "k")
	if err != nil || string(key) != "\x02k" {
		t.Errorf("%q, %v", key, err)
	}
	m.IsKey = false
	value, err := Avro[int64](c, IDInHeader())(nil, m, 5)
	if err != nil || string(value) != "\x0a" {
		t.Errorf("%q, %v", value, err)
	}
	var names []string
	for name, id := range m.Headers.All() {
		names = append(names, name)
		if len(id) != 17 || id[0] != 1 {
			t.Errorf("%s: % x, want 01 and a GUID", name, id)
		}
	}
	if strings.Join(names, " ") != "__key_schema_id __value_schema_id" {
		t.Errorf("headers %q", names)
	}
	if byID, err := Avro[int64](c, UseID(7), IDInHeader())(nil, on(t, "orders"), 5); string(byID) != "\x0a" || err != nil {
		t.Errorf("%q, %v", byID, err)
	}
	if back, err := AvroDeserializer[int64](c)(m, value); back != 5 || err != nil {
		t.Errorf("%d, %v", back, err)
	}
	if back, err := c.Decode(m, value); string(back) != "5" || err != nil {
		t.Errorf("%s, %v", back, err)
	}
	m = on(t, "types")
	message, err := Protobuf[*timestamppb.Timestamp](c, IDInHeader())(nil, m, &timestamppb.Timestamp{Seconds: 5})
	if err != nil || string(message) != "\x08\x05" {
		t.Errorf("% x, %v", message, err)
	}
	if back, err := c.Decode(m, message); string(back) != `"1970-01-01T00:00:05Z"` || err != nil {
		t.Errorf("%s, %v", back, err)
	}
}

// A forwarded record still has the header of its old schema. Java appends another header.
func TestAForwardedRecordIsReadWithItsNewSchema(t *testing.T) {
	fake, c := started(t, Config{})
	seed(fake, "old-value", 1, 7, sr.Schema{Schema: `"string"`})
	seed(fake, "new-value", 1, 8, sr.Schema{Schema: `"long"`})
	for _, with := range []Option{IDInFrame(), IDInHeader()} {
		m := on(t, "old")
		if _, err := Avro[string](c, IDInHeader())(nil, m, "k"); err != nil {
			t.Fatal(err)
		}
		m.Topic = "new"
		data, err := Avro[int64](c, with)(nil, m, 5)
		if err != nil || m.Headers.Len() > 1 {
			t.Errorf("%d headers, %v", m.Headers.Len(), err)
		}
		if back, err := c.Decode(m, data); string(back) != "5" || err != nil {
			t.Errorf("%s, %v", back, err)
		}
	}
	m := on(t, "new")
	m.Headers.Add("__value_schema_id", []byte{0, 0, 0, 0, 7})
	m.Headers.Add("__value_schema_id", []byte{0, 0, 0, 0, 8})
	if back, err := c.Decode(m, []byte{10}); string(back) != "5" || err != nil {
		t.Errorf("with two headers: %s, %v", back, err)
	}
}

func TestASpanOfTimeIsNoTimeOfDay(t *testing.T) {
	type step struct {
		Took time.Duration `avro:"took"`
	}
	type job struct {
		step
		Waits []*time.Duration         `avro:"waits"`
		Steps map[string]step          `avro:"steps"`
		At    time.Duration            `avro:"at,time-micros"`
		Since map[string]time.Duration `avro:"since"`
	}
	_, c := started(t, Config{})
	wait := -time.Second
	want := job{step{400 * time.Microsecond}, []*time.Duration{&wait}, map[string]step{"a": {25 * time.Hour}}, time.Hour, map[string]time.Duration{"b": 1}}
	m := on(t, "t")
	data, err := Avro[job](c, RegisterOwn())(nil, m, want)
	if err != nil {
		t.Fatal(err)
	}
	if back, err := AvroDeserializer[job](c)(m, data); err != nil || !reflect.DeepEqual(back, want) {
		t.Errorf("%+v, %v, want %+v", back, err, want)
	}
	read, err := c.Decode(m, data)
	if want := `{"took":400000,"waits":[-1000000000],"steps":{"a":{"took":90000000000000}},"at":"01:00:00","since":{"b":1}}`; err != nil || string(read) != want {
		t.Errorf("%s, %v, want %s", read, err, want)
	}
}

func TestJSONSchemaIsKept(t *testing.T) {
	fake, c := started(t, Config{})
	seed(fake, "money", 1, 1, sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"integer","minimum":0}`})
	seed(fake, "orders-value", 1, 7, sr.Schema{Type: sr.TypeJSON, References: []sr.SchemaReference{{Name: "money.json", Subject: "money", Version: 1}},
		Schema: `{"type":"object","properties":{"id":{"$ref":"money.json"},"note":{"type":"string","maxLength":3}},"required":["id"]}`})
	type jsonOrder struct {
		ID   int    `json:"id"`
		Note string `json:"note,omitempty"`
	}
	write := JSONSchema[jsonOrder](c)
	out, err := write(nil, on(t, "orders"), jsonOrder{5, "<x>"})
	if err != nil || string(out) != "\x00\x00\x00\x00\x07"+`{"id":5,"note":"<x>"}` {
		t.Errorf("%q, %v", out, err)
	}
	if back, err := JSONSchemaDeserializer[jsonOrder](c)(on(t, "orders"), out); back.ID != 5 || err != nil {
		t.Errorf("%+v, %v", back, err)
	}
	_, err = write(nil, on(t, "orders"), jsonOrder{ID: -1})
	if !errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), "at id: minimum: got -1, want 0") {
		t.Error(err)
	}
	if _, err = JSONSchema[jsonOrder](c, WithoutValidation())(nil, on(t, "orders"), jsonOrder{ID: -1}); err != nil {
		t.Error(err)
	}
	if _, err := JSON(c)(nil, on(t, "orders"), []byte(`{"note":"long"}`)); !errors.Is(err, ErrMismatch) {
		t.Error(err)
	}
}

func TestANumberWithoutEndIsRefusedAtOnce(t *testing.T) {
	codec, err := NewCodec(schema(TypeJSONSchema, `{"additionalProperties":{"type":"number","maximum":5,"multipleOf":1}}`))
	if err != nil {
		t.Fatal(err)
	}
	for _, number := range []string{"1e1000000000", "1e99999999999999999999", "-1E-1000000000"} {
		if _, err := codec.Encode([]byte(`{"a":` + number + `}`)); !errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), "at a: want a number with") {
			t.Errorf("%s: %v", number, err)
		}
	}
}

func TestASchemaOpensNoFileAndNoConnection(t *testing.T) {
	for _, url := range []string{"file:///etc/hostname", "http://127.0.0.1:1/x.json", "other.json"} {
		_, err := NewCodec(schema(TypeJSONSchema, `{"$ref":"`+url+`"}`))
		if err == nil || !strings.Contains(err.Error(), "no reference for the $ref to") {
			t.Errorf("%s: %v", url, err)
		}
	}
	_, err := NewCodec(schema(TypeProtobuf, `syntax = "proto3"; import "/etc/hostname"; message A {}`))
	if err == nil || !strings.Contains(err.Error(), `no reference for the import "/etc/hostname"`) {
		t.Error(err)
	}
}

func TestWhatIsNoRecordWithASchema(t *testing.T) {
	_, c := started(t, Config{})
	for name, data := range map[string][]byte{"null": nil, "empty": {}, "text": []byte(`{"a":1}`), "short": {0, 0, 0}} {
		if _, err := c.Decode(on(t, "t"), data); err == nil || name != "null" && !errors.Is(err, ErrFrame) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTheSameKeyHasTheSameBytes(t *testing.T) {
	fake, c := started(t, Config{})
	seed(fake, "t-key", 1, 1, sr.Schema{Schema: `{"type":"record","name":"K","fields":[{"name":"m","type":{"type":"map","values":"int"}}]}`})
	seed(fake, "p-key", 1, 2, sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; package google.protobuf;
		message Struct { map<string, Value> fields = 1; } message Value { oneof kind { bool bool_value = 4; } }`})
	type key struct {
		M map[string]int32 `avro:"m"`
	}
	k, s := key{make(map[string]int32)}, &structpb.Struct{Fields: make(map[string]*structpb.Value)}
	for i := range 20 {
		k.M[fmt.Sprint(i)], s.Fields[fmt.Sprint(i)] = int32(i), structpb.NewBoolValue(true)
	}
	avro, protobuf := Avro[key](c), Protobuf[*structpb.Struct](c)
	for name, write := range map[string]func() ([]byte, error){
		"t": func() ([]byte, error) { return avro(nil, serde.Meta{Topic: "t", IsKey: true}, k) },
		"p": func() ([]byte, error) { return protobuf(nil, serde.Meta{Topic: "p", IsKey: true}, s) },
	} {
		first, err := write()
		if err != nil {
			t.Fatal(err)
		}
		for range 20 {
			if again, err := write(); string(again) != string(first) || err != nil {
				t.Fatalf("%s: % x, then % x, %v", name, first, again, err)
			}
		}
	}
}

func TestARecordCostsNoAllocationOfItsOwn(t *testing.T) {
	fake, c := started(t, Config{})
	seed(fake, "t-value", 1, 1, sr.Schema{Schema: `{"type":"record","name":"O","fields":[{"name":"id","type":"long"},{"name":"note","type":"string"}]}`})
	seed(fake, "p-value", 1, 2, sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; package google.protobuf; message Timestamp { int64 seconds = 1; }`})
	type small struct {
		ID   int64  `avro:"id"`
		Note string `avro:"note"`
	}
	avro, protobuf := Avro[small](c), Protobuf[*timestamppb.Timestamp](c)
	scratch, at := make([]byte, 0, 100), timestamppb.New(time.Unix(5, 6))
	for topic, write := range map[string]func(serde.Meta) error{
		"t": func(m serde.Meta) error { _, err := avro(scratch, m, small{5, "x"}); return err },
		"p": func(m serde.Meta) error { _, err := protobuf(scratch, m, at); return err },
	} {
		m := serde.Meta{Context: t.Context(), Topic: topic}
		if n := testing.AllocsPerRun(100, func() {
			if err := write(m); err != nil {
				t.Fatal(err)
			}
		}); n > 0.5 { // the race detector empties pools at random
			t.Errorf("%s: %v allocations a record", topic, n)
		}
	}
}

func TestPointersAreReadAsWell(t *testing.T) {
	fake, c := started(t, Config{})
	seed(fake, "t-value", 1, 1, sr.Schema{Schema: `{"type":"record","name":"O","fields":[{"name":"id","type":"long"},{"name":"more","type":"string"}]}`})
	type small struct {
		ID int64 `avro:"id"`
	}
	back, err := AvroDeserializer[*small](c)(on(t, "t"), []byte("\x00\x00\x00\x00\x01\x0a\x02x"))
	if err != nil || back == nil || back.ID != 5 {
		t.Errorf("%v, %v", back, err)
	}
}

func TestNothingOfAValueIsLostWithoutAWord(t *testing.T) {
	fake, c := started(t, Config{})
	seed(fake, "t-value", 1, 1, sr.Schema{Schema: `{"type":"record","name":"O","fields":[{"name":"id","type":"long"},
		{"name":"any","type":["null","string",{"type":"record","name":"P","fields":[{"name":"name","type":"string"}]},
			{"type":"record","name":"Q","fields":[{"name":"firm","type":"string"}]},{"type":"map","values":"P"},{"type":"array","items":"P"}],"default":null}]}`})
	type Base struct {
		ID int64 `avro:"id"`
	}
	type withAny struct {
		*Base
		Any any `avro:"any"`
	}
	type more struct {
		Base
		Any   any `avro:"any"`
		Extra int
	}
	type person struct {
		Name string `avro:"name"`
	}
	type firm struct {
		Firm string `avro:"firm"`
		VAT  string `avro:"vat"`
	}
	type withFirm struct {
		Base
		Any *firm `avro:"any"`
	}
	type object = map[string]any
	check := func(out []byte, err error, want string) {
		t.Helper()
		if want == "" && err != nil || want != "" && (!errors.Is(err, ErrMismatch) || !strings.Contains(err.Error(), "at "+want)) {
			t.Errorf("% x, %v, want an error at %q", out, err, want)
		}
	}
	m := on(t, "t")
	out, err := Avro[object](c)(nil, m, object{"id": 5})
	check(out, err, "")
	out, err = Avro[object](c)(nil, m, object{"id": 5, "an": "x"})
	check(out, err, "an")
	out, err = Avro[any](c)(nil, m, object{"id": 5, "any": object{"name": "x", "nick": "y"}})
	check(out, err, "any") // no branch has both fields
	out, err = Avro[any](c)(nil, m, object{"id": 5, "any": object{"P": object{"name": "x", "nick": "y"}}})
	check(out, err, "any.nick")
	for _, v := range []any{nil, "x", person{"x"}, &person{"x"}, map[string]person{"a": {"x"}}, []any{person{"x"}}} {
		out, err = Avro[withAny](c)(nil, m, withAny{&Base{5}, v})
		check(out, err, "")
	}
	out, err = Avro[withAny](c)(nil, m, withAny{&Base{5}, []any{firm{"x", "y"}}})
	check(out, err, "any[0].firm")
	out, err = Avro[more](c)(nil, m, more{Base{5}, nil, 7})
	check(out, err, "Extra")
	out, err = Avro[withFirm](c)(nil, m, withFirm{Base{5}, nil})
	check(out, err, "any.vat")
}
