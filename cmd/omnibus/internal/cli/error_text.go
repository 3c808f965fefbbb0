package cli

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/glossary"
)

// fieldName and inBrackets match the names of settings in the library's errors.
// They run for each dead letter, and an expression without a literal prefix is too slow for that.
var (
	fieldName  = regexp.MustCompile(`Config\.[A-Z]\w*"?`) // with a quote it is the user's text, and has no setting
	inBrackets = regexp.MustCompile(` \([a-z0-9.]+\)`)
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

// Rewrite replaces the library's names in text by the command's: the phrases of package glossary, and Go fields by the settings of -X and
// --config. It does not look at what the text says.
func (w *ErrorRewriter) Rewrite(text string) string {
	text = glossary.ForCommand(text)
	text = journalField.Replace(text)
	text = fieldName.ReplaceAllStringFunc(text, func(field string) string {
		return cmp.Or(w.settingForField(strings.TrimPrefix(field, "Config.")), field)
	})
	return w.stripGoFieldNames(text)
}

// journalField replaces the one field without a setting that errors begin with. Package journal may have named itself too.
var journalField = strings.NewReplacer("Config.Journal: journal: ", "journal: ", "Config.Journal: ", "journal: ")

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
