package omnibus

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// propertiesBytesMax is the maximum size of input for ParseProperties. Real files have a few kilobytes.
const propertiesBytesMax = 1 << 20

// Support is how this producer treats a Java setting.
type Support int8

const (
	// Honoured settings have the same effect as in Java.
	Honoured Support = iota
	// NoEffect settings are accepted, so that a file written for Java can be used. A note explains why they have no
	// effect.
	NoEffect
	// Refused settings are errors, because the producer would not do what they ask for. Their default value is
	// accepted.
	Refused
)

// String returns "honoured", "no effect" or "refused".
func (s Support) String() string { return enumName(s, supportNames) }

var supportNames = []string{"honoured", "no effect", "refused"}

// Note explains an effect of a configuration that may be unexpected. It is not an error.
type Note struct {
	// Line is the line number in the file, starting from 1. It is 0 if there is no file, or if the note does not belong
	// to a single line.
	Line int
	// Name is the Java name of the setting, or the name that librdkafka's settings gave it. It is "" if the note does
	// not belong to a setting.
	Name string
	// Text is the text of the note, without a final period.
	Text string
	// Service is set if the setting was not configured and was therefore adapted to a known service, such as Azure
	// Event Hubs. Such a note needs no attention. For all other notes, Service is "".
	Service string
}

// String returns the note on one line: "line 3: linger.ms: …".
func (n Note) String() string {
	text := n.Text
	if n.Name != "" {
		text = n.Name + ": " + text
	}
	if n.Line > 0 {
		text = fmt.Sprintf("line %d: %s", n.Line, text)
	}
	return text
}

// Property is a setting with its Java name and its value, as written in a .properties file.
type Property struct {
	// Name is the Java name of the setting. It starts with "omnibus." if Java has no such setting.
	Name string
	// Field is the name of the field in Config, or "" if there is none.
	Field string
	// Type is the type in Java: INT, LONG, SHORT, DOUBLE, BOOLEAN, STRING, CLASS, LIST or PASSWORD.
	Type string
	// Value is the effective value, after defaults and Java's implicit rules. It equals Default unless Support is
	// Honoured.
	Value string
	// Default is the value if the setting is not set. It is Java's default, except for client.id, send.buffer.bytes
	// and compression.zstd.level. In a small container, an unset buffer.memory has a Value below its Default. "null" and
	// "(required)" mean that there is no default.
	Default string
	// Support reports whether the setting has an effect.
	Support Support
	// Why is the reason if Support is not Honoured.
	Why string
}

// Properties returns every setting of Kafka's Java producer, and the few additional ones of this producer, sorted by
// name, with their effective values in c. It does not validate c: invalid values are returned as they are. Durations
// are in milliseconds, rounded up. The Honoured settings, written as "name=value" lines, are a valid input for
// ParseProperties.
func (c Config) Properties() []Property {
	s, _ := resolveConfig(c)
	list := make([]Property, 0, len(javaProperties))
	for _, key := range sortedJavaProperties() {
		value := key.def
		if key.get != nil {
			value = key.get(s)
		}
		list = append(list, Property{key.name, key.field, key.typ, value, key.def, key.support, key.reason})
	}
	return list
}

var sortedJavaProperties = sync.OnceValue(func() (keys []*javaProperty) {
	for i := range javaProperties {
		keys = append(keys, &javaProperties[i])
	}
	slices.SortFunc(keys, func(a, b *javaProperty) int { return cmp.Compare(a.name, b.name) })
	return keys
})

// Notes returns the effects of c that its fields do not show, because of Java's implicit rules. Open logs them. Notes
// does not validate c. The notes have no line numbers.
func (c Config) Notes() []Note {
	s, notes := resolveConfig(c)
	more, _ := s.resolveSecurity()
	return append(notes, more...)
}

