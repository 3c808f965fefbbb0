package registry

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// clientPrefix may precede the name of a setting.
const clientPrefix = "schema.registry."

// KeyStore decodes the file of a key store or trust store. keystore.Decode implements it.
type KeyStore func(data []byte, password, keyPassword string) ([]tls.Certificate, []*x509.Certificate, error)

// Properties converts the settings of Java's serializers, and of Confluent's other clients, to a configuration. docs/schema-reference.md
// lists the supported settings. The map may be that of a whole producer: settings that are not about schemas are ignored. Any
// other setting is obeyed, known to be harmless, or an error. So a program never writes other bytes than its configuration demands.
//
// stores decodes the files of schema.registry.ssl.*. If it is nil, they must be PEM files without encrypted keys.
//
// One default differs from Java's: schemas are registered only with auto.register.schemas=true.
func Properties(properties map[string]string, stores KeyStore) (Config, error) {
	p := propertyReader{given: properties, read: make(map[string]bool)}
	config := Config{Header: make(http.Header)}
	for _, address := range strings.Split(p.get("schema.registry.url"), ",") {
		if address = strings.TrimSpace(address); address != "" {
			config.URLs = append(config.URLs, address)
		}
	}
	p.readCredentials(&config)
	config.Normalize, _ = p.getBool("normalize.schemas")
	if seconds := p.getInt("latest.cache.ttl.sec"); seconds > 0 {
		config.Refresh = time.Duration(seconds) * time.Second
	}
	if milliseconds := p.getInt("schema.registry.request.timeout.ms"); milliseconds > 0 {
		config.Timeout = time.Duration(milliseconds) * time.Millisecond
	}
	for name, value := range properties {
		if header, ok := strings.CutPrefix(name, "request.header."); ok {
			config.Header.Set(header, value)
			p.read[name] = true
		}
	}
	shared := p.schemaSelectionOptions()
	config.Key, config.Value = p.serializerOptions("key", shared), p.serializerOptions("value", shared)
	config.TLS = p.readTLS(stores)
	p.checkUnread()
	if len(p.problems) > 0 {
		slices.Sort(p.problems)
		return Config{}, fmt.Errorf("registry: %s", strings.Join(p.problems, "; "))
	}
	return config, nil
}

// propertyReader reads properties and collects problems. These have only the names of properties, because a value may be a secret.
type propertyReader struct {
	given    map[string]string
	read     map[string]bool // the names that were looked up
	problems []string
}

// get returns a property by its name, with or without the prefix "schema.registry.". Java accepts both.
func (p *propertyReader) get(name string) string {
	full := clientPrefix + strings.TrimPrefix(name, clientPrefix)
	p.read[full] = true
	p.read[name] = true

	if value, ok := p.given[full]; ok {
		return strings.TrimSpace(value)
	}
	return strings.TrimSpace(p.given[name])
}

func (p *propertyReader) addProblem(format string, args ...any) {
	p.problems = append(p.problems, fmt.Sprintf(format, args...))
}

func (p *propertyReader) getInt(name string) int {
	text := p.get(name)
	if text == "" {
		return 0
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		p.addProblem("%s=%s: want a whole number", name, text)
	}
	return n
}

func (p *propertyReader) getBool(name string) (on, given bool) {
	text := strings.ToLower(p.get(name))
	if text != "" && text != "true" && text != "false" {
		p.addProblem("%s=%s: want true or false", name, text)
	}
	return text == "true", text != ""
}

