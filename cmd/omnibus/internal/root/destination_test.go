package root_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func writeFiles(t *testing.T, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRecordsGoOnlyWhereTheUserSaid(t *testing.T) {
	const follow = " --resume --follow --exit-at-end"
	for _, test := range []struct {
		variables, line string
		want            string // the cluster and the topic that get the record, or else a part of the error
	}{
		{"OMNIBUS_BROKERS=PROD", "produce a in.txt --config kcat.conf", "OMNIBUS_BROKERS names PROD, but kcat.conf:1 (metadata.broker.list) names TEST"},
		{"OMNIBUS_BOOTSTRAP_SERVERS=PROD OMNIBUS_CONFIG=test.properties", "produce a in.txt", "but test.properties:1 names TEST"},
		{"OMNIBUS_BOOTSTRAP_SERVERS=PROD OMNIBUS_BROKERS=TEST", "produce a in.txt", "but OMNIBUS_BROKERS names TEST"},
		{"OMNIBUS_EMBEDDED=true", "produce a in.txt --config test.properties" + follow, "OMNIBUS_EMBEDDED names the embedded broker, but test.properties"},
		{"OMNIBUS_SET=bootstrap.servers=PROD", "produce a in.txt --config test.properties" + follow, "OMNIBUS_SET names PROD"},
		{"OMNIBUS_BROKERS=PLAINTEXT://TEST", "produce a in.txt --config test.properties", "TEST a"},
		{"OMNIBUS_BROKERS=PROD", "produce a in.txt --config test.properties -b TEST", "TEST a"},
		{"OMNIBUS_BROKERS=TEST", "produce a in.txt --config test.properties -X bootstrap.servers=PROD", "PROD a"},
		{"OMNIBUS_EMBEDDED=true OMNIBUS_DATA=d", "produce a in.txt -b TEST" + follow, "TEST a"},
		{"OMNIBUS_SCHEMA_REGISTRY_URL=https://other.test", "produce a in.txt --config registry.properties --value-schema latest", "but the --config file names https://own.test"},

		{"OMNIBUS_TOPIC=b", "produce a in.txt -b TEST" + follow, "OMNIBUS_TOPIC names the topic b, but the first argument names a"},
		{"OMNIBUS_TOPIC=b", "produce b in.txt -b TEST" + follow, "TEST b"},
		{"OMNIBUS_TOPIC=b", "produce in.txt -b TEST" + follow, "TEST b"},
		{"OMNIBUS_TOPIC=b", "produce -t a in.txt -b TEST" + follow, "TEST a"},
		{"OMNIBUS_TOPIC=b", "produce a in.txt -b TEST", "OMNIBUS_TOPIC names the topic b, but the first argument names a"},
		{"OMNIBUS_TOPIC=b", "produce in.txt -b TEST", "TEST b"},
		{"OMNIBUS_EXIT_AT_END=true", "produce a in.txt -b TEST", "--exit-at-end is set by OMNIBUS_EXIT_AT_END"},
		{"", "produce empty.txt in.txt -b TEST", "empty.txt is a file: name the topic with --topic"},
		{"", "produce -t a empty.txt in.txt -b TEST", "TEST a"},

		{"OMNIBUS_DRY_RUN=1", "produce a in.txt -b TEST", "dry run"},
		{"OMNIBUS_DRY_RUN=true", "topic delete a -b TEST", "omnibus topic delete has no dry run"},
		{"OMNIBUS_DRY_RUN=yes", "produce a in.txt -b TEST", "OMNIBUS_DRY_RUN is not a valid value"},
		{"OMNIBUS_DRY_RUN=true", "produce a in.txt -b TEST --dry-run=false", "TEST a"},
		{"OMNIBUS_TLS=true", "produce a in.txt -b TEST -X max.block.ms=100", "gave up"},
		{"OMNIBUS_TLS_CA=no.pem", "produce a in.txt -b TEST", "no.pem"},
		{"OMNIBUS_TLS=true", "produce a in.txt -b TEST --tls=false", "TEST a"},
		{"OMNIBUS_TLS_CA=old.pem", "produce a in.txt -b TEST -X ssl.truststore.location=new.pem", "new.pem"},
		{"OMNIBUS_TLS_CA=ca.pem", "serve --listen 127.0.0.1:0", "this broker has no TLS"},
		{"OMNIBUS_TLS=true", "serve --listen 127.0.0.1:0", "this broker has no TLS"},
	} {
		t.Run(test.variables+" "+test.line, func(t *testing.T) {
			t.Chdir(t.TempDir())
			clusters := make(map[string]*kafkatest.Cluster)
			for _, name := range []string{"TEST", "PROD"} {
				clusters[name] = kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))
			}
			addresses := strings.NewReplacer("TEST", clusters["TEST"].Brokers()[0], "PROD", clusters["PROD"].Brokers()[0])
			writeFiles(t, map[string]string{
				"in.txt": "1\n", "empty.txt": "",
				"test.properties":     addresses.Replace("bootstrap.servers=TEST\n"),
				"kcat.conf":           addresses.Replace("metadata.broker.list=TEST\n"),
				"registry.properties": addresses.Replace("bootstrap.servers=TEST\nschema.registry.url=https://own.test\n"),
			})
			env := map[string]string{"HOME": "."}
			for variable := range strings.FieldsSeq(addresses.Replace(test.variables)) {
				name, value, _ := strings.Cut(variable, "=")
				env[name] = value
			}

			got := clitest.Command{Env: env}.Run(t.Context(), t, strings.Fields(addresses.Replace(test.line))...)

			arrived := ""
			for name, cluster := range clusters {
				for _, topic := range []string{"a", "b"} {
					for range cluster.Records(topic)[0] {
						arrived += name + " " + topic
					}
				}
			}
			isRefused := arrived == "" && strings.Contains(got.Err, addresses.Replace(test.want))
			if arrived != test.want && !isRefused {
				t.Errorf("the record went to %q, want %q: %+v", arrived, test.want, got)
			}
		})
	}
}

func TestDryRunVariable_LeavesCommandsThatChangeNothing(t *testing.T) {
	broker := kafkatest.Start(t, kafkatest.Nodes(1)).Brokers()[0]
	command := clitest.Command{Env: map[string]string{"OMNIBUS_DRY_RUN": "true", "OMNIBUS_BROKERS": broker}}
	for _, line := range []string{"", "help", "version", "topic list", "config show", "completion bash", "relay init --print"} {
		if got := command.Run(t.Context(), t, append([]string{}, strings.Fields(line)...)...); got.Code != cli.ExitOK {
			t.Errorf("%q: exit code %d: %s", line, got.Code, got.Err)
		}
	}
}

func TestSummary_SaysWhenTheRunHasCreatedItsTopic(t *testing.T) {
	broker := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.AutoCreate(1)).Brokers()[0]
	for topic, flags := range map[string][]string{"direct": nil, "stored": {"--journal", filepath.Join(t.TempDir(), "journal")}} {
		for _, isFirst := range []bool{true, false} {
			got := clitest.Command{Stdin: "1\n"}.Run(t.Context(), t, append([]string{"produce", topic, "-b", broker, "--summary", "json"}, flags...)...)

			inText := strings.Contains(got.Err, "created the topic "+topic)
			inJSON := strings.Contains(got.Out, `"created_topics":["`+topic+`"]`)
			if got.Code != cli.ExitOK || inText != isFirst || inJSON != isFirst {
				t.Errorf("%s, first run %v: %+v", topic, isFirst, got)
			}
		}
	}
}