// Set changes one setting by its Java name. The value has the format of a .properties file: durations in milliseconds,
// "true" and "false", lists separated by commas. Spaces around it are ignored. All 120 settings of the Java producer
// 4.4 are known. Each has its effect, or is accepted with a note why it has none, or is rejected with a reason.
// Settings of other Kafka clients are accepted with a note, because configuration files are often shared. An unknown
// setting is a *ConfigError with a suggestion. After an error, c is unchanged. For librdkafka's names, use [FromLibrdkafka].
//
// Set checks each setting separately; Validate also checks their combination.
func (c *Config) Set(name, value string) (note string, err error) {
	name, value = javaTrim(name), javaTrim(value)
	key := lookupJavaProperty(name)
	if key == nil {
		return explainUnknownKey(name, value)
	}
	switch key.support {
	case NoEffect:
		if want := key.checkType(value); want != "" {
			return "", key.invalidValueError(value, want)
		}
		if name == javaconfig.LoginHandler {
			return c.setLoginHandler(value, key.reason), nil
		}
		return key.reason, nil
	case Refused:
		if key.def != "null" && strings.EqualFold(value, key.def) {
			return "", nil
		}
		return "", key.invalidValueError(value, "it removed: "+key.reason)
	}
	changed := *c
	note, fault := key.set(&changed, value)
	if fault != nil {
		return "", key.invalidValueError(value, fault.Error())
	}
	*c = changed
	return note, nil
}

func (k *javaProperty) invalidValueError(value, want string) error {
	shown := strconv.Quote(redactCredentials(value))
	if k.typ == "PASSWORD" {
		shown = hiddenValue
	}
	return &ConfigError{Field: k.field, JavaName: k.name, Value: shown, Want: want}
}

// checkType returns the expected type if the value of a setting without effect does not have it. Java rejects such
// values as well.
func (k *javaProperty) checkType(value string) (want string) {
	var err error
	switch k.typ {
	case "INT":
		_, err = strconv.ParseInt(value, 10, 32)
	case "SHORT":
		_, err = strconv.ParseInt(value, 10, 16)
	case "LONG":
		_, err = strconv.ParseInt(value, 10, 64)
	case "DOUBLE":
		_, err = strconv.ParseFloat(value, 64)
	case "BOOLEAN":
		_, err = parseJavaBool(value)
	}
	if err != nil {
		return "a value of Java type " + k.typ
	}
	return ""
}

// javaTrim does the same as Java's String.trim: it removes all characters up to the space.
func javaTrim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }

func parseJavaBool(value string) (bool, error) {
	switch {
	case strings.EqualFold(value, "true"):
		return true, nil
	case strings.EqualFold(value, "false"):
		return false, nil
	default:
		return false, errors.New("true or false")
	}
}

// splitJavaList splits a list at its commas and removes the spaces around them. An empty string is an empty list.
func splitJavaList(value string) []string {
	if value == "" {
		return nil
	}
	list := strings.Split(value, ",")
	for i := range list {
		list[i] = javaTrim(list[i])
	}
	return list
}

// ParseProperties reads a Java .properties file, such as one written for Kafka's own tools. It supports the whole
// syntax of java.util.Properties: '#' and '!' comments, '=', ':' or spaces between name and value, lines continued with
// a backslash, \uXXXX and the other escapes. The encoding may be UTF-8, with or without a byte order mark, or UTF-16;
// any other text is read as ISO-8859-1. If a setting occurs twice, the last one is used. If a file has sections, like
// an INI file, those that are not for producers are skipped. At most 1 MiB is read. References such as
// ${provider:path:key} are resolved with Kafka's own config.providers (environment, file, directory), if the file sets
// them.
//
// The notes explain where the result may be unexpected. A name that no Kafka client knows is only a note, and Java's
// producer also ignores it with a warning. It is an error if it looks like a misspelled setting, or seems to concern
// security, partitions or guarantees. The error joins all errors in the file, each a *ConfigError or a syntax error,
// with its line number. The Config then has all valid settings. It is not validated as a whole, because command-line
// flags may follow: Validate and Open do that.
//
// A file that has librdkafka's names, and is not valid as a Java file, is translated as by [FromLibrdkafka]. If only its
// login and TLS settings are librdkafka's, it must name its partitioner. Keys go where the omnibus command sends them with
// the same file.
func ParseProperties(r io.Reader) (Config, []Note, error) {
	data, err := io.ReadAll(io.LimitReader(r, propertiesBytesMax+1))
	if err != nil {
		return Config{}, nil, fmt.Errorf("read properties: %w", err)
	}
	if len(data) > propertiesBytesMax {
		return Config{}, nil, fmt.Errorf("properties are longer than %d bytes: is this the right file?", propertiesBytesMax)
	}
	text, notes, err := decodeProperties(data)
	if err != nil {
		return Config{}, nil, err
	}
	c, found, err := parseJavaFile(text)
	_, onlyJava := r.(clientconfig.JavaFile)
	switch dialect, certain, _ := javaNames().Detect(text); { // a file of two dialects is Java's
	case onlyJava || dialect != clientconfig.Librdkafka:
	case err != nil:
		c, found, err = parseLibrdkafkaFile(text, certain)
	default:
		found = append(found, Note{Name: "partitioner", Text: "keys are partitioned as by Java's client, although the file has names of librdkafka: " + choosePartitioner})
	}
	notes = append(notes, found...)
	slices.SortStableFunc(notes, func(a, b Note) int { return cmp.Compare(a.Line, b.Line) })
	return c, notes, err
}

