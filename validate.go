package omnibus

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// ConfigError is an error in a Config or in a single setting. Validate, Open, Set and ParseProperties return it.
// Several errors are joined; errors.As finds the first.
type ConfigError struct {
	// Field is the name of the field in Config, such as "Linger" or `Topics["orders"].Acks`, or "" if the setting has
	// no field.
	Field string
	// JavaName is the Java name of the setting, such as "linger.ms", or "" if the field has none.
	JavaName string
	// Value is the invalid value. Secrets are replaced by "[hidden]".
	Value string
	// Want describes a valid value, and may have advice.
	Want string
}

// Error returns a text with the field, its Java name, the value and what is wanted.
func (e *ConfigError) Error() string {
	name := e.Field
	switch {
	case name == "":
		name = e.JavaName
	case e.JavaName != "":
		name += " (" + e.JavaName + ")"
	}
	return fmt.Sprintf("%s is %s: want %s", name, e.Value, e.Want)
}

// Validate returns all errors in c at once, as *ConfigError values joined with errors.Join, or nil. It reads the files
// that ssl.* names, but does not resolve host names or connect. Open calls it first. Valid settings with a surprising
// effect are not errors: Open logs them.
func (c Config) Validate() error {
	_, _, err := newSettings(c)
	return err
}

// checker collects errors. A rule about several fields is skipped if one of the fields is already invalid by itself.
type checker struct {
	asked *Config
	s     *settings
	bad   map[string]bool
	errs  []error
}

func check(asked *Config, s *settings) error {
	k := &checker{asked: asked, s: s, bad: map[string]bool{}}
	checkLimits(k, durationLimits)
	checkLimits(k, countLimits)
	checkLimits(k, byteLimits)
	k.enums()
	k.brokers()
	k.level()
	k.sizes()
	k.idempotence()
	k.timeouts()
	k.rest()
	k.journal()
	k.transactions()
	for _, name := range slices.Sorted(maps.Keys(asked.Topics)) {
		k.topic(name, asked.Topics[name])
	}
	return errors.Join(k.errs...)
}

func (k *checker) add(field, javaName string, value any, want string) {
	k.bad[field] = true
	k.errs = append(k.errs, &ConfigError{field, javaName, fmt.Sprint(value), want})
}

func (k *checker) sound(fields ...string) bool {
	return !slices.ContainsFunc(fields, func(field string) bool { return k.bad[field] })
}

func checkLimits[T int | int64 | time.Duration](k *checker, limits []limit[T]) {
	for i := range limits {
		l := &limits[i]
		if v := *l.at(k.asked); !l.holds(v) {
			k.add(l.field, l.javaName, asSaid(v), l.want())
		}
	}
}

// asSaid returns the number that the program passed to Exactly.
func asSaid[T int | int64 | time.Duration](v T) T {
	if v == minusOne {
		return -1
	}
	return v
}

// holds reports whether v is valid for the field.
func (l *limit[T]) holds(v T) bool {
	return v == 0 || v == None && l.none != "" || l.min <= v && v <= l.max
}

// want describes the valid range.
func (l *limit[T]) want() string {
	text := fmt.Sprintf("%v to %v", l.min, l.max)
	if int64(l.max) >= int64(forever) {
		text = fmt.Sprintf("%v or more", l.min)
	}
	if l.def != 0 && l.def != None {
		text += fmt.Sprintf(", 0 for the default %v", l.def)
	}
	if l.none != "" {
		text += ", None for " + l.none
	}
	return text
}

func (k *checker) enums() {
	checkEnum(k, "Acks", "acks", k.asked.Acks, acksNames)
	checkEnum(k, "Compression", "compression.type", k.asked.Compression, compressionNames)
	checkEnum(k, "MetadataRecovery", "metadata.recovery.strategy", k.asked.MetadataRecovery, recoveryNames)
	checkEnum(k, "DNSLookup", "client.dns.lookup", k.asked.DNSLookup, dnsNames)
}

