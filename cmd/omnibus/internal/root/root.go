// Package root assembles the command tree and runs a command line. It also has what concerns the whole program: the version,
// shell completions, and advice about the flags of other tools.
package root

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/config"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/consume"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/doctor"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/explain"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/journalcmd"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/perf"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/produce"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/relay"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/serve"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
)

// NewCmdRoot returns the command omnibus with all of its subcommands.
func NewCmdRoot(f *cli.Factory) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "omnibus",
		Short: "Write records to Kafka, and read them back",
		Long: `omnibus writes records to Kafka and reports for each one whether it was written.

It connects to any cluster (--brokers host:port), or runs a broker inside the process (--embedded) for a first
try and for development.`,
		Example: `  omnibus produce orders orders.ndjson --embedded
  omnibus consume orders --embedded --from-beginning --exit-at-end
  omnibus serve --listen 127.0.0.1:9092`,
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			return errors.Join(cli.RejectEmptyFlags(cmd, args), service.ReadEnvironment(cmd, f.Getenv), obeyDryRunVariable(cmd, f.Getenv))
		},
	}
	asked := cmd.Flags().Bool("version", false, "print the version")
	// Cobra's own --version needs text/template. With that package the linker keeps every exported method, which adds 7 MB.
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !*asked {
			return cmd.Help()
		}
		_, err := fmt.Fprintln(f.IO.Out, versionLine(f))
		return err
	}
	cmd.AddCommand(
		produce.NewCmdProduce(f),
		produce.NewCmdReplay(f),
		produce.NewCmdCopy(f),
		consume.NewCmdConsume(f),
		serve.NewCmdServe(f),
		admin.NewCmdTopic(f),
		admin.NewCmdTransactions(f),
		journalcmd.NewCmdJournal(f),
		relay.NewCmdRelay(f),
		agent.NewCmdAgent(f),
		perf.NewCmdPerf(f),
		perf.NewCmdPerfTest(f),
		explain.NewCmdPartitionOf(f),
		acceptProduceFlags(explain.NewCmdExplain(f), produce.NewCmdProduce(f)),
		doctor.NewCmdDoctor(f),
		observe.NewCmdAdvise(f),
		config.NewCmdConfig(f),
		newCmdVersion(f),
		&cobra.Command{Use: "exit-codes", Short: "Explain the exit codes", Long: cli.ExitHelp, Run: func(cmd *cobra.Command, _ []string) {
			fmt.Fprintln(cmd.OutOrStdout(), cli.ExitHelp)
		}},
	)
	addCompletions(cmd, f)
	cmd.SetFlagErrorFunc(addUnknownFlagHint)
	explainMissingArguments(cmd)
	return cmd
}

// explainMissingArguments replaces cobra's "accepts 1 arg(s), received 0" with the argument's name, in all commands below cmd.
func explainMissingArguments(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		explainMissingArguments(sub)
	}
	check, words := cmd.Args, strings.Fields(cmd.Use)
	if check == nil || len(words) < 2 {
		return
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if err != nil && strings.Contains(err.Error(), "arg(s)") && len(args) == 0 {
			return fmt.Errorf("%s is missing: %s", strings.TrimSuffix(words[1], "…"), cmd.UseLine())
		}
		return err
	}
}

// acceptProduceFlags makes explain accept the command lines of produce unchanged. It adds the missing flags, which have no effect
// because they concern only the sending.
func acceptProduceFlags(explain, produce *cobra.Command) *cobra.Command {
	flags := explain.Flags()
	produce.Flags().VisitAll(func(flag *pflag.Flag) {
		if flag.Name == "topic" || flag.Name == "help-all" || flags.Lookup(flag.Name) != nil {
			return
		}
		unused := *flag
		unused.Hidden, unused.Annotations = true, nil
		flags.AddFlag(&unused)
	})
	return explain
}

// Execute runs the command line, prints its error and returns the exit code. No message repeats a secret of the arguments.
func Execute(ctx context.Context, f *cli.Factory, args []string) (code int) {
	flush := f.IO.Redact(cli.FindSecrets(args))
	defer flush()
	defer func() {
		if broken := recover(); broken != nil {
			f.ReportPanic(broken)
			code = cli.ExitFatal
		}
	}()
	if err := kcatModeError(args); err != nil {
		fmt.Fprintf(f.IO.Err, "omnibus: %v\n", err)
		return cli.ExitUsage
	}
	cmd := NewCmdRoot(f)
	cmd.SetArgs(args)
	cmd.SetIn(f.IO.In)
	cmd.SetOut(f.IO.Out)
	cmd.SetErr(f.IO.Err)
	used, err := cmd.ExecuteContextC(ctx)
	code = cli.ExitCodeOf(err)
	if err == nil || err.Error() == "" {
		return code
	}
	message := new(cli.ErrorRewriter).Rewrite(err.Error())
	if code == cli.ExitUsage {
		message += cli.VariablesBehind(message, used.Flags())
	}
	f.PrintError(message)
	if code == cli.ExitUsage && f.Log == nil {
		fmt.Fprintf(f.IO.Err, "Run '%s --help' for usage.\n", used.CommandPath())
	}
	return code
}
