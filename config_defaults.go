package omnibus

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/cluster"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

const (
	// maxDuration stands for any duration that a time.Duration cannot hold. The sum of two of them does not overflow.
	maxDuration = time.Duration(math.MaxInt64 / 2)
	// javaIntMax is the longest duration that a Java setting of type INT can hold.
	javaIntMax = math.MaxInt32 * time.Millisecond
	// idempotentInFlightMax is how many batches of a producer a broker remembers per partition.
	idempotentInFlightMax = 5
	defaultClientID       = "omnibus"
)

// numericSetting has the range and the default of one numeric field of Config. No other code repeats them.
type numericSetting[T int | int64 | time.Duration] struct {
	field      string
	javaName   string
	ptr        func(*Config) *T
	def        T
	min, max   T
	noneValue  T      // The value that None stands for.
	noneEffect string // The effect of None, for error messages; "" if the field does not accept None.
}

// durationSettings, countSettings and byteSettings have every numeric field of Config, in the order of Config.
var durationSettings = []numericSetting[time.Duration]{
	{"Linger", "linger.ms", func(c *Config) *time.Duration { return &c.Linger }, 5 * time.Millisecond, 0, maxDuration, 0, "no lingering"},
	{"MaxBlock", "max.block.ms", func(c *Config) *time.Duration { return &c.MaxBlock }, time.Minute, 0, maxDuration, 0, "never waiting"},
	{"DeliveryTimeout", "delivery.timeout.ms", func(c *Config) *time.Duration { return &c.DeliveryTimeout }, 2 * time.Minute, time.Millisecond, javaIntMax, 0, ""},
	{"RequestTimeout", "request.timeout.ms", func(c *Config) *time.Duration { return &c.RequestTimeout }, 30 * time.Second, time.Millisecond, javaIntMax, 0, ""},
	{"ReplicationTimeout", "omnibus.replication.timeout.ms", func(c *Config) *time.Duration { return &c.ReplicationTimeout }, 0, 0, javaIntMax, 0, ""},
	{"OutageTimeout", "omnibus.outage.timeout.ms", func(c *Config) *time.Duration { return &c.OutageTimeout }, 0, 0, maxDuration, 0, ""},
	{"CloseTimeout", "omnibus.close.timeout.ms", func(c *Config) *time.Duration { return &c.CloseTimeout }, 30 * time.Second, 0, maxDuration, 0, "not waiting"},
	{"RetryBackoff", "retry.backoff.ms", func(c *Config) *time.Duration { return &c.RetryBackoff }, 100 * time.Millisecond, 0, maxDuration, 0, "no backoff"},
	{"RetryBackoffMax", "retry.backoff.max.ms", func(c *Config) *time.Duration { return &c.RetryBackoffMax }, time.Second, 0, maxDuration, 0, "no backoff"},
	{"ReconnectBackoff", "reconnect.backoff.ms", func(c *Config) *time.Duration { return &c.ReconnectBackoff }, 50 * time.Millisecond, 0, maxDuration, 0, "no backoff"},
	{"ReconnectBackoffMax", "reconnect.backoff.max.ms", func(c *Config) *time.Duration { return &c.ReconnectBackoffMax }, time.Second, 0, maxDuration, 0, "no backoff"},
	{"ConnectTimeout", "socket.connection.setup.timeout.ms", func(c *Config) *time.Duration { return &c.ConnectTimeout }, 10 * time.Second, time.Millisecond, maxDuration, 0, ""},
	{"ConnectTimeoutMax", "socket.connection.setup.timeout.max.ms", func(c *Config) *time.Duration { return &c.ConnectTimeoutMax }, 30 * time.Second, time.Millisecond, maxDuration, 0, ""},
	{"ConnectionIdle", "connections.max.idle.ms", func(c *Config) *time.Duration { return &c.ConnectionIdle }, 9 * time.Minute, time.Millisecond, maxDuration, None, "keeping idle connections"},
	{"MetadataMaxAge", "metadata.max.age.ms", func(c *Config) *time.Duration { return &c.MetadataMaxAge }, 5 * time.Minute, 0, maxDuration, 0, "refreshing as often as RetryBackoff allows"},
	{"MetadataMaxIdle", "metadata.max.idle.ms", func(c *Config) *time.Duration { return &c.MetadataMaxIdle }, 5 * time.Minute, 5 * time.Second, maxDuration, 0, ""},
	{"RebootstrapTrigger", "metadata.recovery.rebootstrap.trigger.ms", func(c *Config) *time.Duration { return &c.RebootstrapTrigger }, 5 * time.Minute, 0, maxDuration, 0, "immediately"},
	{"TransactionTimeout", "transaction.timeout.ms", func(c *Config) *time.Duration { return &c.TransactionTimeout }, time.Minute, time.Millisecond, javaIntMax, 0, ""},
	{"AvailabilityTimeout", "partitioner.availability.timeout.ms", func(c *Config) *time.Duration { return &c.AvailabilityTimeout }, 0, 0, maxDuration, 0, ""},
}

