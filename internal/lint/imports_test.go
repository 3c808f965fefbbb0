package lint

import (
	"path"
	"strconv"
	"strings"
	"testing"
)

// layer is a rule about imports that the compiler's check for cycles does not enforce. Packages are named by their directories;
// "a/..." stands for a and all packages below it, and "..." for all. Tests may import any package.
type layer struct {
	reason       string
	packages     []string
	except       []string // packages to which the rule does not apply
	mustNotUse   []string
	butMayImport []string
}

var testSupport = []string{"internal/sim/...", "internal/testutil", "internal/lint", "kafkatest/...", "cmd/omnibus/internal/clitest", "test/...", "bench/..."}

var layers = []layer{
	{
		reason:   "the product contains no test support",
		packages: []string{"..."}, except: testSupport, mustNotUse: testSupport,
	},
	{
		reason:   "adapters and examples show what the exported API can do",
		packages: []string{"adapters/...", "examples/..."}, mustNotUse: []string{"internal/..."},
	},
	{
		reason:     "the stages that decide and encode know nothing of metadata requests or storage",
		packages:   []string{"internal/partitioner", "internal/bufferpool", "internal/recordbatch", "internal/accumulator", "internal/sender/core"},
		mustNotUse: []string{"internal/cluster", "internal/journal", "internal/checkpoint"},
	},
	{
		reason:   "a program with metrics may have no outbox",
		packages: []string{"metrics"}, mustNotUse: []string{"sqloutbox"},
	},
	{
		reason:   "a program with an outbox may have no schemas",
		packages: []string{"sqloutbox"}, mustNotUse: []string{"registry"},
	},
	{
		reason:   "a judge shares no code with what it judges",
		packages: []string{"internal/sim/model", "internal/sim/check"}, mustNotUse: []string{"..."},
	},
	{
		reason:   "the embedded broker shares no protocol code with the producer",
		packages: []string{"embedded/..."}, mustNotUse: []string{"..."},
		butMayImport: []string{"embedded/...", "internal/avroparse", "internal/jsonpattern", "internal/protofiles", "internal/sysfile/..."},
	},
}

func TestImports(t *testing.T) { holds(t, eachFile(forbiddenImports)) }

func forbiddenImports(s *source) []string {
	var complaints []string
	for _, spec := range s.file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		dir, ours := strings.CutPrefix(imported+"/", modulePath+"/")
		dir = path.Clean(dir)
		for _, l := range layers {
			if ours && anyMatches(l.packages, s.dir()) && !anyMatches(l.except, s.dir()) &&
				anyMatches(l.mustNotUse, dir) && !anyMatches(l.butMayImport, dir) {
				complaints = append(complaints, s.at(spec.Pos(), "%s must not import %s: %s", s.dir(), dir, l.reason))
			}
		}
	}
	return complaints
}

func anyMatches(patterns []string, dir string) bool {
	for _, pattern := range patterns {
		prefix, recursive := strings.CutSuffix(pattern, "...")
		if dir == pattern || recursive && strings.HasPrefix(dir+"/", prefix) {
			return true
		}
	}
	return false
}

func TestImportRuleCanFail(t *testing.T) {
	imports := func(dir string) string { return "import " + strconv.Quote(path.Join(modulePath, dir)) }
	shows(t, eachFile(forbiddenImports), []example{
		{name: "a stage", path: "x.go", code: imports("internal/sender")},
		{name: "test support in the product", path: "x.go", code: imports("kafkatest"), want: "no test support"},
		{name: "test support in test support", path: "kafkatest/x.go", code: imports("internal/sim/testcert")},
		{name: "adapter", path: "adapters/x/x.go", code: imports("internal/broker"), want: "exported API"},
		{name: "core", path: "internal/sender/core/x.go", code: imports("internal/journal"), want: "storage"},
		{name: "judge", path: "internal/sim/check/x.go", code: imports("."), want: "must not import .: a judge"},
		{name: "broker", path: "embedded/x.go", code: imports("internal/recordbatch"), want: "protocol code"},
		{name: "exception", path: "embedded/x.go", code: imports("internal/sysfile")},
		{name: "another module", path: "internal/sim/check/x.go", code: `import "example.com/x"`},
	})
}
