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

func TestResumeVariable_MakesAJobSendEachLineOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"in.txt": "1\n2\n"})
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("a", 1))

	job := clitest.Command{Env: map[string]string{"OMNIBUS_RESUME": "true", "OMNIBUS_BROKERS": cluster.Brokers()[0]}}
	for range 2 {
		if got := job.Run(t.Context(), t, "produce", "a", "in.txt"); got.Code != cli.ExitOK {
			t.Fatalf("%+v", got)
		}
	}
	if n := len(cluster.Records("a")[0]); n != 2 {
		t.Errorf("the topic has %d records, want 2", n)
	}
}

func TestAMissingFilesName_ShowsNoSecret(t *testing.T) {
	broker := kafkatest.Start(t, kafkatest.Nodes(1)).Brokers()[0]
	for _, content := range []string{
		"sasl.password: canary",
		"user=ann\npw=canary",
		`{"pw":"canary"}`,
		"-----BEGIN PRIVATE KEY-----\nAAAA/canary\n-----END PRIVATE KEY-----",
		strings.Repeat("AAAA", 100) + "canary",
	} {
		for _, variable := range []string{"OMNIBUS_CONFIG", "OMNIBUS_TLS_KEYSTORE", "OMNIBUS_TLS_CA"} {
			for _, line := range []string{"produce a", "config show", "config show --why"} {
				command := clitest.Command{Env: map[string]string{variable: content, "OMNIBUS_BROKERS": broker}}
				got := command.Run(t.Context(), t, strings.Fields(line)...)
				if got.Code != cli.ExitUsage || strings.Contains(got.Out+got.Err, "canary") {
					t.Errorf("%s with %s=%.30q: exit code %d: %s", line, variable, content, got.Code, got.Err)
				}
			}
		}
	}
}

func TestAMissingFilesName_IsShownWholeIfItIsOrdinary(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "My Settings (2)")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(folder, "prod", "client.properties")
	if got := clitest.Run(t, "config", "show", "--config", path); !strings.Contains(got.Err, path+":") {
		t.Errorf("got %s", got.Err)
	}
}

func TestTopicVariable_BesideStandardInput(t *testing.T) {
	cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))
	job := clitest.Command{Stdin: "1\n", Env: map[string]string{"OMNIBUS_TOPIC": "a", "OMNIBUS_BROKERS": cluster.Brokers()[0]}}
	for _, line := range []string{"produce", "produce a", "produce -"} {
		if got := job.Run(t.Context(), t, strings.Fields(line)...); got.Code != cli.ExitOK {
			t.Errorf("%s: %+v", line, got)
		}
	}
	if got := job.Run(t.Context(), t, "produce", "b"); !strings.Contains(got.Err, "OMNIBUS_TOPIC names the topic a") {
		t.Errorf("another topic: %+v", got)
	}

	if a, b := len(cluster.Records("a")[0]), len(cluster.Records("b")[0]); a != 3 || b != 0 {
		t.Errorf("the topics have %d and %d records, want 3 and 0", a, b)
	}
}
