package root

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

const (
	dryRunFlag     = "dry-run"
	dryRunVariable = "OMNIBUS_DRY_RUN"
)

// readOnlyCommands change nothing, so each of their runs is a dry run. A group stands for all of its commands.
var readOnlyCommands = []string{
	"advise", "completion", "config", "consume", "doctor", "exit-codes", "explain", "help", "journal export", "journal show", "partition-of",
	"relay status", "topic describe", "topic list", "transactions describe", "transactions list", "version", cobra.ShellCompRequestCmd,
}

// readOnlyFlags make any command that has them change nothing.
var readOnlyFlags = []string{"print", "print-bad"}

// obeyDryRunVariable makes a command a dry run if the environment asks for one. It returns an error if the command has no dry run.
func obeyDryRunVariable(cmd *cobra.Command, getenv func(string) string) error {
	if cmd.Flags().Changed(dryRunFlag) || changesNothing(cmd) {
		return nil
	}
	asked, err := cli.SwitchVariable(getenv, dryRunVariable)
	if !asked {
		return err
	}

	if cmd.Flags().Lookup(dryRunFlag) == nil {
		return fmt.Errorf("%s is set, but %s has no dry run: unset the variable to run it", dryRunVariable, cmd.CommandPath())
	}
	return cmd.Flags().Set(dryRunFlag, "true")
}

func changesNothing(cmd *cobra.Command) bool {
	isOn := func(flag string) bool {
		on, _ := cmd.Flags().GetBool(flag) // false if the command lacks it
		return on
	}
	if isGroup(cmd) || slices.ContainsFunc(readOnlyFlags, isOn) {
		return true
	}
	path := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ") + " "
	return slices.ContainsFunc(readOnlyCommands, func(name string) bool { return strings.HasPrefix(path, name+" ") })
}

// isGroup reports whether a command only holds others. relay has subcommands too, but takes an argument itself.
func isGroup(cmd *cobra.Command) bool { return cmd.HasSubCommands() && cmd.Use == cmd.Name() }
