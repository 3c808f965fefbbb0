// Package rpkprofile reads the YAML files of Redpanda's rpk. It returns settings with the names of rpk's flags, which package
// clientconfig translates. It is a package of its own because the library must not depend on YAML.
package rpkprofile

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
)

// profileReader is the state of reading an rpk file.
type profileReader struct {
	origin   func(line int) string
	settings []clientconfig.Setting
	errs     []error
}

// Read reads the current profile of an rpk file. The file may be rpk.yaml with all profiles, a single profile as
// printed by `rpk profile print`, or a file of an older version with a section rpk.
func Read(text string, origin func(line int) string) (said []clientconfig.Setting, mistakes []error) {
	var file, more yaml.Node
	documents := yaml.NewDecoder(strings.NewReader(text))
	if err := documents.Decode(&file); err != nil && !errors.Is(err, io.EOF) {
		return nil, []error{invalidYAMLError(text, err, origin)}
	}
	r := &profileReader{origin: origin}
	if len(file.Content) == 0 {
		return nil, nil
	}
	if err := documents.Decode(&more); err == nil {
		r.addError(&more, "a second document begins after ---: keep only one in the file")
	} else if !errors.Is(err, io.EOF) {
		return nil, []error{invalidYAMLError(text, err, origin)}
	}
	whole := file.Content[0]
	if whole.Kind != yaml.MappingNode {
		r.addError(whole, "it is not a mapping: want profiles, or kafka_api")
	}
	if globals := mappingValue(whole, "globals"); globals != nil && len(globals.Content) > 0 {
		r.addSetting("globals", "", globals)
	}
	switch {
	case mappingValue(whole, "profiles") != nil:
		r.readCurrentProfile(whole)
	case mappingValue(whole, "rpk") != nil:
		r.readKafkaAPI(r.section(whole, "rpk"))
	default:
		r.readKafkaAPI(whole)
	}
	return r.settings, r.errs
}

// lineNumber matches the line number in errors of the YAML library.
var lineNumber = regexp.MustCompile(`line (\d+)`)

// strayCharacters match invisible or misplaced characters that get into YAML files when people copy or edit them.
var strayCharacters = []struct {
	found *regexp.Regexp
	say   string
}{
	{regexp.MustCompile("^\\s*```"), "is a code fence from the page that it was copied from: remove this line, and the matching one at the end"},
	{regexp.MustCompile("^ *\t"), "begins with a tab: YAML requires spaces"},
	{regexp.MustCompile("\u00a0"), "contains a no-break space, which YAML does not treat as a space: retype it"},
	{regexp.MustCompile("[\u0080-\u009f]"), "is not valid UTF-8: save the file as UTF-8"},
}

// invalidYAMLError returns an error with the line that is not valid YAML, if that is known, and the probable reason. It does not use
// the library's message, because that may quote a secret.
func invalidYAMLError(text string, err error, origin func(line int) string) error {
	number := 0
	for line := range strings.Lines(text) {
		number++
		for _, s := range strayCharacters {
			if s.found.MatchString(line) {
				return errors.New(origin(number) + ": it " + s.say)
			}
		}
	}
	found := lineNumber.FindStringSubmatch(err.Error())
	if found == nil {
		return errors.New(origin(1) + ": this line or a later one is not valid YAML: a string that begins with *, &, ! or % needs quotes")
	}
	line, _ := strconv.Atoi(found[1])
	return errors.New(origin(line) + ": this line or the previous one is not valid YAML: check indentation and quotes")
}

// mappingValue returns the value of a key in a mapping, or nil if there is none.
func mappingValue(node *yaml.Node, key string) *yaml.Node {
	if node = resolveAlias(node); node == nil || node.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i+1 < len(node.Content); i += 2 {
		if value := resolveAlias(node.Content[i+1]); node.Content[i].Value == key && value != nil && value.Tag != "!!null" {
			return value
		}
	}
	return nil
}

// resolveAlias resolves an alias.
func resolveAlias(node *yaml.Node) *yaml.Node {
	if node != nil && node.Kind == yaml.AliasNode {
		return node.Alias
	}
	return node
}

// readCurrentProfile reads the current profile, or the only one.
func (r *profileReader) readCurrentProfile(whole *yaml.Node) {
	profiles, name := mappingValue(whole, "profiles"), ""
	if current := mappingValue(whole, "current_profile"); current != nil {
		name = current.Value
	}
	var names []string
	for _, p := range profiles.Content {
		own := mappingValue(p, "name")
		if own == nil {
			continue
		}
		names = append(names, own.Value)
		if own.Value == name || name == "" && len(profiles.Content) == 1 {
			r.readKafkaAPI(p)
			return
		}
	}
	r.addError(profiles, "current_profile is %q, want one of the profiles: %s", name, strings.Join(names, ", "))
}

