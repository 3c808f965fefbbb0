package platforms

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestEveryPackageCompilesOnEveryPlatform checks the types of all packages and their tests, as the compiler would, for
// platforms on which the tests cannot run. It compiles nothing, and reads only the declarations of other modules.
func TestEveryPackageCompilesOnEveryPlatform(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a minute")
	}
	root, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	for _, platform := range []string{"windows/amd64", "darwin/arm64", "linux/arm64", "linux/386"} {
		t.Run(platform, func(t *testing.T) {
			system, architecture, _ := strings.Cut(platform, "/")
			for _, module := range []string{".", "test", "bench"} {
				config := &packages.Config{
					Mode: packages.NeedName | packages.NeedFiles | packages.NeedCompiledGoFiles | packages.NeedImports | packages.NeedDeps |
						packages.NeedTypes | packages.NeedTypesInfo | packages.NeedTypesSizes | packages.NeedSyntax | packages.NeedModule,
					Dir:        filepath.Join(root, module),
					Env:        append(os.Environ(), "GOOS="+system, "GOARCH="+architecture, "CGO_ENABLED=0"),
					Tests:      true,
					BuildFlags: []string{"-tags=perf"},
					ParseFile:  declarationsOutside(root),
				}
				typeCheck(t, config)
			}
		})
	}
}

// typeCheck reports each error in the packages of a module and their tests.
func typeCheck(t *testing.T, config *packages.Config) {
	t.Helper()
	found, err := packages.Load(config, "./...")
	if err != nil {
		t.Fatalf("%s: %v", config.Dir, err)
	}
	if len(found) == 0 {
		t.Errorf("%s: no packages", config.Dir)
	}
	told := make(map[string]bool) // a package is listed again with its tests
	for _, p := range found {
		for _, mistake := range p.Errors {
			if !told[mistake.Error()] {
				t.Error(mistake)
			}
			told[mistake.Error()] = true
		}
	}
}

// declarationsOutside parses files. It omits the bodies of functions in files outside the directory, except for the main
// functions of tests, which the go command writes to files without .go.
func declarationsOutside(folder string) func(*token.FileSet, string, []byte) (*ast.File, error) {
	return func(files *token.FileSet, name string, text []byte) (*ast.File, error) {
		file, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
		if file == nil || strings.HasPrefix(name, folder+string(filepath.Separator)) || filepath.Ext(name) != ".go" {
			return file, err
		}
		for _, declaration := range file.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok {
				function.Body = nil
			}
		}
		return file, err
	}
}