// readCredentials reads the client's credentials.
func (p *propertyReader) readCredentials(config *Config) {
	info := p.get("basic.auth.user.info")
	switch source := strings.ToUpper(p.get("basic.auth.credentials.source")); source {
	case "", "USER_INFO":
		if info != "" {
			var ok bool
			if config.Username, config.Password, ok = strings.Cut(info, ":"); !ok {
				p.addProblem("basic.auth.user.info: want user:password")
			}
		}
	case "SASL_INHERIT":
		config.Username, config.Password = p.producerCredentials()
		if allowed, _ := p.getBool("omnibus.allow.cleartext.secrets"); !allowed {
			config.tlsOnlyPassword = config.Password
		}
	case "URL": // New reads them from the addresses
	default:
		p.addProblem("basic.auth.credentials.source=%s: want USER_INFO, URL or SASL_INHERIT", source)
	}
	config.Token = p.get("bearer.auth.token")
	switch source := strings.ToUpper(p.get("bearer.auth.credentials.source")); source {
	case "", "STATIC_TOKEN":
	default:
		p.addProblem("bearer.auth.credentials.source=%s: only STATIC_TOKEN is supported; use Config.Transport for tokens that change", source)
	}
	if cluster := p.get("bearer.auth.logical.cluster"); cluster != "" {
		config.Header.Set("target-sr-cluster", cluster)
	}
	if pool := p.get("bearer.auth.identity.pool.id"); pool != "" {
		config.Header.Set("Confluent-Identity-Pool-Id", pool)
	}
}

// producerCredentials returns the producer's own username and password, from librdkafka's properties or Java's.
func (p *propertyReader) producerCredentials() (username, password string) {
	if name := p.get("sasl.username"); name != "" {
		return name, p.get("sasl.password")
	}
	jaas := p.get("sasl.jaas.config")
	username, ok := jaasOption(jaas, "username")
	password, also := jaasOption(jaas, "password")
	if !ok || !also {
		p.addProblem("basic.auth.credentials.source=SASL_INHERIT: sasl.jaas.config has no username and password")
	}
	return username, password
}

// jaasOption returns the value of an option name="value" in a JAAS configuration. The value may contain \".
func jaasOption(jaas, name string) (value string, ok bool) {
	_, rest, found := strings.Cut(jaas, name+"=")
	if !found {
		return "", false
	}
	quote := strings.IndexAny(rest, `"'`)
	if quote != 0 {
		return strings.TrimRight(strings.Fields(rest + " ;")[0], ";"), true
	}
	var b strings.Builder
	for i := 1; i < len(rest); i++ {
		switch {
		case rest[i] == rest[0]:
			return b.String(), true
		case rest[i] == '\\' && i+1 < len(rest):
			i++
		}
		b.WriteByte(rest[i])
	}
	return "", false
}

// schemaSelectionOptions returns the options that select the schema, for keys and values alike.
func (p *propertyReader) schemaSelectionOptions() []Option {
	register, toldRegister := p.getBool("auto.register.schemas")
	latest, _ := p.getBool("use.latest.version")
	id := p.getInt("use.schema.id")
	if id > 0 && !(register && toldRegister) {
		return []Option{UseID(id)}
	}
	switch {
	case register: // it takes precedence in Java, too
		return []Option{RegisterOwn()}
	case latest || !toldRegister:
		return []Option{UseLatest()}
	default:
		return []Option{UseOwn()}
	}
}

// serializerOptions returns the options for keys or for values.
func (p *propertyReader) serializerOptions(side string, shared []Option) []Option {
	with := slices.Clone(shared)
	name := side + ".subject.name.strategy"
	switch strategy := simpleClassName(p.get(name)); strategy {
	case "", "TopicNameStrategy":
	case "RecordNameStrategy":
		with = append(with, Subject(RecordName))
	case "TopicRecordNameStrategy":
		with = append(with, Subject(TopicRecordName))
	default:
		p.addProblem("%s=%s: want TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy", name, strategy)
	}
	name = side + ".schema.id.serializer"
	switch serializer := simpleClassName(p.get(name)); serializer {
	case "", "PrefixSchemaIdSerializer":
	case "HeaderSchemaIdSerializer":
		with = append(with, IDInHeader())
	default:
		p.addProblem("%s=%s: want PrefixSchemaIdSerializer or HeaderSchemaIdSerializer", name, serializer)
	}
	if fail, given := p.getBool("json.fail.invalid.schema"); given && !fail {
		with = append(with, WithoutValidation())
	}
	return with
}

// simpleClassName returns the name of a Java class without its package.
func simpleClassName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }
