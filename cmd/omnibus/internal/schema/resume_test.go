package schema_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
	"github.com/omnibus-kafka/omnibus/registry"
)

// resumable gives the world a broker that reports a producer's last sequence.
func (w *world) resumable() *world {
	w.t.Helper()
	broker, err := embedded.Open(embedded.Config{Dir: w.t.TempDir(), PartitionsDefault: 5})
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { broker.Close() })
	w.broker = broker.Addr()
	return w
}

// register registers a record with these fields as the newest schema of a subject.
func (w *world) register(subject, fields string) {
	w.t.Helper()
	schemas, err := registry.New(registry.Config{URLs: []string{w.url}})
	if err != nil {
		w.t.Fatal(err)
	}
	if _, err := schemas.Register(w.t.Context(), subject, &registry.Schema{Text: `{"type":"record","name":"R","fields":[` + fields + `]}`}); err != nil {
		w.t.Fatal(err)
	}
}

// follow runs a command line until the caller calls end. It returns when the topic has the given number of records.
func (w *world) follow(line, topic string, records int) (end func()) {
	w.t.Helper()
	ctx, interrupt := context.WithCancelCause(w.t.Context())
	ended := make(chan clitest.Result, 1)
	go func() {
		args := strings.Fields(strings.ReplaceAll(line, "{d}", w.dir))
		ended <- clitest.Command{}.Run(ctx, w.t, append(args, "-b", w.broker, "--registry", w.url)...)
	}()
	w.await(topic, records)
	return func() {
		interrupt(cli.ErrInterrupted)
		<-ended
	}
}

func (w *world) await(topic string, records int) {
	w.t.Helper()
	testutil.Eventually(w.t, fmt.Sprintf("%s has %d records", topic, records), func() bool {
		return strings.Count(w.read(topic), "\n") >= records
	})
}

// appendTo extends a file. A follower might see the truncation of one that is written again.
func (w *world) appendTo(path, text string) {
	w.t.Helper()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		w.t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteString(text); err != nil {
		w.t.Fatal(err)
	}
}

// lines returns lines of JSON. Every fifth line fits only the second version of the schema.
func lines(from, to int) string {
	var text strings.Builder
	for i := from; i < to; i++ {
		more := ""
		if i%5 == 0 {
			more = `,"more":1`
		}
		fmt.Fprintf(&text, "{\"line\":%d%s}\n", i, more)
	}
	return text.String()
}

// A killed run leaves a bookmark that is older than the log. The next run identifies the newer records in the log only by
// their number. So newer schemas must not change the records or the keys made from these lines.
func TestNewVersionsOfSchemasLoseNothingAfterACrash(t *testing.T) {
	t.Parallel()
	w := newWorld(t).resumable()
	clitest.Run(t, "topic", "create", "lines", "-b", w.broker)
	const field, added = `{"name":"line","type":"int"}`, `,{"name":"more","type":"int","default":0}`
	w.register("lines-key", field)
	w.register("lines-value", field)
	input := w.file("in.ndjson", lines(0, 100))
	command := "produce lines {d}/in.ndjson --resume --follow --key {line:.line} --key-schema latest --value-schema latest --on-bad-input skip"

	end := w.follow(command, "lines", 80)
	old, err := os.ReadFile(input + ".omnibus")
	if err != nil {
		t.Fatal(err)
	}
	w.appendTo(input, lines(100, 200))
	w.await("lines", 160)
	end()
	w.file("in.ndjson.omnibus", string(old))

	w.register("lines-key", field+added)
	w.register("lines-value", field+added)
	w.appendTo(input, lines(200, 300))
	w.follow(command, "lines", 260)()

	found := make(map[string]int)
	for line := range strings.Lines(w.read("lines")) {
		number, _, _ := strings.Cut(strings.TrimPrefix(line, `{"line":`), ",")
		found[strings.TrimRight(number, "}\n")]++
	}
	for i := range 300 {
		want := 1
		if i < 200 && i%5 == 0 {
			want = 0
		}
		if got := found[fmt.Sprint(i)]; got != want {
			t.Errorf("line %d is there %d times, want %d", i, got, want)
		}
	}
}