func checkEnum[T ~int8](k *checker, field, javaName string, v T, names []string) {
	if !knownEnum(v, names) {
		k.add(field, javaName, enumName(v, names), "one of the constants, for "+strings.Join(names, ", "))
	}
}

func (k *checker) brokers() {
	if len(k.asked.Brokers) == 0 && k.asked.Discover == nil {
		k.add("Brokers", "bootstrap.servers", "empty", `one address or more, such as "localhost:9092"`)
	}
	for i, address := range k.asked.Brokers {
		if _, err := plainAddress(address); err != nil {
			k.add(fmt.Sprintf("Brokers[%d]", i), "bootstrap.servers", strconv.Quote(withoutCredentials(address)), err.Error())
		}
	}
}

// sizes checks for batches that never fit in the buffer. Java detects this only when it sends.
func (k *checker) sizes() {
	s := k.s
	if !k.sound("BatchBytes", "BufferBytes") {
		return
	}
	if s.BufferBytes < int64(s.BatchBytes) {
		k.add("BufferBytes", "buffer.memory", s.BufferBytes, fmt.Sprintf("at least BatchBytes (batch.size), which is %d: raise it, or lower batch.size", s.BatchBytes))
	}
	if k.asked.BatchBytesMax != 0 && k.sound("BatchBytesMax", "MaxRequestBytes", "BufferBytes") {
		k.batchMax("BatchBytesMax", s.BatchBytes, s.BatchBytesMax)
	}
}

func (k *checker) batchMax(field string, batchBytes, batchBytesMax int) {
	most := int64(max(batchBytes, k.s.MaxRequestBytes))
	most = min(most, k.s.BufferBytes)
	if batchBytesMax < batchBytes || int64(batchBytesMax) > most {
		k.add(field, "omnibus.batch.size.max", batchBytesMax,
			fmt.Sprintf("%d (batch.size) to %d (max.request.size, and no more than buffer.memory), 0 for the default", batchBytes, most))
	}
}

// idempotence applies Java's rule: a setting that turns idempotence off is an error only if idempotence was requested
// explicitly.
func (k *checker) idempotence() {
	c, s := k.asked, k.s
	if c.requireIdempotence {
		if s.Retries == 0 {
			k.add("Retries", "retries", 0, "1 or more, or 0 for the default, because enable.idempotence=true was asked for")
		}
		if c.Acks != AcksAll && k.sound("Acks") {
			k.add("Acks", "acks", c.Acks, "AcksAll (all), because enable.idempotence=true was asked for")
		}
	}
	if !s.DisableIdempotence && s.MaxInFlight > idempotentInFlightMax {
		k.add("MaxInFlight", "max.in.flight.requests.per.connection", s.MaxInFlight,
			fmt.Sprintf("at most %d, because a broker tells duplicates among the last %[1]d batches only; or DisableIdempotence (enable.idempotence=false)", idempotentInFlightMax))
	}
}

func (k *checker) timeouts() {
	s := k.s
	if k.asked.DeliveryTimeout == 0 || !k.sound("DeliveryTimeout", "Linger", "RequestTimeout") {
		return // The default is raised instead, see settings.delivery.
	}
	k.delivery("DeliveryTimeout", s.DeliveryTimeout, s.Linger)
}

// delivery requires enough time for a request. Java always adds the linger time. Here a short linger time is ignored,
// so that both timeouts can have the same value.
func (k *checker) delivery(field string, timeout, linger time.Duration) {
	sum, least := "request.timeout.ms", leastDelivery(timeout, linger, k.s.RequestTimeout)
	if least > k.s.RequestTimeout {
		sum = "linger.ms plus " + sum
	}
	if timeout < least {
		k.add(field, "delivery.timeout.ms", plainDuration(timeout),
			fmt.Sprintf("at least %s, which is %s: raise it, or lower %[1]s", sum, plainDuration(least)))
	}
}

