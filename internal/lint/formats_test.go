package lint

import (
	"go/ast"
	"go/token"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// formatConstant is the name of the constant that has the version of a package's stored format. The first version is 1.
const formatConstant = "formatVersion"

// storedFor has the packages that create files in the format of another package, and the name of that package. It is ""
// for a format of another project.
var storedFor = map[string]string{
	"cmd/omnibus/internal/produce": "cmd/omnibus/internal/envelope",
	"cmd/omnibus/internal/perf":    "", // HdrHistogram's
	"embedded/internal/logdir":     "embedded",
	"cmd/omnibus/release":          "", // archives and packages
}

func TestStoredFormats(t *testing.T) {
	repo, versioned := root(t), make(map[string]bool)
	haveSamples := samples(func(pattern string) bool {
		found, err := filepath.Glob(filepath.Join(repo, filepath.FromSlash(pattern)))
		return err == nil && len(found) > 0
	})
	holds(t, func(pkg []*source) []string {
		_, _, versioned[pkg[0].dir()] = storedVersion(pkg)
		return append(haveSamples(pkg), unversionedFiles(pkg)...)
	})
	for dir, of := range storedFor {
		if of != "" && !versioned[of] {
			t.Errorf("%s stores what is of package %s, which has no constant %s", dir, of, formatConstant)
		}
	}
}

// samples complains about a format that lacks a sample of one of its versions. A test of the package must open the
// samples completely, because users have such files.
func samples(exists func(pattern string) bool) func([]*source) []string {
	return func(pkg []*source) []string {
		s, at, ok := storedVersion(pkg)
		if !ok {
			return nil
		}
		newest, err := strconv.Atoi(at.Value)
		if err != nil || newest < 1 {
			return []string{s.at(at.Pos(), "%s is %s: want a whole number from 1", formatConstant, at.Value)}
		}
		var complaints []string
		for version := 1; version <= newest; version++ {
			if pattern := path.Join(s.dir(), "testdata", "format-"+strconv.Itoa(version)+"*"); !exists(pattern) {
				complaints = append(complaints, s.at(at.Pos(), "format %d has no sample: store one as users do, and add it as %s", version, pattern))
			}
		}
		return complaints
	}
}

// storedVersion returns the constant with the version of the format that a package stores.
func storedVersion(pkg []*source) (in *source, value *ast.BasicLit, ok bool) {
	for _, s := range pkg {
		ast.Inspect(s.file, func(n ast.Node) bool {
			if spec, isValue := n.(*ast.ValueSpec); isValue && spec.Names[0].Name == formatConstant && len(spec.Values) == 1 {
				in = s
				value, ok = spec.Values[0].(*ast.BasicLit)
			}
			return !ok
		})
	}
	return in, value, ok && value.Kind == token.INT
}

// unversionedFiles complains about packages of the command or the embedded broker that create files without a format version.
func unversionedFiles(pkg []*source) []string {
	dir := pkg[0].dir()
	top, _, _ := strings.Cut(dir, "/")
	_, _, versioned := storedVersion(pkg)
	if _, known := storedFor[dir]; known || versioned || !slices.Contains([]string{"cmd", "embedded"}, top) {
		return nil
	}
	return eachFile(func(s *source) []string {
		var complaints []string
		imports := s.imports()
		ast.Inspect(s.file, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if ok && slices.Contains([]string{"Create", "OpenFile", "WriteFile"}, sel.Sel.Name) && isPackage(sel.X, imports, "os") {
				complaints = append(complaints, s.at(n.Pos(), "users keep this file, and its format has no version: declare %s, and add a sample", formatConstant))
			}
			return true
		})
		return complaints
	})(pkg)
}

func TestStoredFormatRulesCanFail(t *testing.T) {
	shows(t, samples(func(pattern string) bool { return pattern == "internal/x/testdata/format-1*" }), []example{
		{name: "a sample", code: "const formatVersion = 1"},
		{name: "no sample of the second", code: "const formatVersion = 2", want: "format 2 has no sample"},
		{name: "no version", code: "const formatVersion = 0", want: "want a whole number from 1"},
		{name: "no format", code: "const version = 2"},
	})
	shows(t, unversionedFiles, []example{
		{name: "a file", path: "cmd/x/x.go", code: `import "os"; var _, _ = os.Create("x")`, want: "no version"},
		{name: "a file with a version", path: "cmd/x/x.go", code: `import "os"; const formatVersion = 1; var _, _ = os.Create("x")`},
		{name: "a file that is read", path: "cmd/x/x.go", code: `import "os"; var _, _ = os.Open("x")`},
		{name: "another's file", path: "cmd/omnibus/internal/produce/x.go", code: `import "os"; var _, _ = os.Create("x")`},
	})
}

// isPackage reports whether expr names the package that is imported from importPath.
func isPackage(expr ast.Expr, imports map[string]string, importPath string) bool {
	ident, ok := expr.(*ast.Ident)
	return ok && imports[ident.Name] == importPath
}
