package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/cluster"
)

// creationTimeout limits the request that finds out why a topic was not created.
const creationTimeout = 5 * time.Second

// destination is the cluster and the topic of a run.
type destination struct {
	// topic is empty if each record names its own.
	topic    string
	factory  *cli.Factory
	flags    *connect.Flags
	settings []connect.Setting // of the flags for sending
	created  *cluster.Creations

	// These are set once the sink has connected. Source and sink may change config until the sink is open.
	config  omnibus.Config
	cluster string // its name for messages

	// sourceMemory is what the source needs beyond memoryOverhead.
	sourceMemory int64
}

// connectForSending reads the configuration for the cluster. more follows the settings of the flags.
func (d *destination) connectForSending(ctx context.Context, more ...connect.Setting) (*connect.Target, error) {
	return d.flags.OpenForProduce(ctx, d.factory, slices.Concat(d.settings, more)...)
}

// use takes the configuration of the cluster that was connected to.
func (d *destination) use(target *connect.Target) {
	target.LogNotes(d.factory.Logger())
	d.config = target.Config
	d.config.Internal.Creations = d.created
	d.cluster = target.Cluster
}

// setting returns the effective value of a numeric setting.
func (d *destination) setting(name string) int64 { return admin.IntSetting(d.config, name) }

// hasChosenCodec reports whether the user has named a codec. In a file, none does not count: Kafka's sample file has it.
func (d *destination) hasChosenCodec() bool {
	isFlag := func(s connect.Setting) bool { return s.Name == "compression.type" }
	isSetting := func(s string) bool {
		return strings.HasPrefix(s, "compression.type=") || strings.HasPrefix(s, "compression.codec=")
	}

	isNoneByName := slices.ContainsFunc(d.settings, isFlag) || slices.ContainsFunc(d.flags.Settings, isSetting)
	return d.config.Compression != omnibus.CompressionNone || isNoneByName
}

// tunesMemory reports whether the process's memory is the run's alone.
func (d *destination) tunesMemory() bool { return d.factory.LimitMemory != nil && !d.flags.Embedded }

// explainEnqueueError returns the cause of an error if a better one can be found, and else the error.
func (d *destination) explainEnqueueError(ctx context.Context, topic string, err error) error {
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return cmp.Or(d.diagnoseTopic(ctx, admin.ExplainCreationFailure, topic), err)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return cmp.Or(d.diagnoseTopic(ctx, admin.ExplainAccessDenied, topic), err)
	}
	return cmp.Or(loginFailure(err), err)
}

// diagnoseTopic asks the brokers why a topic is not available. It returns nil if they give no reason.
func (d *destination) diagnoseTopic(ctx context.Context, ask func(context.Context, omnibus.Config, string) error, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, creationTimeout)
	defer cancel()
	if why := ask(ctx, d.config, topic); why != nil {
		return fmt.Errorf("topic %s: %w", topic, why)
	}
	return nil
}
