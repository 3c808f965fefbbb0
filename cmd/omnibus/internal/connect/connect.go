// Package connect finds the cluster for every command. It reads the flags --brokers, --config, -X and --embedded and the
// environment. Each source overrides those before it:
//
//	defaults < --config FILE < environment < -X name=value < flags
//
// The exception is the cluster: unless a flag names it, the file and the environment must agree.
//
// All settings use Java's names, and a flag is only a short form of a setting. The environment variable of a setting is
// OMNIBUS_ and its Java name in capitals, with underscores for dots: OMNIBUS_LINGER_MS. Variables that match no setting are
// ignored, because other programs may use the same prefix. The file may be for another client, and -X then uses the names
// of that client. Package clientconfig translates both to Java's names.
package connect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/awsiam"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

const (
	// variablePrefix begins the names of environment variables for settings.
	variablePrefix = "OMNIBUS_"
	// brokersVariable is the short name of the variable for --brokers.
	brokersVariable = variablePrefix + "BROKERS"
	// configVariable is the variable for --config.
	configVariable = variablePrefix + "CONFIG"
	// dialectVariable is the variable for --dialect.
	dialectVariable = variablePrefix + "DIALECT"
)

// settingFlag is the Origin of settings from -X.
const settingFlag = "-X"

// bootstrapServers is the setting for --brokers.
const bootstrapServers = "bootstrap.servers"

// Flags holds the connection flags that every command has.
type Flags struct {
	// Brokers is --brokers, with addresses separated by commas.
	Brokers string
	// ConfigFile is --config, a file for Java's client, for librdkafka or for rpk.
	ConfigFile string
	// Dialect is --dialect, the client whose names ConfigFile and Settings use. Empty means that it is detected from the
	// file.
	Dialect string
	// Settings are the values of -X, each name=value.
	Settings []string
	// Login holds the flags for TLS and SASL.
	Login Login
	// Embedded is --embedded: run a broker in this process.
	Embedded bool
	// Data is --data, the directory of the embedded broker. Empty means DataDir.
	Data string
	// Schemas reports whether the command uses the settings of a schema registry. It has no flag.
	Schemas bool
	// Sends reports whether the command assigns records to partitions. It has no flag.
	Sends bool
	// Keyless reports whether no record's partition depends on a key. It has no flag.
	Keyless bool

	flags  *pflag.FlagSet   // nil if the command has not called AddTo
	file   *configFile      // kept after reading, because a pipe cannot be read again
	amazon *awsiam.Identity // nil until a login needs it
}

// AddTo registers the flags with a command. It also accepts the names that Kafka's own tools have for --brokers.
func (f *Flags) AddTo(flags *pflag.FlagSet) {
	f.flags = flags
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "bootstrap-server" || name == "broker-list" {
			name = "brokers"
		}
		return pflag.NormalizedName(name)
	})
	flags.StringVarP(&f.Brokers, "brokers", "b", "", "addresses of the cluster, host:port,… (or "+brokersVariable+")")
	flags.StringVar(&f.ConfigFile, "config", "", "read settings from a `file`: Java's .properties, kcat.conf, rpk.yaml (or "+configVariable+")")
	flags.StringVar(&f.Dialect, "dialect", "", "which client's setting `names` --config and -X use: "+strings.Join(clientconfig.DialectNames(), ", ")+" (default: detected from the file, otherwise java)")
	flags.StringArrayVarP(&f.Settings, "set", "X", nil, "set a producer property, `name=value`, by its name in Java or in --dialect (repeatable)")
	f.Login.addTo(flags)
	flags.BoolVar(&f.Embedded, "embedded", false, "use a durable broker inside this process: one node, for development")
	flags.StringVar(&f.Data, "data", "", "`directory` of the embedded broker (default: in the user's data directory)")
}

// Setting is a setting with its Java name and its origin.
type Setting = clientconfig.Setting

