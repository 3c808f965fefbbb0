// Package realkafka runs Apache Kafka brokers, one Java process each. In KRaft mode every node is broker and controller; old
// versions run with a ZooKeeper. Maven provides the jars. The package does not depend on tests, and returns errors.
//
//	cache/kafka-4.4.0/*.jar      Installation, shared by all processes of the user
//	cache/kafka-4.4.0-*.jsa      their classes, archived for a faster start
//	tmp/kafkatest-*/node-N/      server.properties, data/, server.log, output.txt
//
// Each node has three listeners: for clients (optionally behind a proxy), for the other brokers and this package (never behind
// one), and for controllers.
package realkafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/loopback"
	"github.com/omnibus-kafka/omnibus/kafkatest/internal/process"
)

const (
	portRetries = 3  // number of attempts to start if another process takes one of the ports
	tailLines   = 60 // number of lines of each node's log and output in LogTails
)

// Settings configures a cluster.
type Settings struct {
	Version    string
	Nodes      int             // at least 1
	Properties [][2]string     // last lines of server.properties, which take precedence
	JVMFlags   []string        // they come after this package's own
	FullSpeed  bool            // omit the flags for a fast start
	Proxies    bool            // add a proxy in front of each node's listener for clients
	NodeDelay  time.Duration   // of the data between brokers, each way
	Secured    *SecurityConfig // additional listeners for clients, with TLS and SASL; nil for none
	// Bound and Advertised are the addresses of an additional plaintext listener of the first node; "" for none.
	Bound, Advertised string
}

// Cluster is a running cluster. Only one goroutine at a time may call its methods, except those of its servers.
type Cluster struct {
	install  Installation
	settings Settings
	dir      string
	servers  []*Server
	keeper   *process.Process // ZooKeeper, or nil
	readyIn  time.Duration
	endOnce  sync.Once
}

// Start starts a cluster and waits until it is ready.
func Start(ctx context.Context, inst Installation, settings Settings) (*Cluster, error) {
	if !settings.FullSpeed {
		inst.createClassArchive(ctx)
	}
	for attempt := 1; ; attempt++ {
		e, err := tryStart(ctx, inst, settings)
		if err == nil {
			return e, nil
		}
		if attempt == portRetries || !errors.Is(err, errPortTaken) {
			return nil, err
		}
	}
}

// errPortTaken means that another process has taken one of the ports meanwhile.
var errPortTaken = errors.New("a port was taken meanwhile")

func tryStart(ctx context.Context, inst Installation, settings Settings) (*Cluster, error) {
	begin := time.Now()
	dir, err := os.MkdirTemp("", "kafkatest-")
	if err != nil {
		return nil, err
	}
	e := &Cluster{install: inst, settings: settings, dir: dir}
	err = e.prepare(ctx)
	if err == nil {
		err = e.launch(ctx)
	}
	if err != nil {
		err = e.errorWithLogs(err)
		e.Close()
		return nil, err
	}
	e.readyIn = time.Since(begin)
	return e, nil
}

// errorWithLogs adds the nodes' logs to an error. It also detects that a port was taken. It searches the whole log for that, because a
// node logs many lines while it shuts down.
func (e *Cluster) errorWithLogs(err error) error {
	for _, s := range e.servers {
		if strings.Contains(s.Log()+s.readFile(outputFile), "Address already in use") {
			err = fmt.Errorf("%w: %w", errPortTaken, err)
			break
		}
	}
	return fmt.Errorf("%w\n%s", err, e.LogTails())
}

// prepare writes the files of all nodes, and formats their directories concurrently.
func (e *Cluster) prepare(ctx context.Context) error {
	portsPerNode := 3
	if e.settings.Secured != nil {
		portsPerNode += len(securedListeners)
	}
	ports, release, err := loopback.Reserve(e.settings.Nodes * portsPerNode)
	if err != nil {
		return err
	}
	defer release() // after all proxies listen: otherwise a proxy could take the port of a node that starts later
	id := newClusterID()
	for i := range e.settings.Nodes {
		s, err := newServer(e, i+1, ports[i*portsPerNode:(i+1)*portsPerNode])
		if err != nil {
			return err
		}
		e.servers = append(e.servers, s)
	}
	errs := make(chan error, len(e.servers))
	for _, s := range e.servers {
		go func() { errs <- s.formatStorage(ctx, id) }()
	}
	var failed error
	for range e.servers {
		if err := <-errs; err != nil {
			failed = err
		}
	}
	return failed
}

func (e *Cluster) launch(ctx context.Context) error {
	if err := e.startZooKeeper(); err != nil {
		return err
	}
	for _, s := range e.servers {
		if err := s.Start(); err != nil {
			return err
		}
	}
	return Poll(ctx, e.CheckReady)
}

// RestoreAll restarts and resumes all nodes, ends all disturbances of proxies, and waits until the cluster is ready.
func (e *Cluster) RestoreAll(ctx context.Context) error {
	for _, s := range e.servers {
		if s.proxy != nil {
			if err := s.proxy.ClearFaults(); err != nil {
				return err
			}
		}
		if err := s.Resume(); err != nil {
			return err
		}
	}
	return e.launch(ctx)
}

// Close kills every node and removes the files. It may be called more than once.
func (e *Cluster) Close() {
	e.endOnce.Do(func() {
		for _, s := range e.servers {
			s.close()
			if e.readyIn > 0 {
				e.install.saveClassList(filepath.Join(s.dir, classesFile))
			}
		}
		if e.keeper != nil {
			e.keeper.Kill()
		}
		os.RemoveAll(e.dir)
	})
}

// Servers returns the nodes, in the order of ids.
func (e *Cluster) Servers() []*Server { return e.servers }

// StartupTime returns how long the start took, without downloading the jars.
func (e *Cluster) StartupTime() time.Duration { return e.readyIn }

// LogTails returns the end of each node's log and output.
func (e *Cluster) LogTails() string {
	var b strings.Builder
	for _, s := range e.servers {
		fmt.Fprintf(&b, "--- Kafka node %d, last %d lines\n%s%s", s.id, tailLines,
			lastLines(s.readFile(outputFile), tailLines), lastLines(s.readFile(logFile), tailLines))
	}
	return b.String()
}
