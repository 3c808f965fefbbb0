// Package pgtest starts a Postgres server for a test, on a free loopback port and with a new data directory.
package pgtest

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// Server is a Postgres server for a test.
type Server struct {
	t    testing.TB
	bin  string
	root string // the server's own directory
	port int
	set  []string
	cmd  *exec.Cmd
	said bytes.Buffer
}

// Start starts a server with settings (name=value). It stops when the test ends. The test is skipped with -short. If Postgres
// is not installed, the test is skipped, or fails if the environment has CI=true.
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	if testing.Short() {
		t.Skip("Postgres is not started with -short")
	}
	return StartEvenIfShort(t, settings...)
}

// StartEvenIfShort is like Start, for the few quick tests that also run with -short.
func StartEvenIfShort(t testing.TB, settings ...string) *Server {
	t.Helper()
	bin := binDir()
	if bin == "" {
		testutil.SkipUnlessCI(t, "no Postgres: install postgresql")
	}
	root, err := os.MkdirTemp("", "pgtest-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(root) })
	s := &Server{t: t, bin: bin, root: root, port: testutil.FreePort(t)}
	for _, setting := range settings {
		s.set = append(s.set, "-c", setting)
	}
	if err := s.createDataDir(); err != nil {
		t.Fatal(err)
	}
	s.Run()
	t.Cleanup(func() {
		s.Kill()
		if t.Failed() {
			t.Logf("Postgres said:\n%s", s.said.Bytes()[max(0, s.said.Len()-4000):])
		}
	})
	return s
}

// Installed reports whether Start can find Postgres.
func Installed() bool { return binDir() != "" }

// binDir returns the directory of the Postgres programs, or "".
func binDir() string {
	if path, err := exec.LookPath("initdb"); err == nil {
		if path, err = filepath.EvalSymlinks(path); err == nil {
			return filepath.Dir(path)
		}
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // Debian's path
	if len(found) == 0 {
		return ""
	}
	return filepath.Dir(found[len(found)-1])
}

func (s *Server) dataDir() string { return filepath.Join(s.root, "data") }

// owner returns the user that has to run Postgres, nil for the current one. Postgres refuses to run as root.
func (s *Server) owner() *user.User {
	if runtime.GOOS == "windows" || os.Getuid() != 0 {
		return nil
	}
	owner, err := user.Lookup("postgres")
	if err != nil {
		s.t.Fatal("Postgres refuses to run as root: ", err)
	}
	return owner
}

func (s *Server) command(name string, args ...string) *exec.Cmd {
	return s.commandAsOwner(filepath.Join(s.bin, name), args...)
}

// commandAsOwner returns a command that runs as the server's owner.
func (s *Server) commandAsOwner(program string, args ...string) *exec.Cmd {
	if owner := s.owner(); owner != nil {
		args = append([]string{"--reuid=" + owner.Uid, "--regid=" + owner.Gid, "--clear-groups", program}, args...)
		program = "setpriv"
	}
	cmd := exec.Command(program, args...)
	cmd.Dir = s.root
	return cmd
}

// Run starts the server and waits until it accepts connections. It can be called again after Kill.
func (s *Server) Run() {
	s.t.Helper()
	if err := s.run(); err != nil {
		s.t.Fatal(err)
	}
}

// KillAndRestart kills the server and starts it again. Any goroutine may call it.
func (s *Server) KillAndRestart() {
	s.Kill()
	if err := s.run(); err != nil {
		s.t.Error(err)
	}
}

// EnableTLS restarts the server with a certificate and its key, in PEM.
func (s *Server) EnableTLS(cert, key []byte) {
	s.t.Helper()
	s.Kill()
	write := func(name string, text []byte) error {
		return os.WriteFile(filepath.Join(s.dataDir(), name), text, 0o600)
	}
	if err := errors.Join(write("server.crt", cert), write("server.key", key), s.chownToOwner()); err != nil {
		s.t.Fatal(err)
	}
	s.set = append(s.set, "-c", "ssl=on")
	s.Run()
}

func (s *Server) run() error {
	s.cmd = s.command("postgres", append([]string{
		"-D", s.dataDir(), "-p", s.Port(), "-k", s.root, "-c", "listen_addresses=127.0.0.1", "-c", "max_connections=50",
	}, s.set...)...)
	s.cmd.Stdout, s.cmd.Stderr = &s.said, &s.said
	if err := s.cmd.Start(); err != nil {
		return err
	}
	return s.waitReady(s.URL())
}

// waitReady waits until the server at url accepts connections.
func (s *Server) waitReady(url string) error {
	db, err := open(url)
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), testutil.Timeout)
	defer cancel()
	for {
		err := db.PingContext(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("no answer from %s: %w", url, err)
		}
	}
}

// Kill kills the server and its sessions, as a crash does.
func (s *Server) Kill() {
	if s.cmd == nil {
		return
	}
	s.cmd.Process.Kill()
	s.cmd.Wait()
	s.cmd = nil
}

// Port returns the server's port on the loopback interface.
func (s *Server) Port() string { return strconv.Itoa(s.port) }

// URL returns the URL for clients.
func (s *Server) URL() string {
	return fmt.Sprintf("postgres://test@127.0.0.1:%d/postgres?sslmode=disable", s.port)
}

// Open returns a database handle.
func (s *Server) Open() *sql.DB {
	s.t.Helper()
	return Open(s.t, s.URL())
}