// parseJavaFile does the work of ParseProperties for a file with Java's names.
func parseJavaFile(text string) (Config, []Note, error) {
	lines, errs := javaconfig.ScanProperties(text)
	lines, notes := dropOverridden(lines)
	providers, lines, mistakes := javaconfig.ExtractProviders(lines)
	errs = append(errs, mistakes...)

	var c Config
	for _, line := range lines {
		note, err := c.applyPropertyLine(line, providers)
		if err != nil {
			errs = append(errs, javaconfig.LineError{Line: line.Number, Err: err})
		}
		if note != "" {
			notes = append(notes, Note{Line: line.Number, Name: line.Name, Text: note})
		}
		if note := javaconfig.ValueSyntaxNote(line.Value); note != "" {
			notes = append(notes, Note{Line: line.Number, Name: line.Name, Text: note})
		}
		if line.DroppedBackslash {
			notes = append(notes, Note{Line: line.Number, Name: line.Name, Text: javaconfig.DroppedBackslashNote})
		}
	}
	slices.SortStableFunc(errs, func(a, b javaconfig.LineError) int { return cmp.Compare(a.Line, b.Line) })
	return c, notes, joinLineErrors(errs)
}

// decodeProperties returns the text of a file, without the sections that are not for producers.
func decodeProperties(data []byte) (text string, notes []Note, err error) {
	text, as, err := javaconfig.Decode(data)
	if err != nil {
		return "", nil, fmt.Errorf("properties: %w", err)
	}
	if note := as.JavaNote(); note != "" {
		notes = append(notes, Note{Text: note})
	}
	text, passed, err := javaconfig.FilterProducerSections(text)
	if err != nil {
		return "", nil, fmt.Errorf("properties: %w", err)
	}
	for _, n := range passed {
		notes = append(notes, Note{Line: n.Line, Text: n.Text})
	}
	return text, notes, nil
}

// applyPropertyLine sets the setting of a line, and resolves references in its value. Security settings are resolved again each
// time they are used, because they may be passwords that change.
func (c *Config) applyPropertyLine(line javaconfig.Line, providers *javaconfig.Providers) (note string, err error) {
	switch {
	case javaNames().Ignores(javaTrim(line.Name), line.Value):
		return javaconfig.IgnorableNote, nil
	case providers.LooksLikeReference(line.Value):
		note, err = c.Set(line.Name, line.Value)
		return cmp.Or(note, "it contains ${...}, which is used literally because the file does not set config.providers"), err
	case !providers.HasReference(line.Value):
		return c.Set(line.Name, line.Value)
	}
	value, err := providers.Expand(line.Value)
	if err != nil {
		return "", &ConfigError{JavaName: line.Name, Value: hiddenValue, Want: "a value that can be resolved: " + err.Error()}
	}
	note, err = c.Set(line.Name, value)
	c.java = c.java.WithReload(line.Name, func() (string, error) { return providers.Expand(line.Value) })
	return note, err
}

func joinLineErrors(errs []javaconfig.LineError) error {
	joined := make([]error, len(errs))
	for i, e := range errs {
		joined[i] = e
	}
	return errors.Join(joined...)
}