// readKafkaAPI reads a profile's connection to Kafka.
func (r *profileReader) readKafkaAPI(owner *yaml.Node) {
	r.checkKeys(owner)
	api := r.section(owner, "kafka_api")
	r.checkKeys(api, "brokers", "tls", "sasl")
	if brokers := mappingValue(api, "brokers"); brokers != nil {
		r.readBrokers(brokers)
	}
	if tls := r.section(api, "tls"); tls != nil {
		r.readTLS(tls)
	}
	r.readSettings(r.section(api, "sasl"), map[string]string{"user": "user", "password": "pass", "mechanism": "sasl.mechanism", "type": "sasl.mechanism"})
}

// readBrokers reads a list of addresses. In older versions, an address is a mapping with a host and a port.
func (r *profileReader) readBrokers(list *yaml.Node) {
	if list.Kind != yaml.SequenceNode {
		r.addError(list, "brokers is not a list: want [host:port, …]")
		return
	}
	var addresses []string
	for _, b := range list.Content {
		address := resolveAlias(b).Value
		if host, port := mappingValue(b, "address"), mappingValue(b, "port"); host != nil && port != nil {
			address = net.JoinHostPort(host.Value, port.Value)
		}
		if address == "" {
			r.addError(b, "a broker has no address: want host:port")
		}
		addresses = append(addresses, address)
	}
	r.addSetting("brokers", strings.Join(addresses, ","), list)
}

// section returns the mapping under a key. Any other value is a mistake, because skipping a login section would mean no
// login.
func (r *profileReader) section(owner *yaml.Node, key string) *yaml.Node {
	section := mappingValue(owner, key)
	if section != nil && section.Kind != yaml.MappingNode {
		r.addError(section, "%s is not a section: want names with values below it, such as %[1]s: {}", key)
		return nil
	}
	return section
}

// checkKeys checks that a section has no duplicate names and no merge key (<<), which omnibus does not support. If names are
// given, it also checks that the section has no others.
func (r *profileReader) checkKeys(section *yaml.Node, names ...string) {
	if section = resolveAlias(section); section == nil || section.Kind != yaml.MappingNode {
		return
	}
	seen := make(map[string]bool)
	for i := 0; i+1 < len(section.Content); i += 2 {
		key := section.Content[i]
		switch {
		case key.Value == "<<":
			r.addError(key, "it merges in another section (<<), which omnibus does not support: write the values out")
		case seen[key.Value]:
			r.addError(key, "%s appears twice: remove one of them", safeKeyName(key))
		case len(names) > 0 && !slices.Contains(names, key.Value):
			r.addError(key, "%s is not a valid rpk setting in that section: want %s", safeKeyName(key), strings.Join(names, ", "))
		}
		seen[key.Value] = true
	}
}

// safeKeyName returns a key for messages, without text that may be a secret. For example, password:secret without a blank after
// the colon is one key.
func safeKeyName(key *yaml.Node) string {
	end := strings.IndexFunc(key.Value, func(r rune) bool { return (r < 'a' || r > 'z') && r != '_' && r != '-' })
	if end < 0 {
		return fmt.Sprintf("%.100q", key.Value)
	}
	return fmt.Sprintf("%.100q, followed by text that is not shown (is a space missing after the colon?),", key.Value[:end])
}

// readTLS reads the tls section. An existing section enables TLS, even if it is empty.
func (r *profileReader) readTLS(tls *yaml.Node) {
	if mappingValue(tls, "enabled") == nil {
		r.addSetting("tls.enabled", "true", tls)
	}
	r.readSettings(tls, map[string]string{
		"enabled": "tls.enabled", "ca_file": "tls.ca", "truststore_file": "tls.ca", "cert_file": "tls.cert", "key_file": "tls.key",
		"insecure_skip_verify": "tls.insecure_skip_verify",
	})
}

// readSettings reads the settings of a section. names maps their names in the section to those of the flags.
func (r *profileReader) readSettings(section *yaml.Node, names map[string]string) {
	if section == nil {
		return
	}
	r.checkKeys(section, slices.Sorted(maps.Keys(names))...)
	for i := 0; i+1 < len(section.Content); i += 2 {
		key, value := section.Content[i], resolveAlias(section.Content[i+1])
		name, is := names[key.Value]
		switch {
		case !is: // reported by checkKeys
		case value.Kind != yaml.ScalarNode:
			r.addError(key, "%s has more than one value", key.Value)
		case value.Tag != "!!null":
			r.addSetting(name, value.Value, key)
		}
	}
}

func (r *profileReader) addSetting(name, value string, at *yaml.Node) {
	r.settings = append(r.settings, clientconfig.Setting{Name: name, Value: value, Origin: r.origin(at.Line), Line: at.Line})
}

func (r *profileReader) addError(at *yaml.Node, format string, args ...any) {
	r.errs = append(r.errs, errors.New(r.origin(at.Line)+": "+fmt.Sprintf(format, args...)))
}
