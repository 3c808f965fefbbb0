package javaconfig

import (
	"slices"
	"strings"
)

// otherSettings are settings of Kafka's other programs. They are not mistakes, because files may be shared with these programs.
var otherSettings = []struct{ owner, names string }{
	{"a consumer", `allow.auto.create.topics auto.commit.interval.ms auto.offset.reset check.crcs default.api.timeout.ms
		enable.auto.commit exclude.internal.topics fetch.max.bytes fetch.max.wait.ms fetch.min.bytes group.id
		group.instance.id group.protocol group.remote.assignor heartbeat.interval.ms internal.leave.group.on.close
		isolation.level key.deserializer max.partition.fetch.bytes max.poll.interval.ms max.poll.records
		partition.assignment.strategy session.timeout.ms share.acknowledgement.mode share.acquire.mode
		value.deserializer`},
	{"an admin client", "bootstrap.controllers"},
	{"Kafka Streams", `application.id application.server cache.max.bytes.buffering commit.interval.ms default.key.serde
		default.value.serde num.standby.replicas num.stream.threads poll.ms processing.guarantee replication.factor
		state.cleanup.delay.ms state.dir statestore.cache.max.bytes topology.optimization`},
	{"Kafka Connect", `config.storage.topic key.converter offset.flush.interval.ms offset.storage.file.filename
		offset.storage.topic plugin.path status.storage.topic value.converter`},
	{"a broker", `advertised.listeners auto.create.topics.enable broker.id broker.rack
		controller.listener.names controller.quorum.bootstrap.servers controller.quorum.voters
		default.replication.factor delete.topic.enable group.initial.rebalance.delay.ms inter.broker.listener.name
		listener.security.protocol.map listeners log.cleaner.enable log.dir log.dirs log.flush.interval.messages
		log.retention.bytes log.retention.hours log.retention.ms log.segment.bytes node.id num.io.threads
		num.network.threads num.partitions num.recovery.threads.per.data.dir offsets.topic.num.partitions
		offsets.topic.replication.factor process.roles socket.request.max.bytes
		transaction.state.log.min.isr transaction.state.log.replication.factor
		unclean.leader.election.enable zookeeper.connect`},
	{"a topic", `cleanup.policy delete.retention.ms file.delete.delay.ms flush.messages flush.ms index.interval.bytes
		local.retention.bytes local.retention.ms max.compaction.lag.ms max.message.bytes message.timestamp.type
		min.cleanable.dirty.ratio min.compaction.lag.ms min.insync.replicas preallocate remote.storage.enable
		retention.bytes retention.ms segment.bytes segment.index.bytes segment.jitter.ms segment.ms`},
	{Registry, `auto.register.schemas composite.confluent.deserializer composite.old.deserializer
		wrapped.key.deserializer wrapped.key.serializer context.name.strategy derive.type execution.environment http.connect.timeout.ms
		http.read.timeout.ms id.compatibility.strict key.schema.id.deserializer key.schema.id.serializer
		key.subject.name.strategy latest.cache.size latest.cache.ttl.sec latest.compatibility.strict max.retries
		max.schemas.per.subject missing.cache.size missing.id.cache.ttl.sec missing.schema.cache.ttl.sec
		missing.version.cache.ttl.sec normalize.schemas propagate.schema.tags proxy.host proxy.port reference.lookup.only
		reference.subject.name.strategy retries.max.wait.ms retries.wait.ms schema.format schema.reflection
		skip.known.types type.property url.randomize use.apache.http.client use.latest.version use.latest.with.metadata
		use.schema.guid use.schema.id value.schema.id.deserializer value.schema.id.serializer value.subject.name.strategy`},
	// Settings for logging, statistics, connections and consumers.
	{Librdkafka, `api.version.fallback.ms api.version.request api.version.request.timeout.ms broker.address.family
		broker.address.ttl broker.version.fallback builtin.features client.software.name client.software.version debug
		delivery.report.only.error enable.random.seed enable.sparse.connections enabled_events go.batch.producer
		go.application.rebalance.enable go.delivery.report.fields go.events.channel.enable go.logs.channel
		go.delivery.reports go.events.channel.size go.logs.channel.enable go.produce.channel.size
		internal.termination.signal log.connection.close log.queue log.thread.name log_level message.copy.max.bytes
		metadata.request.timeout.ms produce.offset.report queue.buffering.backpressure.threshold
		receive.message.max.bytes reconnect.backoff.jitter.ms socket.blocking.max.ms socket.keepalive.enable
		socket.max.fails socket.nagle.disable ssl.ca.certificate.stores ssl.curves.list ssl.sigalgs.list
		statistics.interval.ms sticky.partitioning.linger.ms topic.metadata.propagation.max.ms
		topic.metadata.refresh.fast.cnt topic.metadata.refresh.fast.interval.ms topic.metadata.refresh.sparse
		auto.commit.enable consume.callback.max.messages coordinator.query.interval.ms enable.auto.offset.store
		enable.partition.eof fetch.error.backoff.ms fetch.message.max.bytes fetch.queue.backoff.ms fetch.wait.max.ms
		group.protocol.type offset.store.method offset.store.path offset.store.sync.interval.ms plugin.library.paths
		queued.max.messages.kbytes queued.min.messages ssl.engine.id ssl.providers`},
}

