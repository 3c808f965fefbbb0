package connect

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// Sources holds the parts of a configuration.
type Sources struct {
	// Settings are the settings from the file, the environment and the flags. Later ones override earlier ones with the
	// same name. Settings from the file have the origin file:line, followed by the other client's name for them. Settings
	// from a Java file are not checked.
	Settings []Setting
	// Defaults has, by Java's names, remarks about different defaults in the client that the file is for.
	Defaults map[string]string
	// Notes are messages for the user, also about the configuration as a whole.
	Notes []string
}

// Sources returns the parts of the configuration. The error joins all mistakes. The settings without mistakes are returned
// in any case.
func (f *Flags) Sources(getenv func(string) string) (*Sources, error) {
	g, errs := f.collectSettings(getenv, nil)
	made := &Sources{Notes: g.notes, Defaults: g.dialect.DefaultsDifferences()}
	if g.file != nil {
		if g.file.dialect != clientconfig.Java {
			made.Notes = append(made.Notes, fmt.Sprintf("%s is read as a configuration of %s", g.file.path, g.file.dialect))
		}
		if g.partitionerOpen {
			made.Notes = append(made.Notes, g.file.partitionerQuestion())
		}
		if g.file.dialect == clientconfig.Java {
			said, strays, mistakes := g.file.javaSettings()
			made.Notes = slices.Concat(made.Notes, g.file.notes, strays)
			g.fromFile, errs = said, append(errs, mistakes...)
		}
	}
	made.Settings = slices.Concat(g.fromFile, g.environment, g.flags)
	return made, errors.Join(errs...)
}

// javaSettings returns the settings of a Java file, with values from its config providers. A setting that belongs to no client
// becomes a note.
func (c *configFile) javaSettings() (said []Setting, strays []string, mistakes []error) {
	read, mistakes := clientconfig.Java.Read(c.text, c.origin)
	lines, _ := javaconfig.ScanProperties(c.text)
	providers, _, faults := javaconfig.ExtractProviders(lines)
	for _, fault := range faults {
		mistakes = append(mistakes, fmt.Errorf("%s: %w", c.origin(fault.Line), fault.Err))
	}
	stray := make(map[string]bool)
	_, notes, _ := omnibus.ParseProperties(clientconfig.JavaFile{Reader: strings.NewReader(c.text)}) // mistakes are reported when the settings are applied
	for _, note := range notes {
		if note.Text == javaconfig.IgnorableNote {
			stray[note.Name] = true
			strays = append(strays, fmt.Sprintf("%s: %s: %s", c.origin(note.Line), note.Name, note.Text))
		}
	}
	for _, s := range read {
		if stray[s.Name] || strings.HasPrefix(s.Name, "config.providers") { // was already used
			continue
		}
		if providers.HasReference(s.Value) {
			value, err := providers.Expand(s.Value)
			if err != nil {
				mistakes = append(mistakes, fmt.Errorf("%s: %s: %w", s.Origin, s.Name, err))
				continue
			}
			s.Value = value
		}
		said = append(said, s)
	}
	return said, strays, mistakes
}

// collectedSettings holds the given settings with Java's names. Settings of a Java file are not included; they are read where they
// are needed.
type collectedSettings struct {
	file                         *configFile // nil for none
	dialect                      clientconfig.Dialect
	fromFile, environment, flags []Setting
	notes                        []string
	// partitionerOpen is set if the file does not show whose partitioner applies, and no setting names one.
	partitionerOpen bool
}

