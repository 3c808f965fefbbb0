package clientconfig

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// Dialect is the client whose setting names a configuration uses.
type Dialect string

const (
	// Auto means that the dialect must be detected.
	Auto Dialect = ""
	// Java is the dialect of Kafka's own client: .properties files.
	Java Dialect = "java"
	// Librdkafka is the dialect of librdkafka and the programs based on it, such as kcat. A file has one name=value on each
	// line.
	Librdkafka Dialect = "librdkafka"
	// Rpk is the dialect of Redpanda's rpk: YAML with profiles.
	Rpk Dialect = "rpk"
)

// DialectNames returns the values of --dialect.
func DialectNames() []string { return []string{string(Java), string(Librdkafka), string(Rpk)} }

// ParseDialect returns the dialect with this name, or Auto for the empty name.
func ParseDialect(name string) (Dialect, error) {
	if name != "" && !slices.Contains(DialectNames(), name) {
		return Auto, fmt.Errorf("--dialect is %q, want one of %s", name, strings.Join(DialectNames(), ", "))
	}
	return Dialect(name), nil
}

// Setting is a setting and its origin.
type Setting struct {
	Name, Value, Origin string
	// Line is the number of the line in a file, or 0.
	Line int
}

// Note is a message for the user about a given setting.
type Note struct {
	Setting
	Text string
}

// String returns the note with the origin and the name of its setting.
func (n Note) String() string { return n.Origin + ": " + n.Name + ": " + n.Text }

// JavaFile is a file that omnibus.ParseProperties reads as Java's, whatever names it has.
type JavaFile struct{ io.Reader }

// Result is the result of translating a configuration.
type Result struct {
	// Settings have Java's names. Later ones override earlier ones.
	Settings []Setting
	// Notes are messages for the user about the settings.
	Notes []Note
	// Errors are settings that cannot be right.
	Errors []error
}

// rpkKey matches a line that only files of rpk have.
var rpkKey = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?m)^(profiles|current_profile|kafka_api|rpk):(\s|$)`)
})

// loginSettings are librdkafka's names that files for Java's client may have too. omnibus accepts them there.
var loginSettings = []string{"sasl.username", "sasl.password", "sasl.mechanisms"}

// securityName matches the names of settings for logins and TLS.
var securityName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(^|\.)(sasl|ssl|https)\.`) })

// Detect detects the dialect of a file from its text. certain reports whether the file also shows whose partitioner applies.
func (n JavaNames) Detect(text string) (d Dialect, certain bool, err error) {
	if rpkKey().MatchString(text) {
		return Rpk, true, nil
	}
	if err := checkUnsupportedFormat(text); err != nil {
		return Auto, false, err
	}
	if producers, _, err := javaconfig.FilterProducerSections(text); err == nil {
		text = producers
	}
	var javas, others string // the first name that only one of them has, with its line
	login, partitions := false, false
	lines, _ := javaconfig.ScanProperties(text)
	other := librdkafkaSpec()
	for _, line := range lines {
		where := fmt.Sprintf("%s in line %d", line.Name, line.Number)
		_, isOther := other.canonicalName(line.Name)
		switch isJava := n.Has(line.Name); {
		case slices.Contains(loginSettings, line.Name):
			login = true
		case isOther && (!isJava || isLibrdkafkaOnly(line)):
			others, partitions = cmp.Or(others, where), partitions || n.impliesLibrdkafkaPartitioner(line)
		case isJava && !isOther && isJavaOnly(line.Name) && javas == "":
			javas = where
		}
	}
	switch {
	case javas != "" && others != "":
		return Java, false, fmt.Errorf("settings of two dialects, Java's (%s) and librdkafka's (%s): "+
			"choose one with --dialect java or --dialect librdkafka", javas, others)
	case others != "" || login && javas == "":
		return Librdkafka, partitions, nil
	}
	return Java, javas != "", nil
}

// impliesLibrdkafkaPartitioner reports whether a setting of librdkafka is a reason to use that client's partitioner. A login is not,
// because adding one must not move keys. Nor is a setting that a Java file may have, because the library uses Java's partitioner with
// that file.
func (n JavaNames) impliesLibrdkafkaPartitioner(line javaconfig.Line) bool {
	return !securityName().MatchString(line.Name) && javaconfig.SettingOwner(line.Name) == "" && !n.Ignores(line.Name, line.Value)
}

// isLibrdkafkaOnly reports whether a name that both dialects have has a value that only librdkafka accepts.
func isLibrdkafkaOnly(line javaconfig.Line) bool {
	return line.Name == "ssl.endpoint.identification.algorithm" && strings.EqualFold(line.Value, "none")
}

