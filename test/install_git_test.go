package test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// TestModulesInstallFromTheTagsOfARelease tags the newest commit as docs/release.md says, in a remote of its own. A user then
// installs each module by its version, for which Go ignores the adapters' replacements.
func TestModulesInstallFromTheTagsOfARelease(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the command and other clients")
	}
	const version = "v" + omnibus.Version

	u := newUser(t, t.TempDir())
	remote := u.release(t, version)
	u.env = append(u.env,
		"GOPRIVATE="+modulePath,
		"GONOPROXY="+modulePath,
		"GIT_ALLOW_PROTOCOL=file",
		"GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://"+filepath.ToSlash(remote)+".insteadOf",
		"GIT_CONFIG_VALUE_0=https://"+modulePath,
	)

	u.goCommand(t, u.home, "install", modulePath+"/cmd/omnibus@"+version)
	u.produces(t, version)

	adapters, err := os.ReadDir(filepath.Join(repository, "adapters"))
	if err != nil {
		t.Fatal(err)
	}
	modules := []string{modulePath, modulePath + "/telemetry"}
	for _, adapter := range adapters {
		modules = append(modules, modulePath+"/adapters/"+adapter.Name())
	}

	for _, module := range modules {
		name := filepath.Base(module)
		t.Run(name, func(t *testing.T) {
			dir := u.program(t, name+".go", "package main\n\nimport _ \""+module+"\"\n\nfunc main() {}\n")
			u.goCommand(t, dir, "get", module+"@"+version)
			u.goCommand(t, dir, "build", "-o", os.DevNull, ".")
		})
	}

	t.Run("the library keeps a program's OpenTelemetry", func(t *testing.T) {
		const otel, old = "go.opentelemetry.io/otel", "v1.28.0"
		dir := u.program(t, "traced.go", "package main\n\nimport (\n_ \""+modulePath+"\"\n_ \""+otel+"/sdk/trace\"\n)\n\nfunc main() {}\n")
		u.goCommand(t, dir, "get", otel+"/sdk/trace@"+old)
		u.goCommand(t, dir, "get", modulePath+"@"+version)
		u.goCommand(t, dir, "mod", "tidy")
		u.goCommand(t, dir, "build", "-o", os.DevNull, ".")

		requirements, err := os.ReadFile(filepath.Join(dir, "go.mod"))
		if err != nil || !strings.Contains(string(requirements), otel+" "+old) {
			t.Errorf("%v\n%s", err, requirements)
		}
	})
}

// release runs make tags in a clone of the repository, and returns the folder of the remote that has got the tags.
func (u *user) release(t *testing.T, version string) (remote string) {
	t.Helper()
	testutil.RequireProgram(t, "git")
	testutil.RequireProgram(t, "make")

	source, err := filepath.Abs(repository)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(source, ".git")); err != nil {
		testutil.Skip(t, "no git repository to release from")
	}

	remote = filepath.Join(u.home, "remote.git")
	clone := filepath.Join(u.home, "clone")
	git := func(dir string, args ...string) { u.run(t, dir, "", "git", args...) }

	git(u.home, "init", "--bare", remote)
	git(remote, "config", "receive.shallowUpdate", "true")
	git(u.home, "clone", "--no-tags", "--config", "user.name=test", "--config", "user.email=test@example.invalid", source, clone)
	u.run(t, clone, "", "make", "tags", "VERSION="+version, "REMOTE="+remote)
	return remote
}
