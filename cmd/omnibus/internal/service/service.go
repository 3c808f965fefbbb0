// Package service has what the commands share that run for months: agent, relay, serve, and produce or copy with --follow. They read their
// flags from the environment too, log with times and levels, and report their state in one way.
//
// A command calls Start, and then Service.Watch with a function that returns its State. A health.Monitor looks at that state once a second.
// Its report feeds the log, /health, the metrics and the live page. A trouble is logged once when it begins and once when it ends, so the
// lines that the library writes for each attempt in between become debug lines.
package service

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/observe"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

// closeTimeout limits the wait for a log line, because standard error may be blocked.
const closeTimeout = time.Second

// State is what a command knows of itself.
type State = health.State

// Service is a running service. Close, HasLog, Watch, OnDataLost and OnFileLost do nothing on a nil Service.
type Service struct {
	// Server serves --metrics and --live. It is nil without them.
	*observe.Server

	log     *logHandler // nil after StartWithoutLog
	monitor health.Monitor
	state   atomic.Pointer[func() State] // nil before Watch
	stop    context.CancelFunc
	ended   chan struct{}
}

// Start turns the factory's standard error into a log, and opens the addresses. The error is that of a flag. The service must be closed.
func Start(f *cli.Factory, log LogFlags, addresses observe.Flags) (*Service, error) {
	handler, err := log.install(f)
	if err != nil {
		return nil, err
	}
	return start(f, handler, addresses)
}

// StartWithoutLog is Start for a command that ends by itself, and keeps its standard error. It returns nil if there are no addresses.
func StartWithoutLog(f *cli.Factory, addresses observe.Flags) (*Service, error) {
	if addresses.IsEmpty() {
		return nil, nil
	}
	return start(f, nil, addresses)
}

func start(f *cli.Factory, log *logHandler, addresses observe.Flags) (_ *Service, err error) {
	s := &Service{log: log, ended: make(chan struct{})}
	s.monitor.State = s.currentState
	s.monitor.Rewrite = addresses.ErrorRewriter()

	if s.Server, err = addresses.Listen(f.IO.Notes(), s.monitor.Report); err != nil {
		return nil, err
	}
	s.Register(collector{s})

	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	go func() {
		defer f.Recover()
		defer close(s.ended)
		s.watchLoop(ctx)
	}()
	return s, nil
}

// HasLog reports whether troubles are logged.
func (s *Service) HasLog() bool { return s != nil && s.log != nil }

// Watch sets the source of the state, and starts to serve /health. state is called from several goroutines, and must not block.
func (s *Service) Watch(state func() State) {
	if s != nil {
		s.state.Store(&state)
		s.SetHealth(s)
	}
}

func (s *Service) currentState() State {
	if state := s.state.Load(); state != nil {
		return (*state)()
	}
	return State{}
}

func (s *Service) watchLoop(ctx context.Context) {
	log := slog.New(slog.DiscardHandler)
	if s.HasLog() {
		log = slog.New(s.log)
	}

	ticker := time.NewTicker(health.CheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		for _, event := range s.monitor.Check(ctx) {
			logEvent(log, event)
		}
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