// isJavaOnly reports whether a Java name that librdkafka does not have proves that the file is for Java's client. Names of
// consumer settings do not, because both clients have most of them. Names of omnibus and of schema registries do not
// either, because files of every dialect may have them.
func isJavaOnly(name string) bool {
	return !strings.HasPrefix(name, "omnibus.") && (javaconfig.SettingOwner(name) == "" || strings.HasSuffix(name, ".deserializer"))
}

// JavaNames has the names of the settings of Java's producer and of omnibus, with the names of their fields in omnibus.Config.
// Callers supply them, because the library imports this package.
type JavaNames map[string]string

// Suggest returns the setting that was probably meant: the one whose field has this name, or the result of
// javaconfig.SuggestSetting.
func (n JavaNames) Suggest(name string) string {
	names := slices.Sorted(maps.Keys(n))
	if i := slices.IndexFunc(names, func(known string) bool { return n[known] != "" && strings.EqualFold(name, n[known]) }); i >= 0 {
		return names[i]
	}
	return javaconfig.SuggestSetting(name, names)
}

// Ignores reports whether a Java file may have this unknown name, with a warning as from Java's producer.
func (n JavaNames) Ignores(name, value string) bool {
	return !n.Has(name) && javaconfig.SettingOwner(name) == "" && n.Suggest(name) == "" && javaconfig.IsIgnorable(name, value)
}

// Has reports whether omnibus or one of Kafka's own programs has the setting.
func (n JavaNames) Has(name string) bool {
	_, own := n[name]
	owner := javaconfig.SettingOwner(name)
	return own || strings.HasPrefix(name, "config.providers.") || owner != "" && owner != javaconfig.Librdkafka
}

// Translate translates settings of a dialect to Java's names. weak has the settings of a file, and strong has those of flags, which
// override them. below is the result of the file alone. above has the settings that differ because of the flags. In each of
// them, the last of two equal names applies.
func (n JavaNames) Translate(d Dialect, weak, strong []Setting) (below, above Result) {
	v := d.spec()
	if v == nil {
		return Result{Settings: weak}, Result{Settings: strong}
	}
	v.java = n
	below, _ = v.translate(weak, nil)
	_, above = v.translate(weak, strong)
	return below, above
}

// Has reports whether the dialect has a setting with this name. For Java, use JavaNames.Has.
func (d Dialect) Has(name string) bool {
	v := d.spec()
	if v == nil {
		return false
	}
	_, known := v.canonicalName(name)
	return known
}

// IsSecret reports whether the setting with this name is a secret in the dialect. It returns false for Java, whose secrets
// are known by their type.
func (d Dialect) IsSecret(name string) bool {
	v := d.spec()
	if v == nil {
		return false
	}
	own, _ := v.canonicalName(name)
	return slices.Contains(v.secrets, own)
}

// Settings returns the sorted names of the dialect's settings. It returns nil for Java, whose settings are those of
// omnibus.Config.
func (d Dialect) Settings() []string {
	v := d.spec()
	if v == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(v.rules))
}

// partitionerSetting is Java's name of the setting that chooses the partitioner.
const partitionerSetting = "partitioner.class"

// IsPartitioner reports whether the setting, with Java's name, chooses the partitioner.
func (s Setting) IsPartitioner() bool { return s.Name == partitionerSetting }

// Defaults returns the defaults that omnibus adopts from the dialect's client. Any given setting overrides them.
func (d Dialect) Defaults() []Setting {
	if d != Librdkafka {
		return nil
	}
	return []Setting{{Name: partitionerSetting, Value: "consistent_random", Origin: "librdkafka's default"}}
}

// DefaultsDifferences returns remarks about different defaults in the dialect's client, by the Java names of the settings.
func (d Dialect) DefaultsDifferences() map[string]string {
	remarks := make(map[string]string)
	if d == Librdkafka {
		for name, value := range librdkafkaDefaults {
			remarks[name] = "librdkafka's default would be " + value
		}
	}
	return remarks
}

// spec returns the dialect's vocabulary. It returns nil for Java, which needs no translation.
func (d Dialect) spec() *dialectSpec {
	switch d {
	case Librdkafka:
		return librdkafkaSpec()
	case Rpk:
		return rpkSpec()
	default:
		return nil
	}
}

// Read parses a file of Java or librdkafka and returns its settings, with the dialect's own names. origin converts a line number to the Origin of
// a setting. Invalid lines are returned as mistakes.
func (d Dialect) Read(text string, origin func(line int) string) (said []Setting, mistakes []error) {
	if d == Librdkafka {
		return readLines(text, origin)
	}
	lines, faults := javaconfig.ScanProperties(text)
	for _, line := range lines {
		said = append(said, Setting{line.Name, line.Value, origin(line.Number), line.Number})
	}
	for _, fault := range faults {
		mistakes = append(mistakes, fmt.Errorf("%s: %w", origin(fault.Line), fault.Err))
	}
	return said, mistakes
}
