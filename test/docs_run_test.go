package test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// documentTimeout is the timeout for all commands of a document. Some of them compile programs.
const documentTimeout = 3 * testutil.Timeout

// TestDocumentedCommandsWork runs every command of the documents, like a reader who starts with a new clone.
func TestDocumentedCommandsWork(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds the command line and runs a few dozen commands")
	}
	shell := testutil.RequireProgram(t, "bash")
	bin := t.TempDir()
	install(t, bin)
	ran := 0
	for _, d := range documents(t) {
		if lines := toRun(t, d); len(lines) > 0 {
			t.Run(strings.ReplaceAll(d.path, "/", "-"), func(t *testing.T) { newClone(t, bin).run(t, shell, d, lines) })
			ran += len(lines)
		}
	}
	if ran < 40 {
		t.Errorf("%d commands were run, which are fewer than the documents have", ran)
	}
}

// clone is a copy of the repository without its history, like a new clone.
type clone struct {
	dir string
	env []string // for all commands in the clone
}

// newClone copies the repository into a temporary directory. The directory bin is in the PATH of its commands.
func newClone(t *testing.T, bin string) *clone {
	t.Helper()
	c := &clone{dir: filepath.Join(t.TempDir(), "omnibus"), env: environment(t, t.TempDir(), bin)}
	copyTree(t, c.dir, repository)
	return c
}

// install installs the command line into a directory.
func install(t *testing.T, bin string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "install", "./cmd/omnibus")
	cmd.Dir, cmd.Env = repository, environment(t, t.TempDir(), bin)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go install ./cmd/omnibus: %v\n%s", err, out)
	}
}

// cachedFlags let Go reuse a compiled package for all clones and all programs.
const cachedFlags = "-trimpath -pgo=off"

// environment returns the environment of this process with an empty home, without our own settings, and with Go's caches.
func environment(t *testing.T, base, bin string) []string {
	t.Helper()
	var env []string
	for _, setting := range os.Environ() {
		if !strings.HasPrefix(setting, "OMNIBUS_") {
			env = append(env, setting)
		}
	}
	names := []string{"GOENV", "GOPATH", "GOMODCACHE", "GOCACHE", "GOFLAGS"}
	out, err := exec.CommandContext(t.Context(), "go", append([]string{"env"}, names...)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	values := strings.Split(string(out), "\n")
	for i, name := range names {
		env = append(env, name+"="+strings.TrimSpace(values[i]))
	}
	env = append(env, "GOFLAGS="+strings.TrimSpace(values[len(names)-1]+" "+cachedFlags))
	return append(env, "HOME="+filepath.Join(base, "home"), "XDG_DATA_HOME="+filepath.Join(base, "home", "data"),
		"GOBIN="+bin, "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"), "NO_COLOR=1")
}

