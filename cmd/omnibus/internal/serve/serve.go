// Package serve implements the command `omnibus serve`. It runs the same broker as --embedded, but until it is stopped, so
// that any Kafka client can use it.
//
// Standard output gets one line with the address for clients, as soon as they can connect. A script can wait for that line,
// and --listen 127.0.0.1:0 chooses a free port. With --registry, a second line has the URL of the schema registry. All
// messages for people go to standard error.
package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/embedded/registry"
)

// registryListen is the default address of --registry. It has the port of Confluent's registry.
const registryListen = "127.0.0.1:8081"

// Options holds the command's flags.
type Options struct {
	// Listen is the host:port to listen on.
	Listen string
	// Advertise is the host:port that the broker returns to clients. Empty means the address that it listens on.
	Advertise string
	// Data is the directory. Empty means connect.DataDir.
	Data string
	// Partitions is the number of partitions of a topic that is created without one. 0 keeps the directory's previous
	// value.
	Partitions int
	// Retention is how long records are kept. 0 keeps the directory's previous value.
	Retention Retention
	// RetentionBytes is the maximum size of a partition. 0 keeps the directory's previous value, and -1 means no limit.
	RetentionBytes int64
	// NoSync acknowledges records before they are on the disk.
	NoSync bool
	// UnsafeListen allows an address that other machines can reach.
	UnsafeListen bool
	// Observe holds the flag for the broker's metrics.
	Observe observe.Flags
	// Registry is the host:port of a schema registry for the same directory. Empty means none.
	Registry string
}

const long = `Run a broker that any Kafka client can use, for development on one machine, until Ctrl-C or SIGTERM.

It prints the address to connect to on standard output. An acknowledged record is on disk and survives kill -9; the next
run over the same directory has it. Commands with --embedded and the same --data use this broker while it runs.

What it is not: a Kafka cluster. One process on one machine, so nothing is replicated and acks=all is one fsync;
min.insync.replicas is not enforced. No TLS, no SASL, no quotas. Compacted topics are not compacted on disk. One thread does
most of its work. It is made by wrapping kfake, the test broker of franz-go. For anything that matters run Apache Kafka, or
what speaks its protocol: nothing changes for clients but the address.

--no-sync acknowledges what the operating system has and the disk may not. It is several times faster; a crash of the
process loses nothing, a crash of the machine or a power cut loses what was acknowledged in the last seconds.

A directory keeps the retention and the number of partitions that it was last given, for commands with --embedded as well. A
topic's own retention.ms and retention.bytes are stronger. Each partition keeps its last batch, compacted topics everything.

--registry runs a schema registry beside it, for clients of Confluent's: their schema.registry.url is the second line on standard
output. It keeps its schemas and their ids in the same directory, and has Avro, Protobuf and JSON Schema.

Whoever reaches a port can read, write and delete everything, so both listen where only this machine can connect.
--unsafe-listen lifts that.

Exit codes: 0 stopped by Ctrl-C or SIGTERM, 1 wrong usage, 3 the directory or the port is in use, or the disk failed.`

// NewCmdServe returns the command.
func NewCmdServe(f *cli.Factory) *cobra.Command {
	o := &Options{}
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a durable one-node broker for development",
		Long:  long,
		Example: `  omnibus serve
  omnibus serve --listen 127.0.0.1:9092 --data ./kafka-data --partitions 6
  omnibus serve --registry`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && o.Registry == registryListen {
				return fmt.Errorf("%q is no argument: if it is the registry's address, write --registry=%[1]s", args[0])
			}
			return cobra.NoArgs(cmd, args)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, name := range []string{"partitions", "retention-bytes"} {
				if flag := cmd.Flags().Lookup(name); flag.Changed && flag.Value.String() == "0" {
					return cli.Usage(fmt.Errorf("--%s is 0, want 1 or more: leave it out for what held before", name))
				}
			}
			return Run(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&o.Listen, "listen", "127.0.0.1:9092", "`host:port` to listen on; port 0 is a free one")
	flags.StringVar(&o.Data, "data", "", "`directory` to keep records in (default: in the user's data directory, as for --embedded)")
	flags.IntVar(&o.Partitions, "partitions", 0, "partitions of a topic that is created without a number (at first 6, then as before)")
	flags.Var(&o.Retention, "retention", "how long records are kept, such as 36h, 7d or forever (at first forever, then as before)")
	flags.Int64Var(&o.RetentionBytes, "retention-bytes", 0, "how many `bytes` a partition keeps, -1 for no bound (at first -1, then as before)")
	flags.BoolVar(&o.NoSync, "no-sync", false, "acknowledge before the disk has the records: a power cut loses some of them")
	flags.BoolVar(&o.UnsafeListen, "unsafe-listen", false, "allow a --listen that other machines can reach; there is no authentication")
	flags.StringVar(&o.Advertise, "advertise", "", "`host:port` that clients are told to connect to (default: the one listened on)")
	o.Observe.AddMetricsTo(flags)
	flags.StringVar(&o.Registry, "registry", "", "run a schema registry, too, at `host:port` (default "+registryListen+")")
	flags.Lookup("registry").NoOptDefVal = registryListen
	return cmd
}

