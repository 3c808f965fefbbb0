package live

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// TestThePagesScriptIsSound runs the usual linter on the page's modules, and checks their types, which are in comments.
func TestThePagesScriptIsSound(t *testing.T) {
	if testing.Short() {
		t.Skip("npm fetches the tools")
	}
	for _, program := range []string{"node", "npm"} {
		if _, err := exec.LookPath(program); err != nil {
			testutil.SkipUnlessCI(t, program+" is missing: install Debian's package npm")
		}
	}
	dir := t.TempDir()
	for to, from := range map[string]string{".": "testdata/lint", "page": "../../internal/livepage/page"} {
		if err := os.CopyFS(filepath.Join(dir, to), os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
	}
	for _, command := range [][]string{
		{"npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"},
		{"node_modules/.bin/tsc", "--project", "."},
		{"node_modules/.bin/eslint", "--max-warnings", "0", "page", "drawing.js"},
	} {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", command, err, out)
		}
	}
}
