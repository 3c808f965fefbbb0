package input

import (
	"github.com/itchyny/gojq"
)

// Most expressions are only paths, such as .customer, .user.id or .id // .ID. For them a line is searched, not parsed.
// Where a search cannot reproduce the result of jq, as for an error, jq evaluates the expression.

// jsonLine is a line of JSON. It has either the content at the paths of a mapping, or the parsed line.
type jsonLine struct {
	found  [][]byte
	parsed any
}

// read searches or parses a line.
func (m *mapping) read(text []byte) (line jsonLine, err error) {
	if m.paths != nil {
		found, ok := m.paths.Find(text, m.found)
		if m.found = found; ok {
			return jsonLine{found: found}, nil
		}
	}
	line.parsed, err = parse(text)
	return line, err
}

// findPaths enables the search for paths if all expressions are only paths.
func (m *mapping) findPaths() {
	all := []*expression{m.key, m.timestamp}
	for i := range m.headerPaths {
		all = append(all, &m.headerPaths[i].expression)
	}
	paths := new(pathSet)
	for _, e := range all {
		if e == nil {
			continue
		}
		if e.paths == nil {
			return
		}
		for _, names := range e.paths {
			e.slots = append(e.slots, paths.Add(names...))
		}
	}
	m.paths = paths
}

// pathsOf returns the alternative paths of a query, or nil if the query is not just paths.
func pathsOf(q *gojq.Query) [][]string {
	switch {
	case len(q.Imports) > 0 || len(q.FuncDefs) > 0 || q.Meta != nil || len(q.Patterns) > 0:
	case q.Term != nil:
		if names := namesOf(q.Term); names != nil {
			return [][]string{names}
		}
	case q.Op == gojq.OpAlt:
		left, right := pathsOf(q.Left), pathsOf(q.Right)
		if left != nil && right != nil {
			return append(left, right...)
		}
	}
	return nil
}

// namesOf returns the field names in the path of a term, or nil if the term is not a path.
func namesOf(t *gojq.Term) []string {
	if t.Type != gojq.TermTypeIndex {
		return nil
	}
	indexes := []*gojq.Index{t.Index}
	for _, suffix := range t.SuffixList {
		if suffix.Index == nil {
			return nil
		}
		indexes = append(indexes, suffix.Index)
	}
	var names []string
	for _, index := range indexes {
		text := index.Str
		if start := index.Start; start != nil && start.Term != nil && start.Term.Type == gojq.TermTypeString && len(start.Term.SuffixList) == 0 {
			text = start.Term.Str
		}
		switch {
		case index.IsSlice || index.End != nil:
			return nil
		case index.Name != "":
			names = append(names, index.Name)
		case text != nil && len(text.Queries) == 0:
			names = append(names, text.Str)
		default:
			return nil
		}
	}
	return names
}

// pick returns the JSON that the expression finds in a searched line, or nil if there is none.
func (e *expression) pick(line jsonLine) (text []byte) {
	if line.found == nil {
		return nil
	}
	for _, slot := range e.slots {
		if text = line.found[slot]; len(text) > 0 && text[0] != 'n' && text[0] != 'f' {
			break
		}
	}
	return text
}

func (e *expression) parsePicked(line jsonLine) (any, error) {
	text := e.pick(line)
	if text == nil {
		return nil, nil
	}
	return parse(text)
}
