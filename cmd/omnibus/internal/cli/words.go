package cli

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/omnibus-kafka/omnibus"
)

// fieldName and inBrackets match the names of settings in the library's errors. inGoOnly matches advice that applies only to
// Go programs. Words runs for each dead letter, and an expression without a literal prefix is too slow for that.
var (
	fieldName  = regexp.MustCompile(`Config\.[A-Z]\w*`)
	inBrackets = regexp.MustCompile(` \([a-z0-9.]+\)`)
	inGoOnly   = regexp.MustCompile(`,? or \w+ in Config\.TLS`)
)

// settings has the name of each setting, by that name and by its Go field.
var settings = sync.OnceValue(func() map[string]string {
	names := make(map[string]string)
	for _, property := range slices.Backward((omnibus.Config{}).Properties()) { // the first setting of a field counts
		names[property.Field], names[property.Name] = property.Name, property.Name
	}
	return names
})

// IsSetting reports whether name is a setting that -X accepts.
func IsSetting(name string) bool { return settings()[name] == name }

// Words converts an error text of the library for users of the command. It replaces Go fields by the setting names of -X
// and --config, and Kafka's scripts by omnibus.
func Words(text string) string {
	if strings.Contains(text, "Config.TLS") {
		text = inGoOnly.ReplaceAllString(text, "")
	}
	if strings.Contains(text, "Config.") {
		text = fieldName.ReplaceAllStringFunc(text, func(field string) string {
			return cmp.Or(settings()[strings.TrimPrefix(field, "Config.")], field)
		})
	}
	return strings.ReplaceAll(withoutFields(text), "kafka-topics.sh --create --topic ", "omnibus topic create ")
}

// withoutFields shortens a field that is followed by its setting, as in "MaxBlock (max.block.ms)", to the setting.
func withoutFields(text string) string {
	for _, at := range slices.Backward(inBrackets.FindAllStringIndex(text, -1)) {
		name := text[at[0]+len(" (") : at[1]-len(")")]
		field := len(strings.TrimRightFunc(text[:at[0]], func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }))
		if IsSetting(name) && unicode.IsUpper(rune(text[field])) {
			text = text[:field] + name + text[at[1]:]
		}
	}
	return text
}
