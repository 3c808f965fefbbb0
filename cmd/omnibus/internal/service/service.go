// Package service has what the commands share that run for months: agent, relay, serve, and produce or copy with --follow. They read their
// flags from the environment too, log with times and levels, and report their state in one way at /health and in metrics.
//
// A command calls Start, and then Service.Watch with a function that returns its State. The service looks at that state once a second.
// A Trouble is a state that makes records wait. It is logged once when it begins and once when it ends, so the lines that the library
// writes for each attempt in between become debug lines.
package service

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
)

// closeTimeout limits the wait for a log line, because standard error may be blocked.
const closeTimeout = time.Second

// State is what a command knows of itself.
type State struct {
	// Producer sends the records. It is nil if there is none.
	Producer *omnibus.Producer
	// Standby is set while another process does the work.
	Standby bool
	// Backlog is the number of records that wait. It is used while there is no Producer.
	Backlog int64
	// Behind is the number of offsets that a copy has yet to read. It is nil while that is unknown, and for other services.
	Behind *int64
	// Rejected is the number of records that Kafka has rejected after the service had accepted them.
	Rejected int64
	// JournalErr is why the journal accepts no records. DatabaseErr is why the database cannot be queried.
	JournalErr, DatabaseErr error
	// SourceErr is why the source of a copy cannot be read.
	SourceErr error
	// Refusals has the topics whose new records are rejected, each with the cause. It is ignored while there is a JournalErr.
	Refusals map[string]error
}

// Service is a running service. Close, Watch, OnDataLost and OnFileLost do nothing on a nil Service.
type Service struct {
	// Server serves --metrics and --live. It is nil without them.
	*observe.Server

	log   *logHandler
	stop  context.CancelFunc
	ended chan struct{}

	mu struct {
		sync.Mutex
		state    func() State
		troubles []Trouble // replaced, never changed
		losses   []Loss    // the latest ones
		lost     int64
	}
}

// Start turns the factory's standard error into a log, and opens the addresses. The error is that of a flag. The service must be closed.
func Start(f *cli.Factory, log LogFlags, addresses observe.Flags) (*Service, error) {
	handler, err := log.install(f)
	if err != nil {
		return nil, err
	}
	server, err := addresses.Listen(f.IO.Notes())
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s := &Service{Server: server, log: handler, stop: stop, ended: make(chan struct{})}
	s.mu.state = func() State { return State{} }
	s.Register(collector{s})
	go func() {
		defer f.Recover()
		defer close(s.ended)
		s.watchLoop(ctx)
	}()
	return s, nil
}

// Watch sets the source of the state, and starts to serve /health. state is called from several goroutines, and must not block.
func (s *Service) Watch(state func() State) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.state = state
	s.SetHealth(s)
}

func (s *Service) state() State {
	s.mu.Lock()
	state := s.mu.state
	s.mu.Unlock()
	return state()
}

func (s *Service) watchLoop(ctx context.Context) {
	w := &watcher{log: slog.New(s.log), open: make(map[troubleKey]*openTrouble)}
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		found, known := w.find(ctx, s.state())
		if ctx.Err() != nil {
			return
		}
		w.update(found, known)
		s.mu.Lock()
		s.mu.troubles = w.lasting()
		s.mu.Unlock()
	}
}

// Close ends the watch and closes the addresses. The log stays in place, for the command's error.
func (s *Service) Close() {
	if s == nil {
		return
	}
	s.stop()
	s.Server.Close()
	select {
	case <-s.ended:
	case <-time.After(closeTimeout):
	}
}