var countSettings = []numericSetting[int]{
	{"GzipLevel", "compression.gzip.level", func(c *Config) *int { return &c.GzipLevel }, -1, 1, 9, -1, "the codec's default"},
	{"LZ4Level", "compression.lz4.level", func(c *Config) *int { return &c.LZ4Level }, 9, 1, 17, 0, ""},
	{"ZstdLevel", "compression.zstd.level", func(c *Config) *int { return &c.ZstdLevel }, 1, -131072, 22, 0, ""},
	{"BatchBytes", "batch.size", func(c *Config) *int { return &c.BatchBytes }, 16384, 1, math.MaxInt32, 1, "one record per batch"},
	// The default of BatchBytesMax depends on other fields, see settings.resolveBatchBytesMax.
	{"BatchBytesMax", "omnibus.batch.size.max", func(c *Config) *int { return &c.BatchBytesMax }, 0, 1, math.MaxInt32, 0, ""},
	{"BatchRecordsMax", "omnibus.batch.records.max", func(c *Config) *int { return &c.BatchRecordsMax }, 0, 0, math.MaxInt32, 0, ""},
	{"MaxRequestBytes", "max.request.size", func(c *Config) *int { return &c.MaxRequestBytes }, 1 << 20, 1, math.MaxInt32, 0, ""},
	{"BrokerRequestBytesMax", "omnibus.broker.request.size.max", func(c *Config) *int { return &c.BrokerRequestBytesMax }, 100 << 20, 1, math.MaxInt32, 0, ""},
	{"MaxInFlight", "max.in.flight.requests.per.connection", func(c *Config) *int { return &c.MaxInFlight }, 5, 1, math.MaxInt32, 0, ""},
	{"MaxInFlightPerPartition", "omnibus.max.in.flight.per.partition", func(c *Config) *int { return &c.MaxInFlightPerPartition }, 0, 0, math.MaxInt32, 0, ""},
	{"MaxConnections", "omnibus.connections.max", func(c *Config) *int { return &c.MaxConnections }, 16, 1, 1024, 0, ""},
	{"Retries", "retries", func(c *Config) *int { return &c.Retries }, math.MaxInt32, 0, math.MaxInt32, 0, "no retry"},
	{"SendBufferBytes", "send.buffer.bytes", func(c *Config) *int { return &c.SendBufferBytes }, 0, 1, math.MaxInt32, None, "the operating system's size"},
	{"ReceiveBufferBytes", "receive.buffer.bytes", func(c *Config) *int { return &c.ReceiveBufferBytes }, 32 << 10, 1, math.MaxInt32, None, "the operating system's size"},
}

var byteSettings = []numericSetting[int64]{
	{"BufferBytes", "buffer.memory", func(c *Config) *int64 { return &c.BufferBytes }, 32 << 20, 1, math.MaxInt64, 0, ""},
}

func lookupDurationSetting(javaName string) *numericSetting[time.Duration] {
	return lookupSetting(durationSettings, javaName)
}

func lookupCountSetting(javaName string) *numericSetting[int] {
	return lookupSetting(countSettings, javaName)
}

func lookupByteSetting(javaName string) *numericSetting[int64] {
	return lookupSetting(byteSettings, javaName)
}

// lookupSetting panics if the name is not in the table. All names are constants, and a test looks up each.
func lookupSetting[T int | int64 | time.Duration](limits []numericSetting[T], javaName string) *numericSetting[T] {
	return &limits[slices.IndexFunc(limits, func(l numericSetting[T]) bool { return l.javaName == javaName })]
}

// resolve returns the literal value of a field: the default for 0, and noneValue for None if the field accepts None.
func (l *numericSetting[T]) resolve(v T) T {
	switch {
	case v == 0:
		return l.def
	case v == None && l.noneEffect != "":
		return l.noneValue
	default:
		return v
	}
}

// settings is a Config with literal values, where 0 means 0, after Java's implicit rules have been applied. None
// remains in four fields only: ConnectionIdle (never), SendBufferBytes and ReceiveBufferBytes (the operating system's
// default), GzipLevel (the library's default). Brokers are plain "host:port" without duplicates. Logger is never nil.
// Open creates the settings once and nothing changes them afterwards, so they are shared without a lock.
type settings struct {
	Config
	connection   *javaconfig.ConnSecurity // set by resolveSecurity
	schemes      []string                 // the schemes that were written before Brokers
	defaultTopic *topicSettings
	topics       map[string]*topicSettings
	// compressorsBytes is the memory for all compression workers.
	compressorsBytes int64
}

