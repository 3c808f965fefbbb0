package input

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/itchyny/gojq"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/table"
	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// jqMapping makes the key, headers and timestamp from a JSON value, each with a jq expression. If an expression returns null
// or nothing, the key is null, and the timestamp is the time of sending. A header is null if its expression returns null,
// and is left out if it returns nothing. More than one result is bad input, because any choice could be wrong.
type jqMapping struct {
	key, timestamp *jqExpression  // nil for none
	zone           *time.Location // for timestamps without a time zone; nil if not given
	dateOrder      table.DateOrder
	ofLines        bool // each value is a whole line
	headerPaths    []headerExpression
	headers        []omnibus.Header // of the current record
	paths          *pathSet         // of all expressions; nil if one is not just paths
	found          [][]byte         // JSON found at these paths in the current record
	fields         *fieldParser     // nil if whole lines are parsed
}

type headerExpression struct {
	name string
	jqExpression
}

// jqExpression is a compiled jq expression and the flag that it came from.
type jqExpression struct {
	flag, text string
	code       *gojq.Code
	paths      [][]string // alternatives, the first with a value counts; nil if the expression is not just paths
	slots      []int      // indexes of paths in jqMapping.paths
}

// newJQMapping compiles the expressions. It returns nil if there are none, unless the mapping is needed to check lines as JSON.
func newJQMapping(o *Options, checks bool) (*jqMapping, error) {
	if o.KeyPath == "" && o.TimestampPath == "" && len(o.HeaderPaths) == 0 && !checks {
		return nil, nil
	}
	zone, err := o.Columns.Zone()
	m := &jqMapping{zone: zone, dateOrder: o.Columns.DateOrder, ofLines: cmp.Or(o.Format, "lines") == "lines" && o.KeySeparator == nil}
	errs := []error{err}
	if o.KeyPath != "" {
		m.key, err = compileJQ("--key", o.KeyPath)
		errs = append(errs, err)
	}
	if o.TimestampPath != "" {
		m.timestamp, err = compileJQ("--timestamp", o.TimestampPath)
		errs = append(errs, err)
	}
	for _, text := range o.HeaderPaths {
		name, path, ok := strings.Cut(text, "=")
		if !ok || name == "" || path == "" {
			errs = append(errs, fmt.Errorf("--header is %q, want name=expression such as src=.origin (for a fixed value: --fixed-header)", text))
			continue
		}
		compiled, err := compileJQ("--header "+name, path)
		errs = append(errs, err)
		if err == nil {
			m.headerPaths = append(m.headerPaths, headerExpression{name, *compiled})
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	m.enablePathSearch()
	if m.paths == nil {
		m.fields = newFieldParser(m)
	}
	return m, nil
}

func compileJQ(flag, text string) (*jqExpression, error) {
	var code *gojq.Code
	query, err := gojq.Parse(text)
	if err == nil {
		code, err = gojq.Compile(query)
	}
	switch {
	case err == nil:
	case strings.HasPrefix(text, ".") && !strings.ContainsAny(text, `[]|"()`):
		err = fmt.Errorf(`%w; for a field with that name, write '.["%s"]'`, err, strings.ReplaceAll(text[1:], ".", `"]["`))
	case flag == "--key" && query != nil:
		err = fmt.Errorf("%w; a field's name follows a dot, as in .%s; --fixed-key gives every record the same key", err, text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is %q, want a jq expression such as .user.id: %w", flag, text, err)
	}
	return &jqExpression{flag: flag, text: text, code: code, paths: jqPathsOf(query)}, nil
}

// apply sets the record's key, headers and timestamp from the value.
func (m *jqMapping) apply(ctx context.Context, record *omnibus.Record, value []byte) error {
	line, err := m.readLine(value)
	switch {
	case err == nil:
		err = m.setFields(ctx, record, line)
	case m.applyLenient(ctx, record, value):
		return nil
	}
	if wrong, ok := errors.AsType[*cli.InputError](err); ok && m.ofLines && bytes.HasPrefix(bytes.TrimSpace(value), []byte{'['}) && json.Valid(value) {
		wrong.Fix = "the line is an array, and --format json makes a record of each element; otherwise " + wrong.Fix
	}
	return err
}

// applyFast is apply for a mapping that has only paths. It returns false if the record needs jq or is bad input.
func (m *jqMapping) applyFast(record *omnibus.Record) (ok bool) {
	if !m.paths.locateValues(record.Value) {
		return false
	}
	if len(m.headerPaths) == 0 && m.key != nil { // a string or a number at the key's first path is the key
		at := m.paths.spans[m.key.slots[0]]
		if record.Key, ok = plainScalarBytes(record.Value[at.begin:at.end:at.end]); ok {
			return true
		}
	}
	m.found = m.paths.valuesAtSpans(record.Value, m.found)
	return m.setFields(context.Background(), record, jsonLine{found: m.found}) == nil // only jq uses the context
}

// setFields sets the record's key, headers and timestamp from a line.
func (m *jqMapping) setFields(ctx context.Context, record *omnibus.Record, line jsonLine) (err error) {
	if m.key != nil {
		if record.Key, _, err = m.key.evalBytes(ctx, line); err != nil {
			return err
		}
	}
	m.headers = append(m.headers[:0], record.Headers...)
	for i := range m.headerPaths {
		path := &m.headerPaths[i]
		content, ok, err := path.evalBytes(ctx, line)
		if err != nil {
			return err
		}
		if ok {
			m.headers = append(m.headers, omnibus.Header{Key: path.name, Value: content})
		}
	}
	record.Headers = m.headers
	if m.timestamp != nil {
		record.Timestamp, err = m.timestamp.evalTime(ctx, line, m.zone, m.dateOrder)
	}
	return err
}

// eval evaluates the expression for a line. ok is false if there is no result.
func (e *jqExpression) eval(ctx context.Context, line jsonLine) (result any, ok bool, err error) {
	if line.found != nil {
		result, err := e.parseFoundValue(line)
		return result, true, err
	}
	results := e.code.RunWithContext(ctx, line.parsed)
	result, ok = results.Next()
	if !ok {
		return nil, false, nil
	}
	if err, failed := result.(error); failed {
		return nil, false, e.wrapError(ctx, err)
	}
	if _, more := results.Next(); more {
		return nil, false, cli.BadInput(e.flag+" yields more than one result", "make it yield one, for example with first(…)")
	}
	return result, true, nil
}

func (e *jqExpression) wrapError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return cli.BadInput(fmt.Sprintf("%s: %v", e.flag, err), "fix the line or the expression: .a? is null where .a fails")
}

// evalBytes returns the text of a string result, nil for null, and JSON for any other result.
func (e *jqExpression) evalBytes(ctx context.Context, line jsonLine) (content []byte, ok bool, err error) {
	if content, ok = plainScalarBytes(e.findRawValue(line)); ok {
		return content, true, nil
	}
	result, ok, err := e.eval(ctx, line)
	if err != nil || !ok {
		return nil, false, err
	}
	switch result := result.(type) {
	case nil:
		return nil, true, nil
	case string:
		return []byte(result), true, nil
	}
	content, err = gojq.Marshal(result)
	return content, true, err
}

// plainScalarBytes returns the content of a JSON string without escapes, or a whole number. It returns false for other JSON.
func plainScalarBytes(text []byte) (content []byte, ok bool) {
	if len(text) > 0 && text[0] == '"' {
		return text[1 : len(text)-1 : len(text)-1], !slices.Contains(text, '\\')
	}
	return text, skipDigits(text, 0) == len(text)
}

// evalTime returns the result as a time. The result must be milliseconds since 1970 or text in RFC 3339 format. The time is
// zero for null.
func (e *jqExpression) evalTime(ctx context.Context, line jsonLine, zone *time.Location, order table.DateOrder) (time.Time, error) {
	result, _, err := e.eval(ctx, line)
	if err != nil || result == nil {
		return time.Time{}, err
	}
	fix := "want whole milliseconds since 1970, or a string such as 2026-11-22T19:00:00.5Z"
	if n, ok := toFloat(result); ok && timestamp.IsCompactDateWithFraction(n) {
		digits, _ := gojq.Marshal(result)
		result = string(digits)
	}
	if text, ok := result.(string); ok {
		text, err := order.YearFirst(text)
		if err != nil {
			return time.Time{}, cli.PrefixError(e.flag+": ", err)
		}
		at, err := timestamp.Parse(text, zone)
		if err == nil {
			return at, nil
		}
		if wrong, ok := errors.AsType[*timestamp.Error](err); ok {
			return at, cli.BadInput(e.flag+": "+wrong.What, wrong.Fix)
		}
		if _, err := strconv.ParseFloat(text, 64); err == nil {
			fix = "it is a number inside a string: write " + e.withSuffix("|tonumber")
		}
	} else if n, ok := toFloat(result); ok {
		unit, wrong := errors.AsType[*timestamp.UnitError](timestamp.CheckMillis(n))
		switch whole := n == math.Trunc(n); {
		case whole && n >= 0 && !wrong: // a float64 is exact for these
			return time.UnixMilli(int64(n)), nil
		case wrong && whole && unit.Unit == "seconds":
			fix = unit.Error() + ": write " + e.withSuffix(unit.ToMillis)
		case wrong:
			fix = unit.Error() + ": write " + e.withSuffix(unit.ToMillis+"|floor")
		}
	}
	return time.Time{}, cli.BadInput(fmt.Sprintf("%s yields %.60s", e.flag, gojq.Preview(result)), fix)
}

// withSuffix returns the expression followed by more, in parentheses if it needs them.
func (e *jqExpression) withSuffix(more string) string {
	if strings.ContainsAny(e.text, " |,+-*/") {
		return "(" + e.text + ")" + more
	}
	return e.text + more
}

// toFloat converts a numeric result.
func toFloat(result any) (float64, bool) {
	switch n := result.(type) {
	case int:
		return float64(n), true
	case float64:
		return n, true
	case json.Number:
		f, err := n.Float64()
		return f, err == nil
	case *big.Int:
		f, _ := n.Float64()
		return f, true
	}
	return 0, false
}
