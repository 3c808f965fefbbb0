package clientconfig

import (
	"fmt"
	"strconv"
	"strings"
)

// byteOrderMark is written at the beginning of files by some editors.
const byteOrderMark = "\ufeff"

// librdkafkaSpec returns librdkafka's vocabulary.
func librdkafkaSpec() *dialectSpec {
	return &dialectSpec{
		client: "librdkafka", prefix: "topic.", rules: librdkafkaRules, secrets: librdkafkaSecrets,
		combine: func(t *translation) {
			t.convertTimeouts()
			t.convertBatchLimits()
			t.convertCompressionLevel()
			t.convertReconnectBackoff()
			t.convertClientCert()
			t.convertLogin()
		},
	}
}

// readLines parses lines of the form name=value. Lines that begin with '#' are comments. There are no continued lines and
// no escapes.
func readLines(text string, origin func(line int) string) (said []Setting, mistakes []error) {
	number := 0
	for line := range strings.Lines(strings.TrimPrefix(text, byteOrderMark)) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, value, ok := strings.Cut(line, "=")
		if name = strings.TrimSpace(name); !ok || name == "" {
			mistakes = append(mistakes, fmt.Errorf("%s: want name=value", origin(number)))
			continue
		}
		said = append(said, Setting{name, strings.TrimSpace(value), origin(number), number})
	}
	return said, mistakes
}

// convertTimeouts converts librdkafka's three timeouts to Java's two. A request has only one timeout in omnibus; librdkafka gives the
// broker 5 s less. The timeout of a message also limits its requests, which Java requires to be set explicitly.
func (t *translation) convertTimeouts() {
	whole, socket, broker := t.given["message.timeout.ms"], t.given["socket.timeout.ms"], t.given["request.timeout.ms"]
	if whole.Value == "0" {
		t.addNote(whole, "an unlimited timeout is capped at 24 days")
		whole.Value = "2147483647"
	}
	if whole.Value != "" {
		t.set("delivery.timeout.ms", whole.Value, whole)
	}
	request := broker
	if socket.Value != "" {
		request = socket
		if broker.Value != "" {
			t.addNote(broker, "socket.timeout.ms limits the whole request, and the brokers' timeout is 5 s less")
		}
	}
	from := filterNonEmpty(request)
	value := request.Value
	if limit, err := strconv.ParseInt(whole.Value, 10, 64); err == nil {
		linger := int64(5) // the default
		if said := t.given["queue.buffering.max.ms"]; said.Value != "" {
			millis, _ := ceilMillis(said.Value)
			linger, _ = strconv.ParseInt(millis, 10, 64)
		}
		asked, err := strconv.ParseInt(value, 10, 64)
		if value == "" {
			asked, err = 30_000, nil // the default
		}
		if limit = max(limit-linger, 1); err == nil && asked > limit {
			value, from = strconv.FormatInt(limit, 10), append(from, whole)
		}
	}
	if value != "" {
		t.set("request.timeout.ms", value, from...)
	}
}

// convertBatchLimits converts the limits of batches and of requests in flight. omnibus limits batches by bytes, so only a limit of one
// message can be converted. With idempotence, the number of requests in flight is limited to what a broker can check for
// duplicates. Idempotence is on unless the configuration disables it.
func (t *translation) convertBatchLimits() {
	if e := t.given["batch.num.messages"]; e.Value == "1" {
		t.set("batch.size", "0", e)
	} else if e.Value != "" {
		t.addNote(e, "batches are limited by size: batch.size")
	}
	e := t.given["max.in.flight"]
	if e.Value == "" {
		return
	}
	if n, err := strconv.Atoi(e.Value); err == nil && n > 5 && t.idempotent() {
		t.addNote(e, "5, because a broker detects duplicates only among the last 5 batches; enable.idempotence=false removes the limit, "+
			"but retries may then duplicate or reorder records")
		e.Value = "5"
	}
	t.set("max.in.flight.requests.per.connection", e.Value, append(t.givenSettings("enable.idempotence"), e)...)
}

// idempotent reports whether the producer will be idempotent with these settings.
func (t *translation) idempotent() bool {
	on, _ := convertBool(t.value("enable.idempotence"))
	acks, retries := strings.ToLower(t.value("acks")), t.value("retries")
	return on == "true" || on == "" && (acks == "" || acks == "all" || acks == "-1") && retries != "0"
}

// convertCompressionLevel sets the compression level of the chosen codec.
func (t *translation) convertCompressionLevel() {
	level, codec := t.given["compression.level"], t.given["compression.codec"]
	name, value := strings.ToLower(codec.Value), level.Value
	if strings.EqualFold(name, "inherit") {
		name = "none"
	}
	if codec.Value != "" {
		t.set("compression.type", name, codec)
	}
	switch {
	case value == "" || value == "-1":
		return
	case name == "lz4" && value == "0":
		value = "1" // librdkafka's fast level
	case name != "gzip" && name != "lz4" && name != "zstd":
		t.addNote(level, "the codec has no levels, or no codec is set: compression.codec")
		return
	}
	t.set("compression."+name+".level", value, level, codec)
}

// convertReconnectBackoff also sets the maximum pause if only the first pause is given. In Java the first pause would otherwise apply
// every time.
func (t *translation) convertReconnectBackoff() {
	first, longest := t.given["reconnect.backoff.ms"], t.given["reconnect.backoff.max.ms"]
	if first.Value != "" {
		t.set("reconnect.backoff.ms", first.Value, first)
	}
	switch {
	case longest.Value != "":
		t.set("reconnect.backoff.max.ms", longest.Value, longest)
	case first.Value != "":
		t.set("reconnect.backoff.max.ms", "10000", first) // librdkafka's default
	}
}
