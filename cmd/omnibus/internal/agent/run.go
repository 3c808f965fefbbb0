package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/httpapi"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/kafkaapi"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/service"
	"github.com/omnibus-kafka/omnibus/internal/ratelog"
	"github.com/omnibus-kafka/omnibus/journal"
)

const (
	// bufferDefault is the default of buffer.memory here. It is small because records wait on the disk.
	bufferDefault = 8 << 20
	// gcPercent is the default of GOGC. Most of the heap is buffers, which cost a collection little, and there is little garbage.
	gcPercent = 20
	// responsesTimeout and closeTimeoutDefault limit the two steps of a shutdown. `docker stop` kills the process after 10 s.
	responsesTimeout    = 3 * time.Second
	closeTimeoutDefault = 5 * time.Second
	// printTimeout limits the wait for standard error at the end.
	printTimeout = time.Second
)

// agent is a running agent.
type agent struct {
	*Options
	factory     *cli.Factory
	log         *slog.Logger
	kafka, http net.Listener // http is nil without --http
	service     *service.Service
	journal     *intake.Journal
	schemas     *schema.Topics
}

// Run serves until ctx ends. The error carries the exit code.
func Run(ctx context.Context, f *cli.Factory, o *Options) (err error) {
	if err := o.validate(); err != nil {
		return err
	}
	f.SetGCDefault(gcPercent)
	s, err := service.Start(f, o.Log, o.Observe)
	if _, taken := errors.AsType[*observe.AddrInUseError](err); taken {
		return cli.Fatal(err)
	} else if err != nil {
		return err
	}
	defer s.Close()
	log, lines := ratelog.New(f.Logger()) // clients must not be able to flood the log
	defer func() {
		ctx, cancel := context.WithTimeout(context.Background(), printTimeout)
		defer cancel()
		lines.Drain(ctx)
	}()
	a := &agent{Options: o, factory: f, log: log, service: s}
	a.journal = &intake.Journal{Journal: &journal.Journal{Dir: o.Dir, BytesMax: o.BytesMax, Again: o.OnDoubt == onDoubtAgain}}
	if err := a.openSchemas(); err != nil {
		return err
	}
	defer a.closeListeners()
	if err := a.listen(); err != nil {
		return err
	}
	target, err := o.Connect.OpenForProduce(ctx, f)
	if err != nil {
		return err
	}
	defer target.CloseAndJoinError(&err)
	target.LogNotes(log)
	return a.run(ctx, a.producerConfig(target.Config))
}

func (o *Options) allowlist() intake.Allowlist { return o.Topics }

// openSchemas also opens a registry that only the configuration names, because REST Proxy's clients name their schemas themselves.
func (a *agent) openSchemas() (err error) {
	if a.schemas, err = a.Schemas.Open(a.factory, &a.Connect, a.log, a.HTTP != ""); err != nil {
		return err
	}
	if a.Register && a.HTTP == "" {
		return cli.UsageError(errors.New("--register has no effect without --http"))
	}
	if a.Register && a.schemas.Registry == nil {
		return cli.UsageError(fmt.Errorf("--register: %w", a.schemas.RegistryErr))
	}
	return nil
}

func (a *agent) listen() (err error) {
	if a.kafka, err = a.listenTCP("--listen", a.Listen); err != nil {
		return err
	}
	a.http, err = a.listenHTTP()
	return err
}

func (a *agent) closeListeners() {
	for _, l := range []net.Listener{a.kafka, a.http} {
		if l != nil {
			l.Close()
		}
	}
}

func (a *agent) producerConfig(config omnibus.Config) omnibus.Config {
	config.Journal = a.journal
	if !a.Connect.Embedded {
		config.DisableTopicCreation = true // a record that was accepted during an outage may have a misspelt topic
	}
	config.MaxBlock = intake.WaitTimeout
	config.BufferBytes = cmp.Or(config.BufferBytes, max(bufferDefault, 2*int64(config.MaxRequestBytes)))
	config.MetadataMaxAge = cmp.Or(config.MetadataMaxAge, intake.RefreshInterval) // so that keys move at the same time for all clients
	config.MetadataMaxIdle = cmp.Or(config.MetadataMaxIdle, metadataIdleDefault)
	config.CloseTimeout = cmp.Or(config.CloseTimeout, closeTimeoutDefault)
	return config
}

// metadataIdleDefault keeps quiet topics in the metadata, which shows the new leaders that may have lost their records.
const metadataIdleDefault = 7 * 24 * time.Hour

