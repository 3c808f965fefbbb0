package produce_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestPathKey_WarnsOfACompactedTopic(t *testing.T) {
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1))
	cluster.CreateTopic("t", 1, map[string]string{"cleanup.policy": "compact"})
	logs := t.TempDir()
	if err := os.WriteFile(filepath.Join(logs, "app.log"), []byte("one\ntwo\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	result := clitest.Run(t, "produce", "t", logs, "-b", cluster.Brokers()[0], "--resume="+t.TempDir(), "--path-key")
	if result.Code != cli.ExitOK || !strings.Contains(result.Err, "will keep only the last line of each file") {
		t.Errorf("%+v", result)
	}
}
