package connect

import (
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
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

func TestAFileGetsTheSamePartitionerInTheLibraryAndInTheCommand(t *testing.T) {
	agreed := make(map[string]int)
	for _, name := range clientconfig.Librdkafka.Settings() {
		for _, more := range []string{"", "max.block.ms=5\n", "partitioner=murmur2_random\n", "ssl.ca.location=probe\n"} {
			text := "bootstrap.servers=a:1\n" + more + name + "=1\n"
			library, _, libraryErr := omnibus.ParseProperties(strings.NewReader(text))
			command, _, err := (&Flags{ConfigFile: writeFile(t, text), Sends: true}).configure(func(string) string { return "" }, nil)
			switch {
			case err != nil: // it asks for the partitioner, or the value is invalid
			case libraryErr != nil:
				t.Errorf("%q: only the command reads it: %v", text, libraryErr)
			case partitionerOf(command) != partitionerOf(library):
				t.Errorf("%q: the command uses %s, the library %s", text, partitionerOf(command), partitionerOf(library))
			default:
				agreed[partitionerOf(library)]++
			}
		}
	}
	if agreed["null"] < 20 || agreed["consistent_random"] < 20 {
		t.Errorf("too few files were compared: %v", agreed)
	}
}

func TestDialectJavaTranslatesNothing(t *testing.T) {
	flags := &Flags{ConfigFile: writeFile(t, "bootstrap.servers=a:1\ncompression.codec=lz4\n"), Dialect: "java"}
	if _, _, err := flags.configure(func(string) string { return "" }, nil); err == nil || !strings.Contains(err.Error(), "did you mean compression.type?") {
		t.Errorf("got %v, want Java's name", err)
	}
}
