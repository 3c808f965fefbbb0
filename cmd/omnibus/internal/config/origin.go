package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

const (
	bootstrapServers = "bootstrap.servers"

	originDefault  = "default"
	originImplied  = "implied"
	originEmbedded = "--embedded"

	// redactedValue replaces every password.
	redactedValue = "[hidden]"
)

// settingRow is one setting.
type settingRow struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	Origin  string `json:"origin"`
	Default string `json:"default"`
	Type    string `json:"type"`
	Support string `json:"support"`
	// Note is the reason why a setting has no effect, or the given value if another one applies.
	Note string `json:"note,omitempty"`
	// Over lists the overridden origins, the strongest first.
	Over []string `json:"over,omitempty"`

	hidden bool
}

// originText returns the last column of the table.
func (r *settingRow) originText() string {
	text := r.Origin
	if len(r.Over) > 0 {
		text += ", over " + strings.Join(r.Over, ", ")
	}
	if r.Note != "" {
		text += ": " + r.Note
	}
	return text
}

// isUnset reports whether the setting has no value, because it has no default and was not given.
func (r *settingRow) isUnset() bool {
	return r.Value == r.Default && (r.Default == "null" || r.Default == "(required)")
}

// configReport is the result for a configuration.
type configReport struct {
	rows  []settingRow
	notes []string
	err   error
}

// buildReport applies the settings to config in their order and finds the origin of each value. A wrong setting is reported and has no
// other effect.
func buildReport(config omnibus.Config, sources *connect.Sources, embedded bool) *configReport {
	r := &configReport{}
	var errs []error
	said := make(map[string][]connect.Setting)
	for _, s := range sources.Settings {
		note, err := config.Set(s.Name, s.Value)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", s.Origin, err))
			continue
		}
		if note = connect.SettingNote(s.Name, s.Value, note); note != "" {
			r.notes = append(r.notes, fmt.Sprintf("%s: %s: %s", s.Origin, s.Name, note))
		}
		name := strings.TrimSpace(s.Name)
		said[name] = append(said[name], s)
	}
	implied := make(map[string]string)
	for _, note := range config.Notes() {
		implied[note.Name] = note.Text
		if note.Service == "" {
			r.notes = append(r.notes, note.String())
		}
	}
	for _, property := range config.Properties() {
		row := newSettingRow(property, said[property.Name], implied[property.Name], embedded)
		if remark := sources.Defaults[row.Name]; remark != "" && row.Origin == originDefault {
			row.Note = strings.TrimPrefix(row.Note+"; "+remark, "; ")
		}
		r.rows = append(r.rows, row)
	}
	r.err = errors.Join(append(errs, validate(config))...)
	return r
}

// validate returns the mistakes that result from several settings together. A missing cluster is not a mistake here.
func validate(config omnibus.Config) error {
	if len(config.Brokers) == 0 {
		config.Brokers = []string{"localhost:9092"}
	}
	return config.Validate()
}

// newSettingRow returns the row of a setting. said has the values given for it, in order of priority, the strongest last.
func newSettingRow(property omnibus.Property, said []connect.Setting, implied string, embedded bool) settingRow {
	r := settingRow{
		Name: property.Name, Value: property.Value, Origin: originDefault, Default: property.Default, Type: property.Type,
		Support: property.Support.String(), Note: property.Why,
	}
	if property.Support != omnibus.Honoured {
		return r
	}
	if r.Name == bootstrapServers && embedded {
		r.Value, r.Origin = "", originEmbedded
		r.Note = "the embedded broker chooses a free port when it starts"
	}
	for i := len(said) - 1; i >= 0; i-- {
		if r.Origin == originDefault {
			r.Origin = said[i].Origin
			r.Note = adjustedValueNote(property, said[i])
			continue
		}
		r.Over = append(r.Over, said[i].Origin)
	}
	if r.Origin == originDefault && r.Value != r.Default && r.Name != bootstrapServers {
		r.Origin = originImplied
	}
	if implied != "" {
		r.Note = strings.TrimPrefix(r.Note+"; "+implied, "; ")
	}
	return r.redacted()
}

// adjustedValueNote returns a note if a number or a switch has another value than the given one, because of other settings.
func adjustedValueNote(property omnibus.Property, said connect.Setting) string {
	asked := strings.TrimSpace(said.Value)
	switch property.Type {
	case "INT", "LONG":
		n, err := strconv.ParseInt(asked, 10, 64)
		if err != nil || strconv.FormatInt(n, 10) == property.Value {
			return ""
		}
	case "BOOLEAN":
		if strings.EqualFold(asked, property.Value) {
			return ""
		}
	default:
		return ""
	}
	return "configured as " + asked
}

// redacted returns the row without secrets.
func (r settingRow) redacted() settingRow {
	value := redact(r.Type, r.Value)
	if strings.HasSuffix(r.Name, ".location") {
		value = javaconfig.ShownPath(value)
	}
	r.hidden = value != r.Value
	r.Value = value
	return r
}

// redact hides passwords, and the user info of a URL.
func redact(typ, value string) string {
	if typ == "PASSWORD" && value != "" && value != "null" {
		return redactedValue
	}
	return userInfo.ReplaceAllString(value, "//"+redactedValue+"@")
}

var userInfo = regexp.MustCompile(`//[^/@\s]*@`)
