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

// fieldName and inBrackets match the names of settings in the library's errors. goOnlyHint matches advice that applies only to
// Go programs. They run for each dead letter, and an expression without a literal prefix is too slow for that.
var (
	fieldName  = regexp.MustCompile(`Config\.[A-Z]\w*"?`) // with a quote it is the user's text, and has no setting
	inBrackets = regexp.MustCompile(` \([a-z0-9.]+\)`)
	goOnlyHint = regexp.MustCompile(`,? or \w+ in Config\.TLS`)
)

// ErrorRewriter converts error texts of the library for users of the command. The zero value is ready, and safe for concurrent use.
type ErrorRewriter struct {
	once     sync.Once
	settings map[string]string // the name of each setting, by that name and by its Go field
}

// settingForField returns the setting with this name or Go field, or "" if there is none.
func (w *ErrorRewriter) settingForField(name string) string {
	w.once.Do(func() {
		w.settings = make(map[string]string)
		for _, property := range slices.Backward((omnibus.Config{}).Properties()) { // the first setting of a field counts
			w.settings[property.Field], w.settings[property.Name] = property.Name, property.Name
		}
	})
	return w.settings[name]
}

// IsSetting reports whether name is a setting that -X accepts.
func IsSetting(name string) bool { return new(ErrorRewriter).settingForField(name) == name }

// Rewrite replaces Go fields in text by the setting names of -X and --config, and Kafka's scripts by omnibus.
func (w *ErrorRewriter) Rewrite(text string) string {
	if strings.Contains(text, "Config.TLS") {
		text = goOnlyHint.ReplaceAllString(text, "")
		text = strings.Replace(text, "(ssl.truststore.location)", "(--tls-ca, or ssl.truststore.location)", 1)
	}
	if strings.Contains(text, "Journal") || strings.Contains(text, "Record.") {
		text = goNameReplacer.Replace(text)
	}
	if strings.Contains(text, "Config.") {
		text = fieldName.ReplaceAllStringFunc(text, func(field string) string {
			return cmp.Or(w.settingForField(strings.TrimPrefix(field, "Config.")), field)
		})
	}
	if strings.Contains(text, "MESSAGE_TOO_LARGE") { // the producer had accepted the record
		text = strings.ReplaceAll(text, "max.request.size and the topic's max.message.bytes together", "the topic's max.message.bytes")
	}
	return scriptReplacer.Replace(w.stripGoFieldNames(text))
}

// goNameReplacer removes the Go names that have no setting.
var goNameReplacer = strings.NewReplacer("Config.Journal: journal: ", "journal: ", "Config.Journal: ", "journal: ",
	"journal.Journal.Again (--on-doubt again)", "--on-doubt again", "; leave Record.Timestamp zero to use the current time", "",
	"; or set Record.Partition", "")

// scriptReplacer replaces Kafka's scripts by omnibus.
var scriptReplacer = strings.NewReplacer("kafka-topics.sh --create --topic ", "omnibus topic create ",
	"kafka-topics.sh --alter --partitions", "omnibus topic alter TOPIC --partitions N")

// stripGoFieldNames shortens a field that is followed by its setting, as in "MaxBlock (max.block.ms)", to the setting.
func (w *ErrorRewriter) stripGoFieldNames(text string) string {
	for _, at := range slices.Backward(inBrackets.FindAllStringIndex(text, -1)) {
		name := text[at[0]+len(" (") : at[1]-len(")")]
		field := len(strings.TrimRightFunc(text[:at[0]], func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }))
		if unicode.IsUpper(rune(text[field])) && w.settingForField(name) == name {
			text = text[:field] + name + text[at[1]:]
		}
	}
	return text
}
