package embedded

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestEachDirectoryIsAClusterOfItsOwn(t *testing.T) {
	idOf := func(dir string) string {
		broker, err := Open(Config{Dir: dir, NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		defer broker.Close()
		metadata, err := kadm.NewClient(newClient(t, broker.Addr())).BrokerMetadata(testContext(t))
		if err != nil {
			t.Fatal(err)
		}
		return metadata.Cluster
	}
	seen := make(map[string]bool)
	for _, sample := range []string{"", "", "unversioned", "format-1", "format-2"} {
		dir := t.TempDir()
		if sample != "" {
			if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", sample))); err != nil {
				t.Fatal(err)
			}
		}
		first, second := idOf(dir), idOf(dir)
		if first != second || seen[first] || !strings.HasPrefix(first, "omnibus-embedded-") {
			t.Errorf("sample %q is cluster %s, then %s; the others are %v", sample, first, second, seen)
		}
		seen[first] = true
	}
}
