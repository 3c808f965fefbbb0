package service

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
)

// ReadEnvironment sets the flags of a service that the command line lacks from their variables: --bytes-max from OMNIBUS_BYTES_MAX.
// A command that can be a service reads them in each of its modes. A subcommand reads those that it shares with the service, so that
// `relay status` asks about the relay's table. Other commands read none here.
func ReadEnvironment(cmd *cobra.Command, getenv func(string) string) error {
	service := cmd
	for service != nil && !canBeService(service) {
		service = service.Parent()
	}
	if service == nil {
		return nil
	}
	var mistakes cli.UsageErrors
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		name := connect.EnvVar(strings.ReplaceAll(flag.Name, "-", "."))
		text := getenv(name)
		if text == "" || flag.Changed || service.Flags().Lookup(flag.Name) == nil || !hasVariable(flag) || isConnectionVariable(name) {
			return
		}

		cli.MarkSetByVariable(flag, name)
		for _, value := range flagValues(flag, text) {
			if cmd.Flags().Set(flag.Name, value) != nil { // without the value, which may be another program's secret
				mistakes.Addf("%s is not a valid value of --%s: %s", name, flag.Name, flag.Usage)
			}
		}
	})
	return mistakes.Err()
}

// isConnectionVariable reports whether package connect reads a variable itself, for the cluster or for the source of a copy.
func isConnectionVariable(name string) bool {
	return connect.ReadsVariable(strings.Replace(name, "OMNIBUS_FROM_", "OMNIBUS_", 1))
}

// hasVariable reports whether a variable can set a flag. Only the command line makes a job run without an end.
func hasVariable(flag *pflag.Flag) bool {
	return flag.Name != "follow" && !strings.HasPrefix(flag.Name, "help")
}

func canBeService(cmd *cobra.Command) bool { return cmd.Flags().Lookup(logLevelFlag) != nil }

// flagValues returns the values that a variable stands for. A repeatable flag has one on each line, and "true" is a flag without a value.
func flagValues(flag *pflag.Flag, text string) []string {
	switch {
	case flag.Value.Type() == "stringArray":
		return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return line == "" })
	case text == "true":
		return []string{cmp.Or(flag.NoOptDefVal, text)}
	}
	return []string{text}
}
