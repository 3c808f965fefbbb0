package schema_test

import (
	"context"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// world is a folder with schemas, a broker and a registry.
type world struct {
	t                *testing.T
	dir, broker, url string
}

const (
	avroUser = `{"type":"record","name":"User","fields":[{"name":"id","type":"long"},{"name":"name","type":"string"},{"name":"vip","type":"boolean","default":false}]}`
	proto    = `syntax = "proto3"; package shop; import "shop/item.proto"; message Note { string text = 1; } message Order { int64 id = 1; repeated Item items = 2; bool paid = 3; }`
	item     = `syntax = "proto3"; package shop; message Item { string sku = 1; int32 qty = 2; }`
	visit    = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; message Visit { int64 id = 1; Kind kind = 2; google.protobuf.Timestamp at = 3; } enum Kind { NONE = 0; GUEST = 1; }`
	price    = `{"type":"record","name":"Price","fields":[{"name":"sku","type":{"type":"string","logicalType":"varchar"}},{"name":"price","type":["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]}]}`
	document = `{"type":"object","properties":{"id":{"type":"integer"},"city":{"type":"string"}},"required":["id"],"additionalProperties":false}`
)

func newWorld(t *testing.T) *world {
	t.Helper()
	broker, err := embedded.Open(embedded.Config{PartitionsDefault: 1})
	if err != nil {
		t.Fatal(err)
	}
	schemas, err := registry.Open(registry.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		schemas.Close()
		broker.Close()
	})
	w := &world{t, t.TempDir(), broker.Addr(), schemas.URL()}
	for name, text := range map[string]string{"user.avsc": avroUser, "shop/order.proto": proto, "shop/item.proto": item, "order.json": document,
		"visit.proto": visit, "price.avsc": price} {
		w.file(name, text)
	}
	return w
}

// file writes a file to the folder.
func (w *world) file(name, text string) string {
	w.t.Helper()
	path := filepath.Join(w.dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		w.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
	return path
}

// run runs a command line with the broker. {d} in it means the folder.
func (w *world) run(stdin, line string, more ...string) clitest.Result {
	w.t.Helper()
	args := append(strings.Fields(strings.ReplaceAll(line, "{d}", w.dir)), "-b", w.broker)
	if !slices.Contains(more, "--config") {
		args = append(args, "--registry", w.url)
	}
	return clitest.Command{Stdin: stdin}.Run(w.t.Context(), w.t, append(args, more...)...)
}

// read returns the output of consume.
func (w *world) read(topic string, more ...string) string {
	w.t.Helper()
	r := w.run("", "consume "+topic+" --from-beginning --exit-at-end --decode", more...)
	if r.Code != cli.ExitOK {
		w.t.Fatalf("consume %s: exit code %d\n%s", topic, r.Code, r.Err)
	}
	return r.Out
}

func TestRecordsOfEachTypeOfSchemaComeBackAsJSON(t *testing.T) {
	w := newWorld(t)
	for i, test := range []struct{ flags, in, out string }{
		{"--value-schema {d}/user.avsc", `{"id":1,"name":"Ann"}` + "\n\n", `{"id":1,"name":"Ann","vip":false}`},
		{"--value-schema {d}/shop/order.proto#Order", `{"id":5,"items":[{"sku":"a","qty":2}]}`, `{"id":"5","items":[{"sku":"a","qty":2}],"paid":false}`},
		{"--value-schema {d}/order.json", `{"id": 7, "city": "Köln"}`, `{"id": 7, "city": "Köln"}`},
		{"--value-schema {d}/user.avsc --format envelope", `{"value":{"id":1,"name":"Ann","vip":true}}`, `{"id":1,"name":"Ann","vip":true}`},
		{"--value-schema {d}/user.avsc --format csv", "id,name,vip\n1.200,Ann,TRUE\n", ""},
		{"--value-schema {d}/user.avsc --format csv --decimal-sign ,", "id;name;vip\n1.200;Ann;TRUE\n", `{"id":1200,"name":"Ann","vip":true}`},
		{"--value-schema {d}/shop/order.proto#shop.Order --format csv --key-column city", "id,city,items,paid\n3,Ulm,\"[{\"\"sku\"\":\"\"b\"\"}]\",false\n",
			`{"id":"3","items":[{"sku":"b","qty":0}],"paid":false}`},
		{"--value-schema {d}/order.json --format csv --omit-empty", "id,city\n4,\n", `{"id":4}`},
		{"--value-schema {d}/visit.proto --format csv", "id,kind,at\n7,GUEST,2026-01-02T03:04:05Z\n", `{"id":"7","kind":"GUEST","at":"2026-01-02T03:04:05Z"}`},
		{"--value-schema {d}/price.avsc --format csv --decimal-sign ,", "sku;price\n007;1.234,5\n", `{"sku":"007","price":1234.50}`},
	} {
		topic := fmt.Sprint("t", i)
		r := w.run(test.in, "produce "+topic+" --register --on-bad-input skip "+test.flags)
		if test.out == "" {
			if r.Code != cli.ExitBadInput || !strings.Contains(r.Err, "want long, got 1.200") {
				t.Errorf("%s: exit code %d, want %d\n%s", test.flags, r.Code, cli.ExitBadInput, r.Err)
			}
			continue
		}
		if got := w.read(topic); r.Code != cli.ExitOK || got != test.out+"\n" {
			t.Errorf("%s: exit code %d, %q came back, want %q\n%s", test.flags, r.Code, got, test.out, r.Err)
		}
	}
}

func TestTimesAreReadAsInTablesWithoutASchema(t *testing.T) {
	w := newWorld(t)
	w.file("event.avsc", `{"type":"record","name":"Event","fields":[{"name":"at","type":["null",{"type":"long","logicalType":"timestamp-micros"}],"default":null}]}`)
	w.file("event.proto", `syntax = "proto3"; import "google/protobuf/timestamp.proto"; message Event { google.protobuf.Timestamp at = 1; }`)
	for _, file := range []string{"event.avsc", "event.proto"} {
		produce := "produce " + file + " --register --value-schema {d}/" + file
		for i, in := range []string{"at\n2026-03-02 06:10:00.000001 +0100\n", "at\n2026/3/2 6:10\n", "at\n\n2026-03-02 06:10\n", `{"at":"2026-03-02 06:10:00+00"}`} {
			line := produce + " --format csv --time-zone Europe/Berlin"
			if i == 3 {
				line = produce
			}
			if r := w.run(in, line); r.Code != cli.ExitOK {
				t.Errorf("%s, %s: exit code %d\n%s", file, in, r.Code, r.Err)
			}
		}
		const want = `{"at":"2026-03-02T05:10:00.000001Z"}` + "\n" + `{"at":"2026-03-02T05:10:00Z"}` + "\n" + `{"at":"2026-03-02T05:10:00Z"}` + "\n" + `{"at":"2026-03-02T06:10:00Z"}` + "\n"
		if got := w.read(file); got != want {
			t.Errorf("%s: %s", file, got)
		}
		const local = `{"at": "2026-03-02 06:10:00.5"}` + "\n" + `{"at":"2026-03-02T06:10:00Z"}` + "\n{}\n" + `{"at":"2026-03-29 02:30"}`
		r := w.run(local, strings.Replace(produce, " ", " json-", 1)+" --time-zone Europe/Berlin")
		if got := w.read("json-" + file); !strings.HasPrefix(got, `{"at":"2026-03-02T05:10:00.5`) || !strings.Contains(got, `T06:10:00Z"`) ||
			strings.Count(got, "\n") != 3 || !strings.Contains(r.Err, "input:4: the value has no valid time at at: ") {
			t.Errorf("%s, JSON: %s\n%s", file, got, r.Err)
		}
		if r := w.run("at\n2026-03-02 06:10\n", produce+" --format csv"); r.Code != cli.ExitBadInput || !strings.Contains(r.Err, `"2026-03-02 06:10" has no time zone: specify --time-zone`) {
			t.Errorf("%s: exit code %d\n%s", file, r.Code, r.Err)
		}
	}
}

// A copied record may have the header with its schema id in the original topic.
func TestACopiedRecordHasOneSchema(t *testing.T) {
	w := newWorld(t)
	w.file("person.avsc", `{"type":"record","name":"P","fields":[{"name":"first","type":"string"},{"name":"last","type":"string"}]}`)
	w.file("swapped.avsc", `{"type":"record","name":"P","fields":[{"name":"last","type":"string"},{"name":"first","type":"string"}]}`)
	inHeader := w.file("header.properties", "bootstrap.servers="+w.broker+"\nschema.registry.url="+w.url+
		"\nvalue.schema.id.serializer=io.confluent.kafka.serializers.schema.id.HeaderSchemaIdSerializer\n")
	if r := w.run(`{"first":"Ada","last":"Lovelace"}`, "produce a --register --value-schema {d}/person.avsc", "--config", inHeader); r.Code != cli.ExitOK {
		t.Fatal(r.Err)
	}
	read := w.read("a", "--format", "envelope")
	if strings.Contains(read, "schema_id") {
		t.Errorf("what is JSON now says that it has a schema: %s", read)
	}
	headed := strings.Replace(read, "}\n", `,"headers":[{"key":"__value_schema_id","value":"\u0000\u0000\u0000\u0000\u0001"}]}`+"\n", 1)
	for topic, more := range map[string][]string{"b": {"--config", inHeader}, "c": nil} {
		r := w.run(headed, "produce "+topic+" --format envelope --register --value-schema {d}/swapped.avsc", more...)
		if got := w.read(topic); r.Code != cli.ExitOK || got != `{"last":"Lovelace","first":"Ada"}`+"\n" {
			t.Errorf("%s: exit code %d, %s came back\n%s", topic, r.Code, got, r.Err)
		}
	}
}

func TestKeysHaveSchemasAndNeedNoQuotes(t *testing.T) {
	w := newWorld(t)
	w.file("name.avsc", `"string"`)
	w.file("number.avsc", `"long"`)
	w.file("key.avsc", `{"type":"record","name":"Key","fields":[{"name":"customer","type":"int"}]}`)
	for _, test := range []struct{ topic, flags, in, out string }{
		{"a", "--key-schema {d}/name.avsc --key .name", `{"name":"Ann"}`, `"Ann"=`},
		{"b", "--key-schema {d}/name.avsc --key .id", `{"id":42}`, `"42"=`},
		{"c", "--key-schema {d}/number.avsc --key-separator :", `42:{}`, `42=`},
		{"d", "--key-schema {d}/name.avsc", `{}`, `=`},
		{"f", "--key-schema {d}/key.avsc --key-separator :", `{"customer": 1}:a:b`, `{"customer":1}=a:b`},
		{"g", "--key-schema {d}/name.avsc --key-separator :", `"urn:x":a`, `"urn:x"=a`},
		{"e", "--key-schema {d}/name.avsc --key-separator |", `[x] {1}|{}`, `"[x] {1}"=`},
	} {
		r := w.run(test.in+"\n", "produce "+test.topic+" --register "+test.flags)
		if got := w.read(test.topic, "--key-separator", "="); r.Code != cli.ExitOK || !strings.HasPrefix(got, test.out) {
			t.Errorf("%s: exit code %d, %q, want it to begin with %q\n%s", test.flags, r.Code, got, test.out, r.Err)
		}
	}
}

func TestWhatDoesNotFitIsBadInput(t *testing.T) {
	w := newWorld(t)
	in := w.file("users.ndjson", `{"id":1,"name":"Ann"}`+"\n"+`{"id":"x","name":"Bob"}`+"\n"+`{"id":3,"name":"Cid"`+"\n"+`{"id":4,"name":"Dan"}`+"\n")
	r := w.run("", "produce users "+in+" --value-schema {d}/user.avsc --register")
	for _, want := range []string{in + ":2: ", "at id", "want long", "--value-schema"} {
		if r.Code != cli.ExitBadInput || !strings.Contains(r.Err, want) {
			t.Errorf("exit code %d, want %d and %q\n%s", r.Code, cli.ExitBadInput, want, r.Err)
		}
	}
	ansi := w.file("ansi.ndjson", "{\"id\":1,\"name\":\"K\xf6ln\"}\n")
	if r := w.run("", "produce users "+ansi+" --value-schema latest"); r.Code != cli.ExitBadInput || !strings.Contains(r.Err, "--encoding, such as") {
		t.Errorf("text of Windows: exit code %d, want %d and --encoding\n%s", r.Code, cli.ExitBadInput, r.Err)
	}
	r = w.run("", "produce users "+in+" --value-schema latest --on-bad-input dlq --dlq {d}/bad --summary json")
	letters, err := os.ReadFile(filepath.Join(w.dir, "bad"))
	if err != nil || r.Code != cli.ExitBadInput || !strings.Contains(r.Out, `"read":4,"skipped":2,"accepted":2,"acked":2`) {
		t.Errorf("exit code %d, %s, %v", r.Code, r.Out, err)
	}
	for _, want := range []string{`"raw":"{\"id\":\"x\",\"name\":\"Bob\"}"`, `"raw":"{\"id\":3,\"name\":\"Cid\""`, `"class":"bad_input"`} {
		if !strings.Contains(string(letters), want) {
			t.Errorf("the letters do not have %s:\n%s", want, letters)
		}
	}
}

func TestASchemaIsRegisteredOnlyIfAskedFor(t *testing.T) {
	w := newWorld(t)
	w.file("other.avsc", strings.Replace(avroUser, `"long"`, `"string"`, 1))
	const user = `{"id":1,"name":"Ann"}` + "\n"
	for _, test := range []struct {
		flags string
		code  int
		want  string
	}{
		{"--value-schema latest", cli.ExitUsage, "--register"},
		{"--value-schema {d}/user.avsc", cli.ExitUsage, "add --register"},
		{"--value-schema {d}/shop/order.proto", cli.ExitUsage, "add --register"},
		{"--value-schema {d}/user.avsc --register", cli.ExitOK, ""},
		{"--value-schema {d}/user.avsc", cli.ExitOK, ""},
		{"--value-schema id:1", cli.ExitOK, ""},
		{"--value-schema id:99", cli.ExitUsage, "99"},
		{"--value-schema {d}/shop/order.proto#Typo --register", cli.ExitUsage, "no message Typo, want one of shop.Note, shop.Order"},
		{"--value-schema {d}/other.avsc --register", cli.ExitUsage, "incompatible"},
		{"--value-schema {d}/none.avsc", cli.ExitUsage, "does not exist"},
	} {
		if r := w.run(user, "produce users "+test.flags); r.Code != test.code || !strings.Contains(r.Err, test.want) {
			t.Errorf("%s: exit code %d, want %d and %q\n%s", test.flags, r.Code, test.code, test.want, r.Err)
		}
	}
}

func TestADryRunEncodesButRegistersNothing(t *testing.T) {
	w := newWorld(t)
	w.file("number.avsc", `"long"`)
	if r := w.run("1\ntrue\n2\n", "produce t --dry-run --register --value-schema {d}/number.avsc"); r.Code != cli.ExitBadInput ||
		!strings.Contains(r.Err, "input:2: the value") || !strings.Contains(r.Err, "2 of 3 records are valid") {
		t.Errorf("exit code %d\n%s", r.Code, r.Err)
	}
	if r := w.run("1\n", "produce t --dry-run --value-schema latest"); r.Code != cli.ExitUsage {
		t.Errorf("the registry has a schema: exit code %d\n%s", r.Code, r.Err)
	}
}

func TestCellsThatMayBeTextLoseNothing(t *testing.T) {
	w := newWorld(t)
	for kind, cells := range map[string]map[string]string{
		`["null","string","long"]`: {"17": `17`, "0017": `"0017"`, "1e3": `"1e3"`, "1.50": `"1.50"`, "99999999999999999999": `"99999999999999999999"`,
			"null": `"null"`, "true": `"true"`, `"""q"""`: `"\"q\""`, "": `null`},
		`["string","double","boolean"]`:                                      {"1.5": `1.5`, "12E4": `"12E4"`, "TRUE": `true`, "[1]": `"[1]"`},
		`["null","string",{"type":"array","items":"long"}]`:                  {"[1]": `[1]`, "5": `"5"`},
		`["null","string",{"type":"long","logicalType":"timestamp-millis"}]`: {"0": `{"long":"1970-01-01T00:00:00Z"}`, "then": `"then"`},
		`"bytes"`: {"123": `"123"`},
		`["null",{"type":"fixed","name":"F","size":2}]`:        {"12": `"12"`, "": `null`},
		`{"type":"enum","name":"E","symbols":["null","true"]}`: {"null": `"null"`, "true": `"true"`},
	} {
		schema := w.file("cell.avsc", `{"type":"record","name":"R","fields":[{"name":"c","type":`+kind+`},{"name":"n","type":"int"}]}`)
		for cell, want := range cells {
			topic := fmt.Sprintf("cells-%x", sha256.Sum256([]byte(kind+cell)))
			r := w.run("c,n\n"+cell+",1\n", "produce "+topic+" --format csv --register --value-schema "+schema)
			if r.Code != cli.ExitOK {
				t.Errorf("%s as %s: exit code %d\n%s", cell, kind, r.Code, r.Err)
			} else if got := w.read(topic); got != `{"c":`+want+`,"n":1}`+"\n" {
				t.Errorf("%s as %s is %s, want %s", cell, kind, got, want)
			}
		}
	}
}

func TestTheSubjectMayHaveTheNameOfTheRecordsType(t *testing.T) {
	w := newWorld(t)
	for _, strategy := range []string{"RecordNameStrategy", "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"} {
		config := w.file("c.properties", "schema.registry.url="+w.url+"\nvalue.subject.name.strategy="+strategy+"\n")
		for _, step := range []struct {
			row, schema string
			code        int
			told        string
		}{
			{"1,Ann", "{d}/user.avsc --register", cli.ExitOK, ""},
			{"1,Ann", "latest#User", cli.ExitOK, ""},
			{"007,Ann", "latest#User", cli.ExitBadInput, "begins with a zero"}, // the schema of the columns is known
			{"1,Ann", "latest", cli.ExitUsage, "value.subject.name.strategy includes the record's type name: specify it, as in latest#shop.Order"},
		} {
			r := w.run("id,name\n"+step.row+"\n", "produce users --format csv --value-schema "+step.schema, "--config", config)
			if r.Code != step.code || !strings.Contains(r.Err, step.told) {
				t.Errorf("%s, %s: exit code %d, want %d and %q\n%s", strategy, step.schema, r.Code, step.code, step.told, r.Err)
			}
		}
	}
}

// A registry keeps every schema, and so also a subject for each misspelled topic.
func TestAMistakeRegistersNothing(t *testing.T) {
	w := newWorld(t)
	for _, line := range []string{
		"produce no/name", "produce users {d}/nothing.txt", "produce users -X linger.ms=soon", "produce users --dlq {d}/no/file", "produce users --sync --resume",
		"produce users --transaction all --dlq {d}/letters",
	} {
		if r := w.run(`{"id":1,"name":"a"}`, line+" --value-schema {d}/user.avsc --register"); r.Code != cli.ExitUsage {
			t.Errorf("%s: exit code %d\n%s", line, r.Code, r.Err)
		}
	}
	response, err := http.Get(w.url + "/subjects")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if subjects, err := io.ReadAll(response.Body); err != nil || strings.TrimSpace(string(subjects)) != "[]" {
		t.Errorf("the registry has %s, %v", subjects, err)
	}
}

func TestMistakesInTheFlagsAreOnesOfUsage(t *testing.T) {
	for _, test := range []struct{ line, want string }{
		{"produce t --value-schema user.txt", ".avsc"},
		{"produce t --value-schema id:x", "id:7"},
		{"produce t --key-schema user.avsc#User", "only a .proto file"},
		{"produce t --key-schema latest#", "name after the #"},
		{"produce t --register", "--value-schema"},
		{"produce t --register --value-schema latest", "requires a schema file"},
		{"produce t --registry http://localhost:8081", "--registry has no effect"},
		{"produce t --value-schema latest -b 127.0.0.1:1", "--registry http://"},
		{"produce t --value-schema latest -b 127.0.0.1:1 -X basic.auth.user.info=a:b", "OMNIBUS_SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO"},
		{"consume t --registry http://localhost:8081", "--decode"},
	} {
		if r := clitest.Run(t, strings.Fields(test.line)...); r.Code != cli.ExitUsage || !strings.Contains(r.Err, test.want) || strings.Contains(r.Err, "a:b") {
			t.Errorf("%s: exit code %d, want %d and %q\n%s", test.line, r.Code, cli.ExitUsage, test.want, r.Err)
		}
	}
}

func TestARegistryThatDoesNotAnswerIsNoMistake(t *testing.T) {
	w := newWorld(t)
	silent := w.file("c.properties", "schema.registry.url=http://127.0.0.1:1\nschema.registry.request.timeout.ms=50\n")
	if r := w.run("{}\n", "produce t --value-schema latest", "--config", silent); r.Code != cli.ExitFatal || !strings.Contains(r.Err, "is unavailable") {
		t.Errorf("exit code %d, want %d\n%s", r.Code, cli.ExitFatal, r.Err)
	}
}

// The settings of Java's serializers are in a file that the command reads anyway.
func TestAddressCertificateAndLoginComeFromTheConfiguration(t *testing.T) {
	w := newWorld(t)
	behind, err := url.Parse(w.url)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(behind)
	secured := httptest.NewTLSServer(http.HandlerFunc(func(out http.ResponseWriter, in *http.Request) {
		if user, password, _ := in.BasicAuth(); user != "ann" || password != "s3cret" {
			http.Error(out, "who?", http.StatusUnauthorized)
			return
		}
		in.Host = behind.Host
		proxy.ServeHTTP(out, in)
	}))
	defer secured.Close()
	certificate := w.file("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secured.Certificate().Raw})))
	settings := fmt.Sprintf("schema.registry.url=%s\nschema.registry.ssl.truststore.location=%s\nschema.registry.ssl.truststore.type=PEM\n"+
		"basic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=ann:", secured.URL, certificate)
	right, wrong := w.file("right.properties", settings+"s3cret\n"), w.file("wrong.properties", settings+"guessed\n")
	const line = "produce users --value-schema {d}/user.avsc --register"
	if r := w.run("{\"id\":1,\"name\":\"Ann\"}\n", line, "--config", right); r.Code != cli.ExitOK || strings.Contains(r.Err, "has no effect") {
		t.Errorf("exit code %d, want 0 and no word of settings that change nothing\n%s", r.Code, r.Err)
	}
	if got := w.read("users", "--config", right); !strings.Contains(got, `"name":"Ann"`) {
		t.Errorf("%q came back", got)
	}
	reading := "consume users --from-beginning --exit-at-end --decode"
	if r := w.run("", reading, "--config", wrong); r.Code != cli.ExitFatal || r.Out != "" || strings.Contains(r.Err, "guessed") {
		t.Errorf("exit code %d, want %d and no bytes without their schema: %q\n%s", r.Code, cli.ExitFatal, r.Out, r.Err)
	}
	if r := w.run("", line, "--config", wrong); r.Code != cli.ExitUsage || strings.Contains(r.Err, "guessed") {
		t.Errorf("exit code %d, want %d and no password\n%s", r.Code, cli.ExitUsage, r.Err)
	}
}

func TestOtherClientsReadTheRecords(t *testing.T) {
	w := newWorld(t)
	if r := w.run("{\"id\":1,\"name\":\"Ann\"}\n", "produce users --value-schema {d}/user.avsc --register"); r.Code != cli.ExitOK {
		t.Fatal(r.Err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(w.broker), kgo.ConsumeTopics("users"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	records := client.PollFetches(ctx).Records()
	if len(records) != 1 {
		t.Fatalf("%d records, want 1", len(records))
	}
	var header sr.ConfluentHeader
	id, content, err := header.DecodeID(records[0].Value)
	if err != nil {
		t.Fatal(err)
	}
	schemas, err := sr.NewClient(sr.URLs(w.url))
	if err != nil {
		t.Fatal(err)
	}
	text, err := schemas.SchemaByID(ctx, id)
	if err != nil {
		t.Fatal(err)
	}
	var user map[string]any
	if _, err := avro.MustParse(text.Schema).Decode(content, &user); err != nil || user["name"] != "Ann" || user["id"] != int64(1) {
		t.Errorf("they read %v, %v", user, err)
	}
}

func TestWhatHasNoSchemaIsPrintedAsItIs(t *testing.T) {
	w := newWorld(t)
	in := "plain:text\n\x00\x00\x00\x00\x00\x00\x00\x2a:\x00\x00\x00\x00\x63abc\n"
	if r := (clitest.Command{Stdin: in}).Run(t.Context(), t, "produce", "t", "-b", w.broker, "--encoding", "binary", "--key-separator", ":"); r.Code != cli.ExitOK {
		t.Fatal(r.Err)
	}
	r := w.run("", "consume t --from-beginning --exit-at-end --decode --key-separator :")
	if r.Code != cli.ExitOK || r.Out != in || !strings.Contains(r.Err, "offset 0 is printed as it is") {
		t.Errorf("exit code %d, %q, want %q\n%s", r.Code, r.Out, in, r.Err)
	}
}

func TestTheEmbeddedBrokerHasARegistry(t *testing.T) {
	w := newWorld(t)
	data := filepath.Join(w.dir, "data")
	line := strings.Fields("produce users --embedded --register --data " + data + " --value-schema " + filepath.Join(w.dir, "user.avsc"))
	if r := (clitest.Command{Stdin: "{\"id\":1,\"name\":\"Ann\"}\n"}).Run(t.Context(), t, line...); r.Code != cli.ExitOK {
		t.Fatal(r.Err)
	}
	r := clitest.Run(t, strings.Fields("consume users --embedded --decode --from-beginning --exit-at-end --data "+data)...)
	if r.Out != `{"id":1,"name":"Ann","vip":false}`+"\n" {
		t.Errorf("exit code %d, %q\n%s", r.Code, r.Out, r.Err)
	}
}

func TestFilesThatRegistriesHaveAreImportedWithoutThem(t *testing.T) {
	w := newWorld(t)
	w.file("paid.proto", `syntax = "proto3"; import "google/type/money.proto"; import "confluent/meta.proto"; import "confluent/type/decimal.proto";
		message Paid { google.type.Money price = 1; confluent.type.Decimal rate = 2 [(confluent.field_meta).doc = "of exchange"]; }`)
	paid := `{"price":{"currency_code":"EUR","units":"5","nanos":0},"rate":{"value":"AQ==","precision":1,"scale":0}}`
	for _, register := range []string{" --register", ""} {
		if r := w.run(paid, "produce paid --value-schema {d}/paid.proto"+register); r.Code != cli.ExitOK {
			t.Fatalf("exit code %d\n%s", r.Code, r.Err)
		}
	}
	if got := w.read("paid"); got != paid+"\n"+paid+"\n" {
		t.Error(got)
	}
}
