package registry

import (
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// harmlessSettings have no effect here, and none on the meaning of a record or on who may see it. Any other setting of a registry
// that Properties does not read is an error, also one that Confluent adds later. The names lack the prefix "schema.registry.".
var harmlessSettings = []string{
	// Caches, timeouts and retries: the client has its own.
	"http.connect.timeout.ms", "http.read.timeout.ms", "latest.cache.size", "latest.cache.ttl.secs", "max.cached.schemas",
	"max.connections.per.server", "max.retries", "max.schemas.per.subject", "missing.cache.size", "missing.id.cache.ttl.sec",
	"missing.schema.cache.ttl.sec", "missing.version.cache.ttl.sec", "retries.max.wait.ms", "retries.wait.ms",
	"subject.name.strategy.cache.expiry.secs", "subject.name.strategy.cache.size", "url.randomize",

	// Java's libraries for HTTP and TLS. The address says whether TLS is used.
	"security.protocol", "ssl.keymanager.algorithm", "ssl.protocol", "ssl.provider", "ssl.secure.random.implementation",
	"ssl.trustmanager.algorithm", "use.apache.http.client",

	// How Java's classes map to schemas and records. Go's types have their own mapping.
	"avro.reflection.allow.null", "avro.use.logical.type.converters", "json.default.property.inclusion", "json.envelope.detection",
	"json.fail.unknown.properties", "json.indent.output", "json.oneof.for.nullables", "json.schema.scan.packages",
	"json.schema.spec.version", "json.write.dates.iso8601", "schema.reflection",

	// Checks of a class against its schema. Here each type or record is checked.
	"id.compatibility.strict", "latest.compatibility.strict",

	// Java's deserializers.
	"avro.fail.on.trailing.data", "avro.trusted.classes", "avro.trusted.packages", "composite.confluent.deserializer",
	"composite.old.deserializer", "derive.type", "json.key.type", "json.type.allowed.packages", "json.value.type",
	"key.schema.id.deserializer", "provenance.cache.size", "provenance.cache.ttl.sec", "specific.avro.key.type", "specific.avro.reader",
	"specific.avro.value.type", "specific.protobuf.key.type", "specific.protobuf.value.type", "type.property",
	"value.schema.id.deserializer", "wrapped.key.deserializer",

	// Details of features that are an error themselves.
	"bearer.auth.cache.expiry.buffer.seconds", "bearer.auth.scope.claim.name", "bearer.auth.sub.claim.name", "execution.environment",
	"json.validate.before.domain.rules", "proxy.port", "rule.metrics.enable", "rule.service.loader.enable",
	"validation.rules.executor.class", "validation.rules.fail.fast",
}

// harmlessValues has the settings that are harmless with one value, because that asks for what this package does anyway. A class has no
// package.
var harmlessValues = map[string]string{
	"avro.remove.java.properties":         "false",
	"context.name.strategy":               "NullContextNameStrategy",
	"enable.ssl.certificate.verification": "true",
	"propagate.schema.tags":               "false",
	"provenance.algorithm":                "disabled",
	"reference.lookup.only":               "false",
	"reference.subject.name.strategy":     "DefaultReferenceSubjectNameStrategy",
	"skip.known.types":                    "true",
	"subject.name.strategy.fallback.type": "TOPIC",
	"validation.rules.execution":          "DISABLED",
}

// checkUnread reports the settings of a registry that were neither read nor are harmless. It must be called last.
func (p *propertyReader) checkUnread() {
	for name, value := range p.given {
		value = strings.TrimSpace(value)
		short := strings.TrimPrefix(name, clientPrefix)
		isOfRegistry := javaconfig.SettingOwner(name) == javaconfig.Registry
		if !isOfRegistry || value == "" || p.read[name] || slices.Contains(harmlessSettings, short) {
			continue
		}

		switch only, hasOne := harmlessValues[short]; {
		case hasOne && strings.EqualFold(simpleClassName(value), only):
		case hasOne:
			p.addProblem("%s=%s is not supported: want %s, or remove it if the topic does not need it", name, value, only)
		case short == "proxy.host":
			p.addProblem("%s is not supported: set the environment variable HTTPS_PROXY", name)
		default:
			p.addProblem("%s is not supported: correct its name, or remove it if the topic does not need it", javaconfig.DisplayName(name, value))
		}
	}
}
