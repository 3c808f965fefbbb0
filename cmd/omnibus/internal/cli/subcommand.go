package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// NeedSubcommand is the RunE of a command that only groups others. It returns a usage error. Without it, cobra would print
// the help and exit with success. The command's Args must be cobra.NoArgs.
func NeedSubcommand(cmd *cobra.Command, _ []string) error {
	var names []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	return Usage(fmt.Errorf("%s does nothing by itself, want one of: %s", cmd.CommandPath(), strings.Join(names, ", ")))
}

// Group returns a command that does nothing but hold others.
func Group(use, short string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs, RunE: NeedSubcommand}
	cmd.AddCommand(commands...)
	return cmd
}
