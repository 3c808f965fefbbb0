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
	"github.com/omnibus-kafka/omnibus/internal/glossary"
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

// configChecker collects errors. A rule about several fields is skipped if one of the fields is already invalid by itself.
type configChecker struct {
	given   *Config
	s       *settings
	invalid map[string]bool
	errs    []error
}

func checkConfig(given *Config, s *settings) error {
	k := &configChecker{given: given, s: s, invalid: map[string]bool{}}
	checkRanges(k, durationSettings)
	checkRanges(k, countSettings)
	checkRanges(k, byteSettings)
	k.checkEnums()
	k.checkBrokers()
	k.checkCompressionLevel()
	k.checkSizes()
	k.checkIdempotence()
	k.checkTimeouts()
	k.checkOtherFields()
	k.checkJournal()
	k.checkTransactions()
	for _, name := range slices.Sorted(maps.Keys(given.Topics)) {
		k.checkTopic(name, given.Topics[name])
	}
	return errors.Join(k.errs...)
}

func (k *configChecker) addError(field, javaName string, value any, want string) {
	k.invalid[field] = true
	k.errs = append(k.errs, &ConfigError{field, javaName, fmt.Sprint(value), want})
}

func (k *configChecker) allValid(fields ...string) bool {
	return !slices.ContainsFunc(fields, func(field string) bool { return k.invalid[field] })
}

func checkRanges[T int | int64 | time.Duration](k *configChecker, limits []numericSetting[T]) {
	for i := range limits {
		l := &limits[i]
		v := *l.ptr(k.given)
		if want := l.missingUnit(v); want != "" {
			k.addError(l.field, l.javaName, v, want)
		} else if !l.inRange(v) {
			k.addError(l.field, l.javaName, decodeExactly(v), l.describeRange())
		}
	}
}

// missingUnit returns advice if v is so short a duration that it was meant in milliseconds, or else "". Only a linger is of use
// below a millisecond.
func (l *numericSetting[T]) missingUnit(v T) string {
	shortest := time.Millisecond
	if l.field == "Linger" {
		shortest = time.Microsecond
	}
	if d, isDuration := any(v).(time.Duration); !isDuration || d <= 0 || d >= shortest {
		return ""
	}
	return fmt.Sprintf("at least %v; a time.Duration counts nanoseconds, so write %d * time.Millisecond if you mean milliseconds", max(shortest, time.Duration(l.min)), v)
}

// decodeExactly returns the number that the program passed to Exactly.
func decodeExactly[T int | int64 | time.Duration](v T) T {
	if v == exactlyMinusOne {
		return -1
	}
	return v
}

// inRange reports whether v is valid for the field.
func (l *numericSetting[T]) inRange(v T) bool {
	return v == 0 || v == None && l.noneEffect != "" || l.min <= v && v <= l.max
}

// describeRange describes the valid range.
func (l *numericSetting[T]) describeRange() string {
	text := fmt.Sprintf("%v to %v", l.min, l.max)
	if int64(l.max) >= int64(maxDuration) {
		text = fmt.Sprintf("%v or more", l.min)
	}
	if l.def != 0 && l.def != None {
		text += fmt.Sprintf(", 0 for the default %v", l.def)
	}
	if l.noneEffect != "" {
		text += ", None for " + l.noneEffect
	}
	return text
}

func (k *configChecker) checkEnums() {
	checkEnum(k, "Acks", "acks", k.given.Acks, acksNames)
	checkEnum(k, "Compression", "compression.type", k.given.Compression, compressionNames)
	checkEnum(k, "MetadataRecovery", "metadata.recovery.strategy", k.given.MetadataRecovery, recoveryNames)
	checkEnum(k, "DNSLookup", "client.dns.lookup", k.given.DNSLookup, dnsNames)
}

func checkEnum[T ~int8](k *configChecker, field, javaName string, v T, names []string) {
	if !isValidEnum(v, names) {
		k.addError(field, javaName, enumName(v, names), "one of the constants, for "+strings.Join(names, ", "))
	}
}

