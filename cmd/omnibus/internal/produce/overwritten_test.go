package produce_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestProduce_FailsIfTheFileIsOverwrittenDuringTheRun(t *testing.T) {
	t.Parallel()
	const lines = 2048
	old := strings.Repeat("o", 4095)
	for name, text := range map[string]string{"truncated": "", "overwritten": strings.Repeat("new"+old+"\n", lines)} {
		for _, flags := range []string{"", " --resume"} {
			t.Run(name+flags, func(t *testing.T) {
				t.Parallel()
				c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))
				path := filepath.Join(t.TempDir(), "orders.txt")
				appended(t, path, strings.Repeat(old+"\n", lines))
				running := follow(t, c, "produce orders "+path+" --rate 250/s"+flags)
				testutil.Eventually(t, "a record is sent", func() bool { return len(valuesOf(c, "orders")) > 0 })
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				if r := running.wait(); r.code == 0 || !strings.Contains(r.stderr, "truncated or overwritten") {
					t.Errorf("code %d: %s", r.code, r.stderr)
				}
				if got := slices.Compact(valuesOf(c, "orders")); !slices.Equal(got, []string{old}) {
					t.Errorf("the topic has %d different values, want only the old one", len(got))
				}
			})
		}
	}
}