const (
	// Librdkafka is the owner of settings that none of Kafka's own programs has.
	Librdkafka = "librdkafka"
	// Registry is the owner of Confluent's settings for serializers.
	Registry = "a serializer that talks to a schema registry"
)

// registryPrefixes are the prefixes of settings that belong to [Registry] only.
var registryPrefixes = []string{"avro.", "basic.auth.", "bearer.auth.", "json.", "provenance.", "request.header.", "rule.", "schema.registry.",
	"specific.avro.", "specific.protobuf.", "subject.name.strategy.", "validation.rules."}

// settingAliases maps the names of settings in other clients, and in Kafka's older producers, to the names here.
var settingAliases = map[string]string{
	"metadata.broker.list":                "bootstrap.servers",
	"broker.list":                         "bootstrap.servers",
	"bootstrap.server":                    "bootstrap.servers",
	"brokers":                             "bootstrap.servers",
	"request.required.acks":               "acks",
	"required.acks":                       "acks",
	"compression.codec":                   "compression.type",
	"compression":                         "compression.type",
	"queue.buffering.max.ms":              "linger.ms",
	"queue.buffering.max.kbytes":          "buffer.memory, in bytes",
	"batch.bytes":                         "batch.size",
	"batch.num.messages":                  "batch.size, in bytes",
	"compression.level":                   "compression.zstd.level, or the level of your codec",
	"https.ca.location":                   "sasl.jaas.config, with ssl.truststore.location among its options",
	"https.ca.pem":                        "sasl.jaas.config, with ssl.truststore.certificates among its options",
	"queue.buffering.max.messages":        "buffer.memory, in bytes",
	"sasl.kerberos.keytab":                "sasl.jaas.config",
	"sasl.kerberos.principal":             "sasl.jaas.config",
	"sasl.oauthbearer.client.id":          "sasl.oauthbearer.client.credentials.client.id",
	"sasl.oauthbearer.client.secret":      "sasl.oauthbearer.client.credentials.client.secret",
	"sasl.oauthbearer.extensions":         "sasl.jaas.config, with extension_… among its options",
	"sasl.oauthbearer.grant.type":         "sasl.oauthbearer.jwt.retriever.class",
	"socket.timeout.ms":                   "request.timeout.ms",
	"ssl.ca.pem":                          "ssl.truststore.certificates",
	"ssl.certificate.pem":                 "ssl.keystore.certificate.chain",
	"ssl.key.pem":                         "ssl.keystore.key",
	"message.timeout.ms":                  "delivery.timeout.ms",
	"message.max.bytes":                   "max.request.size",
	"message.send.max.retries":            "retries",
	"max.in.flight":                       "max.in.flight.requests.per.connection",
	"partitioner":                         "partitioner.class",
	"socket.send.buffer.bytes":            "send.buffer.bytes",
	"socket.receive.buffer.bytes":         "receive.buffer.bytes",
	"socket.connection.setup.timeout":     "socket.connection.setup.timeout.ms",
	"topic.metadata.refresh.interval.ms":  "metadata.max.age.ms",
	"metadata.fetch.timeout.ms":           "max.block.ms",
	"timeout.ms":                          "request.timeout.ms",
	"enable.gapless.guarantee":            "omnibus.halt.on.failure",
	"sasl.mechanisms":                     "sasl.mechanism",
	"sasl.username":                       "sasl.jaas.config",
	"sasl.password":                       "sasl.jaas.config",
	"ssl.ca.location":                     "ssl.truststore.location",
	"ssl.certificate.location":            "ssl.keystore.location, with the certificate file and the key file separated by a comma",
	"ssl.key.location":                    "ssl.keystore.location, with the certificate file and the key file separated by a comma",
	"enable.ssl.certificate.verification": "ssl.endpoint.identification.algorithm",
}