func (k *configChecker) checkBrokers() {
	if len(k.given.Brokers) == 0 && k.given.Discover == nil {
		k.addError("Brokers", "bootstrap.servers", "empty", `at least one address, such as "localhost:9092"`)
	}
	for i, address := range k.given.Brokers {
		if _, err := normalizeAddress(address); err != nil {
			k.addError(fmt.Sprintf("Brokers[%d]", i), "bootstrap.servers", strconv.Quote(redactCredentials(address)), err.Error())
		}
	}
}

// checkSizes checks for batches that never fit in the buffer. Java detects this only when it sends.
func (k *configChecker) checkSizes() {
	s := k.s
	if !k.allValid("BatchBytes", "BufferBytes") {
		return
	}
	if s.BufferBytes < int64(s.BatchBytes) {
		k.addError("BufferBytes", "buffer.memory", s.BufferBytes, fmt.Sprintf("at least BatchBytes (batch.size), which is %d: raise it, or lower batch.size", s.BatchBytes))
	}
	if k.given.BatchBytesMax != 0 && k.allValid("BatchBytesMax", "MaxRequestBytes", "BufferBytes") {
		k.checkBatchBytesMax("BatchBytesMax", s.BatchBytes, s.BatchBytesMax)
	}
}

func (k *configChecker) checkBatchBytesMax(field string, batchBytes, batchBytesMax int) {
	most := int64(max(batchBytes, k.s.MaxRequestBytes))
	most = min(most, k.s.BufferBytes)
	if batchBytesMax < batchBytes || int64(batchBytesMax) > most {
		k.addError(field, "omnibus.batch.size.max", batchBytesMax,
			fmt.Sprintf("%d (batch.size) to %d (max.request.size, and no more than buffer.memory), 0 for the default", batchBytes, most))
	}
}

// checkIdempotence applies Java's rule: a setting that turns idempotence off is an error only if idempotence was requested
// explicitly.
func (k *configChecker) checkIdempotence() {
	c, s := k.given, k.s
	if c.requireIdempotence {
		if s.Retries == 0 {
			k.addError("Retries", "retries", 0, "1 or more, or 0 for the default, because enable.idempotence=true is set")
		}
		if c.Acks != AcksAll && k.allValid("Acks") {
			k.addError("Acks", "acks", c.Acks, "AcksAll (all), because enable.idempotence=true is set")
		}
	}
	if !s.DisableIdempotence && s.MaxInFlight > idempotentInFlightMax {
		k.addError("MaxInFlight", "max.in.flight.requests.per.connection", s.MaxInFlight,
			fmt.Sprintf("at most %d, because a broker detects duplicates only among the last %[1]d batches; "+
				"or set DisableIdempotence (enable.idempotence=false)", idempotentInFlightMax))
	}
}

func (k *configChecker) checkTimeouts() {
	s := k.s
	if k.given.DeliveryTimeout == 0 || !k.allValid("DeliveryTimeout", "Linger", "RequestTimeout") {
		return // The default is raised instead, see settings.resolveTimeouts.
	}
	k.checkDeliveryTimeout("DeliveryTimeout", s.DeliveryTimeout, s.Linger)
}

// checkDeliveryTimeout requires enough time for a request. Java always adds the linger time. Here a short linger time is ignored,
// so that both timeouts can have the same value.
func (k *configChecker) checkDeliveryTimeout(field string, timeout, linger time.Duration) {
	sum, least := "request.timeout.ms", minDeliveryTimeout(timeout, linger, k.s.RequestTimeout)
	if least > k.s.RequestTimeout {
		sum = "linger.ms plus " + sum
	}
	if timeout < least {
		k.addError(field, "delivery.timeout.ms", formatDuration(timeout),
			fmt.Sprintf("at least %s, which is %s: raise it, or lower %[1]s", sum, formatDuration(least)))
	}
}

// checkCompressionLevel checks CompressionLevel against the range of the codec in use.
func (k *configChecker) checkCompressionLevel() {
	name := levelNames[k.given.Compression]
	if name == "" {
		return
	}
	if l := lookupCountSetting(name); *l.ptr(k.given) == 0 && !l.inRange(k.given.CompressionLevel) {
		k.addError("CompressionLevel", name, k.given.CompressionLevel, fmt.Sprintf("%d to %d for %s, 0 for the default %d", l.min, l.max, k.given.Compression, l.def))
	}
}

