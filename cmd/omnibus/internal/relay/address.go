package relay

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/lib/pq"
)

// errAddress does not contain the address, because that may have a password.
var errAddress = errors.New("DATABASE is neither a URL (postgres://user@host/name or mysql://user@host/name, " +
	"with %40 for @ and %2F for / in a password) nor key=value pairs (with quotes around values that contain spaces); " +
	"the command reads only Postgres, MySQL and MariaDB, and the Go package sqloutbox also SQLite")

// parseAddress parses an address as libpq does.
func parseAddress(address string) (pq.Config, error) {
	address, err := moveHostsToParams(address)
	if err != nil {
		return pq.Config{}, err
	}
	config, err := pq.NewConfig(address)
	if err != nil {
		return pq.Config{}, errAddress
	}
	hosts := []string{config.Host}
	for _, other := range config.Multi {
		hosts = append(hosts, other.Host)
	}
	for _, host := range hosts {
		if !isValidHost(host) {
			return pq.Config{}, fmt.Errorf("DATABASE has the host %q: want a host name, an IP address or a socket directory, "+
				"with ports given separately: host=db1,db2 port=5432,5432", host)
		}
	}
	return config, nil
}

// moveHostsToParams moves the hosts and ports of a URL to its parameters, because pq accepts several hosts only there.
func moveHostsToParams(address string) (string, error) {
	scheme, rest, ok := strings.Cut(address, "://")
	if !ok || scheme != "postgres" && scheme != "postgresql" {
		return address, nil
	}
	authority, name, query := rest, "", ""
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		authority = rest[:i]
		name, query, _ = strings.Cut(rest[i:], "?")
	}
	parameters, err := url.ParseQuery(query)
	if err != nil || strings.Contains(name, "@") || query != "" && !strings.Contains(query, "=") { // a password contained / or ?
		return "", errAddress
	}
	user := authority[:strings.LastIndexByte(authority, '@')+1]
	var hosts, ports []string
	for part := range strings.SplitSeq(authority[len(user):], ",") {
		host, port := part, ""
		if colon := strings.LastIndexByte(part, ':'); colon > strings.LastIndexByte(part, ']') {
			host, port = part[:colon], part[colon+1:]
		}
		if host, err = url.PathUnescape(host); err != nil {
			return "", errAddress
		}
		hosts, ports = append(hosts, strings.Trim(host, "[]")), append(ports, port)
	}
	if all := strings.Join(hosts, ","); strings.Trim(all, ",") != "" && !parameters.Has("host") {
		parameters.Set("host", all)
	}
	if strings.Join(ports, "") != "" && !parameters.Has("port") {
		for i, port := range ports {
			ports[i] = cmp.Or(port, "5432")
		}
		parameters.Set("port", strings.Join(ports, ","))
	}
	return scheme + "://" + user + name + "?" + parameters.Encode(), nil
}

// isValidHost reports whether name can be a host.
func isValidHost(name string) bool {
	if _, err := netip.ParseAddr(name); err == nil || filepath.IsAbs(name) || strings.HasPrefix(name, "@") {
		return true
	}
	return !strings.ContainsAny(name, " :/@[]")
}
