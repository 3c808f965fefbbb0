package connect

import (
	"strings"
	"testing"
)

func TestLogin_FlagsAndVariables(t *testing.T) {
	const password = `p"a\ss; #é`
	both := map[string]string{userVariable: "env", passwordVariable: password, "OMNIBUS_SASL_MECHANISM": "plain"}
	only := map[string]string{passwordVariable: password}
	file := writeFile(t, "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nlinger.ms=1\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="file" password="f";`+"\n")
	for _, test := range []struct {
		flags Flags
		env   map[string]string
		want  string // "tls" if there is TLS, and the beginning of the login's first message; or a part of the error
	}{
		{Flags{Login: Login{TLS: true}}, nil, "tls"},
		{Flags{Login: Login{TLS: true, User: "u", Mechanism: "plain"}}, only, "tls\x00u\x00" + password},
		{Flags{Login: Login{TLS: true}}, both, "tls\x00env\x00" + password},
		{Flags{Login: Login{User: "u", Mechanism: "SCRAM-SHA-512"}}, only, "n,,n=u,"},
		{Flags{Settings: []string{"security.protocol=SASL_PLAINTEXT"}}, both, "\x00env\x00" + password},
		{Flags{ConfigFile: file}, both, "tls\x00file\x00f"},
		{Flags{ConfigFile: file, Login: Login{User: "u"}}, only, "tls\x00u\x00" + password},
		{Flags{}, both, "error: add --tls"},
		{Flags{Login: Login{TLS: true, User: "u"}}, only, "error: add --sasl-mechanism"},
		{Flags{Login: Login{User: "u", Mechanism: "PLAIN"}}, nil, "error: " + passwordVariable},
		{Flags{Login: Login{password: password}}, nil, "error: " + passwordVariable},
	} {
		f, _ := factory(test.env)
		test.flags.Brokers = "k.test:9093"
		target, err := test.flags.Open(t.Context(), f)
		if part, fails := strings.CutPrefix(test.want, "error: "); fails || err != nil {
			if !fails || err == nil || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), password) {
				t.Errorf("%+v: %v, want %q", test.flags, err, test.want)
			}
			continue
		}
		encryption, mechanism, _ := target.Config.Security()
		got := ""
		if encryption != nil {
			got = "tls"
		}
		if mechanism != nil {
			_, first, _ := mechanism.Authenticate(t.Context(), "k.test:9093")
			got += string(first)
		}
		if !strings.HasPrefix(got, test.want) || test.want == "tls" && mechanism != nil {
			t.Errorf("%+v: %q, want %q", test.flags, got, test.want)
		}
	}
}
