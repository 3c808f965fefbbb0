package embedded

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// Broker is a running broker with one node. It is safe for concurrent use.
type Broker struct {
	defaults  *brokerDefaults
	server    *server
	cluster   *kfake.Cluster
	directory *directory // nil for a broker in memory
	log       *clusterLog
	stop      chan struct{}
	janitor   sync.WaitGroup
	statsMu   sync.RWMutex // held by Stats, because a closed cluster never responds

	closeOnce sync.Once
	closeErr  error
}

// Open starts a broker and returns once clients can connect. It returns an [*InUseError] if another process has Dir open. If
// cfg is invalid, the error lists every mistake.
func Open(cfg Config) (*Broker, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Dir == "" {
		return start(cfg.withDefaults(), nil)
	}
	dir, err := openDirectory(cfg.Dir)
	if err != nil {
		return nil, err
	}
	broker, err := startInDirectory(cfg, dir)
	if err != nil {
		return nil, errors.Join(err, dir.release())
	}
	return broker, nil
}

// startInDirectory starts the broker with a directory that is already locked.
func startInDirectory(cfg Config, dir *directory) (*Broker, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg, err := dir.mergeAndSaveSettings(cfg)
	if err != nil {
		return nil, err
	}
	return start(cfg, dir)
}

// start starts the broker, with or without a directory.
func start(cfg Config, dir *directory) (*Broker, error) {
	topics, times := newTopicNames(), newLogAppendTimes()
	separator := &producerIDMapper{topics: topics, times: times}
	var entries *dirSyncer
	if dir != nil {
		separator.dir = dir.logPath()
		if !cfg.NoSync {
			entries = newDirSyncer(dir.logPath(), topics)
		}
	}
	server, err := newServer(cfg, topics, times, entries)
	if err != nil {
		return nil, err
	}
	if dir != nil { // not earlier: if the port is busy, the failed start must not count as a crash
		if err := dir.prepareLog(cfg.Logger); err != nil {
			return nil, errors.Join(err, server.Close())
		}
	}
	b := &Broker{
		defaults:  newDefaults(cfg, dir),
		server:    server,
		directory: dir,
		log:       &clusterLog{logger: cfg.Logger, onDiskError: server.fail},
		stop:      make(chan struct{}),
	}
	if b.cluster, err = kfake.NewCluster(b.clusterOptions()...); err != nil {
		return nil, errors.Join(fmt.Errorf("embedded: start: %w", err), server.Close())
	}
	settings := &alterConfigsValidator{cluster: b.cluster, defaults: b.defaults, logger: cfg.Logger}
	settings.install()
	(&topicCreationHandler{cluster: b.cluster, settings: settings, partitionsDefault: cfg.PartitionsDefault, logger: cfg.Logger}).install()
	separator.cluster = b.cluster
	separator.install()
	installOffsetFetchHook(b.cluster)
	installSingleNodeHooks(b.cluster)
	hookRequests(b.cluster, keyListOffsets, beforeListOffsets)
	if dir != nil {
		if err := errors.Join(sysfile.SyncDir(dir.path), dir.writeLockFileInfo(b.Addr())); err != nil {
			b.cluster.Close()
			return nil, err
		}
	}
	b.server.startAccepting()
	b.janitor.Go(b.retentionLoop)
	return b, nil
}

func (b *Broker) clusterOptions() []kfake.Opt {
	config := b.Config()
	settings := fixedSettings(config)
	settings[advertisedListeners] = "PLAINTEXT://" + b.Addr()
	options := []kfake.Opt{
		kfake.NumBrokers(1),
		kfake.ClusterID(newClusterID()),
		kfake.DefaultNumPartitions(config.PartitionsDefault),
		kfake.MaxVersions(servedVersions()),
		kfake.WithLogger(b.log),
		kfake.ListenFn(func(string, string) (net.Listener, error) { return b.server, nil }),
		kfake.BrokerConfigs(settings),
	}
	if b.directory != nil {
		options = append(options, dataDirOptions(b.directory.logPath())...)
		if !config.NoSync {
			options = append(options, kfake.SyncWrites())
		}
	}
	return options
}

