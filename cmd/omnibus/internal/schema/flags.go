package schema

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// Flags holds the flags for the schemas of a topic's records.
type Flags struct {
	// Value and Key are --value-schema and --key-schema. Empty means that the content is sent unchanged.
	Value, Key string
	// AvroJSON is --avro-json: the input is in Avro's own JSON encoding.
	AvroJSON bool
	// Register registers the schema of a file.
	Register bool
	// Registry is the address of the registry.
	Registry RegistryFlag
}

// AddEncodingFlags registers only the flags that affect the bytes of records.
func AddEncodingFlags(flags *pflag.FlagSet) { new(Flags).addEncodingFlags(flags) }

// AddTo registers the flags with a command.
func (f *Flags) AddTo(flags *pflag.FlagSet) {
	f.addEncodingFlags(flags)
	flags.BoolVar(&f.Register, "register", false, "register the schema file, unless the registry already has it")
	f.Registry.AddTo(flags)
	cli.BeginFlagSection(flags, "value-schema", "Schemas")
}

func (f *Flags) addEncodingFlags(flags *pflag.FlagSet) {
	flags.StringVar(&f.Value, "value-schema", "",
		"encode JSON values or rows with a registry `schema`: latest, id:7, order.avsc, order.json or order.proto#Message")
	flags.StringVar(&f.Key, "key-schema", "", "the `schema` for keys, in the same forms")
	flags.BoolVar(&f.AvroJSON, "avro-json", false, "the input is in Avro's JSON encoding, as written by avro-tools tojson: decimals have one character per byte")
}

// Validate reports mistakes that can be found in the flags alone.
func (f *Flags) Validate() error {
	var m cli.UsageErrors
	files := false
	for _, of := range f.givenSchemas() {
		wanted, err := parseSpec(of.flag, of.text)
		m.Add(err)
		files = files || err != nil || wanted.file != ""
	}
	m.AddIf(f.AvroJSON && !f.HasSchema(), "--avro-json has no effect without --value-schema or --key-schema")
	switch {
	case f.Register && !files:
		m.Addf("--register requires a schema file: specify one with --value-schema or --key-schema")
	case f.Registry != "" && !f.HasSchema():
		m.Addf("--registry has no effect without --value-schema or --key-schema")
	}
	return m.Err()
}

// HasSchema reports whether keys or values get a schema.
func (f *Flags) HasSchema() bool { return len(f.givenSchemas()) > 0 }

type givenSchema struct {
	flag, text string
	key        bool
}

func (f *Flags) givenSchemas() []givenSchema {
	var list []givenSchema
	if f.Key != "" {
		list = append(list, givenSchema{"--key-schema", f.Key, true})
	}
	if f.Value != "" {
		list = append(list, givenSchema{"--value-schema", f.Value, false})
	}
	return list
}

// InstallEncoders gives the input encoders that Open fills in later, before the first record is read. Open may register
// schemas permanently, so everything else should be checked before it is called.
func (f *Flags) InstallEncoders(factory *cli.Factory, cluster *connect.Flags, to *input.Options) {
	f.WarnIfSchemaExpected(factory, cluster, to)
	for _, of := range f.givenSchemas() {
		*encoderFieldOf(to, of.key) = new(encoder)
	}
}

// WarnIfSchemaExpected enables a warning about text without a schema. The warning applies if no flag gives a schema, but the
// configuration names a Java class that uses one.
func (f *Flags) WarnIfSchemaExpected(factory *cli.Factory, cluster *connect.Flags, to *input.Options) {
	cluster.Schemas = cluster.Schemas || f.HasSchema()
	to.Warn = func(text string) { fmt.Fprintln(factory.IO.Err, "omnibus:", text) }
	key, value := cluster.SchemaSerializers(factory.Getenv)
	if f.Key == "" {
		to.KeySerializer = key
	}
	if f.Value == "" {
		to.ValueSerializer = value
	}
}

func encoderFieldOf(to *input.Options, key bool) *input.Encoder {
	if key {
		return &to.KeyEncoder
	}
	return &to.ValueEncoder
}

// Open looks up the topic's schemas, only once, and makes the input encode records with them. Its errors carry the exit
// code.
func (f *Flags) Open(ctx context.Context, factory *cli.Factory, cluster *connect.Flags, topic string, to *input.Options) error {
	if open := slices.ContainsFunc(f.givenSchemas(), func(of givenSchema) bool {
		e, placed := (*encoderFieldOf(to, of.key)).(*encoder)
		return placed && e.serialize != nil
	}); open || !f.HasSchema() {
		return nil
	}
	register := registerNever
	if f.Register {
		register = registerMissing
	}
	_, err := f.open(ctx, factory, cluster, topic, to, register)
	return err
}

// UnregisteredSchemas reports which schemas the registry does not have yet. Records have 7f ff ff ff in place of their ids.
type UnregisteredSchemas struct{ Key, Value bool }

// OpenWithoutRegistering is like Open, but registers nothing.
func (f *Flags) OpenWithoutRegistering(ctx context.Context, factory *cli.Factory, cluster *connect.Flags, topic string, to *input.Options) (UnregisteredSchemas, error) {
	register := registerNever
	if f.Register {
		register = registerDryRun
	}
	return f.open(ctx, factory, cluster, topic, to, register)
}

func (f *Flags) open(ctx context.Context, factory *cli.Factory, cluster *connect.Flags, topic string, to *input.Options,
	register registerMode) (missing UnregisteredSchemas, err error) {
	client, err := f.Registry.open(factory, cluster)
	if err != nil {
		return missing, err
	}
	return f.openWith(ctx, client, topic, to, register)
}

func (f *Flags) openWith(ctx context.Context, client *registryClient, topic string, to *input.Options, register registerMode) (missing UnregisteredSchemas, err error) {
	for _, of := range f.givenSchemas() {
		wanted, err := parseSpec(of.flag, of.text)
		if err != nil {
			return missing, cli.UsageError(err)
		}
		wanted.avroJSON = f.AvroJSON
		made, err := newEncoder(ctx, client, wanted, serde.Meta{Topic: topic, IsKey: of.key}, register)
		switch {
		case err == nil:
		case cli.Interrupted(ctx):
			return missing, cli.Exit(cli.ExitInterrupted)
		case errors.Is(err, registry.ErrUnreachable):
			return missing, cli.Fatal(err)
		default:
			return missing, cli.UsageError(err)
		}
		made.decimals.warn, made.times.warn = to.Warn, to.Warn
		made.texts.configure(to, of.key, f.AvroJSON)
		if of.key {
			missing.Key = made.unregistered
		} else {
			missing.Value = made.unregistered
		}
		into := encoderFieldOf(to, of.key)
		if placed, ok := (*into).(*encoder); ok {
			*placed = *made
		} else {
			*into = made
		}
	}
	return missing, nil
}
