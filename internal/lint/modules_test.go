package lint

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// libraryModules returns all modules that the library depends on.
func libraryModules() []string {
	return []string{
		"github.com/klauspost/compress",
		"github.com/pierrec/lz4/v4",
		"github.com/twmb/franz-go",
		"github.com/twmb/franz-go/pkg/kmsg",
	}
}

// libraryImports returns the packages of other modules that the library may use. Of franz-go these are the error codes,
// the SASL mechanisms and the message primitives, but not the client.
func libraryImports() []string {
	return []string{
		"github.com/klauspost/compress/...",
		"github.com/pierrec/lz4/v4/...",
		"github.com/twmb/franz-go/pkg/kbin",
		"github.com/twmb/franz-go/pkg/kerr",
		"github.com/twmb/franz-go/pkg/kmsg/...",
		"github.com/twmb/franz-go/pkg/sasl/...",
	}
}

// dependency is a package of another module that the library uses.
type dependency struct{ module, path string }

func TestTheLibraryDependsOnFourModules(t *testing.T) {
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", "{{with .Module}}{{.Path}} {{$.ImportPath}}{{end}}", ".", "./serde")
	list.Dir = root(t)
	printed, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	var found []dependency
	for line := range strings.Lines(string(printed)) {
		if module, imported, ok := strings.Cut(strings.TrimSpace(line), " "); ok && module != modulePath {
			found = append(found, dependency{module, imported})
		}
	}
	for _, complaint := range dependencyComplaints(found) {
		t.Error(complaint)
	}
}

func dependencyComplaints(found []dependency) []string {
	var complaints, used []string
	for _, d := range found {
		used = append(used, d.module)
		if !anyMatches(libraryImports(), d.path) {
			complaints = append(complaints, fmt.Sprintf("the library must not use %s", d.path))
		}
	}
	slices.Sort(used)
	if used = slices.Compact(used); !slices.Equal(used, libraryModules()) {
		complaints = append(complaints, fmt.Sprintf("the library depends on %q, and should on exactly %q", used, libraryModules()))
	}
	return complaints
}

// module has the parts of a go.mod file that the rules need, as `go mod edit -json` prints them.
type module struct {
	dir    string // from the root of the repository
	Module struct {
		Path string
	}
	Require []requirement
	Replace []struct {
		Old struct{ Path string }
	}
}

type requirement struct {
	Path, Version string
	Indirect      bool
}

// readModule reads the go.mod of a directory.
func readModule(t *testing.T, dir string) module {
	t.Helper()
	edit := exec.CommandContext(t.Context(), "go", "mod", "edit", "-json", filepath.Join(dir, "go.mod"))
	edit.Dir = root(t)
	printed, err := edit.Output()
	if err != nil {
		t.Fatalf("%s/go.mod: %v", dir, err)
	}
	return decodeModule(t, dir, string(printed))
}

// With another version of one of these modules, make test would compile it and the whole library a second time. make test-newest
// tests the latest versions.
func TestTheSystemTestsRequireTheLibrarysVersions(t *testing.T) {
	theirs := readModule(t, "test").Require
	for _, r := range readModule(t, ".").Require {
		isSame := func(other requirement) bool { return other.Path == r.Path && other.Version == r.Version }
		if slices.Contains(libraryModules(), r.Path) && !slices.ContainsFunc(theirs, isSame) {
			t.Errorf("test/go.mod does not require %s %s, as go.mod does", r.Path, r.Version)
		}
	}
}

func TestModules(t *testing.T) {
	found := 0
	for _, file := range texts(t) {
		if path.Base(file.path) != "go.mod" {
			continue
		}
		found++
		for _, complaint := range moduleComplaints(readModule(t, path.Dir(file.path))) {
			t.Error(complaint)
		}
	}
	if found < 2 {
		t.Errorf("%d go.mod files were read", found)
	}
}

// moduleComplaints complains about anything that would prevent users from installing an arbitrary commit: a replacement in the
// module that they install, or a second module with packages that they import, which would need a version of its own.
func moduleComplaints(m module) []string {
	file := path.Join(m.dir, "go.mod")
	var complaints []string
	if want := path.Join(modulePath, m.dir); m.Module.Path != want {
		complaints = append(complaints, fmt.Sprintf("%s: the module is %s instead of %s", file, m.Module.Path, want))
	}
	top, _, _ := strings.Cut(m.dir, "/")
	if !slices.Contains([]string{".", "adapters", "telemetry", "bench", "test"}, top) && m.dir != "cmd/omnibus/release" && m.dir != "examples/libzstd" {
		complaints = append(complaints, fmt.Sprintf("%s: only adapters, telemetry, bench, test, the example with cgo and the program for releases are modules of their own", file))
	}
	for _, r := range m.Replace {
		ours := r.Old.Path == modulePath || strings.HasPrefix(r.Old.Path, modulePath+"/")
		if m.dir == "." || !ours {
			complaints = append(complaints, fmt.Sprintf("%s: replaces %s", file, r.Old.Path))
		}
	}
	return complaints
}

