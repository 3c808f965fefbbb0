package schema

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	embedded "github.com/omnibus-kafka/omnibus/embedded/registry"
	"github.com/omnibus-kafka/omnibus/registry"
)

// Registry is a registry that the user has named.
type Registry struct {
	*registry.Client
	// Addresses are its URLs without credentials, or the directory of the embedded broker.
	Addresses []string
}

// OpenIfNamed returns the registry given by the flag, the environment, the configuration or --embedded, or else nil. It does
// not connect. Its errors carry the exit code.
func (a RegistryFlag) OpenIfNamed(factory *cli.Factory, cluster *connect.Flags) (*Registry, error) {
	cluster.Schemas = true
	if !a.isNamed(factory, cluster) {
		return nil, nil
	}

	client, err := a.open(factory, cluster)
	if err != nil {
		return nil, err
	}
	return &Registry{Client: client.Client, Addresses: client.addresses}, nil
}

// isNamed reports whether a flag, a variable or the configuration names a registry, or has a mistake that opening it reports.
func (a RegistryFlag) isNamed(factory *cli.Factory, cluster *connect.Flags) bool {
	settings, err := a.settings(factory, cluster)
	return err != nil || settings[urlSetting] != "" || cluster.Embedded
}

// IsSame reports whether two registries have an address in common.
func (r *Registry) IsSame(other *Registry) bool {
	return slices.ContainsFunc(r.Addresses, func(address string) bool { return slices.Contains(other.Addresses, address) })
}

func addressesOf(config *registry.Config) []string {
	local, isEmbedded := config.Transport.(*embedded.Transport)
	if !isEmbedded {
		return splitAddresses(strings.Join(config.URLs, ","))
	}

	if dir, err := filepath.Abs(local.Dir); err == nil {
		return []string{dir}
	}
	return []string{local.Dir}
}
