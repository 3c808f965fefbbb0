package test

import (
	"go/ast"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// explainedPackages are the packages, with those below them, whose long messages docs/ERRORS.md must explain.
var explainedPackages = []string{
	"journal", "internal/journal", "internal/checkpoint", "internal/forwarder", "sqloutbox", "registry",
	"cmd/omnibus/internal/agent", "cmd/omnibus/internal/follow", "cmd/omnibus/internal/journalcmd", "cmd/omnibus/internal/relay",
}

const (
	// longMessageWords is the length from which a message needs an entry. Shorter ones wrap another error, or name a wrong value.
	longMessageWords = 10
	// quoteWordsMin keeps a quote such as "is" from covering every message.
	quoteWordsMin = 4
)

// TestLongErrorMessagesAreExplained checks that docs/ERRORS.md quotes a few words of each long message. So only a new error needs
// a new row, and the rest of a message can be reworded freely.
func TestLongErrorMessagesAreExplained(t *testing.T) {
	quotes := slices.DeleteFunc(quotedErrors(t), func(quote string) bool { return len(strings.Fields(quote)) < quoteWordsMin })
	long := 0
	for _, dir := range explainedPackages {
		for _, file := range parsed(t, filepath.Join(repository, dir), func(string) bool { return true }) {
			for _, message := range errorMessages(file) {
				if len(plainWord.FindAllString(formatVerb.ReplaceAllString(message, ""), -1)) < longMessageWords {
					continue
				}
				long++
				if !slices.ContainsFunc(quotes, func(quote string) bool { return strings.Contains(message, quote) }) {
					t.Errorf("%s: add %d or more words of this message to a table of docs/ERRORS.md: %q", dir, quoteWordsMin, message)
				}
			}
		}
	}
	if long < 50 {
		t.Errorf("only %d long messages were found", long)
	}
}

var (
	plainWord  = regexp.MustCompile(`\S*\pL\S*`)
	formatVerb = regexp.MustCompile(`%[^a-z%]*[a-z]`)
)

// errorMessages returns the texts of errors.New, of Errorf, and of Sprintf in Error methods.
func errorMessages(file *ast.File) (messages []string) {
	for _, declaration := range file.Decls {
		constructors := []string{"New", "Errorf"}
		if f, ok := declaration.(*ast.FuncDecl); ok && f.Name.Name == "Error" {
			constructors = append(constructors, "Sprintf")
		}
		ast.Inspect(declaration, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
				if f, ok := call.Fun.(*ast.SelectorExpr); ok && slices.Contains(constructors, f.Sel.Name) {
					messages = append(messages, literalText(call.Args[0]))
				}
			}
			return true
		})
	}
	return messages
}

// literalText returns the text of string literals that are joined with +, and … for other operands.
func literalText(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		return literalText(e.X) + literalText(e.Y)
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil && e.Kind == token.STRING {
			return text
		}
	}
	return "…"
}

// messageTable matches the rows of a table whose first column has messages.
var messageTable = regexp.MustCompile(`(?m)^\| message \|.*\n.*\n((?:\|.*\n)+)`)

// quotedErrors returns the parts of messages that docs/ERRORS.md quotes, in blocks of text and in the columns "message".
// Line ends, <br> and … separate the parts.
func quotedErrors(t *testing.T) (quotes []string) {
	t.Helper()
	var text strings.Builder
	for _, b := range documentNamed(t, "docs/ERRORS.md").blocks {
		if b.lang == "text" {
			text.WriteString(b.body)
		}
	}
	for _, table := range messageTable.FindAllStringSubmatch(read(t, "docs/ERRORS.md"), -1) {
		for row := range strings.Lines(table[1]) {
			text.WriteString(strings.Split(row, "|")[1] + "\n")
		}
	}
	for _, quote := range regexp.MustCompile(`\n|<br>|…`).Split(text.String(), -1) {
		if quote = strings.TrimSpace(quote); quote != "" {
			quotes = append(quotes, quote)
		}
	}
	return quotes
}
