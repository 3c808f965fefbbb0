package schema_test

import (
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
)

func TestDryRun_EndsAsTheRegistrationWould(t *testing.T) {
	t.Parallel()
	for name, more := range map[string][]string{
		"the topic's subject":  nil,
		"the record's subject": {"-X", "value.subject.name.strategy=RecordNameStrategy"},
	} {
		w := newWorld(t)
		w.file("required.avsc", strings.Replace(avroUser, `"fields":[`, `"fields":[{"name":"age","type":"int"},`, 1))
		w.file("optional.avsc", strings.Replace(avroUser, `"fields":[`, `"fields":[{"name":"age","type":"int","default":0},`, 1))
		for _, step := range []struct {
			file string
			code int
		}{{"user.avsc", cli.ExitOK}, {"required.avsc", cli.ExitUsage}, {"optional.avsc", cli.ExitOK}} {
			line := "produce t -q --register --value-schema {d}/" + step.file
			dry := w.run("", line+" --dry-run", more...)
			sent := w.run("", line, more...)
			if dry.Code != step.code || sent.Code != step.code || strings.Contains(dry.Err, "age") != (step.code != cli.ExitOK) {
				t.Errorf("%s, %s: the dry run ends with %d and the real one with %d, want %d\n%s", name, step.file, dry.Code, sent.Code, step.code, dry.Err)
			}
		}
	}
}

func TestDryRun_SaysThatNewImportsLeaveTheQuestionOpen(t *testing.T) {
	t.Parallel()
	r := newWorld(t).run(`{"id":5}`, "produce t --dry-run --register --value-schema {d}/shop/order.proto#Order")
	if r.Code != cli.ExitOK || !strings.Contains(r.Err, "cannot tell whether") {
		t.Errorf("code %d, %s", r.Code, r.Err)
	}
}

func TestDryRun_ChecksAgainstAFileWithoutARegistry(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, test := range []struct {
		schema, in string
		code       int
		want       string
	}{
		{w.dir + "/user.avsc", `{"id":1,"name":"Ann"}`, cli.ExitOK, "1 of 1 records are valid"},
		{w.dir + "/user.avsc", `{"id":"x","name":"Ann"}`, cli.ExitBadInput, "0 of 1 records are valid"},
		{w.dir + "/shop/order.proto#Order", `{"items":[{"sku":"a"}]}`, cli.ExitOK, "1 of 1 records are valid"},
		{"latest", "{}", cli.ExitUsage, "no schema registry"},
	} {
		r := clitest.Command{Stdin: test.in}.Run(t.Context(), t, "produce", "t", "--dry-run", "--value-schema", test.schema)
		if r.Code != test.code || !strings.Contains(r.Err, test.want) {
			t.Errorf("%s with %s: code %d, %s; want %d and %q", test.in, test.schema, r.Code, r.Err, test.code, test.want)
		}
	}
}
