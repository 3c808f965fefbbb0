package root

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// kcatModes has the commands that correspond to the modes of kcat.
var kcatModes = map[string]string{"-P": "omnibus produce TOPIC", "-C": "omnibus consume TOPIC", "-L": "omnibus topic list", "-Q": "omnibus topic describe TOPIC"}

// kcatModeError returns an error with the right command if args are a command line for kcat. Otherwise it returns nil.
func kcatModeError(args []string) error {
	if len(args) == 0 || !strings.HasPrefix(args[0], "-") {
		return nil
	}
	for _, arg := range args {
		if command, ok := kcatModes[arg]; ok {
			return fmt.Errorf("%s is a mode of kcat; here it is a command: %s", arg, command)
		}
	}
	return nil
}

// foreignFlagHints has the replacements for flags of kcat, rpk and Kafka's own tools that do not exist here, by command and flag.
var foreignFlagHints = map[string]string{
	"produce P": "leave it out",
	"produce C": "the command is omnibus consume",
	"produce F": "--config reads the same file",
	"produce l": "give files after the topic; each line is a record",
	"produce c": "pipe the input through head -n",
	"produce T": "pipe the input through tee",
	"consume C": "leave it out",
	"consume P": "the command is omnibus produce",
	"consume F": "--config reads the same file",
	"consume f": "use --key-separator to print keys, or --format envelope to print all fields",
	"consume J": "--format envelope prints one JSON object per line",
	"consume G": "consumer groups are not supported: use --offset to choose where to start",
	"consume n": "use -c to limit the number of records",
	"consume u": "leave it out: records are printed as they arrive",

	"produce n": "pipe the input through head -n",
	"create p":  "use --partitions",
	"create r":  "use --replication-factor",
	"create c":  "use --config for topic settings",

	"consume formatter":                "use --format to choose the output",
	"consume formatter-property":       "use --key-separator to print keys, or --format envelope to print all fields",
	"consume group":                    "consumer groups are not supported: use --offset to choose where to start",
	"consume isolation-level":          "leave it out: records of open and aborted transactions are never printed",
	"consume json":                     "--format envelope prints one JSON object per line",
	"consume max-messages":             "use --max to limit the number of records",
	"consume num":                      "use --max to limit the number of records",
	"consume property":                 "use --key-separator to print keys, and -X for client settings",
	"consume timeout-ms":               "use --exit-at-end to stop at the end of the topic",
	"produce compression-codec":        "use --compression to choose the codec",
	"produce max-messages":             "pipe the input through head -n",
	"produce message-send-max-retries": "use -X retries=…",
	"produce property":                 "use --key-separator to split off the key, and -X for client settings",
	"produce reader-property":          "use --key-separator to split off the key",
	"produce request-required-acks":    "use --acks",
	"produce timeout":                  "use -X delivery.timeout.ms=… to limit the delivery time, or --linger for the --timeout of Kafka's console producer",
	"create topic":                     "give topics as arguments",
	"delete topic":                     "give topics as arguments",
	"describe topic":                   "give topics as arguments",
	"list json":                        "-o json prints one JSON object per line",
	"describe json":                    "-o json prints one JSON object per line",
	"perf num-records":                 "use --records; omnibus perf-test accepts the flags of Kafka's own tool",
	"perf record-size":                 "use --size; omnibus perf-test accepts the flags of Kafka's own tool",
}

// clientFlagHints has the replacements for flags of Kafka's own tools that configure the client, for all commands.
var clientFlagHints = map[string]string{
	"command-config": "--config reads the same file", "producer.config": "--config reads the same file", "consumer.config": "--config reads the same file",
	"command-property": "use -X for client settings", "producer-property": "use -X for client settings",
	"consumer-property": "use -X for client settings",
}

// flagHint returns the replacement for a flag, by its long name, or "" if there is none.
func flagHint(cmd *cobra.Command, name string) string {
	if len(name) == 1 { // --P is not -P
		return ""
	}
	text := foreignFlagHints[cmd.Name()+" "+name]
	if text == "" && cmd.Flags().Lookup("set") != nil {
		text = clientFlagHints[name]
		if setting := strings.ReplaceAll(name, "-", "."); text == "" && cli.IsSetting(setting) {
			text = "use -X " + setting + "=…"
		}
	}
	return text
}

// addUnknownFlagHint adds advice to the error about an unknown flag. It parses the error's text, because pflag provides the name
// only there.
func addUnknownFlagHint(cmd *cobra.Command, err error) error {
	if isGroup(cmd) { // a flag before the subcommand: the subcommand is missing or unknown
		if args := cmd.Flags().Args(); len(args) > 0 {
			return fmt.Errorf("unknown command %q for %s: %w", args[0], cmd.CommandPath(), cli.RequireSubcommand(cmd, nil))
		}
		return cli.RequireSubcommand(cmd, nil)
	}
	var letter rune
	if _, scanErr := fmt.Sscanf(err.Error(), "unknown shorthand flag: '%c'", &letter); scanErr == nil {
		if instead, ok := foreignFlagHints[cmd.Name()+" "+string(letter)]; ok {
			return fmt.Errorf("-%c is a flag of other clients: %s", letter, instead)
		}
		return fmt.Errorf("unknown shorthand flag: %q", letter) // without the rest of the argument, as in MySQL's -pPASSWORD
	}
	name, unknown := strings.CutPrefix(err.Error(), "unknown flag: --")
	if !unknown {
		return err
	}
	if text := flagHint(cmd, name); text != "" {
		return fmt.Errorf("--%s is a flag of other clients: %s", name, text)
	}
	var names []string
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			names = append(names, flag.Name)
		}
	})
	if near := javaconfig.NearestName(name, names); near != "" {
		return fmt.Errorf("%w: did you mean --%s?", err, near)
	}
	return err
}
