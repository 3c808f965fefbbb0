package translate_test

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/registry"
)

const payment = `{"id":1,"cents":100}`

var registering = translate.Options{Register: true}

// kind is a type of schemas: one that is referred to, in two versions, and one that refers to it.
type kind struct {
	kind                 registry.Type
	name, older, money   string
	order, message, json string
}

var kinds = []kind{
	{
		kind:  registry.TypeAvro,
		name:  "Money",
		older: avroRecord("Money", "units").Text,
		money: avroRecord("Money", "units", "cents").Text,
		order: `{"type":"record","name":"Order","fields":[{"name":"price","type":"Money"}]}`,
		json:  `{"price":{"units":1,"cents":2}}`,
	},
	{
		kind:    registry.TypeProtobuf,
		name:    "money.proto",
		older:   `syntax = "proto3"; message Money { int32 units = 1; }`,
		money:   `syntax = "proto3"; message Money { int32 units = 1; int32 cents = 2; }`,
		order:   `syntax = "proto3"; import "money.proto"; message Refund { string why = 1; } message Order { Money price = 1; }`,
		message: "Order",
		json:    `{"price":{"units":1,"cents":2}}`,
	},
	{
		kind:  registry.TypeJSONSchema,
		name:  "money.json",
		older: `{"type":"object","properties":{"units":{"type":"integer"}},"additionalProperties":false}`,
		money: `{"type":"object","properties":{"units":{"type":"integer"},"cents":{"type":"integer"}},"additionalProperties":false}`,
		order: `{"type":"object","properties":{"price":{"$ref":"money.json"}}}`,
		json:  `{"price":{"units":1,"cents":2}}`,
	},
}

// registerIn registers the order for keys and values. It refers to the subject's newest version.
func (k kind) registerIn(s side) *registry.Schema {
	money := s.register(k.name, &registry.Schema{Type: k.kind, Text: k.money})
	order := &registry.Schema{Type: k.kind, Text: k.order, References: []registry.Reference{{Name: k.name, Subject: k.name, Version: money.Version}}}
	s.register(s.topic+"-key", order)
	return s.register(s.topic+"-value", order)
}

func TestRecordsMeanTheSameInTheTarget(t *testing.T) {
	for _, k := range kinds {
		for place, option := range map[string]registry.Option{"frame": registry.IDInFrame(), "header": registry.IDInHeader()} {
			for _, register := range []bool{false, true} {
				t.Run(fmt.Sprint(k.kind, " ", place, " register=", register), func(t *testing.T) {
					t.Parallel()
					source, target := newSides(t)
					source.register(k.name, &registry.Schema{Type: k.kind, Text: k.older})
					order := k.registerIn(source)

					// Either way, the reference has another number in the target.
					target.register(k.name, &registry.Schema{Type: k.kind, Text: k.money})
					if !register {
						k.registerIn(target)
					}

					r := withValue(t, order, k.json, option, registry.Message(k.message))
					write(t, r, true, order, k.json, option, registry.Message(k.message))
					want := source.read(r, false)
					must(t, newTranslator(t, source, target, translate.Options{Register: register}).Translate(t.Context(), r))

					if key, value := target.read(r, true), target.read(r, false); key != want || value != want {
						t.Errorf("the key is %s and the value %s, want %s", key, value, want)
					}
					if !target.hasSubject("copy-key") || !target.hasSubject("copy-value") {
						t.Error("the target's topic has no subjects")
					}
				})
			}
		}
	}
}

func TestAMissingSchemaNeedsRegister(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	id := source.register("pay-key", avroRecord("ID", "id"))
	target.register("copy-key", avroRecord("ID", "id"))
	r := withValue(t, source.register("pay-value", avroRecord("Pay", "id", "cents")), payment)
	write(t, r, true, id, `{"id":1}`)

	expectUnchanged(t, newTranslator(t, source, target, translate.Options{}), r, "copy-value", "--register")
	if target.hasSubject("copy-value") {
		t.Error("the schema was registered")
	}
}

func TestVersionsAndReferencesAreRegisteredInTheSourcesOrder(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	source.register("Money", &registry.Schema{Text: kinds[0].older})
	order := kinds[0].registerIn(source)
	first := source.register("pay-Pay", avroRecord("Pay", "id"))
	second := source.register("pay-Pay", avroRecord("Pay", "id", "cents"))

	translator := newTranslator(t, source, target, translate.Options{Register: true, Parts: translate.Both})
	for _, r := range []*omnibus.Record{withValue(t, second, payment), withValue(t, first, `{"id":1}`), withValue(t, order, kinds[0].json)} {
		must(t, translator.Translate(t.Context(), r))
	}

	latest, err := target.client().Latest(t.Context(), "copy-Pay")
	must(t, err)
	if latest.Text != second.Text {
		t.Errorf("the latest version is %s, want %s", latest.Text, second.Text)
	}
	if got, want := translator.Registered(), []string{"copy-Pay", "copy-Pay", "Money", "Money", "copy-value"}; !slices.Equal(got, want) {
		t.Errorf("registered %v, want %v", got, want)
	}
}