func (k *configChecker) checkOtherFields() {
	c := k.given
	if len(c.ClientID) > math.MaxInt16 {
		k.addError("ClientID", "client.id", fmt.Sprintf("%d bytes long", len(c.ClientID)), fmt.Sprintf("at most %d bytes", math.MaxInt16))
	}
	if c.RackAware && c.Rack == "" {
		k.addError("Rack", "client.rack", "empty", "the name of this program's rack, because RackAware (partitioner.rack.aware) is set; or unset RackAware")
	}
	for i, interceptor := range c.Interceptors {
		if interceptor == nil {
			k.addError(fmt.Sprintf("Interceptors[%d]", i), "", "nil", "an Interceptor: remove the element")
		}
	}
}

// checkTopic checks the overrides for one topic, each with the range of the field that it replaces.
func (k *configChecker) checkTopic(name string, override TopicConfig) {
	at := fmt.Sprintf("Topics[%q]", name)
	if fault := broker.CheckTopicName(name); fault != "" {
		k.addError(at, "", "an invalid topic name", fault)
	}
	if override.Acks != nil {
		checkEnum(k, at+".Acks", "acks", *override.Acks, acksNames)
		if k.given.requireIdempotence && *override.Acks != AcksAll {
			k.addError(at+".Acks", "acks", *override.Acks, "AcksAll (all), because enable.idempotence=true is set")
		}
	}
	if override.Compression != nil {
		checkEnum(k, at+".Compression", "compression.type", *override.Compression, compressionNames)
	}
	t := k.s.topics[name]
	k.checkTopicCompressionLevel(at, t.codec, override.CompressionLevel)
	checkTopicRange(k, at, lookupDurationSetting("linger.ms"), override.Linger)
	checkTopicRange(k, at, lookupDurationSetting("delivery.timeout.ms"), override.DeliveryTimeout)
	checkTopicRange(k, at, lookupCountSetting("batch.size"), override.BatchBytes)
	checkTopicRange(k, at, lookupCountSetting("omnibus.batch.size.max"), override.BatchBytesMax)
	if override.DeliveryTimeout != 0 && k.allValid(at+".Linger", at+".DeliveryTimeout", "Linger", "RequestTimeout") {
		k.checkDeliveryTimeout(at+".DeliveryTimeout", t.deliveryTimeout, t.linger)
	}
	k.checkTopicSizes(at, override, t)
}

func (k *configChecker) checkTopicSizes(at string, override TopicConfig, t *topicSettings) {
	if !k.allValid(at+".BatchBytes", at+".BatchBytesMax", "BatchBytes", "BatchBytesMax", "MaxRequestBytes", "BufferBytes") {
		return
	}
	switch {
	case override.BatchBytes != 0 && int64(t.batchBytes) > k.s.BufferBytes:
		k.addError(at+".BatchBytes", "batch.size", t.batchBytes, fmt.Sprintf("at most BufferBytes (buffer.memory), which is %d", k.s.BufferBytes))
	case override.BatchBytesMax != 0:
		k.checkBatchBytesMax(at+".BatchBytesMax", t.batchBytes, t.batchBytesMax)
	}
}

func checkTopicRange[T int | int64 | time.Duration](k *configChecker, at string, l *numericSetting[T], v T) {
	if want := l.missingUnit(v); want != "" {
		k.addError(at+"."+l.field, l.javaName, v, want)
	} else if !l.inRange(v) {
		k.addError(at+"."+l.field, l.javaName, decodeExactly(v), strings.Replace(l.describeRange(), "0 for the default", "0 to inherit instead of the default", 1))
	}
}

func (k *configChecker) checkTopicCompressionLevel(at string, codec Compression, level int) {
	if level == 0 {
		return
	}
	name := levelNames[codec]
	if name == "" {
		return // the codec has no levels, or there is no codec
	}
	if l := lookupCountSetting(name); !l.inRange(level) {
		k.addError(at+".CompressionLevel", name, level, fmt.Sprintf("%d to %d for %s, 0 to inherit", l.min, l.max, codec))
	}
}