// level checks CompressionLevel against the range of the codec in use.
func (k *checker) level() {
	name := levelNames[k.asked.Compression]
	if name == "" {
		return
	}
	if l := countLimit(name); *l.at(k.asked) == 0 && !l.holds(k.asked.CompressionLevel) {
		k.add("CompressionLevel", name, k.asked.CompressionLevel, fmt.Sprintf("%d to %d for %s, 0 for the default %d", l.min, l.max, k.asked.Compression, l.def))
	}
}

func (k *checker) rest() {
	c := k.asked
	if len(c.ClientID) > math.MaxInt16 {
		k.add("ClientID", "client.id", fmt.Sprintf("%d bytes long", len(c.ClientID)), fmt.Sprintf("at most %d bytes", math.MaxInt16))
	}
	if c.RackAware && c.Rack == "" {
		k.add("Rack", "client.rack", "empty", "the name of this program's rack, because RackAware (partitioner.rack.aware) is set; or unset that")
	}
	for i, interceptor := range c.Interceptors {
		if interceptor == nil {
			k.add(fmt.Sprintf("Interceptors[%d]", i), "", "nil", "an Interceptor: leave the element out")
		}
	}
}

// topic checks the overrides for one topic, each with the range of the field that it replaces.
func (k *checker) topic(name string, own TopicConfig) {
	at := fmt.Sprintf("Topics[%q]", name)
	if fault := broker.TopicNameFault(name); fault != "" {
		k.add(at, "", "no topic's name", fault)
	}
	if own.Acks != nil {
		checkEnum(k, at+".Acks", "acks", *own.Acks, acksNames)
		if k.asked.requireIdempotence && *own.Acks != AcksAll {
			k.add(at+".Acks", "acks", *own.Acks, "AcksAll (all), because enable.idempotence=true was asked for")
		}
	}
	if own.Compression != nil {
		checkEnum(k, at+".Compression", "compression.type", *own.Compression, compressionNames)
	}
	t := k.s.topics[name]
	k.topicLevel(at, t.codec, own.CompressionLevel)
	checkTopicLimit(k, at, durationLimit("linger.ms"), own.Linger)
	checkTopicLimit(k, at, durationLimit("delivery.timeout.ms"), own.DeliveryTimeout)
	checkTopicLimit(k, at, countLimit("batch.size"), own.BatchBytes)
	checkTopicLimit(k, at, countLimit("omnibus.batch.size.max"), own.BatchBytesMax)
	if own.DeliveryTimeout != 0 && k.sound(at+".Linger", at+".DeliveryTimeout", "Linger", "RequestTimeout") {
		k.delivery(at+".DeliveryTimeout", t.deliveryTimeout, t.linger)
	}
	k.topicSizes(at, own, t)
}

func (k *checker) topicSizes(at string, own TopicConfig, t *topicSettings) {
	if !k.sound(at+".BatchBytes", at+".BatchBytesMax", "BatchBytes", "BatchBytesMax", "MaxRequestBytes", "BufferBytes") {
		return
	}
	switch {
	case own.BatchBytes != 0 && int64(t.batchBytes) > k.s.BufferBytes:
		k.add(at+".BatchBytes", "batch.size", t.batchBytes, fmt.Sprintf("at most BufferBytes (buffer.memory), which is %d", k.s.BufferBytes))
	case own.BatchBytesMax != 0:
		k.batchMax(at+".BatchBytesMax", t.batchBytes, t.batchBytesMax)
	}
}

func checkTopicLimit[T int | int64 | time.Duration](k *checker, at string, l *limit[T], v T) {
	if !l.holds(v) {
		k.add(at+"."+l.field, l.javaName, asSaid(v), strings.Replace(l.want(), "0 for the default", "0 to inherit instead of the default", 1))
	}
}

func (k *checker) topicLevel(at string, codec Compression, level int) {
	if level == 0 {
		return
	}
	name := levelNames[codec]
	if name == "" {
		return // the codec has no levels, or there is no codec
	}
	if l := countLimit(name); !l.holds(level) {
		k.add(at+".CompressionLevel", name, level, fmt.Sprintf("%d to %d for %s, 0 to inherit", l.min, l.max, codec))
	}
}

