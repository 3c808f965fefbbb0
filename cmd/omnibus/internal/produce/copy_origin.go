package produce

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
)

// originFlags holds the flags for the cluster and the registry of a copy's source. They are the usual flags and variables with "from"
// in their names, so the target's secrets never reach the source.
type originFlags struct {
	connect  connect.Flags
	registry schema.RegistryFlag

	clusterFlags []*pflag.Flag
	renamer      *regexp.Regexp // matches the usual names
}

const (
	originFlagPrefix     = "from-"
	variablePrefix       = "OMNIBUS_"
	originVariablePrefix = "OMNIBUS_FROM_"
)

// originUsages replace the help texts that would mislead if only the names in them were changed.
var originUsages = map[string]string{
	"brokers": "addresses of the source's cluster, host:port,… (or OMNIBUS_FROM_BROKERS; default: the target's cluster)",
	"set":     "set a property for the source's cluster, `name=value`, such as security.protocol=SSL (repeatable)",
}

func (o *originFlags) addTo(flags *pflag.FlagSet) {
	usual := pflag.NewFlagSet("", pflag.ContinueOnError)
	usual.SortFlags = false
	o.connect.AddTo(usual)
	usual.VisitAll(func(flag *pflag.Flag) { o.clusterFlags = append(o.clusterFlags, flag) })
	o.registry.AddTo(usual)

	var names []string
	usual.VisitAll(func(flag *pflag.Flag) { names = append(names, flag.Name) })
	o.renamer = regexp.MustCompile(`--(` + strings.Join(names, "|") + `)\b|\B-X\b|\b` + variablePrefix)

	usual.VisitAll(func(flag *pflag.Flag) {
		flag.Usage = cmp.Or(originUsages[flag.Name], o.rename(flag.Usage))
		flag.Name = originFlagPrefix + flag.Name
		flag.Shorthand = ""
		flags.AddFlag(flag)
	})
}

// rename replaces the usual flags and variables in a text by those of the source.
func (o *originFlags) rename(text string) string {
	return o.renamer.ReplaceAllStringFunc(text, func(name string) string {
		switch name {
		case variablePrefix:
			return originVariablePrefix
		case "-X":
			return "--" + originFlagPrefix + "set"
		}
		return "--" + originFlagPrefix + strings.TrimPrefix(name, "--")
	})
}

// renameError is rename for an error with an exit code.
func (o *originFlags) renameError(err error) error {
	if err == nil {
		return nil
	}
	return &cli.ExitError{Code: cli.ExitCodeOf(err), Err: errors.New("source: " + o.rename(err.Error()))}
}

// environment returns a factory in which the source's variables have the usual names.
func (*originFlags) environment(f *cli.Factory) *cli.Factory {
	renamed := *f
	renamed.Getenv = func(name string) string {
		if rest, ok := strings.CutPrefix(name, variablePrefix); ok {
			name = originVariablePrefix + rest
		}
		return f.Getenv(name)
	}
	return &renamed
}

// namesCluster reports whether any flag or variable describes a cluster for the source.
func (o *originFlags) namesCluster(f *cli.Factory) bool {
	if slices.ContainsFunc(o.clusterFlags, func(flag *pflag.Flag) bool { return flag.Changed }) {
		return true
	}
	sources, err := o.connect.Sources(o.environment(f).Getenv)
	return err != nil || len(sources.Settings) > 0
}

// openRegistry returns the source's registry, or nil if none is named. The error carries the exit code.
func (o *originFlags) openRegistry(f *cli.Factory) (*schema.Registry, error) {
	registry, err := o.registry.OpenIfNamed(o.environment(f), &o.connect)
	return registry, o.renameError(err)
}

// consumerNote matches the notes about a consumer's settings. A consumer's file is the natural one for a source.
var consumerNote = regexp.MustCompile(`it is a (setting of a consumer|consumer setting)`)

// openCluster returns the source's cluster. The error carries the exit code.
func (o *originFlags) openCluster(ctx context.Context, f *cli.Factory) (*connect.Target, error) {
	cluster, err := o.connect.Open(ctx, o.environment(f))
	if err != nil {
		return nil, o.renameError(err)
	}
	for _, note := range cluster.Notes {
		if !consumerNote.MatchString(note) {
			f.Logger().Warn(o.rename(note))
		}
	}
	return cluster, nil
}