// run opens the journal, serves, and closes it.
func (a *agent) run(ctx context.Context, config omnibus.Config) error {
	if err := config.Validate(); err != nil {
		return cli.UsageError(err)
	}
	if config.IgnoreKeys && a.http != nil { // Kafka producers choose their partitions themselves
		return cli.UsageError(errors.New("partitioner.ignore.keys is true: want false with --http, so that a key's records stay in order"))
	}
	options, err := connect.ClientOptions(config)
	if err != nil {
		return err
	}
	cluster, err := kgo.NewClient(append(options, kgo.ClientID(cmp.Or(config.ClientID, "omnibus-agent")), kgo.RequestRetries(2))...)
	if err != nil {
		return cli.UsageError(err)
	}
	defer cluster.Close()
	rejected := intake.NewRejectedRecords(a.Dir, a.log)
	config.OnFailure, config.Trace = rejected.OnFailure, &omnibus.Trace{DataLost: a.onDataLost}
	if a.Connect.HasUnassignedBacklog(a.Dir) {
		a.log.Warn(connect.BacklogWarning)
	}
	producer, err := omnibus.Open(ctx, config)
	if err != nil {
		return cli.Fatal(err)
	}
	topics := intake.OpenCatalog(intake.CatalogConfig{Allowed: a.allowlist(), Cluster: cluster, Create: a.Connect.Embedded, Dir: a.Dir, Log: a.log})
	schemas := intake.OpenSchemas(ctx, intake.SchemaConfig{Topics: a.schemas, Register: a.Register, Dir: a.Dir, Log: a.log}, a.allowlist())
	store := intake.NewStore(producer, a.journal, topics, schemas, a.log)
	store.Health = a.service
	a.service.SetProducer(producer)
	a.service.Register(store.Rejections)
	a.service.Watch(func() service.State {
		return service.State{
			Producer: producer, Rejected: rejected.Total(), RejectedInput: store.RejectedInput(), JournalErr: store.Err(), Refusals: store.Refusals(),
			RegistryErr: schemas.RegistryErr(),
		}
	})
	a.printAddresses()
	a.serve(ctx, store, producer)
	return a.close(producer, rejected)
}

// onDataLost adds to the producer's advice to send lost records again.
func (a *agent) onDataLost(loss omnibus.DataLoss) {
	a.service.OnDataLost(loss)
	a.log.Warn("the lost records need new idempotency keys: with their old ones they count as repetitions, and are not stored")
}

// printAddresses prints the addresses for scripts, one on each line, and a summary for people.
func (a *agent) printAddresses() {
	out := a.factory.IO.Out
	fmt.Fprintln(out, a.kafka.Addr())
	addresses := fmt.Sprint("Kafka producers at ", a.kafka.Addr())
	if a.http != nil {
		fmt.Fprintln(out, httpAddress(a.http))
		addresses += " and HTTP at " + httpAddress(a.http)
	}
	a.log.Info("the agent accepts "+addresses, "journal", a.Dir)
	if a.UnsafeListen {
		a.log.Info("--unsafe-listen: anyone who can reach these ports can write to --topics with the agent's permissions")
	}
}

// serve runs the listeners until ctx ends, and waits a limited time for their last responses.
func (a *agent) serve(ctx context.Context, store *intake.Store, producer *omnibus.Producer) {
	var tasks sync.WaitGroup
	start := func(task func()) {
		tasks.Go(func() {
			defer a.factory.Recover()
			task()
		})
	}
	start(func() { store.Topics.Run(ctx) })
	start(func() { warnOfDedupEvictions(ctx, producer, a.log) })
	start(func() {
		server := kafkaapi.Server{Store: store, Advertise: a.Advertise, Recover: a.factory.Recover}
		server.Serve(ctx, a.kafka)
	})
	if a.http != nil {
		start(func() { httpapi.Serve(ctx, a.http, store) })
	}
	<-ctx.Done()
	done := make(chan struct{})
	go func() {
		tasks.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(responsesTimeout):
	}
}

// close sends what it can. Records that stay in the journal are not a failure.
func (a *agent) close(producer *omnibus.Producer, rejected *intake.RejectedRecords) error {
	err := producer.Close()
	if n := rejected.Added(); n > 0 {
		a.log.Warn(fmt.Sprintf("Kafka rejected %s; to export: %s", cli.Plural(int(n), "record"), cli.ExportRefusedCommand(a.Dir)))
	}
	if unsent, ok := errors.AsType[*omnibus.UnsentError](err); ok {
		a.log.Info(fmt.Sprintf("the journal keeps %s for the next start", cli.Plural(int(unsent.Kept), "record")))
		return nil
	}
	if err != nil {
		return cli.Fatal(err)
	}
	return nil
}

const evictionCheckInterval = time.Minute

// warnOfDedupEvictions logs when keys are dropped before their time, until ctx ends.
func warnOfDedupEvictions(ctx context.Context, producer *omnibus.Producer, log *slog.Logger) {
	for reported := int64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(evictionCheckInterval):
		}
		if stats := producer.Stats(); stats.JournalNotesEvicted > reported {
			reported = stats.JournalNotesEvicted
			log.Warn("the agent has dropped its oldest idempotency keys, because it reached the limit of one million: a retry that is older "+
				"than the oldest key is stored again", "oldest", stats.JournalOldestNote.Round(time.Second))
		}
	}
}