func TestAKeysSchemaThatChangedIsTold(t *testing.T) {
	t.Parallel()
	w := newWorld(t).resumable()
	text := ""
	for _, step := range []struct {
		schema string
		code   int
		told   string
	}{
		{`"string"`, cli.ExitOK, "1 of 1 records acked"},
		{`{"type":"string"}`, cli.ExitOK, "1 of 1 records acked"}, // the same schema
		{`{"type":"string","doc":"new"}`, cli.ExitFatal, "--key-schema: keys had schema 1 in the earlier run and now have 2"},
	} {
		w.file("key.avsc", step.schema)
		text += "a:b\n"
		w.file("in.txt", text)
		r := w.run("", "produce pairs {d}/in.txt --resume --key-separator : --key-schema {d}/key.avsc --register")
		if r.Code != step.code || !strings.Contains(r.Err, step.told) {
			t.Errorf("%s: exit code %d, want %d and %q\n%s", step.schema, r.Code, step.code, step.told, r.Err)
		}
	}
}

// The next run compares its records with the log, so maps must have the same order each time.
func TestEncode_MakesTheSameBytesOfMaps(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const entries = `{"f":1,"b":2,"e":3,"a":4,"d":5,"c":6}`
	for i, test := range []struct{ file, schema, line string }{
		{"m.avsc", `{"type":"record","name":"M","fields":[{"name":"m","type":["null",{"type":"map","values":"int"}]},
			{"name":"d","type":{"type":"map","values":"int"},"default":` + entries + `}]}`, `{"m":` + entries + `}`},
		{"m.proto", `syntax = "proto3"; import "google/protobuf/any.proto"; import "google/protobuf/struct.proto";
			message M { map<string, int32> m = 1; google.protobuf.Struct s = 2; google.protobuf.Any a = 3; int32 x = 4; oneof o { int32 y = 5; } }`,
			`{"y":1,"x":2,"m":` + entries + `,"s":` + entries + `,"a":{"@type":"type.googleapis.com/M","x":1,"m":` + entries + `}}`},
		{"m.json", `{"type":"object"}`, entries},
	} {
		topic := fmt.Sprint("maps", i)
		for range 2 {
			r := w.run(strings.Repeat(test.line+"\n", 20), "produce "+topic+" --register --value-schema "+w.file(test.file, test.schema))
			if r.Code != cli.ExitOK {
				t.Fatalf("%s: exit code %d\n%s", test.file, r.Code, r.Err)
			}
		}
		records := kafkatest.ReadTopic(t, []string{w.broker}, topic)[0]
		if records = slices.CompactFunc(records, func(a, b *kgo.Record) bool { return bytes.Equal(a.Value, b.Value) }); len(records) != 1 {
			t.Errorf("%s: the same line became %q and %q", test.file, records[0].Value, records[1].Value)
		}
	}
}

// After a kill, rows must become the same bytes although the schema has a new field for the key's column, and its id is to go
// into a header.
func TestRemember_KeepsColumnsAndPlaceOfIDAfterAKill(t *testing.T) {
	t.Parallel()
	w := newWorld(t).resumable()
	const field = `{"name":"line","type":"int"}`
	w.register("rows-value", field)
	text := "id,line\n"
	send := func(more string) string {
		t.Helper()
		text += "a,1\n"
		w.file("in.csv", text)
		r := w.run("", "produce rows {d}/in.csv --resume --format csv --key-column id --value-schema latest -p 0"+more)
		if r.Code != cli.ExitOK {
			t.Fatalf("exit code %d\n%s", r.Code, r.Err)
		}
		return r.Err
	}
	send("")
	saved, err := os.ReadFile(w.dir + "/in.csv.omnibus")
	if err != nil {
		t.Fatal(err)
	}
	w.file("in.csv.omnibus", strings.Replace(string(saved), `,"settled":true`, "", 1))
	w.register("rows-value", field+`,{"name":"id","type":"string","default":""}`)
	const inHeader = " -X value.schema.id.serializer=HeaderSchemaIdSerializer"
	if said := send(inHeader); !strings.Contains(said, "value.schema.id.serializer keeps its value from") {
		t.Errorf("no warning: %s", said)
	}
	send(inHeader)
	var got []string
	for _, r := range kafkatest.ReadTopic(t, []string{w.broker}, "rows")[0] {
		got = append(got, fmt.Sprintf("%x %d", r.Value, len(r.Headers)))
	}
	if want := []string{"000000000102 0", "00000000020200 0", "020261 1"}; !slices.Equal(got, want) {
		t.Errorf("values and numbers of headers: got %q, want %q", got, want)
	}
}
