package realkafka

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/internal/loopback"
	"github.com/omnibus-kafka/omnibus/kafkatest/internal/process"
	"github.com/omnibus-kafka/omnibus/kafkatest/internal/tcpproxy"
)

// stopMax is the time limit for a broker's shutdown.
const stopMax = 60 * time.Second

// Files of a node, in its own directory next to data/.
const (
	logFile        = "server.log"
	outputFile     = "output.txt"
	propertiesFile = "server.properties"
	log4jFile      = "log4j2.properties"
)

// Server is a node. It exists independent of the node's process.
type Server struct {
	ensemble *Cluster
	id       int
	dir      string
	ports    []int           // for clients, for brokers and this package, for controllers, and for the secured listeners
	proxy    *tcpproxy.Proxy // or nil
	delay    *tcpproxy.Proxy // through which the other brokers connect; nil without Settings.NodeDelay
	admin    *kgo.Client

	mu struct {
		sync.Mutex
		process *process.Process // nil before the first start
		wanted  bool             // the process should be running: its end would be a failure
		paused  bool
	}
}

func newServer(e *Cluster, id int, ports []int) (*Server, error) {
	s := &Server{ensemble: e, id: id, ports: ports, dir: filepath.Join(e.dir, "node-"+strconv.Itoa(id))}
	if err := os.MkdirAll(s.DataDir(), 0o755); err != nil {
		return nil, err
	}
	var err error
	if e.settings.Proxies {
		if s.proxy, err = tcpproxy.Start(loopback.Addr(ports[0])); err != nil {
			return nil, err
		}
	}
	if e.settings.NodeDelay > 0 {
		if s.delay, err = tcpproxy.Start(s.InternalAddr()); err != nil {
			return nil, err
		}
		s.delay.Delay(e.settings.NodeDelay)
	}
	s.admin, err = kgo.NewClient(kgo.SeedBrokers(s.InternalAddr()), kgo.ClientID("kafkatest"))
	return s, err
}

// ID returns the node.id. Ids begin at 1.
func (s *Server) ID() int32 { return int32(s.id) }

// DataDir returns the log.dirs.
func (s *Server) DataDir() string { return filepath.Join(s.dir, "data") }

// LogPath returns the path of the broker's log.
func (s *Server) LogPath() string { return filepath.Join(s.dir, logFile) }

// Log returns the broker's log, including previous runs.
func (s *Server) Log() string { return s.readFile(logFile) }

// Proxy returns the proxy in front of the listener for clients, or nil if there is
// none.
func (s *Server) Proxy() *tcpproxy.Proxy { return s.proxy }

// InternalAddr returns the address of the listener for brokers, which is never
// behind a proxy.
func (s *Server) InternalAddr() string { return loopback.Addr(s.ports[1]) }

// peerAddr returns the address that is advertised to the other brokers.
func (s *Server) peerAddr() string {
	if s.delay != nil {
		return s.delay.Addr()
	}
	return s.InternalAddr()
}

// Addr returns the address that is advertised to clients.
func (s *Server) Addr() string {
	if s.proxy != nil {
		return s.proxy.Addr()
	}
	return loopback.Addr(s.ports[0])
}

// formatStorage writes the node's configuration and formats its data directory.
func (s *Server) formatStorage(ctx context.Context, clusterID string) error {
	files := map[string]string{propertiesFile: s.properties(), log4jFile: log4jProperties}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	if s.ensemble.needsZooKeeper() {
		return nil
	}
	cmd := s.ensemble.install.command(ctx, append(fastStartupFlags(), s.ensemble.install.archiveFlags("")...), "kafka.tools.StorageTool", "format",
		"-t", clusterID, "-c", filepath.Join(s.dir, propertiesFile))
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := process.Run(cmd); err != nil {
		return fmt.Errorf("format node %d: %w: %s", s.id, err, out.String())
	}
	return nil
}

// newClusterID returns 16 random bytes in the format of Kafka's Uuid. It never
// begins with '-', because the tool would treat that as an option.
func newClusterID() string {
	for {
		var b [16]byte
		rand.Read(b[:])
		if id := base64.RawURLEncoding.EncodeToString(b[:]); id[0] != '-' {
			return id
		}
	}
}

