// Package baretext decides when content that does not fit a schema as JSON is a text without its quotes, such as the key order-17.
package baretext

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// Quote returns content as a JSON string. onlyText is set if the schema accepts nothing but text. ok is false for content that was
// meant as JSON, that is not UTF-8, or that begins like a record with a schema id.
func Quote(content []byte, onlyText bool) (quoted []byte, ok bool) {
	if bytes.HasPrefix(content, []byte{0}) || !onlyText && looksLikeJSON(content) {
		return nil, false
	}

	quoted, err := jsontext.AppendQuote(nil, content)
	return quoted, err == nil
}

// looksLikeJSON reports whether the content was certainly meant as JSON: an object, an array or a string in quotes.
func looksLikeJSON(content []byte) bool {
	content = bytes.TrimLeft(content, " \t\r\n")
	return len(content) > 0 && bytes.IndexByte([]byte(`{["`), content[0]) >= 0
}

// IsStringSchema reports whether the text of a schema is Avro or JSON Schema for a string, or for a string or null.
func IsStringSchema(text string) bool {
	var schema any
	return json.Unmarshal([]byte(text), &schema) == nil && isString(schema)
}

func isString(schema any) bool {
	switch schema := schema.(type) {
	case map[string]any:
		return schema["logicalType"] != "uuid" && isString(schema["type"])
	case []any:
		branches := slices.DeleteFunc(schema, func(branch any) bool { return branch == "null" })
		return len(branches) == 1 && isString(branches[0])
	}
	return schema == "string"
}
