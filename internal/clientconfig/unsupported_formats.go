package clientconfig

import (
	"fmt"
	"regexp"
)

// foreignFormats are files that people mistake for client configurations, with patterns for their beginning.
var foreignFormats = []struct {
	begins *regexp.Regexp
	has    string
}{
	{regexp.MustCompile(`^\s*\{`), "JSON"},
	{regexp.MustCompile(`^\s*<`), "XML"},
	{regexp.MustCompile(`^\s*[\w.-]+\s*\{\s`), "logins for Java's own -Djava.security.auth.login.config; put one of them after sasl.jaas.config="},
	{regexp.MustCompile(`^(\s*(#.*|---)?\n)*[\w.-]+:[ \t]*(#.*)?\n[ \t]+[\w.-]+:`), "YAML, such as Spring's"},
}

// checkUnsupportedFormat returns an error if text is such a file.
func checkUnsupportedFormat(text string) error {
	for _, kind := range foreignFormats {
		if kind.begins.MatchString(text) {
			return fmt.Errorf("%s: want one setting per line, such as bootstrap.servers=localhost:9092", kind.has)
		}
	}
	return nil
}
