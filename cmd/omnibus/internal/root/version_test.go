package root_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
)

func TestTheVersionIsWhatIsKnownOfIt(t *testing.T) {
	stamped := &debug.BuildInfo{
		Main:     debug.Module{Version: "v0.0.0-20260102030405-abcdef012345+dirty"},
		Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "abcdef0123456789"}},
	}
	for _, test := range []struct {
		name, archive   string
		info            *debug.BuildInfo
		version, commit string
	}{
		{"installed by version", root.Archive, &debug.BuildInfo{Main: debug.Module{Version: "v0.1.0"}}, "v0.1.0", ""},
		{"clone", root.Archive, stamped, "v0.0.0-20260102030405-abcdef012345+dirty", "abcdef0123456789"},
		{"folder", root.Archive, &debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}, "(devel)", ""},
		{"no build information", root.Archive, nil, "(devel)", ""},
		{"archive of a release", "0123456789 v0.1.0", stamped, "v0.1.0", "0123456789"},
		{"archive of a release candidate", "0123456789 v0.2.0-rc.1", nil, "v0.2.0-rc.1", "0123456789"},
		{"archive of a later commit", "0123456789 v0.1.0-5-g0123456", nil, "(devel)", "0123456789"},
		{"archive before the first release", "0123456789 ", nil, "(devel)", "0123456789"},
		{"archive by a git that describes nothing", "0123456789 %(describe:tags=true)", nil, "(devel)", "0123456789"},
	} {
		if got, commit := root.VersionOf(test.archive, test.info); got != test.version || commit != test.commit {
			t.Errorf("%s: %q and %q, want %q and %q", test.name, got, commit, test.version, test.commit)
		}
	}
}

func TestGitFillsInWhatAnArchiveIs(t *testing.T) {
	source, err := os.ReadFile("archive.go")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"archive.go": string(source), ".gitattributes": "archive.go export-subst\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	git := func(args ...string) string {
		out, err := exec.Command("git", append([]string{"-C", dir, "-c", "user.name=a", "-c", "user.email=a@example.com"}, args...)...).Output()
		if err != nil {
			t.Fatalf("git %q: %v", args, err)
		}
		return string(out)
	}
	git("init", "-q")
	git("add", ".")
	git("commit", "-q", "--no-gpg-sign", "-m", "first")
	git("update-ref", "refs/tags/v1.2.3", "HEAD")
	want := `"` + strings.TrimSpace(git("rev-parse", "HEAD")) + ` v1.2.3"`
	if packed := git("archive", "HEAD", "archive.go"); !strings.Contains(packed, want) {
		t.Errorf("the archive has no %s:\n%s", want, packed)
	}
	attributes, err := exec.Command("git", "check-attr", "export-subst", "archive.go").Output()
	if err == nil && !strings.HasSuffix(strings.TrimSpace(string(attributes)), ": set") {
		t.Errorf("in .gitattributes: %s", attributes)
	}
}

func TestFlagAndCommandTellTheSame(t *testing.T) {
	want := "omnibus test " + runtime.Version() + " " + runtime.GOOS + "/" + runtime.GOARCH + "\n"
	for _, args := range [][]string{{"version"}, {"--version"}} {
		if got := clitest.Run(t, args...); got.Code != cli.ExitOK || got.Out != want {
			t.Errorf("%q: code %d, %q, want %q", args, got.Code, got.Out, want)
		}
	}
	got := clitest.Run(t, "version", "-o", "json")
	var told struct{ Version, Go string }
	if err := json.Unmarshal([]byte(got.Out), &told); err != nil || told.Version != "test" || told.Go != runtime.Version() {
		t.Errorf("%q (%v)", got.Out, err)
	}
	if got := clitest.Run(t, "version", "-o", "yaml"); got.Code != cli.ExitUsage {
		t.Errorf("-o yaml: code %d", got.Code)
	}
}
