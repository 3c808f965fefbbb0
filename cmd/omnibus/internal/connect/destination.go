package connect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
)

// The cluster is the one setting that a variable cannot override. A variable is easily left over in a shell, and the command would
// then write to, or delete from, a cluster that the user never meant.

// embeddedCluster stands for the addresses of the embedded broker.
const embeddedCluster = "the embedded broker"

// chooseCluster lets the command line override what variables say about the cluster. If the command line names no cluster, it returns
// an error unless the file and all variables name the same one.
func (f *Flags) chooseCluster(s *collectedSettings) error {
	var commandLine []Setting
	variables := slices.Clone(s.environment)
	for _, setting := range s.flags {
		if variable := f.variableOf("set"); variable != "" && strings.HasPrefix(setting.Origin, settingFlag) {
			variables = append(variables, Setting{Name: setting.Name, Value: setting.Value, Origin: variable})
		} else {
			commandLine = append(commandLine, setting)
		}
	}

	embeddedVariable := f.variableOf("embedded")
	if f.Embedded && embeddedVariable == "" {
		return nil
	}
	if lastValue(commandLine, bootstrapServers) != "" {
		f.dropEmbeddedVariables()
		return nil
	}

	named := slices.DeleteFunc(variables, func(s Setting) bool { return !isCluster(s) })
	if f.Embedded {
		named = append(named, Setting{Value: embeddedCluster, Origin: embeddedVariable})
	}
	if len(named) == 0 {
		return nil
	}
	if inFile, ok := s.clusterOfFile(); ok {
		named = append(named, inFile)
	}
	return checkSameCluster(named)
}

// flag returns a flag of the command, or nil if the command has none of that name.
func (f *Flags) flag(name string) *pflag.Flag {
	if f.flags == nil {
		return nil
	}
	return f.flags.Lookup(name)
}

// variableOf returns the environment variable that has set a flag of a service, or "".
func (f *Flags) variableOf(flag string) string { return cli.VariableOf(f.flag(flag)) }

// dropEmbeddedVariables undoes the variables that ask for the embedded broker.
func (f *Flags) dropEmbeddedVariables() {
	if f.variableOf("embedded") != "" {
		f.Embedded = false
	}
	if f.variableOf("data") != "" {
		f.Data = ""
	}
}

func isCluster(s Setting) bool { return strings.TrimSpace(s.Name) == bootstrapServers }

// clusterOfFile returns the setting of the file that names its cluster.
func (s *collectedSettings) clusterOfFile() (Setting, bool) {
	settings := s.fromFile
	if s.file != nil && s.file.dialect == clientconfig.Java {
		settings, _, _ = s.file.javaSettings() // its mistakes are reported when it is applied
	}
	for _, setting := range slices.Backward(settings) {
		if isCluster(setting) {
			return setting, true
		}
	}
	return Setting{}, false
}

// checkSameCluster returns an error unless each of the settings has an address in common with the first. Two lists of one cluster
// need not name the same brokers.
func checkSameCluster(named []Setting) error {
	first := named[0]
	addresses := brokerAddresses(first.Value)
	isShared := func(address string) bool { return slices.Contains(addresses, address) }

	for _, other := range named[1:] {
		if !slices.ContainsFunc(brokerAddresses(other.Value), isShared) {
			return fmt.Errorf("%s names %s, but %s names %s: unset the variable, or choose the cluster with --brokers or --embedded",
				first.Origin, cli.HideSecrets(first.Value), other.Origin, cli.HideSecrets(other.Value))
		}
	}
	return nil
}

// brokerAddresses returns the addresses of a list in a form that can be compared. An invalid list is returned as it is.
func brokerAddresses(list string) []string {
	var config omnibus.Config
	if _, err := config.Set(bootstrapServers, list); err != nil {
		return []string{list}
	}
	return seedBrokers(config)
}

// seedBrokers returns the bootstrap addresses without the prefixes that Java allows before an address.
func seedBrokers(config omnibus.Config) []string {
	for _, p := range config.Properties() {
		if p.Name == bootstrapServers {
			return strings.Split(p.Value, ",")
		}
	}
	return nil
}
