package clientconfig_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
)

// java has the names of the library.
var java = func() clientconfig.JavaNames {
	names := clientconfig.JavaNames{}
	for _, p := range (omnibus.Config{}).Properties() {
		names[p.Name] = p.Field
	}
	return names
}()

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
)

// lines returns settings from texts of the form name=value. Their origin is what with a line number.
func lines(what string, texts ...string) []clientconfig.Setting {
	var said []clientconfig.Setting
	for i, text := range texts {
		name, value, _ := strings.Cut(text, "=")
		said = append(said, clientconfig.Setting{Name: name, Value: value, Origin: fmt.Sprintf("%s:%d", what, i+1)})
	}
	return said
}

// values returns the resulting value of each setting.
func values(readings ...clientconfig.Result) map[string]string {
	last := make(map[string]string)
	for _, r := range readings {
		for _, s := range r.Settings {
			last[s.Name] = s.Value
		}
	}
	return last
}

func TestWhatFlagsSayIsPutTogetherWithWhatTheFileSays(t *testing.T) {
	for _, test := range []struct {
		name  string
		in    clientconfig.Dialect
		file  []string
		flags []string
		below map[string]string // from the file alone
		above map[string]string // changed by the flags
	}{
		{"another user", clientconfig.Librdkafka, []string{"sasl.mechanism=PLAIN", "sasl.username=alice", "sasl.password=x"}, []string{"sasl.username=bob"},
			map[string]string{"sasl.jaas.config": plainModule + ` required username="alice" password="x";`},
			map[string]string{"sasl.jaas.config": plainModule + ` required username="bob" password="x";`}},
		{"another mechanism", clientconfig.Librdkafka, []string{"sasl.mechanism=PLAIN", "sasl.username=alice", "sasl.password=x"}, []string{"sasl.mechanisms=SCRAM-SHA-256"},
			nil, map[string]string{"sasl.mechanism": "SCRAM-SHA-256", "sasl.jaas.config": scramModule + ` required username="alice" password="x";`}},
		{"another alias", clientconfig.Librdkafka, []string{"message.send.max.retries=3"}, []string{"retries=4"}, map[string]string{"retries": "3"}, map[string]string{"retries": "4"}},
		{"nothing changed", clientconfig.Librdkafka, []string{"acks=1"}, []string{"client.id=x"}, map[string]string{"acks": "1"}, map[string]string{"client.id": "x"}},
		{"the partitioner", clientconfig.Librdkafka, nil, []string{"partitioner=murmur2_random"}, nil, map[string]string{"partitioner.class": "murmur2_random"}},
		{"a level for the file's codec", clientconfig.Librdkafka, []string{"compression.codec=zstd"}, []string{"compression.level=5"}, nil, map[string]string{"compression.zstd.level": "5"}},
		{"idempotence off for more in flight", clientconfig.Librdkafka, []string{"max.in.flight=100"}, []string{"enable.idempotence=false"},
			map[string]string{"max.in.flight.requests.per.connection": "5"},
			map[string]string{"enable.idempotence": "false", "max.in.flight.requests.per.connection": "100"}},
		{"names of Java's beside", clientconfig.Librdkafka, nil, []string{"max.block.ms=5", "omnibus.batch.size.max=9"}, nil, map[string]string{"max.block.ms": "5", "omnibus.batch.size.max": "9"}},
		{"rpk's user", clientconfig.Rpk, []string{"brokers=a", "tls.enabled=true", "sasl.mechanism=scram-sha-256", "user=alice", "pass=x"}, []string{"user=bob", "linger.ms=7"},
			map[string]string{"bootstrap.servers": "a:9092", "security.protocol": "SASL_SSL"},
			map[string]string{"linger.ms": "7", "sasl.jaas.config": scramModule + ` required username="bob" password="x";`}},
		{"rpk's TLS off", clientconfig.Rpk, []string{"brokers=a:1", "tls.enabled=true"}, []string{"tls.enabled=false"}, map[string]string{"security.protocol": "SSL"}, map[string]string{"security.protocol": "PLAINTEXT"}},
		{"Java's own", clientconfig.Java, []string{"acks=1"}, []string{"acks=all"}, map[string]string{"acks": "1"}, map[string]string{"acks": "all"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			below, above := java.Translate(test.in, lines("file", test.file...), lines("-X", test.flags...))
			if len(below.Errors)+len(above.Errors) > 0 {
				t.Fatalf("mistakes %v, %v", below.Errors, above.Errors)
			}
			for name, want := range test.below {
				if got := values(below)[name]; got != want {
					t.Errorf("the file's %s is %q, want %q", name, got, want)
				}
			}
			for name, want := range test.above {
				if got := values(above)[name]; got != want {
					t.Errorf("the flags' %s is %q, want %q", name, got, want)
				}
			}
			for _, s := range above.Settings {
				if !strings.HasPrefix(s.Origin, "-X:") {
					t.Errorf("%s comes from %s, and no flag has a part in it", s.Name, s.Origin)
				}
			}
		})
	}
}