// collectSettings collects the settings from the file, the environment and flags, and the syntax errors in them. overrides are the
// settings of the command's own flags.
func (f *Flags) collectSettings(getenv func(string) string, overrides []Setting) (*collectedSettings, []error) {
	g := &collectedSettings{environment: envSettings(getenv)}
	said, err := clientconfig.ParseDialect(cmp.Or(f.Dialect, getenv(dialectVariable)))
	errs := []error{err}
	if path := cmp.Or(f.ConfigFile, getenv(configVariable)); path != "" {
		if f.file == nil {
			f.file, err = readFile(path, said)
			errs = append(errs, err)
		}
		g.file = f.file
	}
	g.dialect = cmp.Or(said, clientconfig.Java)
	var weak []Setting
	if g.file != nil {
		g.dialect = g.file.dialect
		if g.dialect != clientconfig.Java {
			var mistakes []error
			weak, mistakes = g.file.settings()
			g.notes = append(g.notes, g.file.notes...)
			errs = append(errs, mistakes...)
		}
	}
	strong, mistakes := f.parseXFlags(g.dialect)
	below, above := javaNames().Translate(g.dialect, weak, strong)
	g.fromFile, g.flags = below.Settings, above.Settings
	for _, note := range slices.Concat(below.Notes, above.Notes) {
		g.notes = append(g.notes, note.String())
	}
	if f.Brokers != "" {
		g.flags = append(g.flags, Setting{Name: bootstrapServers, Value: f.Brokers, Origin: "--brokers"})
	}
	g.flags = append(g.flags, overrides...)
	errs = append(errs, f.chooseCluster(g))
	var java []Setting
	if g.file != nil && g.dialect == clientconfig.Java {
		java, _ = clientconfig.Java.Read(g.file.text, g.file.origin) // its mistakes are reported when it is applied
	}
	given := slices.Concat(java, g.fromFile, g.environment, g.flags)
	if g.file == nil || g.file.certain {
		g.fromFile = append(g.dialect.Defaults(), g.fromFile...)
	} else {
		g.partitionerOpen = !slices.ContainsFunc(given, Setting.IsPartitioner)
	}
	login, notes, err := f.Login.settings(getenv, given, f.Embedded)
	g.flags, g.notes = append(g.flags, login...), append(g.notes, notes...)
	return g, slices.Concat(errs, mistakes, below.Errors, above.Errors, []error{err})
}

// LikeKcat reports whether the user has named kcat's dialect. A dialect that was detected in a file does not count.
func (f *Flags) LikeKcat(getenv func(string) string) bool {
	said, _ := clientconfig.ParseDialect(cmp.Or(f.Dialect, getenv(dialectVariable))) // Open reports the error
	return said == clientconfig.Librdkafka
}

// parseXFlags returns the settings from -X, with the dialect's names. Secrets are always rejected there.
func (f *Flags) parseXFlags(of clientconfig.Dialect) (said []Setting, mistakes []error) {
	for _, text := range f.Settings {
		name, value, ok := strings.Cut(text, "=")
		switch name = strings.TrimSpace(name); {
		case !ok || name == "":
			mistakes = append(mistakes, fmt.Errorf("-X is %q, want name=value with a setting's name, such as -X linger.ms=20", settingNamePrefix(text)))
			continue
		case of == clientconfig.Java && !javaNames().Has(name) && clientconfig.Librdkafka.Has(name):
			mistakes = append(mistakes, fmt.Errorf("-X: %s is librdkafka's name for a setting: want Java's%s, or --dialect librdkafka",
				name, javaNameOf(name)))
		default:
			said = append(said, Setting{Name: name, Value: value, Origin: settingFlag})
		}
		if isSecret(name) || of.IsSecret(name) || clientconfig.Librdkafka.IsSecret(name) {
			mistakes = append(mistakes, secretOnCommandLineError(name))
		}
	}
	return said, mistakes
}

// secretOnCommandLineError returns the error for a secret on the command line.
func secretOnCommandLineError(name string) error {
	elsewhere := "put it in the --config file"
	if isSecret(name) {
		elsewhere += ", or in the variable " + EnvVar(name)
	}
	return errors.New(settingFlag + ": " + name + " is a secret, and all users of this machine can read a command line: " + elsewhere)
}

// javaNameOf returns Java's name for a setting of another client, or "" if there is none.
func javaNameOf(name string) string {
	if java := javaconfig.SuggestSetting(name, nil); java != "" {
		return ", " + java
	}
	return ""
}

// settingNamePrefix returns the beginning of a text that may be a setting's name. The rest may be a secret.
func settingNamePrefix(text string) string {
	end := strings.IndexFunc(text, func(r rune) bool {
		return r != '.' && r != '_' && r != '-' && (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
	})
	if end < 0 {
		return text
	}
	return text[:end] + "…"
}
