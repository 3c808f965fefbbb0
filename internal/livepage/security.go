package livepage

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// contentSecurityPolicy allows the page to load only its own files. It forbids frames, and converting text to markup.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; " +
	"frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
}

// checkRequest returns the status and reason if a request is rejected, otherwise "".
func (h *handler) checkRequest(r *http.Request) (status int, why string) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return http.StatusMethodNotAllowed, r.Method + ": only GET is allowed"
	}
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]") // removes the brackets of an IPv6 address without a port
	if !isLoopback(host) && !slices.ContainsFunc(h.Hosts, func(name string) bool { return strings.EqualFold(name, host) }) {
		return http.StatusForbidden, fmt.Sprintf("host %.100q: only localhost and loopback addresses are served; "+
			"the application can allow others: live.Handler(producer, live.Hosts(name))", host)
	}
	return 0, ""
}

func isLoopback(host string) bool {
	if strings.EqualFold(host, "localhost") {
		return true
	}
	address, err := netip.ParseAddr(host)
	return err == nil && address.Unmap().IsLoopback()
}
