package lint

import (
	"go/ast"
	"path"
	"strconv"
	"strings"
	"testing"
)

// mayImport is the import graph: for each package, the packages of this repository that it may import. "a/..." stands for a and
// all packages below it. If several patterns on the left match a package, the longest one applies. Tests may import any package.
//
// The imports follow a record down the pipeline. No package below the root imports the root, so none of them knows the
// type Record.
func mayImport() map[string][]string {
	return map[string][]string{
		".": {"serde", "internal/pipeline", "internal/accumulator", "internal/broker", "internal/bufferpool", "internal/callbacks", "internal/cluster",
			"internal/javaconfig", "internal/journal", "internal/partitioner", "internal/recordbatch", "internal/recovery", "internal/sender/..."},
		"journal":   {"internal/journal"},
		"sqloutbox": {".", "internal/broker", "internal/journal", "internal/recovery"},
		"serde":     {},
		"transform": {"."},
		"registry": {".", "serde", "internal/avroparse", "internal/number", "internal/protofiles",
			"internal/timestamp"},
		"metrics":   {".", "internal/figures"},
		"telemetry": {".", "internal/figures"},
		"live":      {".", "internal/advice"},

		"adapters/kafkago":   {"."},
		"adapters/sarama":    {".", "kerberos"},
		"adapters/watermill": {"adapters/sarama"},

		"internal/figures": {".", "internal/recordbatch"},
		// The advice about other settings comes from the sender's own decisions.
		"internal/advice": {".", "internal/accumulator", "internal/broker", "internal/bufferpool", "internal/callbacks", "internal/partitioner",
			"internal/recordbatch", "internal/recovery", "internal/sender/core"},
		"internal/pipeline": {"internal/accumulator", "internal/broker", "internal/bufferpool", "internal/callbacks", "internal/clientmetrics", "internal/cluster",
			"internal/partitioner", "internal/recordbatch", "internal/recovery", "internal/sender/..."},

		"internal/partitioner": {},
		"internal/bufferpool":  {},
		"internal/callbacks":   {},
		"internal/recordbatch": {"internal/bufferpool"},
		"internal/accumulator": {"internal/bufferpool", "internal/callbacks", "internal/partitioner", "internal/recordbatch"},
		"internal/broker":      {"internal/recordbatch"},
		"internal/recovery":    {"internal/broker", "internal/partitioner", "internal/recordbatch"},
		"internal/sender/core": {"internal/accumulator", "internal/broker", "internal/bufferpool", "internal/recordbatch", "internal/recovery"},
		"internal/sender": {"internal/accumulator", "internal/broker", "internal/bufferpool", "internal/recordbatch",
			"internal/recovery", "internal/sender/core"},
		"internal/clientmetrics": {"internal/broker", "internal/recordbatch", "internal/sender"},
		"internal/cluster":       {"internal/broker"},
		"internal/javaconfig":    {"internal/broker"},
		"internal/journal":       {},
		"internal/avroparse":     {},
		"internal/number":        {},
		"internal/protofiles":    {},
		"internal/timestamp":     {},
		"internal/lint":          {},
		"internal/sim/pgtest":    {},

		// The simulated brokers have a model of their own. They use none of the code that they test, except for the codecs.
		"internal/sim":          {"internal/recordbatch", "internal/sim/model"},
		"internal/sim/model":    {},
		"internal/sim/check":    {},
		"internal/sim/disk":     {},
		"internal/sim/lives":    {},
		"internal/sim/fault":    {},
		"internal/sim/socket":   {},
		"internal/sim/mutants":  {},
		"internal/sim/testcert": {},
		"internal/sim/timeline": {},
		"internal/sim/ask":      {"internal/sim/model"},
		"internal/sim/draw":     {"internal/recordbatch", "internal/sender/core", "internal/sim/fault"},
		"internal/sim/simulate": {"internal/sim/draw", "internal/sim/fault", "internal/sim/play"},
		"internal/sim/scenario": {"internal/sim", "internal/sim/model"},
		"internal/sim/play": {"internal/sim/ask", "internal/sim/check", "internal/sim/draw", "internal/sim/fault", "internal/sim/model", "internal/sim/timeline",
			"internal/accumulator", "internal/broker", "internal/bufferpool", "internal/callbacks", "internal/partitioner", "internal/recordbatch",
			"internal/recovery", "internal/sender/core"},
		"internal/sim/whole": {".", "internal/broker", "internal/recordbatch", "internal/sim", "internal/sim/check", "internal/sim/draw", "internal/sim/fault",
			"internal/sim/model", "internal/sim/socket", "internal/sim/timeline"},

		"embedded/...":  {"embedded/...", "internal/avroparse", "internal/protofiles", "internal/journal"},
		"kerberos":      {},
		"keystore":      {},
		"kafkatest/...": {"kafkatest/...", "embedded", "internal/sim/testcert"},
		"cmd/omnibus/...": {"cmd/omnibus/...", ".", "serde", "sqloutbox", "embedded/...", "kerberos", "keystore", "registry", "metrics", "live",
			"internal/number", "internal/timestamp"},
		"bench/...": {"bench/...", ".", "serde", "internal/recordbatch", "kafkatest", "registry", "metrics", "live"},
		"test/...": {"test/...", ".", "journal", "sqloutbox", "internal/sim/pgtest", "serde", "kafkatest", "kerberos", "embedded/...", "registry", "metrics",
			"telemetry", "live"},
		"examples/...": {".", "serde", "transform", "registry", "metrics", "telemetry", "live"},

		// Sending a file across restarts requires the producer's numbering of records. The stages text, input and send import one way.
		"cmd/omnibus/internal/text":     {"."},
		"cmd/omnibus/internal/envelope": {"cmd/omnibus/internal/cli", "."},
		"cmd/omnibus/internal/table": {"cmd/omnibus/internal/cli", "cmd/omnibus/internal/envelope", "cmd/omnibus/internal/text", ".",
			"internal/javaconfig", "internal/number", "internal/timestamp"},
		"cmd/omnibus/internal/input": {"cmd/omnibus/internal/cli", "cmd/omnibus/internal/envelope", "cmd/omnibus/internal/table",
			"cmd/omnibus/internal/tail", "cmd/omnibus/internal/text", ".", "internal/timestamp"},
		"cmd/omnibus/internal/tail":     {"cmd/omnibus/internal/text"},
		"cmd/omnibus/internal/bookmark": {"cmd/omnibus/internal/tail", "internal/journal", "internal/recovery"},
		"cmd/omnibus/internal/send": {"cmd/omnibus/internal/admin", "cmd/omnibus/internal/bookmark", "cmd/omnibus/internal/cli",
			"cmd/omnibus/internal/connect", "cmd/omnibus/internal/envelope", "cmd/omnibus/internal/input", "cmd/omnibus/internal/observe",
			"cmd/omnibus/internal/schema", "cmd/omnibus/internal/tail", ".", "internal/broker", "internal/journal", "internal/partitioner",
			"internal/recovery"},

		// Commands that predict the producer's behaviour, or read what it stored, use its own code.
		"cmd/omnibus/internal/admin": {"cmd/omnibus/internal/cli", "cmd/omnibus/internal/connect", ".", "internal/broker"},
		"cmd/omnibus/internal/connect": {"cmd/omnibus/internal/cli", "cmd/omnibus/internal/dialect", ".", "embedded", "internal/broker",
			"internal/javaconfig", "kerberos", "keystore"},
		"cmd/omnibus/internal/dialect": {".", "internal/javaconfig"},
		"cmd/omnibus/internal/doctor":  {"cmd/omnibus/internal/admin", "cmd/omnibus/internal/cli", "cmd/omnibus/internal/connect", ".", "internal/broker"},
		"cmd/omnibus/internal/explain": {"cmd/omnibus/internal/admin", "cmd/omnibus/internal/cli", "cmd/omnibus/internal/connect",
			"cmd/omnibus/internal/envelope", "cmd/omnibus/internal/input", "cmd/omnibus/internal/schema", "cmd/omnibus/internal/send", ".",
			"internal/accumulator", "internal/broker", "internal/partitioner", "internal/recordbatch"},
		"cmd/omnibus/internal/journal": {"cmd/omnibus/internal/cli", "cmd/omnibus/internal/envelope", ".", "internal/journal", "internal/recovery"},
		"cmd/omnibus/internal/observe": {"cmd/omnibus/internal/cli", ".", "internal/advice", "live", "metrics"},
		"cmd/omnibus/internal/perf": {"cmd/omnibus/internal/cli", "cmd/omnibus/internal/connect", "cmd/omnibus/internal/observe",
			"cmd/omnibus/internal/send", ".", "internal/advice"},
		"cmd/omnibus/internal/root": {"cmd/omnibus/internal/...", "internal/javaconfig", "."},
		"cmd/omnibus/internal/schema": {"cmd/omnibus/internal/cli", "cmd/omnibus/internal/connect", "cmd/omnibus/internal/input",
			"cmd/omnibus/internal/table", "cmd/omnibus/internal/text", ".", "embedded/registry", "internal/avroparse", "keystore", "registry",
			"serde"},
	}
}

