package omnibus

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// Reasons why settings are not honoured, if several settings share a reason.
const (
	whyProviders    = "it applies only to the file that contains it, where ParseProperties resolves ${...}, and has no effect here"
	whySerializer   = "Java classes cannot run here: records carry bytes, and package serde has serializers for typed records"
	whyMetrics      = "it applies to Java's metrics; this producer has its own"
	whyJSSE         = "it applies to Java's TLS library"
	whyKerberos     = "it applies to Java's Kerberos ticket renewal; here each authentication requests a new ticket"
	whyJavaLogin    = "Java classes cannot run here; Kafka's own logins are built in, and any other class is ignored"
	whyTokenRefresh = "a token is fetched when a connection needs one, and used for 80% of its lifetime; there is no background refresh"
	whyTokenRetry   = "a failed token request is retried at the next connection attempt (reconnect.backoff.ms)"
	whyBrokerSide   = "it applies to brokers, not to producers"
)

// javaProperty describes a setting, and how to read it from a Config and write it to one.
type javaProperty struct {
	name    string
	field   string // the field in Config, or ""
	typ     string // the type in Java
	def     string // the default in Java; "null" or "(required)" if there is none
	support Support
	reason  string // the reason if support is not Honoured
	// set changes c and may return a note. The text of its error is the value that was expected. Only honoured settings
	// have set and get.
	set func(c *Config, value string) (note string, err error)
	get func(s *settings) string
}