func TestADeletedVersionIsStillTranslated(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	source.register("pay-value", avroRecord("Pay", "id"))
	r := withValue(t, source.register("pay-value", avroRecord("Pay", "id", "cents")), payment)
	source.request(http.MethodDelete, "/subjects/pay-value", "")

	must(t, newTranslator(t, source, target, registering).Translate(t.Context(), r))
	if got := target.read(r, false); got != payment {
		t.Errorf("read %s, want %s", got, payment)
	}
}

func TestTheSubjectFollowsTheSourcesStrategy(t *testing.T) {
	for from, want := range map[string]string{
		"pay-value":    "copy-value",
		"pay-shop.Pay": "copy-shop.Pay",
		"shop.Pay":     "shop.Pay",
		"origin-value": "copy-value",
		"pay-eu-value": "copy-value",
	} {
		t.Run(from, func(t *testing.T) {
			t.Parallel()
			source, target := newSides(t)
			r := withValue(t, source.register(from, avroRecord("shop.Pay", "id", "cents")), `{"id":1000,"cents":1000}`)

			translator := newTranslator(t, source, target, registering)
			must(t, translator.Translate(t.Context(), r))
			if got := translator.Registered(); !slices.Equal(got, []string{want}) {
				t.Errorf("registered %v, want %s", got, want)
			}
		})
	}
}

func TestMessageIndexesFollowATargetThatNormalizes(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	target.request(http.MethodPut, "/config", `{"normalize":true}`)
	text := `syntax = "proto3"; message Zebra { int32 stripes = 1; } message Ant { int32 legs = 1; }`
	animals := source.register("pay-value", &registry.Schema{Type: registry.TypeProtobuf, Text: text})

	translator := newTranslator(t, source, target, registering)
	for _, place := range []registry.Option{registry.IDInFrame(), registry.IDInHeader()} {
		for message, json := range map[string]string{"Zebra": `{"stripes":80}`, "Ant": `{"legs":6}`} {
			r := withValue(t, animals, json, place, registry.Message(message))
			want := source.read(r, false)
			must(t, translator.Translate(t.Context(), r))
			if got := target.read(r, false); got != want {
				t.Errorf("read %s, want %s", got, want)
			}
		}
	}
}

func TestRecordsWithoutIDsStayAsTheyAre(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	source.register("pay-value", avroRecord("Pay", "id", "cents"))
	translator := newTranslator(t, source, target, registering)

	for _, r := range []*omnibus.Record{
		{},
		{Key: []byte{}, Value: []byte{}},
		{Key: []byte("key"), Value: []byte(payment), Headers: []omnibus.Header{{Key: "__value_schema_id"}}},
		{Key: []byte{0, 0, 0, 1}, Value: long(7)},
		{Key: long(1_800_000_000_000)},
		{Key: append([]byte{0}, bytes.Repeat([]byte{0x9c}, 15)...)},
	} {
		expectUnchanged(t, translator, r)
	}
}

func TestANumberThatBeginsLikeAKnownIDIsAQuestion(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	pay := source.register("pay-value", avroRecord("Pay", "id", "cents"))
	r := withValue(t, pay, payment)
	r.Key = bytes.Clone(r.Value) // eight bytes: Java's long 16,959,489

	expectUnchanged(t, newTranslator(t, source, target, registering), r, "--translate both", "--translate values")

	key := bytes.Clone(r.Key)
	must(t, newTranslator(t, source, target, translate.Options{Register: true, Parts: translate.Values}).Translate(t.Context(), r))
	if got := target.read(r, false); got != payment || !bytes.Equal(r.Key, key) {
		t.Errorf("the key is %x and the value %s, want %x and %s", r.Key, got, key, payment)
	}
}

func TestAnIDThatTheSourceLacksIsABadRecord(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	unknown := []byte{0, 0, 0, 0, 2, 2}

	for parts, r := range map[translate.Parts]*omnibus.Record{
		translate.Auto:   {Value: unknown},
		translate.Keys:   {Key: unknown},
		translate.Values: {Value: []byte{2}, Headers: []omnibus.Header{{Key: "__value_schema_id", Value: unknown[:5]}}},
	} {
		err := expectUnchanged(t, newTranslator(t, source, target, translate.Options{Parts: parts}), r, "schema 2", "--from-registry")
		if !errors.Is(err, translate.ErrBadRecord) {
			t.Errorf("--translate %v: %v, want a bad record", parts, err)
		}
	}
}