// newSettings resolves and validates c. The notes are for the log: they list effects that the configuration does not
// show. The error is that of Validate.
func newSettings(c Config) (*settings, []Note, error) {
	s, notes := resolveConfig(c)
	more, errs := s.resolveSecurity()
	if err := errors.Join(checkConfig(&c, s), errors.Join(errs...)); err != nil {
		return nil, nil, err
	}
	return s, append(notes, more...), nil
}

// resolveConfig never fails: invalid values in c stay in the result.
func resolveConfig(c Config) (*settings, []Note) {
	known := c.applyServiceDefaults()
	s := &settings{Config: c}
	applyDefaults(&s.Config, durationSettings)
	applyDefaults(&s.Config, countSettings)
	applyDefaults(&s.Config, byteSettings)
	s.applyMemoryLimit(&c, containerMemoryLimit())
	s.ClientID = cmp.Or(s.ClientID, defaultClientID)
	s.Logger = cmp.Or(s.Logger, slog.Default())
	s.Interceptors = slices.Clone(c.Interceptors)
	s.Topics = maps.Clone(c.Topics)
	s.resolveCompressionLevels(&c)
	s.resolveBatchBytesMax(&c)
	if c.MaxConnections == 0 && s.MaxInFlight < idempotentInFlightMax { // which asks for fewer requests in flight
		s.MaxConnections = 1
	}
	notes := slices.Concat(s.normalizeBrokers(&c), s.resolveIdempotence(), s.resolveBackoffs(&c), s.resolveTimeouts(&c), s.ignoredPartitionerNotes())
	return s, slices.Concat(known, notes, s.resolveTopics())
}

func applyDefaults[T int | int64 | time.Duration](c *Config, limits []numericSetting[T]) {
	for i := range limits {
		field := limits[i].ptr(c)
		*field = limits[i].resolve(*field)
	}
}

// normalizeBrokers removes schemes and duplicates from the addresses.
func (s *settings) normalizeBrokers(given *Config) []Note {
	var notes []Note
	s.Brokers = make([]string, 0, len(given.Brokers))
	for _, address := range given.Brokers {
		plain, err := normalizeAddress(address)
		if err != nil {
			continue // Validate reports it.
		}
		if slices.ContainsFunc(s.Brokers, func(b string) bool { return strings.EqualFold(b, plain) }) {
			notes = append(notes, Note{Name: "bootstrap.servers", Text: fmt.Sprintf("%s is listed more than once; duplicates are ignored", plain)})
			continue
		}
		s.Brokers = append(s.Brokers, plain)
		if _, scheme, _ := cutScheme(strings.TrimSpace(address)); scheme != "" && !slices.Contains(s.schemes, scheme) {
			s.schemes = append(s.schemes, scheme)
		}
	}
	return notes
}

// levelNames has the names of the level settings, for the codecs that have levels.
var levelNames = map[Compression]string{
	CompressionGzip: "compression.gzip.level", CompressionLZ4: "compression.lz4.level", CompressionZstd: "compression.zstd.level",
}

// resolveCompressionLevels applies CompressionLevel to each codec that accepts this level and has no level of its own.
func (s *settings) resolveCompressionLevels(given *Config) {
	if given.CompressionLevel == 0 {
		return
	}
	for _, name := range levelNames {
		if l := lookupCountSetting(name); *l.ptr(given) == 0 && l.inRange(given.CompressionLevel) {
			*l.ptr(&s.Config) = l.resolve(given.CompressionLevel)
		}
	}
}

// applyMemoryLimit reduces the default buffer size if the process has a low memory limit. Two of the largest records always
// fit. Compressors get half of the buffer's size. With the default size, they get half of what the limit would allow.
func (s *settings) applyMemoryLimit(given *Config, limitBytes int64) {
	if given.BufferBytes != 0 {
		s.compressorsBytes = s.BufferBytes / 2
		return
	}
	largest := max(s.MaxRequestBytes, s.BatchBytes)
	for _, own := range given.Topics {
		largest = max(largest, own.BatchBytes)
	}
	s.BufferBytes = min(s.BufferBytes, max(limitBytes/bufferMemoryDivisor, 2*int64(largest)))
	s.compressorsBytes = max(s.BufferBytes, limitBytes/bufferMemoryDivisor) / 2
}

