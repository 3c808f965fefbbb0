package mutants

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

var schedules = flag.Int("schedules", 0, "how many schedules may pass before each mutant is caught; 0 builds none")

// root is the directory that the paths in mutants are relative to.
const root = "../../.."

// edit is one replacement of a mutant.
type edit struct{ file, old, new string }

// mutant is a deliberate bug: its replacements, and the command that finds it. A nil command is the simulation.
type mutant struct {
	edits   []edit
	command []string
}

// read parses the file of a mutant.
func read(path string) (m mutant, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return m, err
	}
	above, rest, found := strings.Cut(string(text), "@ ")
	if _, command, named := strings.Cut(above, "\n$ "); named {
		m.command = strings.Fields(command)
	}
	for found {
		var e edit
		var before, after bool
		e.file, rest, _ = strings.Cut(rest, "\n<<<<\n")
		e.old, rest, before = strings.Cut(rest, "\n====\n")
		e.new, rest, after = strings.Cut("\n"+rest, "\n>>>>\n")
		if !before || !after {
			return m, fmt.Errorf("%s: an edit of %s without end", path, e.file)
		}
		e.new = strings.TrimPrefix(e.new, "\n")
		m.edits = append(m.edits, e)
		_, rest, found = strings.Cut(rest, "@ ")
	}
	if len(m.edits) == 0 {
		return m, fmt.Errorf("%s: no edit", path)
	}
	return m, nil
}

// apply returns the changed sources, by file.
func apply(edits []edit) (map[string]string, error) {
	sources := make(map[string]string)
	for _, e := range edits {
		source, ok := sources[e.file]
		if !ok {
			text, err := os.ReadFile(filepath.Join(root, e.file))
			if err != nil {
				return nil, err
			}
			source = string(text)
		}
		if n := strings.Count(source, e.old); n != 1 {
			return nil, fmt.Errorf("%s has this %d times, want once: write the mutant anew\n%s", e.file, n, e.old)
		}
		sources[e.file] = strings.Replace(source, e.old, e.new, 1)
	}
	return sources, nil
}

// all returns the texts of all mutants, by name.
func all(t *testing.T) map[string]string {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) < 15 {
		t.Fatalf("%d mutants, error %v", len(paths), err)
	}
	mutants := make(map[string]string)
	for _, path := range paths {
		mutants[strings.TrimSuffix(filepath.Base(path), ".txt")] = path
	}
	return mutants
}