func fastStartupFlags() []string { return []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"} }

// Start starts the process unless it is running.
func (s *Server) Start() error {
	if s.running() {
		return nil
	}
	flags := []string{"-Xms128m", "-Xmx512m"}
	if !s.ensemble.settings.FullSpeed {
		flags = append(flags, fastStartupFlags()...)
		flags = append(flags, s.ensemble.install.archiveFlags(filepath.Join(s.dir, classesFile))...)
	}
	flags = append(flags, s.ensemble.settings.Secured.flags()...)
	flags = append(flags, s.ensemble.settings.JVMFlags...)
	flags = append(flags, "-Dkafkatest.log="+filepath.Join(s.dir, logFile),
		"-Dlog4j2.configurationFile="+filepath.Join(s.dir, log4jFile))
	cmd := s.ensemble.install.command(context.Background(), flags,
		"kafka.Kafka", filepath.Join(s.dir, propertiesFile))
	p, err := s.spawn(cmd)
	if err != nil {
		return fmt.Errorf("start node %d: %w", s.id, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.process, s.mu.wanted, s.mu.paused = p, true, false
	return nil
}

// spawn starts cmd. Its output is appended to the node's file.
func (s *Server) spawn(cmd *exec.Cmd) (*process.Process, error) {
	out, err := os.OpenFile(filepath.Join(s.dir, outputFile), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer out.Close() // the child has its own descriptor
	cmd.Stdout, cmd.Stderr = out, out
	return process.Start(cmd)
}

func (s *Server) currentProcess() *process.Process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.process
}

func (s *Server) running() bool {
	p := s.currentProcess()
	return p != nil && p.Running()
}

// signal sends a signal to the process if there is one, and records whether the
// process is paused.
func (s *Server) signal(sig syscall.Signal) error {
	p := s.currentProcess()
	if p == nil {
		return nil
	}
	s.mu.Lock()
	s.mu.paused = sig == process.Pause || s.mu.paused && sig != process.Continue
	s.mu.Unlock()
	return p.Signal(sig)
}

// Pid returns the id of the process, or 0 if it is not running.
func (s *Server) Pid() int {
	if p := s.currentProcess(); p != nil && p.Running() {
		return p.Pid()
	}
	return 0
}

// Pause freezes the process with SIGSTOP.
func (s *Server) Pause() error { return s.signal(process.Pause) }

// Resume continues a paused process with SIGCONT.
func (s *Server) Resume() error { return s.signal(process.Continue) }

// Stop ends the process with SIGTERM, and waits until it has ended. A paused
// process is resumed.
func (s *Server) Stop() error {
	s.markStopping()
	p := s.currentProcess()
	if err := errors.Join(s.Resume(), s.signal(process.Terminate)); err != nil || p == nil {
		return err
	}
	select {
	case <-p.Done():
		return nil
	case <-time.After(stopMax):
		return fmt.Errorf("node %d has not stopped within %v of SIGTERM", s.id, stopMax)
	}
}

// markStopping records that the process may end.
func (s *Server) markStopping() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.wanted = false
}

// shouldRespond reports whether the node should answer. It returns an error if the node's
// process has ended unexpectedly.
func (s *Server) shouldRespond() (responses bool, err error) {
	s.mu.Lock()
	wanted, paused, p := s.mu.wanted, s.mu.paused, s.mu.process
	s.mu.Unlock()
	if !wanted {
		return false, nil
	}
	if !p.Running() {
		return false, fmt.Errorf("node %d has ended by itself (%v)", s.id, p.Err())
	}
	return !paused, nil
}

// Kill ends the process with SIGKILL, and waits until it has ended.
func (s *Server) Kill() {
	s.markStopping()
	if p := s.currentProcess(); p != nil {
		p.Kill()
	}
}

func (s *Server) close() {
	s.Kill()
	if s.admin != nil {
		s.admin.Close()
	}
	if s.proxy != nil {
		s.proxy.Close()
	}
	if s.delay != nil {
		s.delay.Close()
	}
}

// readFile returns the content of a file of the node, or "" if it does not exist
// yet.
func (s *Server) readFile(name string) string {
	b, err := os.ReadFile(filepath.Join(s.dir, name))
	if err != nil {
		return ""
	}
	return string(b)
}
