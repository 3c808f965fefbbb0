package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// TestAdaptersInstallFromGit installs each adapter at the newest commit, as users do between releases. Go then ignores
// the adapter's replacements. It uses the library at the commit that the adapter's go.mod requires, or a later one.
func TestAdaptersInstallFromGit(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles other clients")
	}
	git := func(args ...string) string {
		cmd := exec.CommandContext(t.Context(), "git", args...)
		cmd.Dir = repository
		out, err := cmd.Output()
		if err != nil {
			testutil.Skip(t, "no git repository to install from: "+err.Error())
		}
		return strings.TrimSpace(string(out))
	}
	if git("rev-parse", "--is-shallow-repository") == "true" {
		testutil.Skip(t, "a shallow clone lacks the commits that the adapters require")
	}
	commit, dir := git("rev-parse", "HEAD"), git("rev-parse", "--absolute-git-dir")
	u := newUser(t, t.TempDir())
	u.env = append(u.env, "GOPRIVATE="+modulePath, "GONOPROXY="+modulePath, "GIT_ALLOW_PROTOCOL=file",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+filepath.ToSlash(dir)+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+modulePath)
	adapters, err := os.ReadDir(filepath.Join(repository, "adapters"))
	if err != nil {
		t.Fatal(err)
	}
	for _, adapter := range adapters {
		t.Run(adapter.Name(), func(t *testing.T) {
			path := modulePath + "/adapters/" + adapter.Name()
			dir := u.program(t, adapter.Name()+".go", "package main\n\nimport _ \""+path+"\"\n\nfunc main() {}\n")
			u.goCommand(t, dir, "get", path+"@"+commit)
			u.goCommand(t, dir, "build", "-o", os.DevNull, ".")
		})
	}
}
