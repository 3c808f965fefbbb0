package clientconfig

import (
	"cmp"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
)

// defaultPort is the port that librdkafka and rpk use for an address without one.
const defaultPort = "9092"

// addDefaultPorts adds the default port to addresses without one, because Java requires a port.
func addDefaultPorts(value string) (java, note string) {
	addresses := strings.Split(value, ",")
	for i, address := range addresses {
		address = strings.TrimSpace(address)
		addresses[i] = address
		scheme, host, found := strings.Cut(address, "://")
		if !found {
			scheme, host = "", address
		}
		if _, _, err := net.SplitHostPort(host); err == nil || host == "" || strings.ContainsAny(host, "/@") {
			continue
		}
		if host = net.JoinHostPort(strings.Trim(host, "[]"), defaultPort); found {
			host = scheme + "://" + host
		}
		addresses[i] = host
	}
	return strings.Join(slices.DeleteFunc(addresses, func(a string) bool { return a == "" }), ","), ""
}

// ceilMillis rounds fractions of a millisecond up, so that a short time does not become 0.
func ceilMillis(value string) (java, note string) {
	millis, err := strconv.ParseFloat(value, 64)
	if err != nil || millis != millis || math.Abs(millis) > 1e15 || millis == math.Trunc(millis) {
		return strings.TrimSuffix(value, ".0"), ""
	}
	java = strconv.FormatInt(int64(math.Ceil(millis)), 10)
	return java, "rounded up to " + java + " ms"
}

// convertBool converts a boolean value to Java's form.
func convertBool(value string) (java, note string) {
	switch strings.ToLower(value) {
	case "true", "t", "1":
		return "true", ""
	case "false", "f", "0":
		return "false", ""
	}
	return value, ""
}

// specialValueConverter returns a function that converts one special value of librdkafka's, in any case, to Java's for the same thing.
func specialValueConverter(special, java string) func(string) (string, string) {
	return func(value string) (string, string) {
		if strings.EqualFold(value, special) {
			return java, ""
		}
		return value, ""
	}
}

// kilobytesToBytes converts kilobytes to bytes.
func kilobytesToBytes(value string) (java, note string) {
	n, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		return value, ""
	}
	return strconv.FormatInt(n<<10, 10), ""
}

// inlinePEM converts PEM text on one line, in which newlines may be written as \n.
func inlinePEM(value string) (java, note string) { return strings.ReplaceAll(value, `\n`, "\n"), "" }

// convertCipherSuites converts OpenSSL's names of cipher suites to the standard names. It also replaces the separator ':' by ','.
func convertCipherSuites(value string) (java, note string) {
	suites := strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(":, ", r) })
	for i, name := range suites {
		suites[i] = cmp.Or(opensslSuites[name], name)
	}
	return strings.Join(suites, ","), ""
}

// opensslSuites has the cipher suites that crypto/tls considers secure.
var opensslSuites = map[string]string{
	"ECDHE-ECDSA-AES128-GCM-SHA256": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
	"ECDHE-ECDSA-AES256-GCM-SHA384": "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
	"ECDHE-ECDSA-CHACHA20-POLY1305": "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
	"ECDHE-RSA-AES128-GCM-SHA256":   "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"ECDHE-RSA-AES256-GCM-SHA384":   "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
	"ECDHE-RSA-CHACHA20-POLY1305":   "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
}

// convertCALocation converts "probe" to the empty value, which means the system's CAs.
func convertCALocation(value string) (java, note string) {
	return specialValueConverter("probe", "")(value)
}

// quoteJAAS quotes a value for a JAAS configuration.
func quoteJAAS(value string) string {
	return `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", `\n`, "\r", `\r`).Replace(value) + `"`
}
