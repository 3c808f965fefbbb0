package avroparse

import (
	"encoding/json"
	"slices"
	"strings"
)

// Plain returns the text of a schema in which comments, which Java's parser allows, are replaced by spaces.
func Plain(text string) string {
	if !strings.Contains(text, "/*") && !strings.Contains(text, "//") {
		return text
	}
	plain := []byte(text)
	for i := 0; i < len(text); i++ {
		switch {
		case text[i] == '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case strings.HasPrefix(text[i:], "//"):
			for ; i < len(text) && text[i] != '\n'; i++ {
				plain[i] = ' '
			}
		case strings.HasPrefix(text[i:], "/*"):
			length := strings.Index(text[i+2:], "*/")
			if length < 0 {
				return text
			}
			for end := i + length + 4; i < end; i++ {
				if text[i] != '\n' { // so that errors have the right line
					plain[i] = ' '
				}
			}
			i--
		}
	}
	return string(plain)
}

// repair removes what Java's parser accepts and the avro package rejects.
func repair(text string) string {
	var schema any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&schema) != nil {
		return text
	}
	if aliases, defaults := dropAliases(schema), dropInvalidDefaults(schema); !aliases && !defaults {
		return text
	}
	made, err := json.Marshal(schema)
	if err != nil {
		return text
	}
	return string(made)
}

// dropAliases removes aliases of fields that are also the name or alias of another field. Aliases are needed only to read with this
// schema, and readers use Go types here.
func dropAliases(schema any) (dropped bool) {
	switch schema := schema.(type) {
	case []any:
		for _, branch := range schema {
			dropped = dropAliases(branch) || dropped
		}
	case map[string]any:
		for _, inner := range []string{"type", "items", "values", "fields"} {
			dropped = dropAliases(schema[inner]) || dropped
		}
		fields, _ := schema["fields"].([]any)
		taken := make(map[string]bool)
		for _, f := range fields {
			f, _ := f.(map[string]any)
			name, _ := f["name"].(string)
			taken[name] = true
		}
		for _, f := range fields {
			f, _ := f.(map[string]any)
			aliases, _ := f["aliases"].([]any)
			left := slices.DeleteFunc(slices.Clone(aliases), func(alias any) bool {
				name, _ := alias.(string)
				again := taken[name]
				taken[name] = true
				return again
			})
			if len(left) < len(aliases) {
				f["aliases"], dropped = left, true
			}
		}
	}
	return dropped
}
