package root

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
)

// completionTimeout is how long a completion waits for a cluster, because the user has pressed Tab and is waiting.
const completionTimeout = 2 * time.Second

// flagValues has the values of flags that accept only a few.
var flagValues = map[string][]string{
	"acks":         {"all", "1", "0"},
	"compression":  {"none", "gzip", "snappy", "lz4", "zstd"},
	"crlf":         {"keep", "strip"},
	"dialect":      {"java", "librdkafka", "rpk"},
	"format":       input.Formats(),
	"on-bad-input": {"fail", "skip", "dlq"},
	"partitioner":  {"default", "keyed-round-robin", "round-robin", "consistent", "consistent_random", "sarama-hash", "sarama-reference-hash"},
	"summary":      {"text", "json"},
}

// addCompletions adds shell completions to the command and all of its subcommands: topics of the cluster that the command line
// names, names of settings, values of flags, and files. The scripts of `omnibus completion` request them.
//
// It works on the finished command tree and uses only the commands' usage lines and flags. So a new command gets
// completions if it names its arguments and flags like the others.
func addCompletions(cmd *cobra.Command, f *cli.Factory) {
	topics := &topicCompleter{factory: f}
	if cmd.ValidArgsFunction == nil {
		switch arguments := strings.Fields(cmd.Use)[1:]; {
		case cmd.HasSubCommands():
		case len(arguments) > 0 && strings.Trim(arguments[0], "[]…") == "TOPIC":
			cmd.ValidArgsFunction = topics.complete(arguments)
		case len(arguments) == 0:
			cmd.ValidArgsFunction = cobra.NoFileCompletions
		}
	}
	cmd.Flags().VisitAll(func(flag *pflag.Flag) { addFlagCompletion(cmd, flag) })
	for _, sub := range cmd.Commands() {
		addCompletions(sub, f)
	}
}

// addFlagCompletion adds the completion of one flag, unless the command already has one.
func addFlagCompletion(cmd *cobra.Command, flag *pflag.Flag) {
	if _, exists := cmd.GetFlagCompletionFunc(flag.Name); exists || flag.NoOptDefVal != "" {
		return
	}
	complete := cobra.CompletionFunc(cobra.NoFileCompletions)
	switch {
	case flag.Usage == cli.OutputUsage:
		complete = cobra.FixedCompletions([]string{"text", "json"}, cobra.ShellCompDirectiveNoFileComp)
	case flagValues[flag.Name] != nil:
		complete = cobra.FixedCompletions(flagValues[flag.Name], cobra.ShellCompDirectiveNoFileComp)
	case flag.Name == "set":
		complete = completeSetting
	case flag.Name == "config":
		complete = cobra.FixedCompletions([]string{"properties", "conf", "config", "yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt)
	case flag.Name == "data":
		complete = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
	case flag.Name == "dlq":
		return // shells complete files by default
	}
	if err := cmd.RegisterFlagCompletionFunc(flag.Name, complete); err != nil {
		// invariant: the flag exists and has no completion yet. Both were checked above.
		panic(err)
	}
}

// completeSetting completes -X. It completes the name of a setting with "=", and then the values of a boolean setting.
func completeSetting(cmd *cobra.Command, _ []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	name, _, named := strings.Cut(typed, "=")
	var completions []cobra.Completion
	whose, _ := cmd.Flags().GetString("dialect")
	for _, own := range clientconfig.Dialect(whose).Settings() {
		if !named && strings.HasPrefix(own, typed) {
			completions = append(completions, own+"=")
		}
	}
	if len(completions) > 0 {
		return completions, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
	for _, property := range (omnibus.Config{}).Properties() {
		switch {
		case property.Support != omnibus.Honoured:
		case !named && strings.HasPrefix(property.Name, typed):
			completions = append(completions, property.Name+"=")
		case named && property.Name == name && property.Type == "BOOLEAN":
			return []cobra.Completion{name + "=true", name + "=false"}, cobra.ShellCompDirectiveNoFileComp
		}
	}
	return completions, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}

// topicCompleter completes topic names.
type topicCompleter struct{ factory *cli.Factory }

// complete returns the completion for a command with these arguments in its usage line. "TOPIC…" means any number of
// topics. After a single topic come files, if the usage line has them.
func (t *topicCompleter) complete(arguments []string) cobra.CompletionFunc {
	many := strings.Contains(arguments[0], "…")
	return func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		switch {
		case len(args) > 0 && !many && len(arguments) > 1:
			return nil, cobra.ShellCompDirectiveDefault
		case len(args) > 0 && !many:
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		names := slices.DeleteFunc(t.list(cmd), func(name string) bool { return slices.Contains(args, name) })
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// list returns the names of the cluster's topics, or none if the cluster does not respond in time. It does not start an
// embedded broker.
func (t *topicCompleter) list(cmd *cobra.Command) []string {
	flags := cmd.Flags()
	if embedded, err := flags.GetBool("embedded"); err != nil || embedded {
		return nil
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	var from connect.Flags
	from.Brokers, _ = flags.GetString("brokers") // the error for a command without one of these flags does not matter
	from.ConfigFile, _ = flags.GetString("config")
	from.Dialect, _ = flags.GetString("dialect")
	from.Settings, _ = flags.GetStringArray("set")
	target, err := from.Open(ctx, t.factory)
	if err != nil {
		return nil
	}
	client, err := admin.Open(target.Config)
	if err != nil {
		return nil
	}
	defer client.Close()
	found, err := client.ListTopics(ctx)
	if err != nil {
		return nil
	}
	return slices.Sorted(maps.Keys(found))
}
