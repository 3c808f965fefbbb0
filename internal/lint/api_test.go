package lint

import (
	"bytes"
	"flag"
	"fmt"
	"go/ast"
	"go/printer"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "add what is new to the files of record")

func TestPublicAPI(t *testing.T) {
	var lines []string
	for _, pkg := range packages(sources(t)) {
		if public(pkg[0].dir()) {
			lines = append(lines, surface(pkg)...)
		}
	}
	for _, line := range lines {
		if unseen.MatchString(line) {
			t.Errorf("%s: names that come from there are promised as well, and no record would miss them: write them out", line)
		}
	}
	CheckAPIBaseline(t, filepath.Join(root(t), "api"), "next.txt", lines, *update)
}

// A program cannot name such a type, and no record would show when it changes.
func TestNoExportedSignatureHasAnInternalType(t *testing.T) {
	// With these two, that is the purpose: only this module may set Config.Internal, or implement Journal.
	sealing := strings.NewReplacer("inhouse.Options", "", "journalsource.Handle", "")

	for _, s := range sources(t) {
		if !public(s.dir()) {
			continue
		}
		for name, imported := range s.imports() {
			if !strings.HasPrefix(imported, modulePath+"/internal/") {
				continue
			}

			typeOfPackage := regexp.MustCompile(`\b` + name + `\.[A-Z]`)
			for _, line := range surface([]*source{s}) {
				if typeOfPackage.MatchString(sealing.Replace(line)) {
					t.Errorf("%s: %s has a type of %s", s.path, line, imported)
				}
			}
		}
	}
}

// unseen matches lines whose type has further names that surface does not list: an alias, or an embedded type other than
// an exported one of the same package.
var unseen = regexp.MustCompile(`^\S+ type (\S+ = |.* struct, embedded \*?([a-z]|\w+\.))`)

func TestPromisesThatNoRecordWouldMissAreFound(t *testing.T) {
	for line, want := range map[string]bool{
		"x type T = internal.T": true, "x type T struct, embedded base": true, "x type T struct, embedded *core.Base": true,
		"x type T struct": false, "x type T struct, embedded Base": false, "x type T struct, embedded *Base": false,
	} {
		if got := unseen.MatchString(line); got != want {
			t.Errorf("%s: %v, want %v", line, got, want)
		}
	}
}

// public reports whether programs can import the package in a directory.
func public(dir string) bool {
	top, _, _ := strings.Cut(dir, "/")
	return !slices.Contains(strings.Split(dir, "/"), "internal") && !slices.Contains([]string{"bench", "cmd", "examples", "test"}, top)
}

// surface lists the exported names of a package: functions and methods with their types, fields with theirs, and
// interfaces with all their methods, because an additional method breaks the implementations.
func surface(pkg []*source) []string {
	var lines []string
	for _, s := range pkg {
		where := s.dir()
		if where == "." {
			where = s.file.Name.Name
		}
		add := func(format string, args ...any) { lines = append(lines, where+" "+fmt.Sprintf(format, args...)) }
		for _, decl := range s.file.Decls {
			switch d := decl.(type) {
			case *ast.FuncDecl:
				if d.Recv == nil && d.Name.IsExported() {
					add("func %s%s", d.Name.Name, signature(s, d.Type))
				} else if d.Recv != nil && d.Name.IsExported() && ast.IsExported(receiver(d)) {
					add("method (%s) %s%s", oneLine(s, d.Recv.List[0].Type), d.Name.Name, signature(s, d.Type))
				}
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					switch spec := spec.(type) {
					case *ast.ValueSpec:
						for _, name := range spec.Names {
							if name.IsExported() {
								add("%s %s", d.Tok, name.Name)
							}
						}
					case *ast.TypeSpec:
						if spec.Name.IsExported() {
							exportedType(s, spec, add)
						}
					}
				}
			}
		}
	}
	slices.Sort(lines)
	return lines
}

// exportedType adds a type and, for a struct, its exported fields.
func exportedType(s *source, spec *ast.TypeSpec, add func(string, ...any)) {
	name := spec.Name.Name
	if spec.TypeParams != nil {
		name += "[" + fieldTypes(s, spec.TypeParams) + "]"
	}
	if spec.Assign != token.NoPos {
		name += " ="
	}
	st, ok := spec.Type.(*ast.StructType)
	if !ok {
		add("type %s %s", name, oneLine(s, spec.Type))
		return
	}
	add("type %s struct", name)
	for _, field := range st.Fields.List {
		key := ""
		if field.Tag != nil {
			key = " " + reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json")
		}
		if len(field.Names) == 0 {
			add("type %s struct, embedded %s", name, oneLine(s, field.Type))
		}
		for _, f := range field.Names {
			if f.IsExported() {
				add("type %s struct, %s %s%s", name, f.Name, oneLine(s, field.Type), key)
			}
		}
	}
}

// signature returns the type of a function without the names of its parameters, because no caller depends on them.
func signature(s *source, f *ast.FuncType) string {
	out := "(" + fieldTypes(s, f.Params) + ")"
	if f.TypeParams != nil {
		out = "[" + fieldTypes(s, f.TypeParams) + "]" + out
	}
	if f.Results != nil {
		out += " (" + fieldTypes(s, f.Results) + ")"
	}
	return out
}

func fieldTypes(s *source, fields *ast.FieldList) string {
	var types []string
	for _, field := range fields.List {
		for range max(len(field.Names), 1) {
			types = append(types, oneLine(s, field.Type))
		}
	}
	return strings.Join(types, ", ")
}

// oneLine returns source code on one line, without comments.
func oneLine(s *source, node ast.Node) string {
	ast.Inspect(node, func(n ast.Node) bool {
		if field, ok := n.(*ast.Field); ok {
			field.Doc, field.Comment = nil, nil
		}
		return true
	})
	var out bytes.Buffer
	if err := printer.Fprint(&out, s.fset, node); err != nil {
		return err.Error()
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

func TestEveryKindOfNameIsInTheRecord(t *testing.T) {
	s := parse(t, text{path: "x/x.go", data: []byte(`package x
const A, b = 1, 2
var V int
func F[K any](a, b K, _ int) (err error) { return nil }
func (t *T) M() {}
func (t *u) N() {}
type T struct { Field, hidden int; Key string ` + "`json:\"key\"`" + `; E }
type I interface {
	// Do does.
	Do(n int) error
}
type u struct{ Field int }
`)})
	want := []string{
		"x const A", "x func F[any](K, K, int) (error)", "x method (*T) M()", "x type I interface { Do(n int) error }",
		"x type T struct", "x type T struct, Field int", "x type T struct, Key string key", "x type T struct, embedded E", "x var V",
	}
	if got := surface([]*source{s}); !slices.Equal(got, want) {
		t.Errorf("%q\nwant %q", got, want)
	}
}

// receiver returns the name of the receiver type of method f.
func receiver(f *ast.FuncDecl) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*"), "[")
	return name
}
