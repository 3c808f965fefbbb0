package test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// read returns the content of a file of the repository.
func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, filepath.FromSlash(name)))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestEveryErrorHasAnEntry checks that docs/ERRORS.md has a heading for each exported error of the library and its
// packages. The heading is the name of the error, so that its anchor does not change.
func TestEveryErrorHasAnEntry(t *testing.T) {
	headings := make(map[string]bool)
	for _, heading := range regexp.MustCompile(`(?m)^### (.+)$`).FindAllStringSubmatch(read(t, "docs/ERRORS.md"), -1) {
		headings[heading[1]] = true
	}
	var names []string
	for _, dir := range []string{".", "embedded", "journal", "keystore", "registry", "sqloutbox", "transform"} {
		names = append(names, exportedErrors(t, filepath.Join(repository, dir))...)
	}
	if len(names) < 15 {
		t.Errorf("only %q were found", names)
	}
	for _, name := range names {
		if !headings[name] {
			t.Errorf("docs/ERRORS.md has no heading %q", "### "+name)
		}
	}
}

// exportedErrors returns the exported variables Err… of the package in a directory, and its exported types with a method Error.
func exportedErrors(t *testing.T, dir string) []string {
	t.Helper()
	var names []string
	for _, file := range parsed(t, dir, func(name string) bool { return filepath.Dir(name) == filepath.Clean(dir) }) {
		for _, declaration := range file.Decls {
			switch d := declaration.(type) {
			case *ast.GenDecl:
				names = append(names, errorVariables(d)...)
			case *ast.FuncDecl:
				if d.Name.Name == "Error" && d.Recv != nil {
					names = append(names, exportedReceiver(d)...)
				}
			}
		}
	}
	return names
}

func errorVariables(d *ast.GenDecl) (names []string) {
	for _, spec := range d.Specs {
		values, ok := spec.(*ast.ValueSpec)
		if !ok || d.Tok != token.VAR {
			continue
		}
		for _, name := range values.Names {
			if strings.HasPrefix(name.Name, "Err") {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

func exportedReceiver(d *ast.FuncDecl) []string {
	receiver := d.Recv.List[0].Type
	if pointer, ok := receiver.(*ast.StarExpr); ok {
		receiver = pointer.X
	}
	if name, ok := receiver.(*ast.Ident); ok && name.IsExported() {
		return []string{name.Name}
	}
	return nil
}

// parsed parses the Go files below a directory for which want returns true, except tests.
func parsed(t *testing.T, dir string, want func(name string) bool) []*ast.File {
	t.Helper()
	var all []*ast.File
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || !want(name) {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		all = append(all, file)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestQuotedErrorsAreInTheSource checks that each message that docs/ERRORS.md quotes is in the string literals of the source.
func TestQuotedErrorsAreInTheSource(t *testing.T) {
	var literals strings.Builder
	for _, file := range parsed(t, repository, func(string) bool { return true }) {
		ast.Inspect(file, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				text, _ := strconv.Unquote(literal.Value)
				literals.WriteString(text + "\n")
			}
			return true
		})
	}
	// Literals that are joined with + are treated as one. Line ends are removed, because no document quotes them.
	all := literals.String()
	joined := strings.ReplaceAll(all, "\n", "")
	quotes := quotedErrors(t)
	for _, quote := range quotes {
		if !strings.Contains(all, quote) && !strings.Contains(joined, quote) {
			t.Errorf("docs/ERRORS.md: no error says %q", quote)
		}
	}
	if len(quotes) < 100 {
		t.Errorf("only %d texts are quoted", len(quotes))
	}
}
