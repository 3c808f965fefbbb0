package connect

import (
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clientconfig"
)

func partitionerOf(config omnibus.Config) string {
	for _, property := range config.Properties() {
		if property.Name == "partitioner.class" {
			return property.Value
		}
	}
	return ""
}

func TestAFileThatDoesNotShowItsPartitionerMustNameItForKeys(t *testing.T) {
	for name, added := range map[string]string{
		"a password":                         "security.protocol=SASL_SSL\nsasl.mechanisms=SCRAM-SHA-512\nsasl.username=alice\nsasl.password=x\n",
		"an OAuth login":                     "sasl.oauthbearer.client.id=app\n",
		"a TLS setting":                      "security.protocol=SSL\nssl.ca.location=probe\n",
		"a setting that the library accepts": "socket.keepalive.enable=true\n",
	} {
		t.Run(name, func(t *testing.T) {
			text := "bootstrap.servers=a:1\n" + added
			f, _ := factory(nil)
			_, err := (&Flags{ConfigFile: writeFile(t, text)}).OpenForProduce(t.Context(), f)
			if cli.ExitCodeOf(err) != cli.ExitUsage || !strings.Contains(err.Error(), "partitioner.class=") {
				t.Errorf("with keys: got %v, want a question for the partitioner", err)
			}
			for _, test := range []struct {
				flags      Flags
				line, want string
			}{
				{Flags{Keyless: true}, "", "null"},
				{Flags{Settings: []string{"partitioner.class=default"}}, "", "null"},
				{Flags{}, "partitioner=murmur2_random\n", "null"},
				{Flags{}, "queue.buffering.max.ms=5\n", "consistent_random"},
				{Flags{Dialect: "librdkafka"}, "", "consistent_random"},
				{Flags{Dialect: "librdkafka"}, "partitioner.class=default\n", "null"},
			} {
				test.flags.ConfigFile = writeFile(t, text+test.line)
				target, err := test.flags.OpenForProduce(t.Context(), f)
				if err != nil {
					t.Fatalf("%+v: %v", test, err)
				}
				if got := partitionerOf(target.Config); got != test.want {
					t.Errorf("%+v: the partitioner is %s", test, got)
				}
			}
		})
	}
}

func TestAFileThatTheLibraryReadsNeverGetsAnotherPartitionerInTheCommand(t *testing.T) {
	for _, name := range clientconfig.Librdkafka.Settings() {
		text := "bootstrap.servers=a:1\n" + name + "=1\n"
		library, _, err := omnibus.ParseProperties(strings.NewReader(text))
		if err != nil {
			continue
		}
		command, _, err := (&Flags{ConfigFile: writeFile(t, text), Sends: true}).configure(func(string) string { return "" }, nil)
		if err == nil && partitionerOf(command) != partitionerOf(library) {
			t.Errorf("%s: the command uses %s, the library %s", name, partitionerOf(command), partitionerOf(library))
		}
	}
}
