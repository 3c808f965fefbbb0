package root

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

func TestServices_ReadTheirFlagsFromTheEnvironment(t *testing.T) {
	for _, e := range []struct{ line, variable, value, flag, want, err string }{
		{line: "agent", variable: "OMNIBUS_DIR", value: "d", flag: "dir", want: "d"},
		{line: "agent --dir own", variable: "OMNIBUS_DIR", value: "d", flag: "dir", want: "own"},
		{line: "agent", variable: "OMNIBUS_TOPICS", value: "a,b", flag: "topics", want: "[a,b]"},
		{line: "agent", variable: "OMNIBUS_UNSAFE_LISTEN", value: "true", flag: "unsafe-listen", want: "true"},
		{line: "agent", variable: "OMNIBUS_SET", value: "a=1\nb=2\n", flag: "set", want: "[a=1,b=2]"},
		{line: "agent", variable: "OMNIBUS_BYTES_MAX", value: "s3cret", err: "OMNIBUS_BYTES_MAX is not a valid value of --bytes-max"},
		{line: "serve", variable: "OMNIBUS_REGISTRY", value: "true", flag: "registry", want: "127.0.0.1:8081"},
		{line: "relay db", variable: "OMNIBUS_LOG_FORMAT", value: "json", flag: "log-format", want: "json"},
		{line: "relay status db", variable: "OMNIBUS_TABLE", value: "events", flag: "table", want: "events"},
		{line: "relay status db", variable: "OMNIBUS_OUTPUT", value: "json", flag: "output", want: "text"},
		{line: "produce t f --follow", variable: "OMNIBUS_RESUME", value: "state", flag: "resume", want: "state"},
		{line: "produce t f", variable: "OMNIBUS_RESUME", value: "state", flag: "resume", want: "state"},
		{line: "produce t f", variable: "OMNIBUS_FOLLOW", value: "true", flag: "follow", want: "false"},
		// Package connect reads these. As flags, they would override -X, conflict with --embedded, or be rejected.
		{line: "produce t f --follow", variable: "OMNIBUS_ACKS", value: "1", flag: "acks"},
		{line: "agent", variable: "OMNIBUS_BROKERS", value: "k:1", flag: "brokers"},
		{line: "agent", variable: "OMNIBUS_SASL_PASSWORD", value: "s3cret", flag: "sasl-password"},
	} {
		root := NewCmdRoot(&cli.Factory{IO: &cli.IO{Err: io.Discard}, Getenv: func(name string) string {
			return map[string]string{e.variable: e.value}[name]
		}})
		cmd, args, err := root.Find(strings.Fields(e.line))
		if err == nil {
			err = cmd.ParseFlags(args)
		}
		if err == nil {
			err = root.PersistentPreRunE(cmd, nil)
		}
		switch {
		case e.err != "" || err != nil:
			if e.err == "" || err == nil || !strings.Contains(err.Error(), e.err) || strings.Contains(err.Error(), e.value) {
				t.Errorf("%+v: %v", e, err)
			}
		case cmd.Flag(e.flag).Value.String() != e.want:
			t.Errorf("%+v: got %q", e, cmd.Flag(e.flag).Value)
		}
	}
}

// outcomeOfVariable returns what a variable has done to a flag before a command runs.
func outcomeOfVariable(t *testing.T, line []string, flag, variable string) string {
	root := NewCmdRoot(&cli.Factory{IO: &cli.IO{Err: io.Discard}, Getenv: func(name string) string {
		return map[string]string{variable: "1"}[name]
	}})
	cmd, args, err := root.Find(line)
	if err == nil {
		err = cmd.ParseFlags(args)
	}
	if err != nil {
		t.Fatalf("%q: %v", line, err)
	}

	switch err := root.PersistentPreRunE(cmd, nil); {
	case err != nil && strings.Contains(err.Error(), variable):
		return "refused"
	case cmd.Flags().Changed(flag):
		return "obeyed"
	}
	return "ignored"
}

// A switch such as --follow chooses a mode.
func TestEveryCommand_ObeysOrRefusesEachVariableThatOneOfItsModesReads(t *testing.T) {
	read := 0
	commands := []*cobra.Command{NewCmdRoot(&cli.Factory{IO: &cli.IO{}})}
	for i := 0; i < len(commands); i++ {
		cmd := commands[i]
		commands = append(commands, cmd.Commands()...)
		path := strings.Fields(cmd.CommandPath())[1:]

		var modes []string
		cmd.Flags().VisitAll(func(flag *pflag.Flag) {
			if flag.NoOptDefVal != "" && !strings.HasPrefix(flag.Name, "help") {
				modes = append(modes, "--"+flag.Name)
			}
		})

		cmd.Flags().VisitAll(func(flag *pflag.Flag) {
			variable := "OMNIBUS_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
			others := slices.DeleteFunc(slices.Clone(modes), func(mode string) bool { return mode == "--"+flag.Name })
			plain := outcomeOfVariable(t, path, flag.Name, variable)
			switched := outcomeOfVariable(t, slices.Concat(path, others), flag.Name, variable)

			changesNothing := variable == dryRunVariable && slices.Contains(modes, "--print")
			if (plain == "ignored") != (switched == "ignored") && !changesNothing {
				t.Errorf("%s: %s is %s, but %s with %s", cmd.CommandPath(), variable, plain, switched, others)
			}
			if plain != "ignored" {
				read++
			}
		})
	}
	if read < 100 {
		t.Errorf("the commands read only %d variables", read)
	}
}
