package javaconfig

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
)

const (
	providersName   = "config.providers"
	providersPrefix = "config.providers."
	providerPackage = "org.apache.kafka.common.config.provider."
	// providedBytesMax bounds the size of a file that a provider reads.
	providedBytesMax = 1 << 20
)

// referencePattern matches ${provider:key} or ${provider:path:key}, like Kafka's ConfigTransformer.
var referencePattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`) })

// Providers look up values outside of the configuration (KIP-297): in the environment, in .properties files, or in the files of
// a directory.
type Providers struct{ byName map[string]provider }

// provider is a configured provider.
type provider struct {
	class string
	// allowed are the directories whose files may be read (allowed.paths); nil allows all. pattern must match the names of
	// variables (allowlist.pattern); nil allows any.
	allowed []string
	pattern *regexp.Regexp
}

// ExtractProviders removes config.providers and its settings from the lines of a file, and returns the providers.
func ExtractProviders(lines []Line) (*Providers, []Line, []LineError) {
	settings := make(map[string]Line)
	var rest []Line
	for _, line := range lines {
		if line.Name == providersName || strings.HasPrefix(line.Name, providersPrefix) {
			settings[line.Name] = line
		} else {
			rest = append(rest, line)
		}
	}
	p := &Providers{byName: make(map[string]provider)}
	var errs []LineError
	for _, name := range splitList(settings[providersName].Value) {
		made, err := newProvider(name, settings)
		if err != nil {
			errs = append(errs, LineError{settings[providersName].Number, err})
		}
		p.byName[name] = made
	}
	return p, rest, errs
}

func newProvider(name string, settings map[string]Line) (p provider, err error) {
	prefix := providersPrefix + name
	class, given := settings[prefix+".class"]
	if !given {
		return p, fmt.Errorf("%s lists %q, but %s.class is missing", providersName, name, prefix)
	}
	p.class = strings.TrimPrefix(strings.TrimSpace(class.Value), providerPackage)
	if !slices.Contains([]string{"EnvVarConfigProvider", "FileConfigProvider", "DirectoryConfigProvider"}, p.class) {
		return p, fmt.Errorf("%s.class is %q: want %sEnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider; "+
			"other Java classes cannot run here", prefix, class.Value, providerPackage)
	}
	for _, path := range splitList(settings[prefix+".param.allowed.paths"].Value) {
		p.allowed = append(p.allowed, filepath.Clean(path))
	}
	if pattern := settings[prefix+".param.allowlist.pattern"].Value; pattern != "" {
		if p.pattern, err = regexp.Compile("^(?:" + pattern + ")$"); err != nil {
			return p, fmt.Errorf("%s.param.allowlist.pattern: %w", prefix, err)
		}
	}
	return p, nil
}

// HasReference reports whether the text refers to a provider's values. If no provider is configured it returns false, because Kafka
// then uses ${…} literally.
func (p *Providers) HasReference(text string) bool {
	return len(p.byName) > 0 && referencePattern().MatchString(text)
}

// LooksLikeReference reports whether the text has the form of a reference, although no provider is configured.
func (p *Providers) LooksLikeReference(text string) bool {
	return len(p.byName) == 0 && referencePattern().MatchString(text)
}

// Expand replaces references by their current values. Errors never contain a value.
func (p *Providers) Expand(text string) (string, error) {
	var errs []error
	expanded := referencePattern().ReplaceAllStringFunc(text, func(found string) string {
		parts := referencePattern().FindStringSubmatch(found)
		value, err := p.lookup(parts[1], parts[2], parts[3])
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", found, err))
		}
		return value
	})
	return expanded, errors.Join(errs...)
}

// Files returns the files with the values that the text refers to.
func (p *Providers) Files(text string) []string {
	var files []string
	for _, parts := range referencePattern().FindAllStringSubmatch(text, -1) {
		switch from, path := p.byName[parts[1]], parts[2]; {
		case path == "" || from.class == "EnvVarConfigProvider" || from.class == "":
		case from.class == "DirectoryConfigProvider":
			files = append(files, filepath.Join(path, filepath.Base(parts[3])))
		default:
			files = append(files, path)
		}
	}
	return files
}

// lookup looks up one value.
func (p *Providers) lookup(name, path, key string) (string, error) {
	from, ok := p.byName[name]
	switch {
	case !ok:
		return "", fmt.Errorf("%s does not list %q", providersName, name)
	case from.class == "EnvVarConfigProvider":
		return from.lookupEnv(key)
	case path == "":
		return "", fmt.Errorf("no path: write ${%s:/path:key}", name)
	case !from.isPathAllowed(path):
		return "", fmt.Errorf("%s is not in allowed.paths", path)
	case from.class == "DirectoryConfigProvider":
		text, err := readText(filepath.Join(path, filepath.Base(key)))
		return strings.TrimRight(text, "\r\n"), err
	}
	return readProperty(path, key)
}

func (p *provider) lookupEnv(name string) (string, error) {
	if p.pattern != nil && !p.pattern.MatchString(name) {
		return "", fmt.Errorf("the variable %s does not match allowlist.pattern", name)
	}
	value, set := os.LookupEnv(name)
	if !set {
		return "", fmt.Errorf("the environment variable %s is not set", name)
	}
	return strings.TrimRight(value, "\r\n"), nil // secrets in Kubernetes that were created with echo end with a line break
}

func (p *provider) isPathAllowed(path string) bool {
	path = filepath.Clean(path)
	return len(p.allowed) == 0 || slices.ContainsFunc(p.allowed, func(dir string) bool {
		return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, string(filepath.Separator))+string(filepath.Separator))
	})
}

// readProperty returns a setting of another .properties file.
func readProperty(path, key string) (string, error) {
	data, err := readText(path)
	if err != nil {
		return "", err
	}
	text, _, err := Decode([]byte(data))
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	lines, _ := ScanProperties(text)
	for _, line := range slices.Backward(lines) { // if a name is repeated, its last line counts
		if line.Name == key {
			return line.Value, nil
		}
	}
	return "", fmt.Errorf("%s has no %s", path, key)
}

func readText(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, providedBytesMax+1))
	if err == nil && len(data) > providedBytesMax {
		err = fmt.Errorf("%s has more than %d bytes", path, providedBytesMax)
	}
	return string(data), err
}
