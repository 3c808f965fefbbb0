// Package agent implements the command `omnibus agent`, which gives programs in any language the library's journal. Packages
// kafkaapi and httpapi are its listeners, and package intake stores their records.
package agent

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

// Options holds the command's flags.
type Options struct {
	// Dir has the journal and the stored topics.
	Dir string
	// Topics are the names and patterns of the topics that clients may write to.
	Topics []string
	// Listen is the address for Kafka's protocol, and Advertise the one that is advertised to its clients.
	Listen, Advertise string
	// HTTP is the address for HTTP, or empty.
	HTTP string
	// UnsafeListen allows addresses that other machines can reach.
	UnsafeListen bool
	// BytesMax limits the journal.
	BytesMax int64
	// OnDoubt is what to do if it is unknown which records a partition has.
	OnDoubt string
	// Schemas holds the flags for the topics' schemas. Register lets REST Proxy's clients register theirs.
	Schemas  schema.TopicFlags
	Register bool
	// Observe holds the flags for watching the producer from outside.
	Observe observe.Flags
	// Log holds the flags for the log.
	Log service.LogFlags
	// Connect holds the flags for the connection to the cluster.
	Connect connect.Flags
}

const (
	onDoubtStop  = "stop"
	onDoubtAgain = "again"

	bytesMaxDefault = 1 << 30
	bytesMaxMin     = 1 << 20
)

const longHelp = `Accept records from programs on this machine, store them on disk, and send each to Kafka exactly once, until Ctrl-C or SIGTERM.

A Kafka producer in any language sets bootstrap.servers=127.0.0.1:9192 and enable.idempotence=true. With --http, a program posts to
/topics/TOPIC with an Idempotency-Key: one record, application/x-ndjson, envelopes, or a body of REST Proxy's v2.

With --value-schema or --key-schema, posted JSON is encoded by the topic's schema in a registry, and the records of Kafka producers
must carry an id of its subject. What does not fit is rejected at once.

A response means that the records are on disk, and a retry adds no duplicates, even after kill -9 and during an outage of the cluster.
There are no offsets, consumers or transactions. Records that Kafka rejects later are kept in DIR/refused: see omnibus journal.

Clients do not log in, and write with the agent's permissions, so only --topics are accepted, and only on this machine unless
--unsafe-listen is given. GET /health is served at --http and at --metrics.

Exit codes: 0 stopped by Ctrl-C, SIGTERM or SIGHUP, 1 wrong usage or configuration, 3 the directory or a port is in use, or the disk failed.`

// NewCmdAgent returns the command.
func NewCmdAgent(f *cli.Factory) *cobra.Command {
	o := &Options{}
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Store the records of local programs on disk, and send each to Kafka once",
		Long:  longHelp,
		Example: `  omnibus agent --dir /var/lib/omnibus/agent --topics 'orders,audit.*' --config cluster.properties
  omnibus agent --dir ./agent --topics orders --http 127.0.0.1:8082 --embedded`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return Run(cmd.Context(), f, o) },
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&o.Dir, "dir", "", "`directory` of the journal, on a local disk that outlives the agent (required)")
	flags.StringSliceVar(&o.Topics, "topics", nil, "topic `names` that clients may write to, separated by commas; * matches any text (required)")
	flags.StringVar(&o.Listen, "listen", "127.0.0.1:9192", "`host:port` for Kafka producers; port 0 picks a free port and prints it")
	flags.StringVar(&o.Advertise, "advertise", "", "`host:port` to advertise to producers (default: the address that they connected to)")
	flags.StringVar(&o.HTTP, "http", "", "also accept HTTP at this `address`: host:port, or unix:PATH")
	flags.BoolVar(&o.UnsafeListen, "unsafe-listen", false, "allow addresses that other machines can reach; there is no authentication")
	flags.Int64Var(&o.BytesMax, "bytes-max", bytesMaxDefault, "`bytes` of waiting records at which further requests are rejected")
	flags.StringVar(&o.OnDoubt, "on-doubt", onDoubtStop, "`what` to do if it is unknown which records a partition has: "+
		"stop keeps its records, again resends those of the last second")
	o.Schemas.AddTo(flags)
	flags.BoolVar(&o.Register, "register", false, "register the schemas that clients of REST Proxy send as text")
	o.Observe.AddTo(flags)
	o.Log.AddTo(flags)
	o.Connect.AddTo(flags)
	return cmd
}

func (o *Options) validate() error {
	var mistakes cli.UsageErrors
	mistakes.AddIf(o.Dir == "", "--dir is missing: specify a directory for the journal")
	mistakes.AddIf(len(o.Topics) == 0, "--topics is missing: list the topics that clients may write to, or '*' for all")
	mistakes.Add(journal.CheckNotRefusedDir(o.Dir))
	mistakes.Add(o.allowlist().Validate())
	mistakes.AddIf(o.BytesMax < bytesMaxMin, "--bytes-max is %d, want at least %d", o.BytesMax, bytesMaxMin)
	mistakes.AddIf(o.OnDoubt != onDoubtStop && o.OnDoubt != onDoubtAgain, "--on-doubt is %q, want %s or %s", o.OnDoubt, onDoubtStop, onDoubtAgain)
	mistakes.Add(o.validateSchemas())
	if o.Advertise != "" {
		host, portText, _ := net.SplitHostPort(o.Advertise)
		port, err := strconv.ParseUint(portText, 10, 16)
		mistakes.AddIf(host == "" || port == 0 || err != nil, "--advertise is %q, want host:port", o.Advertise)
	}
	return mistakes.Err()
}

// validateSchemas also finds a rule whose topic is misspelt, which would leave the real topic without its schema.
func (o *Options) validateSchemas() error {
	rules, err := o.Schemas.Rules()
	if err != nil || len(o.Topics) == 0 {
		return err
	}

	for _, rule := range rules {
		mayMatch := func(topic string) bool { return strings.Contains(topic, "*") || rule.Matches(topic) }
		if !slices.ContainsFunc(o.Topics, mayMatch) {
			return fmt.Errorf("%s is for %q, which matches none of --topics", rule.Flag(), rule.Topics)
		}
	}
	return nil
}
