package schema

import (
	"errors"
	"fmt"
	"net/url"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/keystore"
	"github.com/omnibus-kafka/omnibus/registry"
)

const (
	// urlVariable is the environment variable for --registry.
	urlVariable = "OMNIBUS_SCHEMA_REGISTRY_URL"
	urlSetting  = "schema.registry.url"
	// embeddedURL is the name in errors for the embedded broker's registry. No request goes to it.
	embeddedURL = "http://embedded"
)

var errNoRegistry = errors.New("no schema registry: specify one with --registry http://host:8081, " +
	urlVariable + " or " + urlSetting + " in the --config file")

// RegistryFlag is --registry: the URLs of a schema registry, separated by commas. Empty means that the configuration has them.
type RegistryFlag string

// AddTo registers the flag with a command.
func (a *RegistryFlag) AddTo(flags *pflag.FlagSet) {
	flags.StringVar((*string)(a), "registry", "",
		"the schema registry's `url` (or "+urlVariable+", or "+urlSetting+" in the --config file)")
}

// open returns the registry given by the flag, the environment or the configuration. The embedded broker has its own
// registry, for which no process must run.
func (a RegistryFlag) open(factory *cli.Factory, cluster *connect.Flags) (*registryClient, error) {
	cluster.Schemas = true
	said, err := a.settings(factory, cluster)
	if err != nil {
		return nil, cli.UsageError(err)
	}
	config, err := registry.Properties(said, keystore.Decode)
	if err != nil {
		return nil, cli.UsageError(err)
	}
	if len(config.URLs) == 0 && cluster.Embedded {
		dir, err := connect.DataDir(cluster.Data, factory.Getenv, runtime.GOOS)
		if err != nil {
			return nil, cli.UsageError(err)
		}
		config.URLs, config.Transport = []string{embeddedURL}, &embedded.Transport{Dir: dir}
		config.Username, config.Password, config.TLS = "", "", nil // they are for another registry
	}
	if len(config.URLs) == 0 {
		return nil, cli.UsageError(errNoRegistry)
	}
	client, err := registry.New(config)
	if err != nil {
		return nil, cli.UsageError(err)
	}
	return &registryClient{Client: client, config: config, settings: said, addresses: addressesOf(&config)}, nil
}

// registryClient is a registry with the user's settings for subject names.
type registryClient struct {
	*registry.Client
	config    registry.Config
	settings  map[string]string
	addresses []string
}

// subject returns the registry's name for the schemas of a topic's keys or values. It returns an error if that name needs a
// message.
func (s *registryClient) subject(topic string, key bool, wanted *schemaSpec) (string, error) {
	side := "value"
	if key {
		side = "key"
	}
	setting := side + ".subject.name.strategy"
	strategy := s.settings[setting]
	if !strings.HasSuffix(strategy, "RecordNameStrategy") {
		return topic + "-" + side, nil
	}
	if wanted.message == "" {
		return "", fmt.Errorf("%s is %s, so the subject of %s includes the record's type name: specify it, as in %s#shop.Order",
			wanted.flag, latest, setting, latest)
	}
	if strings.HasSuffix(strategy, "TopicRecordNameStrategy") {
		return topic + "-" + wanted.message, nil
	}
	return wanted.message, nil
}

// envSettings returns the settings that the environment may have, each as OMNIBUS_ and its name in capitals. Most of them are
// secrets, which do not belong on a command line.
func envSettings() []string {
	return []string{
		urlSetting, "schema.registry.basic.auth.user.info", "schema.registry.bearer.auth.token",
		"schema.registry.ssl.truststore.location", "schema.registry.ssl.truststore.password",
		"schema.registry.ssl.keystore.location", "schema.registry.ssl.keystore.password", "schema.registry.ssl.key.password",
		"schema.registry.ssl.truststore.certificates", "schema.registry.ssl.keystore.certificate.chain", "schema.registry.ssl.keystore.key",
	}
}

// settings combines the file, the environment, -X and the flag. Later ones override earlier ones, but the variable and the
// file must not name different registries. Package connect does the same.
func (a RegistryFlag) settings(factory *cli.Factory, cluster *connect.Flags) (map[string]string, error) {
	said := make(map[string]string)
	sources, _ := cluster.Sources(factory.Getenv) // mistakes are reported when the cluster is opened
	for _, setting := range sources.Settings {
		if setting.Origin == "-X" && isSecret(setting.Name) {
			elsewhere := connect.EnvVar("schema.registry." + strings.TrimPrefix(setting.Name, "schema.registry."))
			return nil, fmt.Errorf("-X: %s is a secret, and all users of this machine can read a command line: put it in the --config file, "+
				"or in the variable %s", setting.Name, elsewhere)
		}
		if setting.Origin != "-X" {
			said[setting.Name] = setting.Value
		}
	}
	inFile := said[urlSetting]
	for _, name := range envSettings() {
		if value := factory.Getenv(connect.EnvVar(name)); value != "" {
			said[name] = value
		}
	}
	for _, setting := range sources.Settings {
		if setting.Origin == "-X" {
			said[setting.Name] = setting.Value
		}
	}
	if a != "" {
		said[urlSetting] = string(a)
		return said, nil
	}

	isAddressFlag := func(s connect.Setting) bool { return s.Origin == "-X" && s.Name == urlSetting }
	if slices.ContainsFunc(sources.Settings, isAddressFlag) {
		return said, nil
	}
	return said, checkSameRegistry(factory.Getenv(urlVariable), inFile)
}

// checkSameRegistry returns an error if the variable and the file have no address in common. The file's password is for its own registry.
func checkSameRegistry(inVariable, inFile string) error {
	if inVariable == "" || inFile == "" {
		return nil
	}

	ofFile := splitAddresses(inFile)
	for _, address := range splitAddresses(inVariable) {
		if slices.Contains(ofFile, address) {
			return nil
		}
	}
	return fmt.Errorf("%s names %s, but the --config file names %s: unset the variable, or choose the registry with --registry",
		urlVariable, cli.HideSecrets(inVariable), cli.HideSecrets(inFile))
}

// splitAddresses returns the addresses of a list without their credentials and their last slash.
func splitAddresses(list string) []string {
	var addresses []string
	for address := range strings.SplitSeq(list, ",") {
		address = strings.TrimRight(strings.TrimSpace(address), "/")
		if parsed, err := url.Parse(address); err == nil {
			parsed.User = nil
			address = parsed.String()
		}
		addresses = append(addresses, address)
	}
	return addresses
}

// isSecret reports whether a registry setting is secret.
func isSecret(name string) bool {
	isLogin := strings.HasSuffix(name, "auth.user.info") || strings.HasSuffix(name, "auth.token")
	isForKey := strings.HasSuffix(name, "password") || strings.HasSuffix(name, "keystore.key")
	return isLogin || (isForKey && strings.HasPrefix(name, "schema.registry."))
}
