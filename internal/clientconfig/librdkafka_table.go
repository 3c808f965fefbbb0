package clientconfig

import "github.com/omnibus-kafka/omnibus/internal/javaconfig"

// These are reasons that several settings share.
const (
	whyVersions = "API versions are always negotiated: Kafka 2.1 or newer is required"
	whyUnsigned = "unsigned tokens are only for tests: use sasl.oauthbearer.method=oidc with a token endpoint"
	whyLogging  = "omnibus has its own log and statistics: Config.Logger and Producer.Stats, or --summary"
	whyChannels = "it is specific to confluent-kafka-go: outcomes come from Send, a Delivery or a callback"
	whyMock     = "use package kafkatest or --embedded instead"
	whyConsumer = "it is a consumer setting"
)

// maxMillis is the largest of Java's times, which is not reached.
const maxMillis = "9223372036854775807"

// librdkafkaRules has the settings of librdkafka 2.15 that a file can have. It omits the consumer settings that Kafka's own
// consumer has too.
var librdkafkaRules = map[string]translationRule{
	// Addresses and names.
	"bootstrap.servers":    {to: "bootstrap.servers", convert: addDefaultPorts},
	"metadata.broker.list": {alias: "bootstrap.servers"},
	"client.id":            {to: "client.id"},
	"client.rack":          {to: "client.rack"},
	"client.dns.lookup":    {to: "client.dns.lookup"},

	// Guarantees.
	"acks":                                  {to: "acks"},
	"request.required.acks":                 {alias: "acks"},
	"enable.idempotence":                    {to: "enable.idempotence", convert: convertBool},
	"enable.gapless.guarantee":              {to: "omnibus.halt.on.failure", convert: convertBool},
	"retries":                               {to: "retries"},
	"message.send.max.retries":              {alias: "retries"},
	"retry.backoff.ms":                      {to: "retry.backoff.ms"},
	"retry.backoff.max.ms":                  {to: "retry.backoff.max.ms"},
	"max.in.flight":                         {},
	"max.in.flight.requests.per.connection": {alias: "max.in.flight"},
	"partitioner":                           {to: "partitioner.class"},
	"queuing.strategy":                      {rejected: "sending the newest records first is not supported: remove it", unless: []string{"fifo"}},
	"transactional.id":                      {to: "transactional.id"},
	"transaction.timeout.ms":                {to: "transaction.timeout.ms"},

	// Batches and memory.
	"queue.buffering.max.ms":                 {to: "linger.ms", convert: ceilMillis},
	"linger.ms":                              {alias: "queue.buffering.max.ms"},
	"queue.buffering.max.kbytes":             {to: "buffer.memory", convert: kilobytesToBytes},
	"queue.buffering.max.messages":           {ignored: "the queue is limited by size: queue.buffering.max.kbytes"},
	"queue.buffering.backpressure.threshold": {ignored: "batches grow while requests are in flight, without a threshold"},
	"batch.size":                             {to: "batch.size"},
	"batch.num.messages":                     {},
	"message.max.bytes":                      {to: "max.request.size"},
	"message.copy.max.bytes":                 {ignored: "every record is copied into its batch"},
	"receive.message.max.bytes":              {ignored: "the size limit of a response is derived from its request"},
	"compression.codec":                      {},
	"compression.type":                       {alias: "compression.codec"},
	"compression.level":                      {},
	"sticky.partitioning.linger.ms":          {ignored: "records without a key change the partition with every batch: batch.size"},
	"delivery.report.only.error":             {ignored: "every record's outcome is counted", unless: []string{"false"}},
	"produce.offset.report":                  {ignored: "offsets are always reported"},

	// Time.
	"message.timeout.ms":  {},
	"delivery.timeout.ms": {alias: "message.timeout.ms"},
	"request.timeout.ms":  {},
	"socket.timeout.ms":   {},

	// Connections.
	"socket.send.buffer.bytes":           {to: "send.buffer.bytes", convert: specialValueConverter("0", "-1")},
	"socket.receive.buffer.bytes":        {to: "receive.buffer.bytes", convert: specialValueConverter("0", "-1")},
	"socket.connection.setup.timeout.ms": {to: "socket.connection.setup.timeout.ms"},
	"connections.max.idle.ms":            {to: "connections.max.idle.ms", convert: specialValueConverter("0", "-1")},
	"reconnect.backoff.ms":               {},
	"reconnect.backoff.max.ms":           {},
	"reconnect.backoff.jitter.ms":        {ignored: "backoffs have 20 percent jitter"},
	"socket.keepalive.enable":            {ignored: "keep-alives are always sent", unless: []string{"true"}},
	"socket.nagle.disable":               {ignored: "Nagle's algorithm is always off", unless: []string{"true"}},
	"socket.max.fails":                   {ignored: "a request that times out closes its connection", unless: []string{"1"}},
	"socket.blocking.max.ms":             {ignored: "librdkafka no longer uses it"},
	"broker.address.ttl":                 {ignored: "host names are resolved for each connection"},
	"broker.address.family":              {ignored: "IPv4 and IPv6 addresses are tried in turn: list the brokers by IP address to choose one", unless: []string{"any"}},
	"broker.version.fallback":            {ignored: whyVersions},
	"api.version.request":                {ignored: whyVersions, unless: []string{"true"}},
	"api.version.request.timeout.ms":     {ignored: whyVersions},
	"api.version.fallback.ms":            {ignored: whyVersions},

	// Metadata.
	"topic.metadata.refresh.interval.ms":       {to: "metadata.max.age.ms", convert: specialValueConverter("-1", maxMillis)},
	"metadata.max.age.ms":                      {ignored: "topic metadata is kept while it is refreshed: topic.metadata.refresh.interval.ms sets how often"},
	"metadata.recovery.strategy":               {to: "metadata.recovery.strategy"},
	"metadata.recovery.rebootstrap.trigger.ms": {to: "metadata.recovery.rebootstrap.trigger.ms"},
	"topic.metadata.refresh.fast.interval.ms":  {ignored: "the backoff is retry.backoff.ms"},
	"topic.metadata.refresh.fast.cnt":          {ignored: "librdkafka no longer uses it"},
	"topic.metadata.refresh.sparse":            {ignored: "metadata is requested only for topics in use", unless: []string{"true"}},
	"topic.metadata.propagation.max.ms":        {ignored: "the producer waits up to max.block.ms for a topic that does not exist yet"},
	"topic.blacklist":                          {rejected: "topics cannot be blocked by a pattern: remove it, and deny them with ACLs"},
	"allow.auto.create.topics":                 {to: "omnibus.allow.auto.create.topics", convert: convertBool},

	// TLS.
	"security.protocol":         {to: "security.protocol"},
	"ssl.cipher.suites":         {to: "ssl.cipher.suites", convert: convertCipherSuites},
	"ssl.curves.list":           {ignored: "crypto/tls chooses the curves"},
	"ssl.sigalgs.list":          {ignored: "crypto/tls chooses the signatures"},
	"ssl.ca.location":           {to: "ssl.truststore.location", convert: convertCALocation},
	"ssl.ca.pem":                {to: "ssl.truststore.certificates", convert: inlinePEM},
	"ssl.ca.certificate.stores": {ignored: "the system's CAs are trusted unless ssl.ca.location specifies others"},
	"ssl.certificate.location":  {},
	"ssl.certificate.pem":       {},
	"ssl.key.location":          {},
	"ssl.key.pem":               {},
	"ssl.key.password":          {to: "ssl.key.password"},
	"ssl.keystore.location":     {to: "ssl.keystore.location"},
	"ssl.keystore.password":     {to: "ssl.keystore.password"},
	"ssl.crl.location":          {rejected: "certificate revocation lists are not supported: remove it if you can do without them"},
	"ssl.providers":             {ignored: "OpenSSL is not used"},
	"ssl.engine.location":       {rejected: "OpenSSL is not used, and hardware keys are not supported: use a key in a file"},
	"ssl.engine.id":             {ignored: "OpenSSL is not used"},
	"enable.ssl.certificate.verification": {rejected: "an unverified broker could be an impostor: set ssl.ca.location to the CA that signed " +
		"its certificate (omnibus doctor shows which), and if necessary disable only the host name check, " +
		"with ssl.endpoint.identification.algorithm=none", unless: []string{"true", "t", "1"}},
	"ssl.endpoint.identification.algorithm": {to: "ssl.endpoint.identification.algorithm", convert: specialValueConverter("none", "")}, // empty: the name is not verified
	"https.ca.location":                     {},
	"https.ca.pem":                          {},

	// SASL.
	"sasl.mechanism":                                    {to: "sasl.mechanism"},
	"sasl.mechanisms":                                   {alias: "sasl.mechanism"},
	"sasl.username":                                     {},
	"sasl.password":                                     {},
	"sasl.kerberos.service.name":                        {to: "sasl.kerberos.service.name"},
	"sasl.kerberos.principal":                           {},
	"sasl.kerberos.keytab":                              {},
	"sasl.kerberos.kinit.cmd":                           {ignored: "no command is run: omnibus reads the keytab (sasl.kerberos.keytab) or the ticket cache of kinit"},
	"sasl.kerberos.min.time.before.relogin":             {ignored: "authentication happens when a connection needs it"},
	"sasl.oauthbearer.method":                           {rejected: "tokens come from a token endpoint: use oidc", unless: []string{"oidc"}},
	"sasl.oauthbearer.config":                           {rejected: whyUnsigned},
	"enable.sasl.oauthbearer.unsecure.jwt":              {rejected: whyUnsigned, unless: []string{"false", "f", "0"}},
	"sasl.oauthbearer.client.id":                        {to: "sasl.oauthbearer.client.credentials.client.id"},
	"sasl.oauthbearer.client.credentials.client.id":     {alias: "sasl.oauthbearer.client.id"},
	"sasl.oauthbearer.client.secret":                    {to: "sasl.oauthbearer.client.credentials.client.secret"},
	"sasl.oauthbearer.client.credentials.client.secret": {alias: "sasl.oauthbearer.client.secret"},
	"sasl.oauthbearer.scope":                            {to: "sasl.oauthbearer.scope"},
	"sasl.oauthbearer.extensions":                       {},
	"sasl.oauthbearer.token.endpoint.url":               {to: "sasl.oauthbearer.token.endpoint.url"},
	"sasl.oauthbearer.grant.type": {to: javaconfig.Retriever, convert: convertGrantType,
		rejected: "want client_credentials or " + javaconfig.JWTBearerGrant, unless: []string{"client_credentials", javaconfig.JWTBearerGrant}},
	"sasl.oauthbearer.assertion.file":                   {to: "sasl.oauthbearer.assertion.file"},
	"sasl.oauthbearer.assertion.algorithm":              {to: "sasl.oauthbearer.assertion.algorithm"},
	"sasl.oauthbearer.assertion.private.key.file":       {to: "sasl.oauthbearer.assertion.private.key.file"},
	"sasl.oauthbearer.assertion.private.key.passphrase": {to: "sasl.oauthbearer.assertion.private.key.passphrase"},
	"sasl.oauthbearer.assertion.claim.iss":              {to: "sasl.oauthbearer.assertion.claim.iss"},
	"sasl.oauthbearer.assertion.claim.sub":              {to: "sasl.oauthbearer.assertion.claim.sub"},
	"sasl.oauthbearer.assertion.claim.aud":              {to: "sasl.oauthbearer.assertion.claim.aud"},
	"sasl.oauthbearer.assertion.claim.exp.seconds":      {to: "sasl.oauthbearer.assertion.claim.exp.seconds"},
	"sasl.oauthbearer.assertion.claim.nbf.seconds":      {to: "sasl.oauthbearer.assertion.claim.nbf.seconds"},
	"sasl.oauthbearer.assertion.claim.jti.include":      {to: "sasl.oauthbearer.assertion.claim.jti.include"},
	"sasl.oauthbearer.assertion.private.key.pem":        {rejected: "put the key in a file, and set sasl.oauthbearer.assertion.private.key.file"},
	"sasl.oauthbearer.assertion.jwt.template.file":      {to: "sasl.oauthbearer.assertion.template.file"},
	"sasl.oauthbearer.metadata.authentication.type": {rejected: "tokens from a cloud metadata service are not supported: " +
		"use a client secret or an assertion, --sasl-password-command, or in Go Config.SASL", unless: []string{"none"}},

	// Logs, statistics and internals.
	"debug":                       {ignored: "use omnibus doctor and --summary for diagnostics"},
	"log_level":                   {ignored: whyLogging},
	"log.queue":                   {ignored: whyLogging},
	"log.thread.name":             {ignored: whyLogging},
	"log.connection.close":        {ignored: whyLogging},
	"statistics.interval.ms":      {ignored: whyLogging, unless: []string{"0"}},
	"enable.metrics.push":         {to: "enable.metrics.push", convert: convertBool},
	"enable.random.seed":          {ignored: "the random number generator seeds itself"},
	"enabled_events":              {ignored: "it is specific to librdkafka's API"},
	"internal.termination.signal": {ignored: "omnibus does not use signals to stop threads"},
	"builtin.features":            {ignored: "all features are built in"},
	"client.software.name":        {ignored: "the client identifies itself to brokers as omnibus, with its version"},
	"client.software.version":     {ignored: "the client identifies itself to brokers as omnibus, with its version"},
	"enable.sparse.connections":   {ignored: "connections are opened only to partition leaders", unless: []string{"true"}},
	"metadata.request.timeout.ms": {ignored: "metadata requests have the same timeout as all others: socket.timeout.ms"},
	"test.mock.num.brokers":       {rejected: whyMock},
	"test.mock.broker.rtt":        {rejected: whyMock},
	"plugin.library.paths":        {ignored: "C libraries cannot be loaded"},

	// Settings that confluent-kafka-go adds.
	"go.batch.producer":               {ignored: whyChannels},
	"go.delivery.reports":             {ignored: whyChannels},
	"go.delivery.report.fields":       {ignored: whyChannels},
	"go.events.channel.size":          {ignored: whyChannels},
	"go.produce.channel.size":         {ignored: whyChannels},
	"go.logs.channel":                 {ignored: whyLogging},
	"go.logs.channel.enable":          {ignored: whyLogging},
	"go.application.rebalance.enable": {ignored: whyConsumer},
	"go.events.channel.enable":        {ignored: whyConsumer},

	// Consumer settings.
	"coordinator.query.interval.ms": {ignored: whyConsumer},
	"enable.auto.commit":            {ignored: whyConsumer},
	"auto.commit.enable":            {ignored: whyConsumer},
	"enable.auto.offset.store":      {ignored: whyConsumer},
	"enable.partition.eof":          {ignored: whyConsumer},
	"fetch.error.backoff.ms":        {ignored: whyConsumer},
	"fetch.message.max.bytes":       {ignored: whyConsumer},
	"fetch.queue.backoff.ms":        {ignored: whyConsumer},
	"fetch.wait.max.ms":             {ignored: whyConsumer},
	"group.protocol.type":           {ignored: whyConsumer},
	"offset.store.method":           {ignored: whyConsumer},
	"offset.store.path":             {ignored: whyConsumer},
	"offset.store.sync.interval.ms": {ignored: whyConsumer},
	"queued.max.messages.kbytes":    {ignored: whyConsumer},
	"queued.min.messages":           {ignored: whyConsumer},
	"consume.callback.max.messages": {ignored: whyConsumer},
}

// librdkafkaSecrets are the settings whose values must not be shown.
var librdkafkaSecrets = []string{
	"sasl.password", "sasl.oauthbearer.client.secret", "sasl.oauthbearer.assertion.private.key.passphrase",
	"sasl.oauthbearer.assertion.private.key.pem", "ssl.key.password", "ssl.key.pem", "ssl.keystore.password",
}

// librdkafkaDefaults are the defaults that differ from Java's, by Java's names.
var librdkafkaDefaults = map[string]string{
	"batch.size":                            "1000000; here a batch of a busy partition grows to omnibus.batch.size.max",
	"buffer.memory":                         "1073741824",
	"connections.max.idle.ms":               "-1",
	"delivery.timeout.ms":                   "300000",
	"enable.idempotence":                    "false, which lets retries duplicate and reorder records",
	"max.in.flight.requests.per.connection": "1000000, without idempotence",
	"max.request.size":                      "1000000",
	"receive.buffer.bytes":                  "-1",
	"reconnect.backoff.max.ms":              "10000",
	"reconnect.backoff.ms":                  "100",
	"request.timeout.ms":                    "60000 (socket.timeout.ms)",
	"send.buffer.bytes":                     "-1",
	"socket.connection.setup.timeout.ms":    "30000",
}
