package input

import (
	"slices"

	"github.com/itchyny/gojq"
)

// fieldParser parses only those fields of a line that expressions such as .a + .b read. Parsing the others would take most of the time.
type fieldParser struct {
	names []string // by their number in paths
	paths pathSet
	found [][]byte
}

// newFieldParser returns a parser for the mapping's expressions, or nil if one of them may read more than fields with fixed names.
func newFieldParser(m *jqMapping) *fieldParser {
	all := []*jqExpression{m.key, m.timestamp}
	for i := range m.headerPaths {
		all = append(all, &m.headerPaths[i].jqExpression)
	}

	p := new(fieldParser)
	for _, e := range all {
		if e == nil {
			continue
		}
		query, err := gojq.Parse(e.text)
		if err != nil || !p.addQuery(query) {
			return nil
		}
	}
	return p
}

// addQuery adds the fields that a query reads, and reports whether it reads nothing else of its input.
func (p *fieldParser) addQuery(q *gojq.Query) bool {
	if q == nil || len(q.Imports) > 0 || len(q.FuncDefs) > 0 || q.Meta != nil || len(q.Patterns) > 0 {
		return false
	}
	if q.Term != nil {
		return p.addTerm(q.Term)
	}

	switch q.Op {
	case gojq.OpPipe: // the right side sees only the results of the left
		return p.addQuery(q.Left)
	case gojq.OpAdd, gojq.OpSub, gojq.OpMul, gojq.OpDiv, gojq.OpMod, gojq.OpAlt, gojq.OpComma:
		return p.addQuery(q.Left) && p.addQuery(q.Right)
	}
	return false
}

// addTerm is addQuery for a term.
func (p *fieldParser) addTerm(t *gojq.Term) bool {
	if path := fieldNames(t); path != nil {
		if !slices.Contains(p.names, path[0]) {
			p.names = append(p.names, path[0])
			p.paths.Add(path[0])
		}
		return true
	}
	if len(t.SuffixList) > 0 {
		return false
	}

	switch t.Type {
	case gojq.TermTypeNumber:
		return true
	case gojq.TermTypeQuery:
		return p.addQuery(t.Query)
	case gojq.TermTypeArray:
		return p.addQuery(t.Array.Query)
	case gojq.TermTypeString:
		for _, part := range t.Str.Queries {
			if !p.addQuery(part) {
				return false
			}
		}
		return true
	}
	return false
}

// parse is parseJSON, but may leave out fields that no expression reads. p may be nil.
func (p *fieldParser) parse(line []byte) (any, error) {
	if p == nil {
		return parseJSON(line)
	}
	var ok bool
	p.found, ok = p.paths.Find(line, p.found)
	if !ok {
		return parseJSON(line)
	}

	object := make(map[string]any, len(p.names))
	for i, text := range p.found {
		if text == nil {
			continue
		}
		if content, plain := plainScalarBytes(text); plain && text[0] == '"' {
			object[p.names[i]] = string(content)
			continue
		}
		value, err := parseJSON(text)
		if err != nil {
			return parseJSON(line)
		}
		object[p.names[i]] = value
	}
	return object, nil
}