// checkJournal checks the settings that a journal requires to write each record exactly once.
func (k *configChecker) checkJournal() {
	j, s := k.given.Journal, k.s
	if j == nil {
		return
	}
	if err := j.Validate(); err != nil {
		k.addError("Journal", "", "wrong", err.Error())
	}
	if !s.allIdempotent() {
		k.addError("Journal", "", "set", "acks=all and idempotence for all topics (the defaults): brokers need them to detect duplicates")
	}
	if s.HaltOnFailure {
		k.addError("HaltOnFailure", "omnibus.halt.on.failure", true, "false with a Journal, which always continues after a rejected record")
	}
	if _, ok := s.Partitioner.(hashPartitioner); !ok && s.Partitioner != nil {
		k.addError("Partitioner", "partitioner.class", fmt.Sprintf("%T", s.Partitioner),
			"a partitioner that hashes the key, because with a Journal a record must go to the same partition after a restart"+glossary.OrChoosePartition)
	}
}

// checkTransactions checks the settings that a transactional id requires.
func (k *configChecker) checkTransactions() {
	c := k.given
	if c.TransactionalID == "" {
		return
	}
	if !k.s.allIdempotent() {
		k.addError("TransactionalID", "transactional.id", strconv.Quote(c.TransactionalID), "acks=all and idempotence for all topics (the "+
			"defaults): transactions require them")
	}
	if c.Journal != nil {
		k.addError("TransactionalID", "transactional.id", strconv.Quote(c.TransactionalID),
			"none with a Journal, which delivers records exactly once without transactions")
	}
	if len(c.TransactionalID) > math.MaxInt16 {
		k.addError("TransactionalID", "transactional.id", fmt.Sprintf("%d bytes long", len(c.TransactionalID)), fmt.Sprintf("at most %d bytes", math.MaxInt16))
	}
}

// allIdempotent reports whether all batches are sent with idempotence, so that brokers recognize them.
func (s *settings) allIdempotent() bool {
	for _, t := range s.topics {
		if !t.idempotent {
			return false
		}
	}
	return s.defaultTopic == nil || s.defaultTopic.idempotent
}

// hasWrongAddressSeparator reports whether addresses are separated by something other than a comma.
func hasWrongAddressSeparator(text string) bool {
	between := func(r rune) bool { return r == ';' || r == '|' || unicode.IsSpace(r) }
	return len(strings.FieldsFunc(text, between)) > 1
}

// normalizeAddress returns an element of Config.Brokers as host:port. The text of the error describes the expected format.
func normalizeAddress(address string) (string, error) {
	if hasWrongAddressSeparator(address) {
		return "", errors.New("one address per element")
	}
	address, _, err := cutScheme(strings.TrimSpace(address))
	if err != nil {
		return "", err
	}
	switch {
	case address == "":
		return "", errors.New("host:port, such as localhost:9092")
	case strings.Contains(address, ","):
		return "", errors.New("one address per element: split it at the commas")
	case strings.ContainsAny(address, "@/"):
		return "", errors.New("only host:port, without user, password or path")
	}
	host, port, err := net.SplitHostPort(address)
	switch {
	case err != nil && strings.Count(address, ":") > 1:
		return "", errors.New("an IPv6 address in brackets and a port, such as [::1]:9092")
	case err != nil:
		return "", errors.New("a port after the host, such as host:9092")
	case !isValidHost(host):
		return "", errors.New("a host name or address before the port, such as localhost:9092")
	}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
		return "", errors.New("a port from 1 to 65535 after the host")
	}
	return net.JoinHostPort(host, port), nil
}

func isValidHost(host string) bool {
	if strings.Contains(host, ":") {
		_, err := netip.ParseAddr(host)
		return err == nil
	}
	for i := range len(host) {
		if !broker.IsTopicNameByte(host[i]) {
			return false
		}
	}
	return host != ""
}

// redactCredentials hides the part before an '@', where a URL has the password.
func redactCredentials(address string) string {
	if i := strings.LastIndexByte(address, '@'); i >= 0 {
		return hiddenValue + address[i:]
	}
	return address
}