// SettingOwner returns the program that a setting belongs to, such as "a consumer", or "" if it is not known. It does not look for
// settings of Kafka's producer.
func SettingOwner(name string) string {
	for _, other := range otherSettings {
		if slices.Contains(strings.Fields(other.names), name) {
			return other.owner
		}
	}
	if slices.ContainsFunc(registryPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
		return Registry
	}
	return ""
}

// SuggestSetting returns the producer's setting that was probably meant by an unknown name: the one with that name in other clients, or
// else the most similar one. It returns "" if there is none.
func SuggestSetting(name string, names []string) string {
	plain := strings.NewReplacer("_", ".", "-", ".").Replace(strings.ToLower(name))
	if i := strings.LastIndex(plain, "producer."); i >= 0 {
		plain = plain[i+len("producer."):] // The form in Kafka Connect, Streams and Spring.
	}
	if known, ok := settingAliases[plain]; ok {
		return known
	}
	for _, known := range names {
		if strings.Contains(known, ".") && strings.HasSuffix(plain, "."+known) {
			return known // frameworks add their own prefix
		}
	}
	return NearestName(plain, names)
}

// IgnorableNote is the warning for a name that [IsIgnorable] reports.
const IgnorableNote = "it is not a Kafka client setting and has no effect here"

// sensitiveWords are parts of important names. If such a setting were ignored, records would be sent, or the client would log in,
// differently than configured.
var sensitiveWords = []string{"acks", "auth", "credentials", "idempotence", "jaas", "keystore", "mechanism", "partitioner", "password", "protocol",
	"sasl", "secret", "security", "ssl", "tls", "transactional", "truststore", "username"}

// IsIgnorable reports whether an unknown name can be ignored with a warning, as Java's clients do. It may be a value of the
// application, such as a topic. A name with a sensitive word may be misspelled, and a name with an unusual form may be a secret;
// these cannot be ignored. The caller must have called SuggestSetting before.
func IsIgnorable(name, value string) bool {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return r == '.' || r == '_' || r == '-' })
	return DisplayName(name, value) == name && !slices.ContainsFunc(words, func(word string) bool { return slices.Contains(sensitiveWords, word) })
}

// NearestName returns the most similar name, or "" if none is similar.
func NearestName(plain string, names []string) string {
	guess, fewest := "", min(len(plain)/3, 4)+1
	for _, candidate := range names {
		if len(candidate) >= len(plain)+fewest || len(plain) >= len(candidate)+fewest {
			continue // the difference in length is too large. This also skips long lines, which would take long to compare
		}
		if n := editDistance(plain, candidate); n < fewest {
			guess, fewest = candidate, n
		}
	}
	return guess
}

// nameBytesMax is longer than any setting's name, undottedBytesMax longer than any name without a dot.
const nameBytesMax, undottedBytesMax = 80, 24

// DisplayName returns an unknown name for use in messages. A name with an unusual form may be a misplaced secret: a line of a private
// key, or a password without the name before it. Then it returns "[hidden]".
func DisplayName(name, value string) string {
	other := func(r rune) bool {
		return r != '.' && r != '_' && r != '-' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	}
	dotted := strings.Trim(name, ".") != "" && strings.Contains(name, ".")
	word := len(name) <= undottedBytesMax && !strings.ContainsAny(name, "0123456789") && strings.Trim(value, "=") != ""
	if len(name) > nameBytesMax || strings.ContainsFunc(name, other) || !dotted && !word {
		return "[hidden]"
	}
	return name
}

// editDistance returns the number of characters to insert, delete, replace or swap with their neighbor to turn a into b. This is the
// optimal string alignment distance, calculated with three rows of its table.
func editDistance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row[0] = i + 1
		for j := range len(b) {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			row[j+1] = min(last[j+1]+1, row[j]+1, last[j]+cost)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}
