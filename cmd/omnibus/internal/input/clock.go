package input

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/itchyny/gojq"
)

// CheckDeterministicKey returns an error if a line would get another key, and so another partition, each time that it is read.
func (o *Options) CheckDeterministicKey() error {
	if usesClock(o.KeyPath) {
		return fmt.Errorf("--key is %q, but now differs in each run, so --resume could not recognize the records already sent: "+
			"derive the key only from the line", o.KeyPath)
	}
	return nil
}

// HeadersVary reports whether a line gets other headers each time that it is read.
func (o *Options) HeadersVary() bool {
	return slices.ContainsFunc(o.HeaderPaths, func(header string) bool {
		_, expression, _ := strings.Cut(header, "=")
		return usesClock(expression)
	})
}

// usesClock reports whether a jq expression calls now, which is the only function whose result changes between runs.
func usesClock(expression string) bool {
	query, err := gojq.Parse(expression)
	return err == nil && callsJQNow(reflect.ValueOf(query))
}

// callsJQNow searches a syntax tree. gojq has no visitor.
func callsJQNow(node reflect.Value) bool {
	switch node.Kind() {
	case reflect.Pointer:
		if node.IsNil() {
			return false
		}
		call, ok := reflect.TypeAssert[*gojq.Func](node)
		isNow := ok && call.Name == "now"
		return isNow || callsJQNow(node.Elem())
	case reflect.Struct:
		for field, value := range node.Fields() {
			if field.IsExported() && callsJQNow(value) {
				return true
			}
		}
	case reflect.Slice:
		for _, value := range node.Seq2() {
			if callsJQNow(value) {
				return true
			}
		}
	}
	return false
}