// servedVersions returns the versions of the newest Kafka that kfake knows, without the requests of KIP-714: kfake would
// subscribe to all metrics of all clients, and drop them.
func servedVersions() *kversion.Versions {
	versions := kversion.Stable()
	for _, key := range []kmsg.Key{kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry} {
		versions.SetMaxKeyVersion(int16(key), -1)
	}
	return versions
}

// Addr returns the host:port to which clients connect.
func (b *Broker) Addr() string { return b.server.Addr().String() }

// Done returns a channel that is closed when the broker stops serving: after Close, or after a disk failure (see Err).
func (b *Broker) Done() <-chan struct{} { return b.server.closed }

// Err returns the disk error that stopped the broker, or nil.
func (b *Broker) Err() error { return b.server.failure() }

// Written reports whether a client is connected that connected or wrote records within the last second. Closing the broker
// would disconnect it.
func (b *Broker) Written() bool { return b.server.hasActiveWriter() }

// Config returns the current configuration: the one passed to Open, with the directory's saved settings and the defaults in
// place of zeros. A client may have changed the retention since (log.retention.ms, log.retention.bytes).
func (b *Broker) Config() Config { return b.defaults.config() }

// Close stops listening, writes the broker's state to the directory, marks the stop as clean and releases the directory.
// Requests without a response are dropped. The error says what could not be written; the records themselves were written before.
// Further calls return the same error.
func (b *Broker) Close() error {
	b.closeOnce.Do(func() {
		close(b.stop)
		b.janitor.Wait()
		b.statsMu.Lock() // never unlocked
		failed := b.Err()
		b.log.watchErrors()
		b.cluster.Close()
		if b.directory == nil {
			return
		}
		b.closeErr = errors.Join(failed, b.log.firstError())
		if b.closeErr == nil {
			b.closeErr = b.directory.writeCleanShutdownMarker()
		}
		b.closeErr = errors.Join(b.closeErr, b.directory.release())
	})
	return b.closeErr
}

// clusterLog forwards kfake's log lines, and detects disk errors in them: kfake reports a batch or a state that could not be
// written only in its log.
type clusterLog struct {
	logger      *slog.Logger
	onDiskError func(error)

	mu struct {
		sync.Mutex
		watching bool
		first    error
	}
}

// isDiskError reports whether kfake writes this line when it could not append a batch, or could not save the table of topics.
// Without that table the next start would not find the batches.
func isDiskError(format string) bool {
	return strings.HasPrefix(format, "persist batch") || format == "persist %s: %v"
}

// Logf implements kfake.Logger. For a failed append, kfake calls it before it writes the response to the client. So onDiskError
// can hold that response back.
func (l *clusterLog) Logf(level kfake.LogLevel, format string, args ...any) {
	if level > kfake.LogLevelWarn || level == kfake.LogLevelNone || strings.HasPrefix(format, "txn: EndTxn slow") { // a commit waits for the disk
		return
	}
	line := fmt.Sprintf(format, args...)
	if isDiskError(format) {
		l.onDiskError(fmt.Errorf("embedded: the disk failed, so no more records are acknowledged: %s", line))
	}
	if level == kfake.LogLevelError {
		l.recordError(line)
		l.logger.Error("embedded broker: " + line)
		return
	}
	l.logger.Warn("embedded broker: " + line)
}

func (l *clusterLog) recordError(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.watching && l.mu.first == nil {
		l.mu.first = fmt.Errorf("embedded: stop: %s", line)
	}
}

// watchErrors makes firstError return later error lines.
func (l *clusterLog) watchErrors() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.watching = true
}

// firstError returns the first error line since watchErrors, or nil.
func (l *clusterLog) firstError() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.first
}