// dropOverridden removes settings that a later line sets again, as Java does, and returns notes about them.
func dropOverridden(lines []javaconfig.Line) (kept []javaconfig.Line, notes []Note) {
	last := make(map[string]int, len(lines))
	for i, line := range lines {
		last[line.Name] = i
	}
	for i, line := range lines {
		if j := last[line.Name]; j != i {
			notes = append(notes, Note{Line: line.Number, Name: line.Name, Text: fmt.Sprintf("line %d sets it again, and the last value is used", lines[j].Number)})
			continue
		}
		kept = append(kept, line)
	}
	return kept, notes
}

// explainUnknownKey returns the note or the error for a name that is not a producer setting. The value is never shown, because
// under a misspelled name it may be a password. The name is shown only if it resembles a setting.
func explainUnknownKey(name, value string) (note string, err error) {
	if strings.HasPrefix(name, "config.providers.") {
		return whyProviders, nil
	}
	if owner := javaconfig.SettingOwner(name); owner != "" {
		return "it is a setting of " + owner + " and has no effect here", nil
	}
	want, shown := "the name of a producer setting", javaconfig.DisplayName(name, value)
	if clientconfig.Librdkafka.Has(name) { // renaming the settings one by one would move the keys
		want += " (omnibus.FromLibrdkafka takes librdkafka's names, and keeps its partitioner)"
	}
	if guess := javaNames().Suggest(name); guess != "" {
		shown = name
		want += "; did you mean " + guess + "?"
	}
	return "", &ConfigError{JavaName: fmt.Sprintf("%q", shown), Value: "unknown", Want: want}
}

// javaNames returns the names of all settings, which callers must not change.
var javaNames = sync.OnceValue(func() clientconfig.JavaNames {
	names := make(clientconfig.JavaNames, len(javaProperties))
	for i := range javaProperties {
		names[javaProperties[i].name] = javaProperties[i].field
	}
	return names
})

// setPartitioner accepts the class names of Java's partitioners, librdkafka's and sarama's names, and this package's
// own names. Java's default is a nil Partitioner.
func setPartitioner(c *Config, value string) (note string, err error) {
	name := strings.TrimPrefix(value, "org.apache.kafka.clients.producer.")
	name = strings.TrimPrefix(name, "internals.")
	switch strings.ToLower(name) {
	case "", "null", "default", "murmur2_random":
		c.Partitioner = nil
	case "defaultpartitioner":
		c.Partitioner = nil
		return "Kafka 4.0 removed this class; the default partitioner replaces it and spreads batches more evenly", nil
	case "uniformstickypartitioner":
		c.Partitioner, c.IgnoreKeys = nil, true
		return "Kafka 4.0 removed this class; the default partitioner with partitioner.ignore.keys=true replaces it", nil
	case "murmur2":
		c.Partitioner = nil
		return "records without a key are spread over all partitions, whereas librdkafka's murmur2 sends them to one", nil
	case "random":
		c.Partitioner, c.IgnoreKeys = nil, true
		return "treated as the default partitioner with partitioner.ignore.keys=true, which changes the partition for every batch instead of every record", nil
	case "fnv1a":
		c.Partitioner = SaramaHash()
		return "records without a key are spread over all partitions, whereas librdkafka's fnv1a sends them to one", nil
	case "roundrobinpartitioner", "round-robin", "roundrobin":
		c.Partitioner = RoundRobin()
	case "keyed-round-robin":
		c.Partitioner = KeyedRoundRobin()
	case "sarama-hash", "fnv1a_random":
		c.Partitioner = SaramaHash()
	case "sarama-reference-hash":
		c.Partitioner = SaramaReferenceHash()
	case "consistent", "librdkafka-consistent":
		c.Partitioner = LibrdkafkaConsistent()
	case "consistent_random", "librdkafka-consistent-random":
		c.Partitioner = LibrdkafkaConsistentRandom()
	default:
		return "", errors.New("default, round-robin, keyed-round-robin, sarama-hash, sarama-reference-hash, consistent, consistent_random, " +
			"or the class name of one of Kafka's own partitioners; for a custom partitioner, set Config.Partitioner in Go")
	}
	return "", nil
}

// partitionerName returns the name of the partitioner. setPartitioner accepts it, unless the partitioner is the
// application's own.
func partitionerName(s *settings) string {
	switch p := s.Partitioner.(type) {
	case nil:
		return "null"
	case fmt.Stringer:
		return p.String()
	default:
		return fmt.Sprintf("%T", p)
	}
}
