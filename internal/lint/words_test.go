package lint

import (
	"go/ast"
	"strings"
	"testing"
)

func TestWords(t *testing.T) { holds(t, eachFile(retiredTypes)) }

// retiredWords returns the words that once named several unrelated types, in lower case, with examples of better names.
func retiredWords() map[string]string {
	return map[string]string{"place": "topicPartition, indexEntry, queueSlot", "places": "Picker", "placed": "spreading"}
}

// retiredTypes complains about a type that is named by a retired word.
func retiredTypes(s *source) []string {
	var complaints []string
	ast.Inspect(s.file, func(n ast.Node) bool {
		if spec, ok := n.(*ast.TypeSpec); ok {
			if better, retired := retiredWords()[strings.ToLower(spec.Name.Name)]; retired {
				complaints = append(complaints, s.at(spec.Pos(), "type %s: name it after what it is, like %s", spec.Name.Name, better))
			}
		}
		return true
	})
	return complaints
}

func TestWordRuleCanFail(t *testing.T) {
	shows(t, eachFile(retiredTypes), []example{
		{name: "part of a name", code: "type placeholder int"},
		{name: "variable", code: "func f() { place := 1 }"},
		{name: "exported", code: "type Place int", want: "x.go:2: type Place"},
		{name: "local", code: "func f() { type places []int }", want: "type places"},
	})
}
