package rpkprofile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
)

func TestNothingOfAProfileIsDroppedWithoutAWord(t *testing.T) {
	for _, test := range []struct{ text, want string }{
		{"kafka_api:\n  brokers: [k:1]\n  sals: {user: u, password: canary}\n", `f:3: "sals" is not a valid`},
		{"kafka_api:\n  brokers: [k:1]\n  sasl: canary\n", "f:3: sasl is not a section"},
		{"kafka_api:\n  brokers: [k:1]\n  tls: false\n", "f:3: tls is not a section"},
		{"canary\n", "f:1: it is not a mapping"},
		{"rpk: 7\n", "f:1: rpk is not a section"},
		{"kafka_api: k:1\n", "f:1: kafka_api is not a section"},
		{"kafka_api:\n  brokers: k:1\n", "f:2: brokers is not a list"},
		{"kafka_api:\n  brokers: [{host: k}]\n", "f:2: a broker has no address"},
		{"kafka_api:\n  brokers: [k:1]\n  brokers: [k:2]\n", `f:3: "brokers" appears twice`},
		{"kafka_api:\n  sasl: {user: u, password: canary, password: x}\n", `f:2: "password" appears twice`},
		{"kafka_api:\n  sasl: {user: u, password:canary}\n", `f:2: "password", followed by text that`},
		{"profiles:\n- name: a\n  kafka_api: &a {sasl: {user: u, password: canary}}\n- name: b\n  kafka_api:\n    <<: *a\ncurrent_profile: b\n", "f:6: it merges in another section"},
		{"profiles:\n- &a\n  name: a\n  kafka_api: {tls: {}}\n- <<: *a\n  name: b\ncurrent_profile: b\n", "f:5: it merges in another section"},
		{"kafka_api:\n  brokers: [k:1]\n---\nkafka_api:\n  brokers: [k:2]\n", "a second document"},
	} {
		_, mistakes := Read(test.text, func(line int) string { return fmt.Sprint("f:", line) })
		told := fmt.Sprint(mistakes)
		if !strings.Contains(told, test.want) || strings.Contains(told, "canary") {
			t.Errorf("%q: %s, want %s", test.text, told, test.want)
		}
	}
}

func TestWhatStrayedIntoYAMLIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"```yaml\nprofiles: []\n```\n":         "file:1: it is a code fence from the page",
		"profiles:\n\t- name: secret\n":        "file:2: it begins with a tab",
		"profiles:\u00a0[]\nrpk: {}\n":         "file:1: it contains a no-break space",
		"profiles: [{name: \u0083secret}]\n":   "file:1: it is not valid UTF-8",
		"profiles:\n - name: secret\n  a: b\n": "is not valid YAML",
	} {
		_, mistakes := Read(text, func(line int) string { return fmt.Sprintf("file:%d", line) })
		if len(mistakes) == 0 || !strings.Contains(mistakes[0].Error(), want) || strings.Contains(mistakes[0].Error(), "secret") {
			t.Errorf("%q: %v, want %q", text, mistakes, want)
		}
	}
}

// FuzzRead checks that any file results in mistakes at worst.
func FuzzRead(f *testing.F) {
	f.Add("profiles:\n- name: &a x\n  kafka_api: {brokers: [*a], sasl: {password: *b}}\n")
	f.Add("profiles: {a: b}\ncurrent_profile: [x]\n")
	f.Add("kafka_api: [1]\nrpk: 7\n")
	f.Fuzz(func(t *testing.T, text string) {
		said, _ := Read(text, func(line int) string { return fmt.Sprint("f:", line) })
		clientconfig.JavaNames{}.Translate(clientconfig.Rpk, said, nil)
	})
}
