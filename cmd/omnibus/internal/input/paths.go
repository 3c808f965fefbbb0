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

// readLine searches or parses a line.
func (m *jqMapping) readLine(text []byte) (line jsonLine, err error) {
	if m.paths != nil {
		found, ok := m.paths.Find(text, m.found)
		m.found = found
		if ok {
			return jsonLine{found: found}, nil
		}
	}
	line.parsed, err = m.fields.parse(text)
	return line, err
}

// enablePathSearch enables the search for paths if all expressions are only paths.
func (m *jqMapping) enablePathSearch() {
	all := []*jqExpression{m.key, m.timestamp}
	for i := range m.headerPaths {
		all = append(all, &m.headerPaths[i].jqExpression)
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

// jqPathsOf returns the alternative paths of a query, or nil if the query is not just paths.
func jqPathsOf(q *gojq.Query) [][]string {
	switch {
	case len(q.Imports) > 0 || len(q.FuncDefs) > 0 || q.Meta != nil || len(q.Patterns) > 0:
	case q.Term != nil:
		if names := fieldNames(q.Term); names != nil {
			return [][]string{names}
		}
	case q.Op == gojq.OpAlt:
		left := jqPathsOf(q.Left)
		right := jqPathsOf(q.Right)
		if left != nil && right != nil {
			return append(left, right...)
		}
	}
	return nil
}

// fieldNames returns the field names in the path of a term, or nil if the term is not a path.
func fieldNames(t *gojq.Term) []string {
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

// findRawValue returns the JSON that the expression finds in a searched line, or nil if there is none.
func (e *jqExpression) findRawValue(line jsonLine) (text []byte) {
	if line.found == nil {
		return nil
	}
	for _, slot := range e.slots {
		text = line.found[slot]
		if len(text) > 0 && text[0] != 'n' && text[0] != 'f' {
			break
		}
	}
	return text
}

func (e *jqExpression) parseFoundValue(line jsonLine) (any, error) {
	text := e.findRawValue(line)
	if text == nil {
		return nil, nil
	}
	return parseJSON(text)
}
