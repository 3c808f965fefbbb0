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
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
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
	// Log holds the flags for the log.
	Log service.LogFlags
	// Registry is the host:port of a schema registry for the same directory. Empty means none.
	Registry string
}

const longHelp = `Run a broker for local development that any Kafka client can use, until Ctrl-C or SIGTERM.

It prints its address on standard output. An acknowledged record is on disk and survives kill -9; the next run with the
same directory still has it. Commands with --embedded and the same --data use this broker while it runs.

It is not a Kafka cluster. It is one process on one machine, so nothing is replicated, acks=all means one fsync, and
min.insync.replicas is not enforced. It has no TLS, SASL or quotas. Compacted topics are not compacted on disk. One thread
does most of the work. It is built on kfake, the test broker of franz-go. For production, run Apache Kafka or a compatible
broker: clients only need the new address.

--no-sync acknowledges records without waiting for fsync. It is several times faster. A crash of the process loses
nothing; a crash of the machine or a power failure loses the records acknowledged in the last few seconds.

A directory remembers the last retention and partition count that it was given, also for commands with --embedded. A topic's
own retention.ms and retention.bytes take precedence. Each partition keeps its last batch; compacted topics keep everything.

--registry also runs a Confluent-compatible schema registry; its schema.registry.url is the second line on standard
output. It stores schemas and ids in the same directory, and supports Avro, Protobuf and JSON Schema.

Anyone who can reach a port can read, write and delete everything, so both listen only on loopback addresses.
--unsafe-listen removes this restriction.

Exit codes: 0 stopped by Ctrl-C or SIGTERM, 1 wrong usage, 3 the directory or the port is in use, or the disk failed.`

// NewCmdServe returns the command.
func NewCmdServe(f *cli.Factory) *cobra.Command {
	o := &Options{}
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a durable one-node broker for development",
		Long:  longHelp,
		Example: `  omnibus serve
  omnibus serve --listen 127.0.0.1:9092 --data ./kafka-data --partitions 6
  omnibus serve --registry`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && o.Registry == registryListen {
				return fmt.Errorf("unexpected argument %q: if it is the registry's address, write --registry=%[1]s", args[0])
			}
			return cobra.NoArgs(cmd, args)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkNoTLSAsked(f.Getenv); err != nil {
				return cli.UsageError(err)
			}
			for _, name := range []string{"partitions", "retention-bytes"} {
				if flag := cmd.Flags().Lookup(name); flag.Changed && flag.Value.String() == "0" {
					return cli.UsageError(fmt.Errorf("--%s is 0, want 1 or more: omit it to keep the previous value", name))
				}
			}
			return Run(cmd.Context(), f, o)
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&o.Listen, "listen", "127.0.0.1:9092", "`host:port` to listen on; port 0 picks a free port")
	flags.StringVar(&o.Data, "data", "", "`directory` to keep records in (default: in the user's data directory, as for --embedded)")
	flags.IntVar(&o.Partitions, "partitions", 0, "default number of partitions for new topics (default 6, or the value of the last run)")
	flags.Var(&o.Retention, "retention", "how long records are kept, such as 36h, 7d or forever (default forever, or the value of the last run)")
	flags.Int64Var(&o.RetentionBytes, "retention-bytes", 0, "maximum `bytes` kept per partition, -1 for no limit (default -1, or the value of the last run)")
	flags.BoolVar(&o.NoSync, "no-sync", false, "acknowledge records before they are on disk: a power failure may lose some of them")
	flags.BoolVar(&o.UnsafeListen, "unsafe-listen", false, "allow a --listen address that other machines can reach; there is no authentication")
	flags.StringVar(&o.Advertise, "advertise", "", "`host:port` to advertise to clients (default: the listen address)")
	o.Observe.AddMetricsTo(flags)
	o.Log.AddTo(flags)
	flags.StringVar(&o.Registry, "registry", "", "also run a schema registry at `host:port` (default "+registryListen+")")
	flags.Lookup("registry").NoOptDefVal = registryListen
	cli.EnableFlagSections(cmd)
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
		NoSync: o.NoSync, UnsafeListen: o.UnsafeListen,
	}
	if err := config.Validate(); err != nil {
		return config, errors.New(replaceFieldsWithFlags(err.Error()))
	}
	return config, nil
}

// registry returns the configuration of the schema registry.
func (o *Options) registry(dir string) (registry.Config, error) {
	config := registry.Config{Dir: dir, Listen: o.Registry, UnsafeListen: o.UnsafeListen}
	if err := config.Validate(); err != nil {
		return config, errors.New(strings.NewReplacer("registry: ", "", "UnsafeListen", "--unsafe-listen", "Listen is", "--registry is").Replace(err.Error()))
	}
	return config, nil
}

// replaceFieldsWithFlags replaces the fields of embedded.Config in error texts by the flags.
func replaceFieldsWithFlags(text string) string {
	return strings.NewReplacer("embedded: ", "", "UnsafeListen", "--unsafe-listen", "Listen is", "--listen is",
		"PartitionsDefault", "--partitions", "RetentionBytes", "--retention-bytes", "Advertise", "--advertise", "None", "-1").Replace(text)
}

// Run serves until ctx ends, which is the normal end, or until the disk fails. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) error {
	config, err := o.config(f)
	schemas, registryErr := o.registry(config.Dir)
	if err := errors.Join(err, registryErr); err != nil {
		return cli.UsageError(err)
	}
	watchers, err := service.Start(f, o.Log, o.Observe)
	if _, taken := errors.AsType[*observe.AddrInUseError](err); taken {
		return cli.Fatal(err)
	} else if err != nil {
		return cli.UsageError(err)
	}
	defer watchers.Close()
	config.Logger, schemas.Logger = f.Logger(), f.Logger()
	broker, err := embedded.Open(config)
	if err != nil {
		return cli.Fatal(err)
	}
	watchers.Register(newCollector(broker))
	watchers.Watch(func() service.State { return service.State{} }) // a broker whose disk fails ends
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
	printBanner(f.IO.Notes(), broker)
	if schemas.Listen != "" {
		beside, failed := registry.Open(schemas)
		if failed != nil {
			return failed
		}
		defer func() { err = errors.Join(err, beside.Close()) }()
		fmt.Fprintf(f.IO.Notes(), "omnibus: schema registry on %s\n", beside.URL())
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

// printBanner prints the broker's configuration and its limits.
func printBanner(w io.Writer, broker *embedded.Broker) {
	config := broker.Config()
	writes := "synchronous writes"
	if config.NoSync {
		writes = "WITHOUT synchronous writes: a power failure loses acknowledged records"
	}
	retention := Retention(config.Retention)
	fmt.Fprintf(w, "omnibus: serving %s on %s; %s; records are kept %s; %s for a new topic\n",
		config.Dir, broker.Addr(), writes, &retention, cli.Plural(int(config.PartitionsDefault), "partition"))
	fmt.Fprintln(w, "omnibus: a single node for development, not a Kafka cluster (see omnibus serve --help); Ctrl-C or SIGTERM ends it cleanly")
	if config.UnsafeListen {
		fmt.Fprintln(w, "omnibus: --unsafe-listen: anyone who can reach this port can read, write and delete everything")
	}
}

// checkNoTLSAsked returns an error if the environment asks for TLS, because its user would take the broker for protected.
func checkNoTLSAsked(getenv func(string) string) error {
	variable, err := connect.VariableForTLS(getenv)
	if variable != "" {
		return fmt.Errorf("%s is set, but this broker has no TLS: unset the variable to run it", variable)
	}
	return err
}