// resolveBatchBytesMax sets the default of BatchBytesMax, which depends on three other fields.
func (s *settings) resolveBatchBytesMax(given *Config) {
	switch {
	case given.BatchBytesMax != 0:
	case given.BatchBytes == None: // One record per batch, even with requests in flight.
		s.BatchBytesMax = s.BatchBytes
	default:
		s.BatchBytesMax = max(s.BatchBytes, int(min(int64(s.MaxRequestBytes), s.BufferBytes/2)))
	}
}

// resolveIdempotence applies Java's rule that certain acks and retries turn idempotence off. Java does so silently; here it
// returns a note.
func (s *settings) resolveIdempotence() []Note {
	why := ""
	switch {
	case s.DisableIdempotence:
		return nil
	case s.Retries == 0:
		why = "retries=0 turns idempotence off"
	case s.Acks != AcksAll:
		why = fmt.Sprintf("acks=%s turns idempotence off", s.Acks)
	default:
		return nil
	}
	// A topic may have acks=all even if the others do not. Then the producer id is for that topic.
	s.DisableIdempotence = s.Retries == 0 || !slices.ContainsFunc(slices.Collect(maps.Values(s.Topics)), wantsAllAcks)
	return []Note{{Name: "enable.idempotence", Text: why + ": a retry may write a record twice or out of order; set enable.idempotence=false if this is intended"}}
}

func wantsAllAcks(t TopicConfig) bool { return t.Acks != nil && *t.Acks == AcksAll }

// resolveBackoffs applies Java's rules for pairs of a duration and its maximum.
func (s *settings) resolveBackoffs(given *Config) []Note {
	if given.ReconnectBackoff != 0 && given.ReconnectBackoffMax == 0 {
		s.ReconnectBackoffMax = s.ReconnectBackoff
	}
	var notes []Note
	flatten := func(name string, base *time.Duration, most time.Duration) {
		if *base <= most {
			return
		}
		notes = append(notes, Note{Name: name, Text: fmt.Sprintf("%s exceeds its maximum, so it is always %s", formatDuration(*base), formatDuration(most))})
		*base = most
	}
	flatten("retry.backoff.ms", &s.RetryBackoff, s.RetryBackoffMax)
	flatten("reconnect.backoff.ms", &s.ReconnectBackoff, s.ReconnectBackoffMax)
	flatten("socket.connection.setup.timeout.ms", &s.ConnectTimeout, s.ConnectTimeoutMax)
	if s.MetadataMaxAge == 0 {
		s.MetadataMaxAge = max(s.RetryBackoff, time.Millisecond)
	}
	return notes
}

// resolveTimeouts fits the timeout that was not set to the one that was: the default of the delivery timeout is raised, as in Java, and
// that of the request timeout is lowered. If both were set, a conflict is an error, see configChecker.checkDeliveryTimeout.
func (s *settings) resolveTimeouts(given *Config) []Note {
	least := s.Linger + s.RequestTimeout
	half := ((s.DeliveryTimeout - s.Linger) / 2).Truncate(time.Millisecond) // leaves time for a retry
	if given.DeliveryTimeout != 0 && given.RequestTimeout == 0 && s.DeliveryTimeout < minDeliveryTimeout(s.DeliveryTimeout, s.Linger, s.RequestTimeout) && half > 0 {
		s.RequestTimeout = half
		return []Note{{Name: "request.timeout.ms", Text: fmt.Sprintf("lowered to %s, so that two requests fit into delivery.timeout.ms", formatDuration(half))}}
	}
	if given.DeliveryTimeout != 0 || s.DeliveryTimeout >= least {
		return nil
	}
	s.DeliveryTimeout = least
	return []Note{{Name: "delivery.timeout.ms", Text: fmt.Sprintf("raised to %s, which is linger.ms plus request.timeout.ms", formatDuration(least))}}
}

// minDeliveryTimeout returns the shortest delivery timeout for a request timeout. A short linger does not count, so that both timeouts
// can have the same value.
func minDeliveryTimeout(timeout, linger, request time.Duration) time.Duration {
	if linger > timeout/8 {
		return linger + request
	}
	return request
}

// ignoredPartitionerNotes returns notes about settings of the default partitioner that have no effect because another partitioner
// is set, and about HaltOnFailure where the order is not guaranteed.
func (s *settings) ignoredPartitionerNotes() []Note {
	var notes []Note
	if s.Partitioner != nil && (s.IgnoreKeys || s.DisableAdaptive || s.AvailabilityTimeout > 0 || s.RackAware) {
		notes = append(notes, Note{Name: "partitioner.class", Text: "partitioner.ignore.keys, .adaptive.partitioning.enable, .availability.timeout.ms and .rack.aware apply only to the default partitioner and are ignored"})
	}
	if s.HaltOnFailure && s.DisableIdempotence && s.MaxInFlight > 1 && s.MaxInFlightPerPartition != 1 {
		notes = append(notes, Note{Name: "omnibus.halt.on.failure", Text: "without idempotence a batch in flight may be written after an earlier one failed; set max.in.flight.requests.per.connection=1 to prevent it"})
	}
	return notes
}

