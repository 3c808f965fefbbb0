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
	Registry Address
}

// AddShaping registers only the flags that affect the bytes of records.
func AddShaping(flags *pflag.FlagSet) { new(Flags).addShaping(flags) }

// AddTo registers the flags with a command.
func (f *Flags) AddTo(flags *pflag.FlagSet) {
	f.addShaping(flags)
	flags.BoolVar(&f.Register, "register", false, "put the schema of a file into the registry, unless that has it")
	f.Registry.AddTo(flags)
	cli.Section(flags, "value-schema", "Schemas")
}

func (f *Flags) addShaping(flags *pflag.FlagSet) {
	flags.StringVar(&f.Value, "value-schema", "",
		"make values of JSON, or of rows, by a `schema` of a registry: latest, id:7, order.avsc, order.json or order.proto#Message")
	flags.StringVar(&f.Key, "key-schema", "", "the `schema` of the keys, likewise")
	flags.BoolVar(&f.AvroJSON, "avro-json", false, "the input is Avro's own JSON, as avro-tools tojson writes it: decimals are a character for each byte")
}

// Validate reports mistakes that can be found in the flags alone.
func (f *Flags) Validate() error {
	var m cli.Mistakes
	files := false
	for _, of := range f.given() {
		wanted, err := parse(of.flag, of.text)
		m.Add(err)
		files = files || err != nil || wanted.file != ""
	}
	m.If(f.AvroJSON && !f.Given(), "--avro-json means nothing without --value-schema or --key-schema")
	switch {
	case f.Register && !files:
		m.Addf("--register is for the schema of a file: name one with --value-schema or --key-schema")
	case f.Registry != "" && !f.Given():
		m.Addf("--registry means nothing without --value-schema or --key-schema")
	}
	return m.Err()
}

// Given reports whether keys or values get a schema.
func (f *Flags) Given() bool { return len(f.given()) > 0 }

type givenSchema struct {
	flag, text string
	key        bool
}

func (f *Flags) given() []givenSchema {
	var list []givenSchema
	if f.Key != "" {
		list = append(list, givenSchema{"--key-schema", f.Key, true})
	}
	if f.Value != "" {
		list = append(list, givenSchema{"--value-schema", f.Value, false})
	}
	return list
}

// Prepare gives the input encoders that Open fills in later, before the first record is read. Open may register
// schemas permanently, so everything else should be checked before it is called.
func (f *Flags) Prepare(factory *cli.Factory, cluster *connect.Flags, to *input.Options) {
	f.Expect(factory, cluster, to)
	for _, of := range f.given() {
		*encoderOf(to, of.key) = new(encoder)
	}
}

// Expect enables a warning about text without a schema. The warning applies if no flag gives a schema, but the
// configuration names a Java class that uses one.
func (f *Flags) Expect(factory *cli.Factory, cluster *connect.Flags, to *input.Options) {
	cluster.Schemas = cluster.Schemas || f.Given()
	to.Warn = func(text string) { fmt.Fprintln(factory.IO.Err, "omnibus:", text) }
	key, value := cluster.SchemaSerializers(factory.Getenv)
	if f.Key == "" {
		to.KeySerializer = key
	}
	if f.Value == "" {
		to.ValueSerializer = value
	}
}

func encoderOf(to *input.Options, key bool) *input.Encoder {
	if key {
		return &to.KeyEncoder
	}
	return &to.ValueEncoder
}

// Open looks up the topic's schemas, only once, and makes the input encode records with them. Its errors carry the exit
// code.
func (f *Flags) Open(ctx context.Context, factory *cli.Factory, cluster *connect.Flags, topic string, to *input.Options) error {
	if open := slices.ContainsFunc(f.given(), func(of givenSchema) bool {
		e, placed := (*encoderOf(to, of.key)).(*encoder)
		return placed && e.serialize != nil
	}); open || !f.Given() {
		return nil
	}
	register := never
	if f.Register {
		register = really
	}
	_, err := f.open(ctx, factory, cluster, topic, to, register)
	return err
}

// Missing reports which schemas the registry does not have yet. Records have 7f ff ff ff in place of their ids.
type Missing struct{ Key, Value bool }

// Preview is like Open, but registers nothing.
func (f *Flags) Preview(ctx context.Context, factory *cli.Factory, cluster *connect.Flags, topic string, to *input.Options) (Missing, error) {
	register := never
	if f.Register {
		register = dryRun
	}
	return f.open(ctx, factory, cluster, topic, to, register)
}

func (f *Flags) open(ctx context.Context, factory *cli.Factory, cluster *connect.Flags, topic string, to *input.Options,
	register registering) (missing Missing, err error) {
	client, err := f.Registry.open(factory, cluster)
	if err != nil {
		return missing, err
	}
	for _, of := range f.given() {
		wanted, err := parse(of.flag, of.text)
		if err != nil {
			return missing, cli.Usage(err)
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
			return missing, cli.Usage(err)
		}
		made.decimals.warn = to.Warn
		if of.key {
			missing.Key = made.unregistered
		} else {
			missing.Value = made.unregistered
		}
		into := encoderOf(to, of.key)
		if placed, ok := (*into).(*encoder); ok {
			*placed = *made
		} else {
			*into = made
		}
	}
	return missing, nil
}
