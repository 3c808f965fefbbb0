package registry

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// KeyStore decodes the file of a key store or trust store. keystore.Decode implements it.
type KeyStore func(data []byte, password, keyPassword string) ([]tls.Certificate, []*x509.Certificate, error)

// Properties converts the settings of Java's serializers, and of Confluent's other clients, to a configuration. docs/schema-reference.md
// lists the supported settings. The map may be that of a whole producer: settings that are not about schemas are ignored. A
// setting that this package does not implement is an error, so that a program never writes other bytes than its configuration
// demands.
//
// stores decodes the files of schema.registry.ssl.*. If it is nil, they must be PEM files without encrypted keys.
//
// One default differs from Java's: schemas are registered only with auto.register.schemas=true.
func Properties(properties map[string]string, stores KeyStore) (Config, error) {
	p := propertyReader{given: properties}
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
		}
	}
	shared := p.schemaSelectionOptions()
	config.Key, config.Value = p.serializerOptions("key", shared), p.serializerOptions("value", shared)
	p.readTLS(&config, stores)
	p.checkUnsupported()
	if len(p.problems) > 0 {
		slices.Sort(p.problems)
		return Config{}, fmt.Errorf("registry: %s", strings.Join(p.problems, "; "))
	}
	return config, nil
}

// propertyReader reads properties and collects problems. These have only the names of properties, because a value may be a secret.
type propertyReader struct {
	given    map[string]string
	problems []string
}

// get returns a property by its name, with or without the prefix "schema.registry.". Java accepts both.
func (p *propertyReader) get(name string) string {
	for _, full := range []string{"schema.registry." + strings.TrimPrefix(name, "schema.registry."), name} {
		if value, ok := p.given[full]; ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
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
	switch source := strings.ToUpper(p.get("basic.auth.credentials.source")); source {
	case "", "USER_INFO":
		if info := p.get("basic.auth.user.info"); info != "" {
			var ok bool
			if config.Username, config.Password, ok = strings.Cut(info, ":"); !ok {
				p.addProblem("basic.auth.user.info: want user:password")
			}
		}
	case "SASL_INHERIT":
		config.Username, config.Password = p.producerCredentials()
	case "URL": // New reads them from the addresses
	default:
		p.addProblem("basic.auth.credentials.source=%s: want USER_INFO, URL or SASL_INHERIT", source)
	}
	switch source := strings.ToUpper(p.get("bearer.auth.credentials.source")); source {
	case "", "STATIC_TOKEN":
		config.Token = p.get("bearer.auth.token")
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

// checkUnsupported reports settings with which Java would write other bytes.
func (p *propertyReader) checkUnsupported() {
	for _, name := range slices.Sorted(maps.Keys(p.given)) {
		value := strings.TrimSpace(p.given[name])
		switch name {
		case "proxy.host":
			if value != "" {
				p.addProblem("%s is not supported: set the environment variable HTTPS_PROXY", name)
			}
		case "rule.executors", "use.latest.with.metadata", "use.schema.guid", "context.name.strategy", "reference.subject.name.strategy",
			"avro.use.logical.type.converters.class":
			if value != "" && !strings.HasSuffix(value, "NullContextNameStrategy") && !strings.HasSuffix(value, "DefaultReferenceSubjectNameStrategy") {
				p.addProblem("%s is not supported: remove it if the topic does not need it", name)
			}
		case "avro.remove.java.properties", "schema.format":
			if value != "" && value != "false" {
				p.addProblem("%s=%s is not supported: remove it, or register the schema with another tool", name, value)
			}
		}
	}
}

// readTLS reads schema.registry.ssl.*. Without these settings, the system's certificates are trusted.
func (p *propertyReader) readTLS(config *Config, stores KeyStore) {
	const prefix = "schema.registry.ssl."
	if stores == nil {
		stores = decodePlainPEM
	}
	get := func(name string) string { return strings.TrimSpace(p.given[prefix+name]) }
	made := new(tls.Config)
	// Clients of librdkafka use PEM files, with other names for the settings.
	if file := get("truststore.location"); file != "" {
		_, trusted := p.loadKeyStore(prefix+"truststore.location", file, get("truststore.password"), "", stores)
		made.RootCAs = newCertPool(trusted)
	} else if file := get("ca.location"); file != "" {
		_, trusted := p.loadKeyStore(prefix+"ca.location", file, "", "", stores)
		made.RootCAs = newCertPool(trusted)
	}
	if file := get("keystore.location"); file != "" {
		made.Certificates, _ = p.loadKeyStore(prefix+"keystore.location", file, get("keystore.password"), get("key.password"), stores)
	}
	if certificate, key := get("certificate.location"), get("key.location"); certificate != "" && key != "" {
		pair, err := tls.LoadX509KeyPair(certificate, key)
		if err != nil {
			p.addProblem("%scertificate.location, %skey.location: %v", prefix, prefix, err)
		}
		made.Certificates = append(made.Certificates, pair)
	}
	algorithm, ok := p.given[prefix+"endpoint.identification.algorithm"]
	if ok && !strings.EqualFold(strings.TrimSpace(algorithm), "https") {
		skipHostnameCheck(made)
	}
	if made.RootCAs != nil || made.Certificates != nil || made.VerifyConnection != nil {
		config.TLS = made
	}
}

func newCertPool(trusted []*x509.Certificate) *x509.CertPool {
	all := x509.NewCertPool()
	for _, certificate := range trusted {
		all.AddCert(certificate)
	}
	return all
}

// skipHostnameCheck makes a client accept a trusted certificate for any host name, as Java does with an empty
// endpoint.identification.algorithm.
func skipHostnameCheck(c *tls.Config) {
	c.InsecureSkipVerify = true // because VerifyConnection does all other checks
	c.VerifyConnection = func(state tls.ConnectionState) error {
		chain := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
		for _, certificate := range state.PeerCertificates[1:] {
			chain.Intermediates.AddCert(certificate)
		}
		if _, err := state.PeerCertificates[0].Verify(chain); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
}

func (p *propertyReader) loadKeyStore(name, file, password, keyPassword string, decode KeyStore) ([]tls.Certificate, []*x509.Certificate) {
	data, err := os.ReadFile(file)
	if err != nil {
		p.addProblem("%s: %v", name, err)
		return nil, nil
	}
	keys, trusted, err := decode(data, password, keyPassword)
	if err != nil {
		p.addProblem("%s=%s: %v", name, file, err)
	}
	return keys, trusted
}

// decodePlainPEM decodes PEM files: certificates, and a key with its chain.
func decodePlainPEM(data []byte, _, _ string) ([]tls.Certificate, []*x509.Certificate, error) {
	var trusted []*x509.Certificate
	hasKey := false
	for rest := data; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		if strings.HasSuffix(block.Type, "PRIVATE KEY") {
			hasKey = true
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, nil, err
		}
		trusted = append(trusted, certificate)
	}
	if len(trusted) == 0 {
		return nil, nil, errors.New("it is not PEM: for JKS and PKCS#12, pass keystore.Decode to Properties")
	}
	if !hasKey {
		return nil, trusted, nil
	}
	pair, err := tls.X509KeyPair(data, data)
	return []tls.Certificate{pair}, trusted, err
}