func TestEveryMutantFitsTheSources(t *testing.T) {
	for name, path := range all(t) {
		m, err := read(path)
		if err == nil {
			_, err = apply(m.edits)
		}
		if err == nil {
			_, err = namedTests(m.command)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// namedTests returns the test files of a command's package, by path, with only the tests that -run names. The others are
// renamed to _, for which the compiler generates no code. It returns an error if an alternative of -run names no test.
func namedTests(command []string) (map[string]string, error) {
	sources := make(map[string]string)
	if command == nil {
		return sources, nil
	}
	run := slices.Index(command, "-run")
	if run < 0 || run+2 >= len(command) {
		return nil, fmt.Errorf("%q: want -run, a pattern and a package", command)
	}
	patterns, dir := strings.Split(command[run+1], "|"), command[run+2]
	paths, err := filepath.Glob(filepath.Join(root, dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	missing := slices.Clone(patterns)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		sources[filepath.Join(dir, filepath.Base(path))] = testFunction.ReplaceAllStringFunc(string(text), func(head string) string {
			matches := func(pattern string) bool { return strings.Contains(head, pattern) }
			if !slices.ContainsFunc(patterns, matches) {
				return "\nfunc _(t *testing.T)"
			}
			missing = slices.DeleteFunc(missing, matches)
			return head
		})
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("no test of %s has %q in its name", dir, missing)
	}
	return sources, nil
}

var testFunction = regexp.MustCompile(`\nfunc Test\w+\(t \*testing\.T\)`)

func TestTheSimulationCatchesEveryMutant(t *testing.T) {
	if *schedules == 0 {
		t.Skip("builds a program for each mutant: make sim-mutants")
	}
	// controls has a run of each command without a mutant. If that fails, a failure with a mutant proves nothing.
	controls := make(map[string]func() (string, error))
	for name, path := range all(t) {
		m, err := read(path)
		if err != nil {
			t.Fatal(err)
		}
		plain := m.arguments()
		if i := slices.Index(plain, "-args"); i >= 0 {
			plain = plain[:i] // all the seeds that a mutant may need would take minutes
		}
		key := strings.Join(plain, " ")
		if controls[key] == nil {
			list := overlay(t, &mutant{command: m.command})
			controls[key] = sync.OnceValues(func() (string, error) { return goCommand(t, list, plain, firstSeeds[0]) })
		}
		control := controls[key]
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if out, err := control(); err != nil || strings.Contains(out, "no tests to run") {
				t.Fatalf("go %s does not pass without the mutant: %v\n%s", key, err, out)
			}
			list := overlay(t, &m)
			for _, seed := range firstSeeds {
				out, err := goCommand(t, list, m.arguments(), seed)
				if err == nil {
					continue
				}
				found := verdict(out)
				if found == "" {
					t.Fatalf("%v, but no test or schedule failed:\n%s", err, out)
				}
				t.Log(found)
				return
			}
			t.Fatalf("not caught by go %s", strings.Join(m.arguments(), " "))
		})
	}
}

// firstSeeds begin the ranges of seeds that a mutant is run with, until one catches it. A seed does not determine the order of
// goroutines, so a range that usually catches a mutant can miss it.
var firstSeeds = []int{1, 1001, 2001, 3001, 4001}

// verdict returns the part of the output with the first violation, failed test or panic. It returns "" if there is none,
// as after a failed build.
func verdict(out string) string {
	lines := strings.Split(out, "\n")
	for i, line := range lines {
		if failure.MatchString(line) {
			return strings.Join(lines[i:min(i+3, len(lines))], "\n")
		}
	}
	return ""
}

var failure = regexp.MustCompile(`^(seed |--- FAIL|panic: |fatal error: )`)

// overlay writes the changed sources, and returns the file for the -overlay flag of the go command.
func overlay(t *testing.T, m *mutant) (list string) {
	sources, err := apply(m.edits)
	if err != nil {
		t.Fatal(err)
	}
	tests, err := namedTests(m.command)
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(sources, tests)
	dir := t.TempDir()
	laid := struct{ Replace map[string]string }{make(map[string]string)}
	for file, text := range sources {
		original, err := filepath.Abs(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		mutated := filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(mutated, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		laid.Replace[original] = mutated
	}
	text, err := json.Marshal(laid)
	if err != nil {
		t.Fatal(err)
	}
	list = filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(list, text, 0o644); err != nil {
		t.Fatal(err)
	}
	return list
}

// arguments returns the arguments of the go command that finds the mutant. It stops at the first failure, without shrinking.
// Both go run and go test link without debug information.
func (m *mutant) arguments() []string {
	if m.command == nil {
		return []string{"run", "./internal/sim/simulate", "-seeds", fmt.Sprint(*schedules), "-failures", "1", "-quiet"}
	}
	return slices.Concat([]string{"test", "-vet=off", "-failfast", "-timeout=3m"}, m.command[2:]) // a bug may also make a test hang
}

// goCommand runs the go command with an overlay.
func goCommand(t *testing.T, overlay string, arguments []string, firstSeed int) (out string, err error) {
	run := exec.CommandContext(t.Context(), "go", slices.Concat(arguments[:1], []string{"-overlay", overlay}, arguments[1:])...)
	run.Dir = root
	run.Env = append(os.Environ(), fmt.Sprint("OMNIBUS_TEST_SEED=", firstSeed), "OMNIBUS_TEST_LIVES=", "OMNIBUS_TEST_TRANSACTIONS=")
	text, err := run.CombinedOutput()
	return string(text), err
}
