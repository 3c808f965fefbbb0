package relay

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// mysqlOptions are those of the client mysql, by their names with hyphens. One without a value has "1".
type mysqlOptions map[string]string

func (o mysqlOptions) enabled(name string) bool {
	return slices.Contains([]string{"1", "on", "true"}, strings.ToLower(o[name]))
}

// readOptionFile reads the groups for clients from an option file of MySQL, by default from ~/.my.cnf if that exists.
func readOptionFile(path string) (mysqlOptions, error) {
	optional := path == ""
	if optional {
		home, err := os.UserHomeDir()
		if err != nil {
			return mysqlOptions{}, nil
		}
		path = filepath.Join(home, ".my.cnf")
	}
	text, err := os.ReadFile(path)
	if optional && errors.Is(err, fs.ErrNotExist) {
		return mysqlOptions{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("the option file: %w", err)
	}
	o, err := parseOptions(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return o, nil
}

// parseOptions returns an error for what it does not support and might weaken TLS. Its errors contain no value.
func parseOptions(text string) (mysqlOptions, error) {
	o, group, n := make(mysqlOptions), "", 0
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		n++
		switch line = strings.TrimSpace(withoutComment(line)); {
		case line == "" || line[0] == ';':
		case line[0] == '!':
			return nil, fmt.Errorf("line %d includes other files, which is not supported: specify a file without includes in defaults-file", n)
		case line[0] == '[' && strings.HasSuffix(line, "]"):
			group = strings.ToLower(strings.TrimSpace(line[1 : len(line)-1]))
		case line[0] == '[' || group == "":
			return nil, fmt.Errorf("line %d is not in a group: want UTF-8 text that begins with [client]", n)
		case group == "client" || group == "client-server" || group == "client-mariadb":
			name, value := parseOption(line)
			if !isSupported(name, value) {
				return nil, fmt.Errorf("line %d has an unsupported TLS option: want ssl-mode, ssl-ca, ssl-cert or ssl-key, "+
					"or ssl or ssl-verify-server-cert with 0 or 1", n)
			}
			o[name] = value
		}
	}
	return o, nil
}

// isSupported reports whether an option has no effect on the connection's safety, or has the effect that it asks for.
func isSupported(name, value string) bool {
	if name == "ssl" || name == "ssl-verify-server-cert" {
		return slices.Contains([]string{"1", "on", "true", "0", "off", "false"}, strings.ToLower(value))
	}
	secures := strings.HasPrefix(name, "ssl") || strings.HasPrefix(name, "tls") || name == "server-public-key-path"
	return !secures || slices.Contains(mysqlParameters, name)
}

var optionEscapes = strings.NewReplacer(`\b`, "\b", `\t`, "\t", `\n`, "\n", `\r`, "\r", `\s`, " ", `\\`, `\`, `\"`, `"`, `\'`, `'`)

func parseOption(line string) (name, value string) {
	name, value, hasValue := strings.Cut(line, "=")
	name, value = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(name)), "_", "-"), strings.TrimSpace(value)
	if name = strings.TrimPrefix(name, "loose-"); strings.HasPrefix(name, "enable-ssl") {
		name = strings.TrimPrefix(name, "enable-")
	}
	for _, prefix := range []string{"skip-", "disable-"} {
		if name, negated := strings.CutPrefix(name, prefix); negated {
			return name, "0"
		}
	}
	if !hasValue && name != "password" { // which asks for one
		return name, "1"
	}
	if len(value) > 1 && value[0] == value[len(value)-1] && (value[0] == '"' || value[0] == '\'') {
		value = value[1 : len(value)-1]
	}
	return name, optionEscapes.Replace(value)
}

// withoutComment cuts a line at its first # outside quotes.
func withoutComment(line string) string {
	quote := byte(0)
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case quote == 0 && c == '#':
			return line[:i]
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote != 0 && c == '\\':
			i++
		case c == quote:
			quote = 0
		}
	}
	return line
}