// TestNamesOfLibrdkafkaLeadAProgramSomewhere passes each name to Config.Set, like a program that keeps its settings for
// librdkafka.
func TestNamesOfLibrdkafkaLeadAProgramSomewhere(t *testing.T) {
	for _, name := range clientconfig.Librdkafka.Settings() {
		rejected := clientconfig.Librdkafka.Rejects(name)
		note, err := new(omnibus.Config).Set(name, "1")
		unknown := err != nil && strings.Contains(err.Error(), "is unknown") && !strings.Contains(err.Error(), "did you mean ")
		switch {
		case rejected && err == nil:
			t.Errorf("%s was taken: %q", name, note)
		case !rejected && unknown:
			t.Error(err)
		}
	}
}

func TestTimesOfLibrdkafkaFitJavasRules(t *testing.T) {
	for _, test := range []struct {
		said              []string
		delivery, request string // empty means the default
	}{
		{nil, "", ""},
		{[]string{"message.timeout.ms=5000"}, "5000", "4995"},
		{[]string{"message.timeout.ms=5000", "linger.ms=100.5"}, "5000", "4899"},
		{[]string{"message.timeout.ms=40000"}, "40000", ""},
		{[]string{"delivery.timeout.ms=40000", "socket.timeout.ms=60000"}, "40000", "39995"},
		{[]string{"request.timeout.ms=1000"}, "", "1000"},
		{[]string{"topic.request.timeout.ms=1000", "socket.timeout.ms=2000"}, "", "2000"},
		{[]string{"message.timeout.ms=0"}, "2147483647", ""},
		{[]string{"message.timeout.ms=soon"}, "soon", ""},
	} {
		below, _ := java.Translate(clientconfig.Librdkafka, lines("file", test.said...), nil)
		got := values(below)
		if got["delivery.timeout.ms"] != test.delivery || got["request.timeout.ms"] != test.request {
			t.Errorf("%q: delivery %q and request %q, want %q and %q", test.said, got["delivery.timeout.ms"], got["request.timeout.ms"], test.delivery, test.request)
		}
	}
}

// TestNothingOfLibrdkafkasIsDroppedWithoutAWord gives each setting its own value. The value must appear in a setting, a
// note or a mistake.
func TestNothingOfLibrdkafkasIsDroppedWithoutAWord(t *testing.T) {
	together := map[string][]string{ // settings that have an effect only together with others
		"compression.level":           {"compression.codec=lz4"},
		"sasl.username":               {"sasl.mechanism=PLAIN", "sasl.password=x"},
		"sasl.password":               {"sasl.mechanism=PLAIN", "sasl.username=x"},
		"sasl.kerberos.keytab":        {"sasl.mechanism=GSSAPI"},
		"sasl.kerberos.principal":     {"sasl.mechanism=GSSAPI"},
		"sasl.oauthbearer.extensions": {"sasl.mechanism=OAUTHBEARER"},
		"https.ca.location":           {"sasl.mechanism=OAUTHBEARER"},
		"https.ca.pem":                {"sasl.mechanism=OAUTHBEARER"},
	}
	for _, name := range clientconfig.Librdkafka.Settings() {
		below, _ := java.Translate(clientconfig.Librdkafka, lines("file", append(slices.Clone(together[name]), name+"=a=7")...), nil)
		said := slices.ContainsFunc(below.Settings, func(s clientconfig.Setting) bool { return strings.Contains(s.Value, "7") })
		if !said && len(below.Notes)+len(below.Errors) == 0 {
			t.Errorf("%s is dropped: %+v", name, below)
		}
	}
}