// Target is the cluster to connect to.
type Target struct {
	// Config is the configuration for the cluster.
	Config omnibus.Config
	// Notes are messages for the user about the configuration, for example about settings without effect.
	Notes []string
	// Cluster is the name of the cluster for messages.
	Cluster string
	// Attached reports whether the cluster was the embedded broker of another process when the command began. When that
	// process ends, one of the attached processes runs the broker.
	Attached bool

	broker      *embedded.Broker // nil unless it runs in this process
	failover    *failoverDialer  // nil unless Attached
	interrupted <-chan struct{}
	stderr      io.Writer
}

// Close closes the embedded broker, if this process runs it. Before that, it waits until no other command writes to the
// broker, or until an interrupt.
func (t *Target) Close() error {
	if t.failover != nil {
		t.broker = t.failover.close()
	}
	if t.broker == nil {
		return nil
	}
	t.waitForOtherProducers()
	return t.broker.Close()
}

// CloseAndJoinError calls Close at the end of a command. It joins an error of Close to the command's error, as a fatal one.
func (t *Target) CloseAndJoinError(err *error) {
	if closeErr := t.Close(); closeErr != nil {
		*err = errors.Join(*err, cli.Fatal(closeErr))
	}
}

// Open reads the configuration and starts the embedded broker if requested. overrides have the highest priority. Open does
// not connect to the cluster. Its errors carry the exit code.
func (f *Flags) Open(ctx context.Context, factory *cli.Factory, overrides ...Setting) (*Target, error) {
	config, notes, err := f.configure(factory.Getenv, overrides)
	if err != nil {
		return nil, cli.UsageError(err)
	}
	if f.Embedded && f.Brokers != "" {
		return nil, cli.UsageError(errors.New("--brokers and --embedded cannot be used together: choose a cluster or the embedded broker"))
	}
	if f.Data != "" && !f.Embedded {
		return nil, cli.UsageError(errors.New("--data is the directory of the embedded broker: add --embedded"))
	}
	config.Logger = factory.Logger()
	f.AddLogins(&config, factory.Getenv)
	target := &Target{Config: config, Notes: notes, Cluster: strings.Join(config.Brokers, ",")}
	if f.Embedded {
		if err := target.startEmbedded(ctx, f.Data, factory); err != nil {
			return nil, err
		}
	} else if len(config.Brokers) == 0 {
		return nil, cli.UsageError(errors.New("no cluster: specify one with --brokers host:port, " + brokersVariable +
			", -X bootstrap.servers=host:port or --config FILE, or use --embedded for a broker inside this process"))
	}
	if err := target.Config.Validate(); err != nil {
		return nil, errors.Join(cli.UsageError(err), target.Close())
	}
	return target, nil
}

// OpenForProduce is Open for commands that send records without transactions.
func (f *Flags) OpenForProduce(ctx context.Context, factory *cli.Factory, overrides ...Setting) (*Target, error) {
	f.Sends = true
	target, err := f.Open(ctx, factory, overrides...)
	if err == nil && target.Config.TransactionalID != "" {
		err = fmt.Errorf("transactional.id is %q, but this command does not use transactions: use `omnibus produce --transaction`, "+
			"or unset it (-X transactional.id=)", target.Config.TransactionalID)
		return nil, errors.Join(cli.UsageError(err), target.Close())
	}
	return target, err
}

// ProducerConfig returns the configuration that OpenForProduce would use. It needs no cluster, and starts none.
func (f *Flags) ProducerConfig(factory *cli.Factory, overrides ...Setting) (omnibus.Config, error) {
	f.Sends = true
	config, _, err := f.configure(factory.Getenv, overrides)
	return config, err
}