// copyTree copies a directory without hidden subdirectories.
func copyTree(t *testing.T, to, from string) {
	t.Helper()
	err := filepath.WalkDir(from, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(to, strings.TrimPrefix(name, from))
		switch {
		case strings.HasPrefix(entry.Name(), ".") && name != from:
			if entry.IsDir() {
				return fs.SkipDir
			}
			return nil
		case entry.IsDir():
			return os.MkdirAll(target, 0o755)
		case !entry.Type().IsRegular():
			return nil
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return os.WriteFile(target, data, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// toRun returns the command lines of a document, except those that it excludes.
func toRun(t *testing.T, d document) (lines []commandLine) {
	t.Helper()
	for _, b := range d.blocks {
		if b.lang == "sh" && b.mark == "" {
			lines = append(lines, commandLines(b)...)
		}
		if strings.HasPrefix(b.mark, "not run") && len(b.mark) < len("not run: why not") {
			t.Errorf("%s:%d: it does not say why it is not run", d.path, b.line)
		}
	}
	return lines
}

// run runs the commands of a document and checks their results.
func (c *clone) run(t *testing.T, shell string, d document, lines []commandLine) {
	t.Helper()
	addresses := c.addresses(t, d)
	codes, outputs := c.typed(t, shell, addresses, lines)
	for _, l := range lines {
		switch code, ended := codes[l.number]; {
		case !ended:
			t.Fatalf("%s:%d: %s\ndid not end; so far:\n%s", d.path, l.number, l.text, outputs[l.number])
		case code != l.exit:
			t.Fatalf("%s:%d: %s\nended with exit code %d, want %d:\n%s", d.path, l.number, l.text, code, l.exit, outputs[l.number])
		}
	}
	c.compare(t, d, addresses, outputs)
}

// databaseURL is the example URL of the reader's database.
const databaseURL = "postgres://localhost/shop"

// addresses replaces the example addresses in documents by real ones.
func (c *clone) addresses(t *testing.T, d document) *strings.Replacer {
	t.Helper()
	broker, err := embedded.Open(embedded.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { broker.Close() })
	names := []string{"localhost:9092", broker.Addr()}
	for _, listener := range []string{"127.0.0.1:9092", "127.0.0.1:9192", "127.0.0.1:8082"} {
		names = append(names, listener, testutil.FreeAddr(t))
	}
	if strings.Contains(d.text(), databaseURL) {
		names = append(names, databaseURL, "'"+pgtest.Start(t).URL()+"'")
	}
	return strings.NewReplacer(names...)
}

// mark begins the lines in which the shell reports its progress. No command prints it.
const mark = "\x01"

// typed runs lines in one shell. It returns the exit codes of those that ended, and the output of each line, by their numbers.
func (c *clone) typed(
	t *testing.T, shell string, addresses *strings.Replacer, lines []commandLine,
) (codes map[int]int, outputs map[int]string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), documentTimeout)
	defer cancel()
	var script strings.Builder
	for _, l := range lines {
		fmt.Fprintf(&script, "printf '\\001begin %d\\n'\n%s\nprintf '\\001end %d %%d\\n' $?\n", l.number, addresses.Replace(l.text), l.number)
	}
	out, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.CommandContext(ctx, shell, "--norc", "--noprofile", "-c", script.String())
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = c.dir, c.env, out, out
	inOwnGroup(cmd)
	err = cmd.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Fatal(err)
	}
	killGroup(cmd) // ends the processes that the document left running
	text, err := os.ReadFile(out.Name())
	if err != nil {
		t.Fatal(err)
	}
	return transcript(string(text))
}

// transcript parses the output of the shell in typed.
func transcript(text string) (codes map[int]int, outputs map[int]string) {
	codes, outputs = make(map[int]int), make(map[int]string)
	number := 0
	for part := range strings.SplitSeq(text, mark) {
		var ended, code int
		head, rest, _ := strings.Cut(part, "\n")
		if _, err := fmt.Sscanf(head, "begin %d", &number); err == nil {
			outputs[number] += rest
		} else if _, err := fmt.Sscanf(head, "end %d %d", &ended, &code); err == nil {
			codes[ended] = code
			outputs[number] += rest
		}
	}
	return codes, outputs
}

// compare compares the output of the commands with the output that the document shows.
func (c *clone) compare(t *testing.T, d document, addresses *strings.Replacer, outputs map[int]string) {
	t.Helper()
	for i, b := range d.blocks {
		if b.mark != "output" || d.blocks[i-1].lang != "sh" {
			continue
		}
		var printed string
		for _, l := range commandLines(d.blocks[i-1]) {
			printed += outputs[l.number]
		}
		if !matches(addresses.Replace(b.body), printed) {
			t.Errorf("%s:%d: the command above prints\n%s\nand not\n%s", d.path, b.line, printed, addresses.Replace(b.body))
		}
	}
}

var omnibusProgram = regexp.MustCompile(`(?s)^package main\b.*omnibus\.Open`)

// TestDocumentedProgramsRun runs the complete programs of the README and the guides.
func TestDocumentedProgramsRun(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds programs")
	}
	c := newClone(t, t.TempDir())
	for _, name := range []string{"README.md", "docs/guide.md", "docs/guide.zh-CN.md"} {
		d := documentNamed(t, name)
		at := slices.IndexFunc(d.blocks, func(b block) bool { return b.lang == "go" && omnibusProgram.MatchString(b.body) })
		if at < 0 {
			t.Fatalf("%s has no program", name)
		}
		want := "… offset 0"
		if at+1 < len(d.blocks) && d.blocks[at+1].mark == "output" {
			want = d.blocks[at+1].body
		}
		program := filepath.Join(c.dir, "examples", "program.go")
		if err := os.WriteFile(program, []byte(c.addresses(t, d).Replace(d.blocks[at].body)), 0o644); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "go", "run", program)
		cmd.Dir, cmd.Env = c.dir, c.env
		// On a busy machine, log lines may come first.
		if out, err := cmd.CombinedOutput(); err != nil || !matches("…\n"+want, string(out)) {
			t.Errorf("%s:%d: %v\n%swant\n%s", name, d.blocks[at].line, err, out, want)
		}
	}
}