// resolveTopics resolves the settings of every topic in Config.Topics, in the order of their names.
func (s *settings) resolveTopics() []Note {
	base := s.topicDefaults()
	s.defaultTopic = &base
	s.topics = make(map[string]*topicSettings, len(s.Topics))
	var notes []Note
	for _, name := range slices.Sorted(maps.Keys(s.Topics)) {
		t, more := s.resolveTopic(name, s.Topics[name])
		s.topics[name] = &t
		notes = append(notes, more...)
	}
	return notes
}

// formatDuration formats d without the trailing zero minutes and seconds of Duration.String.
func formatDuration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// bufferMemoryDivisor is the divisor for the default of BufferBytes: the buffer gets an eighth of the process's memory limit.
// While a broker hangs and the buffer is full, a program with Go's default garbage collector settings uses three times
// the size of the buffer.
const bufferMemoryDivisor = 8

// containerMemoryLimit returns the memory limit of the process's container, in bytes. It reads the files once, because each call of
// Config.Properties needs it.
var containerMemoryLimit = sync.OnceValue(func() int64 { return cgroupMemoryLimit(os.DirFS("/")) })

// cgroupMemoryLimit returns the lowest memory limit of the process's control group and its parents, or math.MaxInt64 if
// there is none or if root does not have Linux's files.
func cgroupMemoryLimit(root fs.FS) int64 {
	limit := int64(math.MaxInt64)
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return limit
	}
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
		if len(fields) < 3 {
			continue
		}
		folder, file := "sys/fs/cgroup", "memory.max"
		switch fields[1] {
		case "":
		case "memory":
			folder, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		default:
			continue
		}
		for group := path.Clean("/" + fields[2]); ; group = path.Dir(group) { // in a container, the path may be that of the host
			text, _ := fs.ReadFile(root, path.Join(folder, group, file))
			if bytes, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil { // or "max"
				limit = min(limit, bytes)
			}
			if group == "/" {
				break
			}
		}
	}
	return limit
}

// applyServiceDefaults recognizes a managed Kafka service by the broker addresses, and applies the values recommended for it to
// settings that are not set.
func (c *Config) applyServiceDefaults() []Note {
	var addresses []string
	for _, address := range c.Brokers {
		if plain, err := normalizeAddress(address); err == nil {
			addresses = append(addresses, plain)
		}
	}
	service := cluster.DetectManagedService(addresses)
	if service == nil {
		return nil
	}
	var notes []Note
	for _, setting := range service.Settings {
		if c.isSet(setting.Name) || c.batchSizeExceedsLimit(setting) {
			continue
		}
		if _, err := c.Set(setting.Name, setting.Value); err == nil {
			notes = append(notes, Note{Name: setting.Name, Text: service.Name + " " + setting.Why, Service: service.Name})
		}
	}
	return notes
}

// batchSizeExceedsLimit reports whether the program has configured batches that are larger than the service's setting allows. The
// setting is then not applied, so that the configuration stays valid.
func (c *Config) batchSizeExceedsLimit(setting cluster.ServiceSetting) bool {
	if setting.Name == "request.timeout.ms" { // or a delivery timeout, which it might exceed
		return c.DeliveryTimeout != 0 || slices.ContainsFunc(slices.Collect(maps.Values(c.Topics)), func(t TopicConfig) bool { return t.DeliveryTimeout != 0 })
	}
	if setting.Name != "max.request.size" {
		return false
	}
	most, err := strconv.Atoi(setting.Value)
	batches := c.BatchBytesMax
	for _, own := range c.Topics {
		batches = max(batches, own.BatchBytesMax)
	}
	return err == nil && batches > most
}

// isSet reports whether c has a value for the numeric setting with this Java name.
func (c *Config) isSet(javaName string) bool {
	return isSet[time.Duration](c, durationSettings, javaName) || isSet(c, countSettings, javaName) || isSet(c, byteSettings, javaName)
}

func isSet[T int | int64 | time.Duration](c *Config, limits []numericSetting[T], javaName string) bool {
	return slices.ContainsFunc(limits, func(l numericSetting[T]) bool { return l.javaName == javaName && *l.ptr(c) != 0 })
}
