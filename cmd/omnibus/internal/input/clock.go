package input

import (
	"reflect"
	"strings"

	"github.com/itchyny/gojq"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// CheckRepeatable returns an error if a line would get another key or other headers each time that it is read.
func (o *Options) CheckRepeatable() error {
	const text = "%s is %q, and now is another time in each run, so that --resume could not recognize the records that were sent: %s"
	var m cli.Mistakes
	m.If(usesClock(o.KeyPath), text, "--key", o.KeyPath, "make the key from the line alone")
	for _, header := range o.HeaderPaths {
		name, expression, _ := strings.Cut(header, "=")
		m.If(usesClock(expression), text, "--header "+name, expression, "leave it out; each record's timestamp is the time of sending")
	}
	return m.Err()
}

// usesClock reports whether a jq expression calls now, which is the only function whose result changes between runs.
func usesClock(expression string) bool {
	query, err := gojq.Parse(expression)
	return err == nil && callsNow(reflect.ValueOf(query))
}

// callsNow searches a syntax tree. gojq has no visitor.
func callsNow(node reflect.Value) bool {
	switch node.Kind() {
	case reflect.Pointer:
		if node.IsNil() {
			return false
		}
		call, ok := reflect.TypeAssert[*gojq.Func](node)
		return ok && call.Name == "now" || callsNow(node.Elem())
	case reflect.Struct:
		for field, value := range node.Fields() {
			if field.IsExported() && callsNow(value) {
				return true
			}
		}
	case reflect.Slice:
		for _, value := range node.Seq2() {
			if callsNow(value) {
				return true
			}
		}
	}
	return false
}
