package lint

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

var errnoName = regexp.MustCompile(`^E[A-Z0-9]+$`)

func TestOnlySyserrComparesErrorNumbers(t *testing.T) { holds(t, eachFile(errorNumbers)) }

// errorNumbers complains about syscall.ECONNRESET and its like in files that are also compiled for Windows.
func errorNumbers(s *source) (complaints []string) {
	forOneSystem := strings.HasSuffix(s.path, "_linux.go") || strings.HasSuffix(s.path, "_unix.go")
	if forOneSystem || s.dir() == "internal/syserr" || anyMatches(testSupport, s.dir()) {
		return nil
	}
	imports := s.imports()
	ast.Inspect(s.file, func(node ast.Node) bool {
		if selector, ok := node.(*ast.SelectorExpr); ok && errnoName.MatchString(selector.Sel.Name) {
			if name, ok := selector.X.(*ast.Ident); ok && imports[name.Name] == "syscall" {
				complaints = append(complaints, s.at(node.Pos(), "Windows never returns syscall.%s: use internal/syserr", selector.Sel.Name))
			}
		}
		return true
	})
	return complaints
}

func TestErrorNumberRuleCanFail(t *testing.T) {
	const reset = "import \"syscall\"\nvar _ = syscall.ECONNRESET"
	shows(t, eachFile(errorNumbers), []example{
		{name: "for all systems", path: "x.go", code: reset, want: "use internal/syserr"},
		{name: "for Linux", path: "x_linux.go", code: reset},
		{name: "a signal", path: "x.go", code: "import \"syscall\"\nvar _ = syscall.SIGTERM"},
	})
}