// javaProperties has every setting of the Java producer 4.4, sorted by name, and then the additional settings of this
// producer. It is read-only. Config.Set looks a setting up here and calls its set. To add a setting:
//
//  1. add the field to Config, with a comment that names the setting;
//  2. add its default and range in config_defaults.go;
//  3. add its entry here;
//  4. pass it on to the stage that uses it, in config_pipeline.go;
//  5. run go test ./internal/lint -args -update, which writes docs/settings.md and api/next.txt.
var javaProperties = []javaProperty{
	enumProperty("acks", "Acks", acksNames, func(c *Config) textEnum { return &c.Acks }),
	countProperty("batch.size"),
	noEffectProperty("bootstrap.resolve.timeout.ms", "LONG", "0", "Open does not resolve host names: each connection attempt does, within socket.connection.setup.timeout.ms"),
	{name: "bootstrap.servers", field: "Brokers", typ: "LIST", def: "(required)", set: setBrokers, get: func(s *settings) string { return strings.Join(s.Brokers, ",") }},
	numberProperty("LONG", lookupByteSetting("buffer.memory"), 1),
	noEffectProperty("buffer.memory.allocation.strategy", "STRING", "full", "a batch always allocates buffers of 1, 4, 16 and 64 KiB as it grows"),
	enumProperty("client.dns.lookup", "DNSLookup", dnsNames, func(c *Config) textEnum { return &c.DNSLookup }),
	withDefault(defaultClientID, stringProperty("client.id", "ClientID", func(c *Config) *string { return &c.ClientID })),
	stringProperty("client.rack", "Rack", func(c *Config) *string { return &c.Rack }),
	countProperty("compression.gzip.level"),
	countProperty("compression.lz4.level"),
	enumProperty("compression.type", "Compression", compressionNames, func(c *Config) textEnum { return &c.Compression }),
	countProperty("compression.zstd.level"),
	noEffectProperty("config.providers", "LIST", "", whyProviders),
	millisProperty("LONG", "connections.max.idle.ms"),
	millisProperty("INT", "delivery.timeout.ms"),
	{name: "enable.idempotence", field: "DisableIdempotence", typ: "BOOLEAN", def: "true", set: setIdempotence, get: func(s *settings) string { return strconv.FormatBool(!s.DisableIdempotence) }},
	boolProperty("enable.metrics.push", "DisableMetricsPush", "true", func(c *Config) *bool { return &c.DisableMetricsPush }),
	noEffectProperty("interceptor.classes", "LIST", "", "Java classes cannot run here: write the interceptor in Go and add it to Config.Interceptors"),
	noEffectProperty("key.serializer", "CLASS", "(required)", whySerializer),
	millisProperty("LONG", "linger.ms"),
	millisProperty("LONG", "max.block.ms"),
	countProperty("max.in.flight.requests.per.connection"),
	countProperty("max.request.size"),
	noEffectProperty("metadata.cluster.check.enable", "BOOLEAN", "true", "this version does not check whether brokers belong to the same cluster (KIP-1242)"),
	millisProperty("LONG", "metadata.max.age.ms"),
	millisProperty("LONG", "metadata.max.idle.ms"),
	millisProperty("LONG", "metadata.recovery.rebootstrap.trigger.ms"),
	enumProperty("metadata.recovery.strategy", "MetadataRecovery", recoveryNames, func(c *Config) textEnum { return &c.MetadataRecovery }),
	noEffectProperty("metric.reporters", "LIST", "org.apache.kafka.common.metrics.JmxReporter", whyMetrics),
	noEffectProperty("metrics.num.samples", "INT", "2", whyMetrics),
	noEffectProperty("metrics.recording.level", "STRING", "INFO", whyMetrics),
	noEffectProperty("metrics.sample.window.ms", "LONG", "30000", whyMetrics),
	boolProperty("partitioner.adaptive.partitioning.enable", "DisableAdaptive", "true", func(c *Config) *bool { return &c.DisableAdaptive }),
	millisProperty("LONG", "partitioner.availability.timeout.ms"),
	{name: "partitioner.class", field: "Partitioner", typ: "CLASS", def: "null", set: setPartitioner, get: partitionerName},
	boolProperty("partitioner.ignore.keys", "IgnoreKeys", "false", func(c *Config) *bool { return &c.IgnoreKeys }),
	boolProperty("partitioner.rack.aware", "RackAware", "false", func(c *Config) *bool { return &c.RackAware }),
	countProperty("receive.buffer.bytes"),
	millisProperty("LONG", "reconnect.backoff.max.ms"),
	millisProperty("LONG", "reconnect.backoff.ms"),
	millisProperty("INT", "request.timeout.ms"),
	countProperty("retries"),
	millisProperty("LONG", "retry.backoff.max.ms"),
	millisProperty("LONG", "retry.backoff.ms"),
	noEffectProperty("sasl.client.callback.handler.class", "CLASS", "null", whyJavaLogin),
	// The login module with its options, as in Java: Plain, Scram, OAuthBearer, IAM or Krb5.
	securityProperty("sasl.jaas.config", "PASSWORD", "null"),
	noEffectProperty("sasl.kerberos.kinit.cmd", "STRING", "/usr/bin/kinit", whyKerberos),
	noEffectProperty("sasl.kerberos.min.time.before.relogin", "LONG", "60000", whyKerberos),
	// The service name in the brokers' Kerberos principals, for GSSAPI.
	securityProperty("sasl.kerberos.service.name", "STRING", "null"),
	noEffectProperty("sasl.kerberos.ticket.renew.jitter", "DOUBLE", "0.05", whyKerberos),
	noEffectProperty("sasl.kerberos.ticket.renew.window.factor", "DOUBLE", "0.8", whyKerberos),
	noEffectProperty("sasl.login.callback.handler.class", "CLASS", "null", whyJavaLogin),
	noEffectProperty("sasl.login.class", "CLASS", "null", whyJavaLogin),
	// The timeout for connecting to the identity provider.
	securityProperty("sasl.login.connect.timeout.ms", "INT", "null"),
	// The timeout for the identity provider's response.
	securityProperty("sasl.login.read.timeout.ms", "INT", "null"),
	noEffectProperty("sasl.login.refresh.buffer.seconds", "SHORT", "300", whyTokenRefresh),
	noEffectProperty("sasl.login.refresh.min.period.seconds", "SHORT", "60", whyTokenRefresh),
	noEffectProperty("sasl.login.refresh.window.factor", "DOUBLE", "0.8", whyTokenRefresh),
	noEffectProperty("sasl.login.refresh.window.jitter", "DOUBLE", "0.05", whyTokenRefresh),
	noEffectProperty("sasl.login.retry.backoff.max.ms", "LONG", "10000", whyTokenRetry),
	noEffectProperty("sasl.login.retry.backoff.ms", "LONG", "100", whyTokenRetry),
	// The SASL mechanism. GSSAPI is Kerberos.
	securityProperty("sasl.mechanism", "STRING", "GSSAPI"),
	noEffectProperty("sasl.oauthbearer.allow.unverified.audience", "BOOLEAN", "false", whyBrokerSide),
	noEffectProperty("sasl.oauthbearer.allow.unverified.issuer", "BOOLEAN", "false", whyBrokerSide),
	// The algorithm that signs assertions.
	securityProperty("sasl.oauthbearer.assertion.algorithm", "STRING", "RS256"),
	// The audience of signed assertions, usually the token endpoint.
	securityProperty("sasl.oauthbearer.assertion.claim.aud", "STRING", "null"),
	// How long a signed assertion is valid.
	securityProperty("sasl.oauthbearer.assertion.claim.exp.seconds", "INT", "300"),
	// The issuer of signed assertions. With it, an assertion replaces the client's secret.
	securityProperty("sasl.oauthbearer.assertion.claim.iss", "STRING", "null"),
	// Gives each signed assertion a random id.
	securityProperty("sasl.oauthbearer.assertion.claim.jti.include", "BOOLEAN", "false"),
	// How long before its signing an assertion is valid, for clocks that differ.
	securityProperty("sasl.oauthbearer.assertion.claim.nbf.seconds", "INT", "60"),
	// The subject of signed assertions.
	securityProperty("sasl.oauthbearer.assertion.claim.sub", "STRING", "null"),
	// A file with an assertion that another program renews. It replaces the client's secret and the key.
	securityProperty("sasl.oauthbearer.assertion.file", "STRING", "null"),
	// The PEM file with the key that signs assertions.
	securityProperty("sasl.oauthbearer.assertion.private.key.file", "STRING", "null"),
	// The passphrase of that key, if it is encrypted.
	securityProperty("sasl.oauthbearer.assertion.private.key.passphrase", "PASSWORD", "null"),
	// A JSON file with further fields of signed assertions, under "header" and "payload".
	securityProperty("sasl.oauthbearer.assertion.template.file", "STRING", "null"),
	// The client id for requesting a token.
	securityProperty("sasl.oauthbearer.client.credentials.client.id", "STRING", "null"),
	// The client secret for requesting a token.
	securityProperty("sasl.oauthbearer.client.credentials.client.secret", "PASSWORD", "null"),
	noEffectProperty("sasl.oauthbearer.clock.skew.seconds", "INT", "30", whyBrokerSide),
	noEffectProperty("sasl.oauthbearer.expected.audience", "LIST", "", whyBrokerSide),
	noEffectProperty("sasl.oauthbearer.expected.issuer", "STRING", "null", whyBrokerSide),
	// URL-encode client id and secret in the header, as some identity providers require.
	securityProperty("sasl.oauthbearer.header.urlencode", "BOOLEAN", "false"),
	noEffectProperty("sasl.oauthbearer.jwks.endpoint.refresh.ms", "LONG", "3600000", whyBrokerSide),
	noEffectProperty("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "LONG", "10000", whyBrokerSide),
	noEffectProperty("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "LONG", "100", whyBrokerSide),
	noEffectProperty("sasl.oauthbearer.jwks.endpoint.url", "STRING", "null", whyBrokerSide),
	// Kafka's JwtBearerJwtRetriever sends the assertion as the grant. Classes that are not Kafka's are ignored.
	{name: "sasl.oauthbearer.jwt.retriever.class", typ: "CLASS", def: javaconfig.DefaultRetriever, set: setRetriever, get: getRetriever},
	noEffectProperty("sasl.oauthbearer.jwt.validator.class", "CLASS", "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", whyBrokerSide),
	// The scope to request.
	securityProperty("sasl.oauthbearer.scope", "STRING", "null"),
	noEffectProperty("sasl.oauthbearer.scope.claim.name", "STRING", "scope", whyBrokerSide),
	noEffectProperty("sasl.oauthbearer.sub.claim.name", "STRING", "sub", whyBrokerSide),
	// The URL of the identity provider's token endpoint (KIP-768).
	securityProperty("sasl.oauthbearer.token.endpoint.url", "STRING", "null"),
	// The listener's protocol: with or without TLS and SASL.
	{name: "security.protocol", typ: "STRING", def: "PLAINTEXT", set: securitySetter("security.protocol", ""), get: func(s *settings) string { return s.securityConfigInput().Protocol() }},
	noEffectProperty("security.providers", "STRING", "null", whyJSSE),
	countProperty("send.buffer.bytes"),
	millisProperty("LONG", "socket.connection.setup.timeout.max.ms"),
	millisProperty("LONG", "socket.connection.setup.timeout.ms"),
	// The cipher suites for TLS 1.2. Those of TLS 1.3 cannot be configured.
	securityProperty("ssl.cipher.suites", "LIST", ""),
	// The TLS versions. Older ones are not supported.
	securityProperty("ssl.enabled.protocols", "LIST", "TLSv1.2,TLSv1.3"),
	// Empty turns off host name verification, with a warning at each start. PLAIN and OAUTHBEARER then need omnibus.allow.cleartext.secrets=true.
	securityProperty("ssl.endpoint.identification.algorithm", "STRING", "https"),
	noEffectProperty("ssl.engine.factory.class", "CLASS", "null", whyJSSE),
	// The password of the client's private key.
	securityProperty("ssl.key.password", "PASSWORD", "null"),
	noEffectProperty("ssl.keymanager.algorithm", "STRING", "SunX509", whyJSSE),
	// The client's certificate chain, as PEM text in the setting itself.
	securityProperty("ssl.keystore.certificate.chain", "PASSWORD", "null"),
	// The client's private key, as PEM text in the setting itself.
	securityProperty("ssl.keystore.key", "PASSWORD", "null"),
	// The file with the client's certificate and private key. Separate PEM files can be given with commas between them.
	securityProperty("ssl.keystore.location", "STRING", "null"),
	// The password of the key store file.
	securityProperty("ssl.keystore.password", "PASSWORD", "null"),
	// Not needed: the type is detected from the file.
	securityProperty("ssl.keystore.type", "STRING", "JKS"),
	noEffectProperty("ssl.protocol", "STRING", "TLSv1.3", whyJSSE),
	noEffectProperty("ssl.provider", "STRING", "null", whyJSSE),
	noEffectProperty("ssl.secure.random.implementation", "STRING", "null", whyJSSE),
	noEffectProperty("ssl.trustmanager.algorithm", "STRING", "PKIX", whyJSSE),
	// The trusted CA certificates, as PEM text in the setting itself.
	securityProperty("ssl.truststore.certificates", "PASSWORD", "null"),
	// The file with the trusted CA certificates, as PEM, PKCS#12 or JKS; or a directory with PEM files.
	securityProperty("ssl.truststore.location", "STRING", "null"),
	// The password of the trust store file.
	securityProperty("ssl.truststore.password", "PASSWORD", "null"),
	// Not needed: the type is detected from the file.
	securityProperty("ssl.truststore.type", "STRING", "JKS"),
	millisProperty("INT", "transaction.timeout.ms"),
	unsupportedProperty("transaction.two.phase.commit.enable", "BOOLEAN", "false", "this version does not support two-phase commit"),
	nullableStringProperty("transactional.id", "TransactionalID", func(c *Config) *string { return &c.TransactionalID }),
	noEffectProperty("value.serializer", "CLASS", "(required)", whySerializer),

	boolProperty("omnibus.halt.on.failure", "HaltOnFailure", "false", func(c *Config) *bool { return &c.HaltOnFailure }),
	boolProperty("omnibus.allow.auto.create.topics", "DisableTopicCreation", "true", func(c *Config) *bool { return &c.DisableTopicCreation }),
	boolProperty("omnibus.allow.cleartext.secrets", "AllowCleartextSecrets", "false", func(c *Config) *bool { return &c.AllowCleartextSecrets }),
	boolProperty("omnibus.share.retries", "ShareRetries", "false", func(c *Config) *bool { return &c.ShareRetries }),
	millisProperty("LONG", "omnibus.close.timeout.ms"),
	withDefault("1048576", countProperty("omnibus.batch.size.max")),
	countProperty("omnibus.broker.request.size.max"),
	countProperty("omnibus.batch.records.max"),
	countProperty("omnibus.max.in.flight.per.partition"),
	millisProperty("INT", "omnibus.replication.timeout.ms"),
	millisProperty("LONG", "omnibus.outage.timeout.ms"),
	countProperty("omnibus.connections.max"),
}

// librdkafkaProperties has settings with librdkafka's names that have another form in Java. Set accepts them, and Properties
// lists the resulting Java settings. It is read-only.
var librdkafkaProperties = []javaProperty{
	// Java's producer ignores it, but a file often does not show which client it is for.
	boolProperty("allow.auto.create.topics", "DisableTopicCreation", "true", func(c *Config) *bool { return &c.DisableTopicCreation }),
	{name: "sasl.mechanisms", typ: "STRING", set: securitySetter("sasl.mechanism", "GSSAPI")},
	{name: "sasl.password", typ: "PASSWORD", set: securitySetter("sasl.password", "")},
	{name: "sasl.username", typ: "STRING", set: securitySetter("sasl.username", "")},
}

func lookupJavaProperty(name string) *javaProperty {
	for _, keys := range [][]javaProperty{javaProperties, librdkafkaProperties} {
		for i := range keys {
			if keys[i].name == name {
				return &keys[i]
			}
		}
	}
	return nil
}

func noEffectProperty(name, typ, def, why string) javaProperty {
	return javaProperty{name: name, typ: typ, def: def, support: NoEffect, reason: why}
}

func unsupportedProperty(name, typ, def, why string) javaProperty {
	return javaProperty{name: name, typ: typ, def: def, support: Refused, reason: why}
}

func withDefault(def string, key javaProperty) javaProperty {
	key.def = def
	return key
}

func millisProperty(typ, name string) javaProperty {
	return numberProperty(typ, lookupDurationSetting(name), time.Millisecond)
}

func countProperty(name string) javaProperty {
	return numberProperty("INT", lookupCountSetting(name), 1)
}

// numberProperty returns the entry of a numeric setting. unit is the value of the field that corresponds to Java's 1.
func numberProperty[T int | int64 | time.Duration](typ string, l *numericSetting[T], unit T) javaProperty {
	bits := 64
	if typ == "INT" {
		bits = 32
	}
	return javaProperty{
		name: l.javaName, field: l.field, typ: typ, def: strconv.FormatInt(int64(l.def/unit), 10),
		set: func(c *Config, value string) (string, error) {
			java, err := strconv.ParseInt(value, 10, bits)
			v, ok := l.fromJava(java, unit)
			if err != nil || !ok {
				return "", errors.New(l.describeJavaRange(unit))
			}
			*l.ptr(c) = v
			return "", nil
		},
		get: func(s *settings) string { return l.toJava(*l.ptr(&s.Config), unit) },
	}
}

// fromJava converts Java's number to the value of the field. Java's 0 becomes None if 0 in the field would mean a
// default other than 0. Java's -1 becomes None if Java has a special meaning for it. Durations that are too long become
// maxDuration.
func (l *numericSetting[T]) fromJava(java int64, unit T) (v T, ok bool) {
	switch {
	case java == 0 && l.noneEffect == "":
		return 0, l.def == 0 || l.min <= 0
	case java == 0 && l.noneValue == None:
		return 0, l.def == 0
	case java == 0:
		return None, true
	case java == -1 && l.noneEffect != "":
		return None, l.noneValue == None
	case java > math.MaxInt64/2/int64(unit):
		v = T(math.MaxInt64 / 2 / int64(unit) * int64(unit))
	default:
		v = T(java) * unit
	}
	return v, l.min <= v && v <= l.max
}

// toJava converts the resolved value to Java's unit. Fractions are rounded up, so that a short duration does not become
// 0.
func (l *numericSetting[T]) toJava(v, unit T) string {
	if v > 0 {
		v += unit - 1
	}
	if v != None {
		v /= unit
	}
	return strconv.FormatInt(int64(v), 10)
}

// describeJavaRange describes the valid range in Java's units.
func (l *numericSetting[T]) describeJavaRange(unit T) string {
	least, most := int64(l.min/unit), int64(l.max/unit)
	if l.noneEffect != "" && (l.noneValue != None || l.def == 0) {
		least = 0
	}
	text := "a whole number"
	if unit == T(time.Millisecond) {
		text += " of milliseconds"
	}
	if most >= int64(maxDuration/time.Millisecond) {
		text += fmt.Sprintf(", %d or more", least)
	} else {
		text += fmt.Sprintf(" from %d to %d", least, most)
	}
	if l.noneValue == None {
		text += ", or -1 for " + l.noneEffect
	}
	return text
}

// textEnum is the common interface of the enumerations in Config.
type textEnum interface {
	encoding.TextUnmarshaler
	fmt.Stringer
}

func enumProperty(name, field string, names []string, at func(*Config) textEnum) javaProperty {
	return javaProperty{
		name: name, field: field, typ: "STRING", def: names[0],
		set: func(c *Config, value string) (string, error) {
			if err := at(c).UnmarshalText([]byte(value)); err != nil {
				return "", errors.New("one of " + strings.Join(names, ", "))
			}
			return "", nil
		},
		get: func(s *settings) string { return at(&s.Config).String() },
	}
}

// boolProperty returns the entry of a boolean setting. If its default is true, the field has the opposite value.
func boolProperty(name, field, def string, at func(*Config) *bool) javaProperty {
	inverted := def == "true"
	return javaProperty{
		name: name, field: field, typ: "BOOLEAN", def: def,
		set: func(c *Config, value string) (string, error) {
			on, err := parseJavaBool(value)
			if err == nil {
				*at(c) = on != inverted
			}
			return "", err
		},
		get: func(s *settings) string { return strconv.FormatBool(*at(&s.Config) != inverted) },
	}
}

func stringProperty(name, field string, at func(*Config) *string) javaProperty {
	return javaProperty{
		name: name, field: field, typ: "STRING",
		set: func(c *Config, value string) (string, error) {
			*at(c) = value
			return "", nil
		},
		get: func(s *settings) string { return *at(&s.Config) },
	}
}

// nullableStringProperty is like stringProperty, for a setting whose default in Java is null.
func nullableStringProperty(name, field string, at func(*Config) *string) javaProperty {
	key := withDefault("null", stringProperty(name, field, at))
	key.set = func(c *Config, value string) (string, error) {
		if *at(c) = value; value == "null" {
			*at(c) = ""
		}
		return "", nil
	}
	key.get = func(s *settings) string { return cmp.Or(*at(&s.Config), "null") }
	return key
}

func setBrokers(c *Config, value string) (string, error) {
	brokers := splitJavaList(value)
	var wants []string
	for _, address := range brokers {
		if hasWrongAddressSeparator(address) {
			wants = append(wants, fmt.Sprintf("commas between the addresses in %q, such as k1:9092,k2:9092", redactCredentials(address)))
		} else if _, err := normalizeAddress(address); err != nil {
			want := err.Error()
			if len(brokers) > 1 {
				want += fmt.Sprintf(" (in %q)", redactCredentials(address))
			}
			wants = append(wants, want)
		}
	}
	switch {
	case len(brokers) == 0:
		return "", errors.New("one or more host:port, separated by commas")
	case len(wants) > 0:
		return "", errors.New(strings.Join(wants, "; "))
	}
	c.Brokers = brokers
	return "", nil
}

// setIdempotence also records that true was set explicitly, because Java makes the same distinction.
func setIdempotence(c *Config, value string) (string, error) {
	on, err := parseJavaBool(value)
	if err == nil {
		c.requireIdempotence, c.DisableIdempotence = on, !on
	}
	return "", err
}