func TestWithOneRegistryTheCopyAsks(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	pay := source.register("pay-value", avroRecord("Pay", "id", "cents"))

	for flag, sides := range map[string][2]translate.Side{"with --registry": {source.open(), {}}, "with --from-registry": {{}, target.open()}} {
		translator, err := translate.New(sides[0], sides[1], translate.Options{})
		must(t, err)
		expectUnchanged(t, translator, &omnibus.Record{Key: long(7), Value: []byte(payment)})
		expectUnchanged(t, translator, withValue(t, pay, payment), flag, "--translate none")
		expectUnchanged(t, translator, withValue(t, pay, payment, registry.IDInHeader()), flag)

		for _, o := range []translate.Options{registering, {Parts: translate.Both}} {
			if _, err := translate.New(sides[0], sides[1], o); err == nil {
				t.Errorf("%+v is accepted with one registry", o)
			}
		}
	}
}

func TestIDsStayOnlyWithOneRegistryOrOnRequest(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	r := withValue(t, source.register("pay-value", avroRecord("Pay", "id", "cents")), payment)

	neither, err := translate.New(translate.Side{}, translate.Side{}, translate.Options{})
	must(t, err)
	expectUnchanged(t, neither, r, "--from-registry and --registry", "--translate none")
	expectUnchanged(t, neither, &omnibus.Record{Key: long(1_800_000_000_000), Value: []byte(payment)})
	expectUnchanged(t, newTranslator(t, source, source, translate.Options{}), r)
	expectUnchanged(t, newTranslator(t, source, target, translate.Options{Parts: translate.None}), r)
}

func TestADryRunEndsAsTheRegistrationWould(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	order := kinds[0].registerIn(source)
	dryRun := translate.Options{Register: true, DryRun: true}

	translator := newTranslator(t, source, target, dryRun)
	must(t, translator.Translate(t.Context(), withValue(t, order, kinds[0].json)))
	if got := translator.Registered(); !slices.Equal(got, []string{"Money", "copy-value"}) || target.hasSubject("Money") || target.hasSubject("copy-value") {
		t.Errorf("it would register %v, and the target has %s", got, target.request(http.MethodGet, "/subjects", ""))
	}

	source.request(http.MethodPut, "/config", `{"compatibility":"NONE"}`)
	source.register("Money", &registry.Schema{Text: `"string"`})
	target.register("Money", &registry.Schema{Text: kinds[0].money})
	for _, o := range []translate.Options{dryRun, registering} {
		expectUnchanged(t, newTranslator(t, source, target, o), withValue(t, order, kinds[0].json), "its reference Money", "incompatible")
	}
}

func TestASchemaIsNotRegisteredWithoutItsRules(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	source.request(http.MethodPost, "/subjects/pay-value/versions",
		`{"schema":"\"string\"","ruleSet":{"domainRules":[{"name":"hide","type":"ENCRYPT","mode":"WRITEREAD"}]}}`)

	r := &omnibus.Record{Value: []byte{0, 0, 0, 0, 1, 2, 'x'}}
	expectUnchanged(t, newTranslator(t, source, target, registering), r, "rules or encryption", "copy-value")
}

func TestAKeyIsNotTakenForBinaryWhileTheRegistryIsDown(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	r := write(t, new(omnibus.Record), true, source.register("pay-key", avroRecord("Pay", "id", "cents")), payment)

	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer down.Close()

	var err error
	from := source.open()
	from.Registry.Client, err = registry.New(registry.Config{URLs: []string{down.URL}, Timeout: 20 * time.Millisecond})
	must(t, err)
	translator, err := translate.New(from, target.open(), registering)
	must(t, err)
	if err := expectUnchanged(t, translator, r, "the source's registry"); !errors.Is(err, registry.ErrUnreachable) {
		t.Errorf("%v, want an unreachable registry", err)
	}

	from.Registry.Client = source.client()
	must(t, translator.Translate(t.Context(), r))
	if got := target.read(r, true); got != payment {
		t.Errorf("read %s, want %s", got, payment)
	}
}

func TestAKnownIDAllocatesNothing(t *testing.T) {
	source, target := newSides(t)
	original := withValue(t, source.register("pay-value", avroRecord("Pay", "id", "cents")), payment)
	translator := newTranslator(t, source, target, registering)

	r := clone(original)
	allocations := testing.AllocsPerRun(1000, func() {
		copy(r.Value, original.Value)
		must(t, translator.Translate(t.Context(), r))
	})
	if allocations > 0 {
		t.Errorf("%v allocations for each record", allocations)
	}
}
