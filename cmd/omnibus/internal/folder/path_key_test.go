package folder_test

import (
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
)

func TestPathKey_RejectsAPartitionerThatIgnoresKeys(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "1\n")
	result := s.run("", "--path-key", "-X", "partitioner.ignore.keys=true")
	if result.Code != cli.ExitUsage || !strings.Contains(result.Err, "want false with --path-key") {
		t.Fatalf("%+v", result)
	}
	s.has()
}

func TestPathKey_WarnsOfACompactedTopic(t *testing.T) {
	s := newSite(t)
	alter := []string{"topic", "alter", "t", "-b", s.cluster.Brokers()[0], "--config", "cleanup.policy=compact"}
	if result := (clitest.Command{}).Run(t.Context(), t, alter...); result.Code != cli.ExitOK {
		t.Fatalf("%+v", result)
	}
	s.add("a.txt", "1\n2\n")
	s.warns("will keep only the last line of each file", "", "--path-key")
}