// configure combines the file, the environment, -X and flags. It returns all mistakes in them.
func (f *Flags) configure(getenv func(string) string, overrides []Setting) (config omnibus.Config, notes []string, err error) {
	s, errs := f.collectSettings(getenv, overrides)
	notes = s.notes
	if s.partitionerOpen {
		switch keys := f.Sends && !f.Keyless; {
		case s.dialect == clientconfig.Librdkafka && keys: // either guess would move somebody's keys
			errs = append(errs, errors.New(s.file.partitionerQuestion()))
		case s.dialect == clientconfig.Java && s.file.nameRaisesDoubt(keys):
			notes = append(notes, s.file.partitionerQuestion())
		}
	}
	if s.file != nil && s.file.dialect == clientconfig.Java {
		var found []omnibus.Note
		config, found, err = omnibus.ParseProperties(clientconfig.JavaFile{Reader: bytes.NewReader(s.file.data)})
		for _, note := range found {
			if note.Text = f.settingNote(note.Name, s.file.valueAtLine(note.Line), note.Text); note.Text != "" {
				notes = append(notes, fmt.Sprintf("%s: %s", s.file.path, note))
			}
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", s.file.path, err))
		}
	}
	apply := func(settings []Setting) {
		for _, s := range settings {
			note, err := config.Set(s.Name, s.Value)
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", s.Origin, err))
			}
			if note = f.settingNote(strings.TrimSpace(s.Name), s.Value, note); note != "" {
				notes = append(notes, fmt.Sprintf("%s: %s: %s", s.Origin, s.Name, note))
			}
		}
	}
	apply(s.fromFile)
	if s.file != nil {
		notes = append(notes, s.file.permissionWarnings(config)...)
	}
	apply(slices.Concat(s.environment, s.flags))
	return config, notes, errors.Join(errs...)
}

// settingNote is like SettingNote, but returns "" for settings of schemas that the producer ignores and the command handles itself.
func (f *Flags) settingNote(name, value, note string) string {
	_, class := parseSerializerSetting(name, value)
	if f.Schemas && javaconfig.SettingOwner(name) == javaconfig.Registry || (f.Schemas || f.Sends) && slices.Contains(schemaClasses, class) {
		return "" // text without a schema gets a warning when it occurs
	}
	return SettingNote(name, value, note)
}

// knownSettings returns all settings with their defaults. Each start asks for them several times. The result is read-only.
var knownSettings = sync.OnceValue(omnibus.Config{}.Properties)

// envSettings returns the settings from the environment. An empty variable counts as unset.
func envSettings(getenv func(string) string) []Setting {
	var settings []Setting
	for _, property := range knownSettings() {
		name := EnvVar(property.Name)
		if value := getenv(name); value != "" {
			settings = append(settings, Setting{Name: property.Name, Value: value, Origin: name})
		}
	}
	for _, short := range []Setting{
		{Name: bootstrapServers, Origin: brokersVariable}, {Name: caSetting, Origin: caVariable}, {Name: keyStoreSetting, Origin: keyStoreVariable},
	} {
		if short.Value = getenv(short.Origin); short.Value != "" {
			settings = append(settings, short)
		}
	}
	return settings
}

// EnvVar returns the environment variable of a setting: OMNIBUS_LINGER_MS for linger.ms. Settings that Java does not have
// already begin with the prefix.
func EnvVar(setting string) string {
	name := strings.ToUpper(strings.ReplaceAll(setting, ".", "_"))
	return variablePrefix + strings.TrimPrefix(name, variablePrefix)
}

// ReadsVariable reports whether this package reads an environment variable itself, in its own order of precedence.
func ReadsVariable(name string) bool {
	own := []string{brokersVariable, configVariable, dialectVariable, userVariable, passwordVariable, commandVariable, tlsVariable, caVariable, keyStoreVariable}
	return slices.Contains(own, name) ||
		slices.ContainsFunc(knownSettings(), func(p omnibus.Property) bool { return EnvVar(p.Name) == name })
}

// LogNotes logs the notes as warnings.
func (t *Target) LogNotes(logger *slog.Logger) {
	for _, note := range t.Notes {
		logger.Warn(note)
	}
}
