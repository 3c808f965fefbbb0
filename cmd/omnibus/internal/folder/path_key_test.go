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

func TestPathKey_AFileGetsAnotherPathOnlyWithAWarning(t *testing.T) {
	for _, c := range []struct{ older, newer, key string }{
		{"orders-1", "orders", "orders-1"}, {"web_2", "web", "web_2"}, {"b-20270105-1", "b-20270105", "b-20270105-1"}, {"o.txt-1", "o.txt", "o.txt-1"},
		{"orders.1", "orders", "orders"}, {"orders-1.gz", "orders", "orders"}, {"app.log-1", "app.log", "app.log"},
	} {
		t.Run(c.older, func(t *testing.T) {
			s := newSite(t)
			text := "1\n"
			if strings.HasSuffix(c.older, ".gz") {
				text = gzipped(text)
			}
			s.add(c.older, text)
			s.add(c.newer, "2\n")
			warned := strings.Contains(s.run("", "--path-key").Err, c.older+" counts as a rotated file")
			s.has("1", "2")
			for _, record := range s.cluster.Records("t")[0] {
				if string(record.Value) == "1" && (string(record.Key) != s.path(c.key) || warned != (c.key != c.older)) {
					t.Errorf("the key is %s; warned: %t", record.Key, warned)
				}
			}
		})
	}
}