// journal checks the settings that a journal requires to write each record exactly once.
func (k *checker) journal() {
	j, s := k.asked.Journal, k.s
	if j == nil {
		return
	}
	if err := j.Validate(); err != nil {
		k.add("Journal", "", "wrong", err.Error())
	}
	if !s.recognized() {
		k.add("Journal", "", "set", "it with Acks AcksAll and idempotence for all topics, the defaults: by these brokers know what they have")
	}
	if s.HaltOnFailure {
		k.add("HaltOnFailure", "omnibus.halt.on.failure", true, "false with a Journal, which goes on behind a record that was refused for good")
	}
	if _, ok := s.Partitioner.(scheme); !ok && s.Partitioner != nil {
		k.add("Partitioner", "partitioner.class", fmt.Sprintf("%T", s.Partitioner),
			"with a Journal one that hashes the key, since a record must go to the same partition after a restart; or set Record.Partition")
	}
}

// transactions checks the settings that a transactional id requires.
func (k *checker) transactions() {
	c := k.asked
	if c.TransactionalID == "" {
		return
	}
	if !k.s.recognized() {
		k.add("TransactionalID", "transactional.id", strconv.Quote(c.TransactionalID), "it with Acks AcksAll and idempotence for all topics, the defaults")
	}
	if c.Journal != nil {
		k.add("TransactionalID", "transactional.id", strconv.Quote(c.TransactionalID),
			"none with a Journal, whose records are in Kafka once for every consumer, and without transactions")
	}
	if len(c.TransactionalID) > math.MaxInt16 {
		k.add("TransactionalID", "transactional.id", fmt.Sprintf("%d bytes long", len(c.TransactionalID)), fmt.Sprintf("at most %d bytes", math.MaxInt16))
	}
}

// recognized reports whether all batches are sent with idempotence, so that brokers recognize them.
func (s *settings) recognized() bool {
	for _, t := range s.topics {
		if !t.idempotent {
			return false
		}
	}
	return s.anyTopic == nil || s.anyTopic.idempotent
}

// severalAddresses reports whether addresses are separated by something other than a comma.
func severalAddresses(text string) bool {
	between := func(r rune) bool { return r == ';' || r == '|' || unicode.IsSpace(r) }
	return len(strings.FieldsFunc(text, between)) > 1
}

// plainAddress returns an element of Config.Brokers as host:port. The text of the error describes the expected format.
func plainAddress(address string) (string, error) {
	if severalAddresses(address) {
		return "", errors.New("one address an element")
	}
	address, _, err := withoutScheme(strings.TrimSpace(address))
	if err != nil {
		return "", err
	}
	switch {
	case address == "":
		return "", errors.New("host:port, such as localhost:9092")
	case strings.Contains(address, ","):
		return "", errors.New("one address an element: split it at its commas")
	case strings.ContainsAny(address, "@/"):
		return "", errors.New("host:port alone, without user, password or path")
	}
	host, port, err := net.SplitHostPort(address)
	switch {
	case err != nil && strings.Count(address, ":") > 1:
		return "", errors.New("an IPv6 address in brackets and a port, such as [::1]:9092")
	case err != nil:
		return "", errors.New("a port behind the host, such as host:9092")
	case !isHost(host):
		return "", errors.New("a host's name or address before the port, such as localhost:9092")
	}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
		return "", errors.New("a port from 1 to 65535 behind the host")
	}
	return net.JoinHostPort(host, port), nil
}

func isHost(host string) bool {
	if strings.Contains(host, ":") {
		_, err := netip.ParseAddr(host)
		return err == nil
	}
	for i := range len(host) {
		if !broker.IsNameByte(host[i]) {
			return false
		}
	}
	return host != ""
}

// withoutCredentials hides the part before an '@', where a URL has the password.
func withoutCredentials(address string) string {
	if i := strings.LastIndexByte(address, '@'); i >= 0 {
		return hiddenValue + address[i:]
	}
	return address
}
