package cli

import (
	"io"
	"strings"
	"testing"
)

func TestSecrets_AreHiddenAndNothingElseIs(t *testing.T) {
	for _, test := range []struct {
		args          []string
		message, want string
	}{
		{[]string{"postgres://relay:relay@db/shop"}, "relaying postgres://relay:relay@db/shop", "relaying postgres://relay:[hidden]@db/shop"},
		{[]string{"redis://:a/b@c@db"}, "open redis:/:a/b@c@db", "open redis:/:[hidden]@db"},
		{[]string{"shop:one,two3@tcp(db)/x"}, `invalid "shop:one,two3@tcp(db)/x"`, `invalid "shop:[hidden]@tcp(db)/x"`},
		{[]string{"-b", "shop:first,rest@k:1"}, `no port in "shop:first"`, `no port in "shop:[hidden]"`},
		{[]string{`host=db password='a "b' port=1`}, `"host=db password='a \"b' port=1"`, `"host=db password=[hidden] port=1"`},
		{[]string{"https://r/?token=abc&x=1"}, "https://r/?token=abc&x=1", "https://r/?token=[hidden]&x=1"},
		{[]string{"-Xsasl.password=two words"}, "sasl.password=two words", "sasl.password=[hidden]"},
		{[]string{"-X", "sasl.password", "abc"}, `unknown command "abc"`, `unknown command "[hidden]"`},
		{[]string{"Endpoint=sb://hub/;SharedAccessKeyName=Root;SharedAccessKey=a+b="}, "Name=Root;SharedAccessKey=a+b=", "Name=Root;SharedAccessKey=[hidden]"},
		{[]string{"postgres://db:5432/shop?user=app@db"}, "dial db:5432", "dial db:5432"},
		{[]string{"client.id=svc:billing@host1", "compass=orders-eu"}, "svc:billing@host1 orders-eu", "svc:billing@host1 orders-eu"},
		{[]string{"auth.token", "in.txt", "--key", ".password", "x.txt"}, "in.txt x.txt", "in.txt x.txt"},
		{[]string{`C:\data\ann@shop\in.txt`}, `C:\data\ann@shop\in.txt`, `C:\data\ann@shop\in.txt`},
		{[]string{`{"at":"10:00","mail":"a@shop"}`}, `{"at":"10:00","mail":"a@shop"}`, `{"at":"10:00","mail":"a@shop"}`},
	} {
		if got := FindSecrets(test.args).Hide(test.message); got != test.want {
			t.Errorf("%q: got %s, want %s", test.args, got, test.want)
		}
	}
}

func TestRedact_HidesASecretAcrossWritesButLeavesRecords(t *testing.T) {
	var out strings.Builder
	streams := &IO{Out: &out, Err: io.Discard}
	flush := streams.Redact(FindSecrets([]string{"https://shop:s3cret@r"}))

	io.WriteString(streams.Records(), "record shop:s3cret@\n")
	io.WriteString(streams.Out, "report shop:s3")
	io.WriteString(streams.Out, "cret@\nend")
	flush()

	if want := "record shop:s3cret@\nreport shop:[hidden]@\nend"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