// decodeModule decodes the output of `go mod edit -json`.
func decodeModule(t *testing.T, dir, printed string) module {
	t.Helper()
	m := module{dir: dir}
	if err := json.Unmarshal([]byte(printed), &m); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestModuleRulesCanFail(t *testing.T) {
	const name = `"Module":{"Path":"` + modulePath
	for _, e := range []struct{ name, dir, mod, want string }{
		{"root", ".", `{` + name + `"}}`, ""},
		{"joined", "bench", `{` + name + `/bench"},"Replace":[{"Old":{"Path":"` + modulePath + `"}}]}`, ""},
		{"wrong path", "bench", `{` + name + `"}}`, "instead of " + modulePath + "/bench"},
		{"another module", "kafkatest", `{` + name + `/kafkatest"}}`, "only adapters, telemetry, bench, test"},
		{"another's replaced", "bench", `{` + name + `/bench"},"Replace":[{"Old":{"Path":"example.com/x"}}]}`, "replaces example.com/x"},
		{"replaced in the root", ".", `{` + name + `"},"Replace":[{"Old":{"Path":"` + modulePath + `/bench"}}]}`, "replaces " + modulePath},
	} {
		t.Run(e.name, func(t *testing.T) { wants(t, moduleComplaints(decodeModule(t, e.dir, e.mod)), e.want) })
	}

	all := []dependency{
		{"github.com/klauspost/compress", "github.com/klauspost/compress/zstd"}, {"github.com/pierrec/lz4/v4", "github.com/pierrec/lz4/v4"},
		{"github.com/twmb/franz-go", "github.com/twmb/franz-go/pkg/kerr"}, {"github.com/twmb/franz-go/pkg/kmsg", "github.com/twmb/franz-go/pkg/kmsg"},
	}
	wants(t, dependencyComplaints(all), "")
	wants(t, dependencyComplaints(all[1:]), "depends on")
	wants(t, dependencyComplaints(append(all, dependency{"github.com/twmb/franz-go", "github.com/twmb/franz-go/pkg/kgo"})), "must not use")
}

// A release tags one commit for all modules: see docs/release.md.
func TestAdaptersRequireTheVersionOfTheRelease(t *testing.T) {
	producer, err := os.ReadFile(filepath.Join(root(t), "producer.go"))
	if err != nil {
		t.Fatal(err)
	}

	checked := 0
	for _, file := range texts(t) {
		if isAdapter, _ := path.Match("adapters/*/go.mod", file.path); !isAdapter && file.path != "telemetry/go.mod" {
			continue
		}
		for _, r := range readModule(t, path.Dir(file.path)).Require {
			if !strings.HasPrefix(r.Path, modulePath) {
				continue
			}
			checked++
			declaration := fmt.Sprintf("const Version = %q", strings.TrimPrefix(r.Version, "v"))
			if !strings.Contains(string(producer), declaration) {
				t.Errorf("%s requires %s %s: want the Version of producer.go", file.path, r.Path, r.Version)
			}
		}
	}
	if checked == 0 {
		t.Error("no adapter requires the library")
	}
}

// Each requirement may raise a version in the programs that import the library.
func TestNoModuleIsRequiredOnlyForTests(t *testing.T) {
	var imported []string
	for _, s := range sources(t) {
		if anyMatches(testSupport, s.dir()) || anyMatches([]string{"adapters/...", "telemetry"}, s.dir()) {
			continue
		}
		for _, spec := range s.file.Imports {
			imported = append(imported, strings.Trim(spec.Path.Value, `"`))
		}
	}

	for _, r := range readModule(t, ".").Require {
		isOfModule := func(pkg string) bool { return anyMatches([]string{r.Path + "/..."}, pkg) }
		if !r.Indirect && !slices.ContainsFunc(imported, isOfModule) {
			t.Errorf("only tests import %s: move them to the module in test/", r.Path)
		}
	}
}