// config returns the broker's configuration.
func (o *Options) config(f *cli.Factory) (embedded.Config, error) {
	dir, err := connect.DataDir(o.Data, f.Getenv, runtime.GOOS)
	if err != nil {
		return embedded.Config{}, err
	}
	config := embedded.Config{
		Dir: dir, Listen: o.Listen, Advertise: o.Advertise, PartitionsDefault: o.Partitions,
		Retention: time.Duration(o.Retention), RetentionBytes: o.RetentionBytes,
		NoSync: o.NoSync, UnsafeListen: o.UnsafeListen, Logger: f.Logger(),
	}
	if err := config.Validate(); err != nil {
		return config, errors.New(asFlags(err.Error()))
	}
	return config, nil
}

// registry returns the configuration of the schema registry.
func (o *Options) registry(f *cli.Factory, dir string) (registry.Config, error) {
	config := registry.Config{Dir: dir, Listen: o.Registry, UnsafeListen: o.UnsafeListen, Logger: f.Logger()}
	if err := config.Validate(); err != nil {
		return config, errors.New(strings.NewReplacer("registry: ", "", "UnsafeListen", "--unsafe-listen", "Listen is", "--registry is").Replace(err.Error()))
	}
	return config, nil
}

// asFlags replaces the fields of embedded.Config in error texts by the flags.
func asFlags(text string) string {
	return strings.NewReplacer("embedded: ", "", "UnsafeListen", "--unsafe-listen", "Listen is", "--listen is",
		"PartitionsDefault", "--partitions", "RetentionBytes", "--retention-bytes", "Advertise", "--advertise", "None", "-1").Replace(text)
}

// Run serves until ctx ends, which is the normal end, or until the disk fails. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) error {
	config, err := o.config(f)
	schemas, registryErr := o.registry(f, config.Dir)
	if err := errors.Join(err, registryErr); err != nil {
		return cli.Usage(err)
	}
	watchers, err := o.Observe.Listen(f.IO.Err)
	if _, taken := errors.AsType[*observe.TakenError](err); taken {
		return cli.Fatal(err)
	} else if err != nil {
		return cli.Usage(err)
	}
	defer watchers.Close()
	broker, err := embedded.Open(config)
	if err != nil {
		return cli.Fatal(err)
	}
	watchers.Register(newCollector(broker))
	if err := serve(ctx, f, broker, schemas); err != nil {
		return cli.Fatal(errors.Join(err, broker.Close()))
	}
	if err := broker.Close(); err != nil {
		return cli.Fatal(err)
	}
	return nil
}

// serve starts the registry if one is configured, prints the addresses, and waits for the end.
func serve(ctx context.Context, f *cli.Factory, broker *embedded.Broker, schemas registry.Config) (err error) {
	addresses := broker.Addr() + "\n"
	greet(f.IO.Err, broker)
	if schemas.Listen != "" {
		beside, failed := registry.Open(schemas)
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, beside.Close()) }()
		fmt.Fprintf(f.IO.Err, "omnibus: schema registry on %s\n", beside.URL())
		addresses += beside.URL() + "\n"
	}
	if _, err := io.WriteString(f.IO.Out, addresses); err != nil {
		return fmt.Errorf("write the address to standard output: %w", err)
	}
	select {
	case <-ctx.Done():
	case <-broker.Done():
	}
	return nil
}

// greet prints the broker's configuration and its limits.
func greet(w io.Writer, broker *embedded.Broker) {
	config := broker.Config()
	writes := "synchronous writes"
	if config.NoSync {
		writes = "WITHOUT synchronous writes: a power cut loses acknowledged records"
	}
	retention := Retention(config.Retention)
	fmt.Fprintf(w, "omnibus: serving %s on %s; %s; records are kept %s; %d partitions for a new topic\n",
		config.Dir, broker.Addr(), writes, &retention, config.PartitionsDefault)
	fmt.Fprintln(w, "omnibus: a single node for development, not a Kafka cluster (see omnibus serve --help); Ctrl-C or SIGTERM ends it cleanly")
	if config.UnsafeListen {
		fmt.Fprintln(w, "omnibus: --unsafe-listen: whoever reaches this port can read, write and delete everything")
	}
}
