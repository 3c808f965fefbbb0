package httpapi

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

// contentTypeHeader has the attribute datacontenttype in Kafka's binding of CloudEvents.
const contentTypeHeader = "content-type"

// cloudEventHeaders returns the attributes of a CloudEvent in binary mode as Kafka's binding names them, in the order of their names. It
// returns nil for other requests.
func cloudEventHeaders(request http.Header) ([]omnibus.Header, error) {
	if request.Get("Ce-Specversion") == "" {
		return nil, nil
	}

	var headers []omnibus.Header
	for name, values := range request {
		attribute, isAttribute := strings.CutPrefix(strings.ToLower(name), "ce-")
		if !isAttribute {
			continue
		}
		if len(values) > 1 {
			return nil, intake.Malformed.Errorf("the request has the header %.100q more than once", name)
		}
		headers = append(headers, omnibus.Header{Key: "ce_" + attribute, Value: []byte(decodeAttribute(values[0]))})
	}
	if contentType := request.Get("Content-Type"); contentType != "" {
		headers = append(headers, omnibus.Header{Key: contentTypeHeader, Value: []byte(contentType)})
	}

	slices.SortFunc(headers, func(a, b omnibus.Header) int { return cmp.Compare(a.Key, b.Key) })
	return headers, nil
}

// decodeAttribute removes the quotes and the percent-encoding of HTTP's binding. Some SDKs encode nothing, so a text such as 5% stays as it is.
func decodeAttribute(value string) string {
	if unquoted, err := strconv.Unquote(value); err == nil && value[0] == '"' {
		value = unquoted
	}
	if decoded, err := url.PathUnescape(value); err == nil && utf8.ValidString(decoded) {
		return decoded
	}
	return value
}

// withBinaryContentType returns an event's headers for data that the agent encodes. A consumer must not parse it as JSON.
func withBinaryContentType(headers []omnibus.Header) []omnibus.Header {
	headers = slices.Clone(headers)
	for i := range headers {
		if headers[i].Key == contentTypeHeader && strings.Contains(string(headers[i].Value), "json") {
			headers[i].Value = []byte("application/octet-stream")
		}
	}
	return headers
}