func TestImports(t *testing.T) { holds(t, eachFile(forbiddenImports)) }

func forbiddenImports(s *source) []string {
	allowed, ok := rowOf(s.dir())
	if !ok {
		return []string{s.at(s.file.Package, "package %s has no row in the table of mayImport", s.dir())}
	}
	var complaints []string
	for _, spec := range s.file.Imports {
		if dir, ours := ourDir(spec); ours && !anyMatches(allowed, dir) {
			complaints = append(complaints, s.at(spec.Pos(), "%s must not import %s (see mayImport)", s.dir(), dir))
		}
	}
	return complaints
}

// rowOf returns the packages that the package in dir may import.
func rowOf(dir string) (allowed []string, ok bool) {
	table := mayImport()
	if allowed, ok = table[dir]; ok {
		return allowed, true
	}
	for parent := dir; parent != "."; parent = path.Dir(parent) {
		if allowed, ok = table[parent+"/..."]; ok {
			return allowed, true
		}
	}
	return nil, false
}

// ourDir returns the directory of an imported package. ours is false if the package is not in this repository.
func ourDir(spec *ast.ImportSpec) (dir string, ours bool) {
	imported, _ := strconv.Unquote(spec.Path.Value)
	if imported == modulePath {
		return ".", true
	}
	return strings.CutPrefix(imported, modulePath+"/")
}