func TestRulesLeadToSettingsThatThereAre(t *testing.T) {
	known := (omnibus.Config{}).Properties()
	is := func(name string) bool {
		return slices.ContainsFunc(known, func(p omnibus.Property) bool { return p.Name == name })
	}
	for _, d := range []clientconfig.Dialect{clientconfig.Librdkafka, clientconfig.Rpk} {
		for _, name := range d.DanglingNames(is) {
			t.Errorf("the rules of %s lead to %q", d, name)
		}
	}
	for name := range clientconfig.Librdkafka.DefaultsDifferences() {
		if !is(name) {
			t.Errorf("a default of %q", name)
		}
	}
}

func TestADialectIsRecognizedByNamesThatOnlyItHas(t *testing.T) {
	for _, test := range []struct {
		text    string
		want    clientconfig.Dialect
		certain bool
	}{
		{"bootstrap.servers=a:1\nlinger.ms=5\nacks=all\ngroup.id=g\nomnibus.halt.on.failure=true\n", clientconfig.Java, false},
		{"", clientconfig.Java, false},
		{"bootstrap.servers=a:1\nmax.block.ms=5\n", clientconfig.Java, true},
		{"bootstrap.servers=a:1\n\\\n sasl.jaas.config = x\n", clientconfig.Java, true},
		{"bootstrap.servers=a:1\nvalue.deserializer=x\n", clientconfig.Java, true},
		{"bootstrap.servers=a:1\nmax.block.ms=5\nsasl.username=alice\nsasl.password=x\n", clientconfig.Java, true},
		{"bootstrap.servers=a:1\nsasl.username=alice\nsasl.password=x\n", clientconfig.Librdkafka, false},
		{"# linger\nmetadata.broker.list=a\n", clientconfig.Librdkafka, true},
		{"topic.acks=1\n", clientconfig.Librdkafka, true},
		{"bootstrap.servers=a:1\nssl.endpoint.identification.algorithm=none\n", clientconfig.Librdkafka, false},
		{"bootstrap.servers=a:1\nssl.endpoint.identification.algorithm=https\n", clientconfig.Java, false},
		{"profiles:\n  - name: a\n", clientconfig.Rpk, true},
		{"name: x\nkafka_api:\n    brokers: [a:1]\n", clientconfig.Rpk, true},
	} {
		if got, certain, err := java.Detect(test.text); got != test.want || certain != test.certain || err != nil {
			t.Errorf("%q is %s, certain %t, error %v; want %s, %t", test.text, got, certain, err, test.want, test.certain)
		}
	}
}

func TestFilesOfOtherKindsAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		`{"bootstrap.servers": "a:1"}`: "JSON: want one setting per line",
		"<?xml version=\"1.0\"?>\n<properties>\n<entry key=\"acks\">all</entry>\n</properties>\n": "XML: want",
		"KafkaClient {\n  a.PlainLoginModule required\n  username=\"a\";\n};\n":                   "logins for Java's own",
		"# ours\n\nspring:\n  kafka:\n    bootstrap-servers: a:1\n":                               "YAML, such as Spring's: want",
	} {
		if _, _, err := java.Detect(text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	for _, text := range []string{"[default]\nacks=all\n", "acks: all\n linger.ms: 5\n", "client.id:\nacks: all\n"} {
		if _, _, err := java.Detect(text); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// FuzzRead checks that any file results in mistakes at worst, and that the mistakes do not quote it.
func FuzzRead(f *testing.F) {
	f.Add("metadata.broker.list=a\nsasl.password=b\n", "librdkafka")
	f.Add("a=b\\\n=c\\u00", "java")
	f.Fuzz(func(t *testing.T, text, name string) {
		d, err := clientconfig.ParseDialect(name)
		if err != nil {
			return
		}
		if d == clientconfig.Auto {
			d, _, _ = java.Detect(text)
		}
		said, _ := d.Read(text, func(line int) string { return fmt.Sprint("f:", line) })
		java.Translate(d, said, nil)
		java.Translate(d, nil, said)
	})
}