func anyMatches(patterns []string, dir string) bool {
	for _, pattern := range patterns {
		below, recursive := strings.CutSuffix(pattern, "/...")
		if dir == below || recursive && strings.HasPrefix(dir, below+"/") {
			return true
		}
	}
	return false
}

func TestImportTableHasNoCycle(t *testing.T) {
	const inProgress, done = 1, 2
	state := make(map[string]int)
	table := mayImport()
	var visit func(row string)
	visit = func(row string) {
		if state[row] == inProgress {
			t.Fatalf("%s can import itself over others", row)
		}
		if state[row] == done {
			return
		}
		state[row] = inProgress
		for other := range table {
			below := strings.TrimSuffix(other, "/...")
			if other != row && anyMatches(table[row], below) {
				visit(other)
			}
		}
		state[row] = done
	}
	for row := range table {
		visit(row)
	}
}

func TestImportRuleCanFail(t *testing.T) {
	imports := func(dir string) string { return "import \"" + strings.TrimSuffix(modulePath+"/"+dir, "/.") + "\"" }
	shows(t, eachFile(forbiddenImports), []example{
		{name: "down the pipeline", path: "internal/accumulator/x.go", code: imports("internal/recordbatch")},
		{name: "up the pipeline", path: "internal/recordbatch/x.go", code: imports("internal/accumulator"), want: "must not import internal/accumulator"},
		{name: "root from below", path: "internal/recordbatch/x.go", code: imports("."), want: "must not import ."},
		{name: "root imports a stage", path: "x.go", code: imports("internal/sender")},
		{name: "root imports a tool", path: "x.go", code: imports("kafkatest"), want: "must not import kafkatest"},
		{name: "folder below a pattern", path: "cmd/omnibus/produce/x.go", code: imports("cmd/omnibus/flags")},
		{name: "command looks inside", path: "cmd/omnibus/x.go", code: imports("internal/recordbatch"), want: "must not import internal/recordbatch"},
		{name: "unknown package", path: "internal/x/x.go", want: "has no row"},
		{name: "others' packages", path: "internal/recordbatch/x.go", code: `import "example.com/x"`},
	})
}
