package pgtest

import (
	"bytes"
	"database/sql"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// Pooler is a PgBouncer for a test.
type Pooler struct{ port int }

// StartPooler starts a PgBouncer in front of the server, with the given pool_mode and number of server connections. It
// stops when the test ends. If PgBouncer is not installed, the test is skipped, or fails if the environment has CI=true.
func (s *Server) StartPooler(mode string, connections int) *Pooler {
	s.t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer" // Debian's path, which users do not have in PATH
	}
	if _, err := os.Stat(program); err != nil {
		testutil.SkipUnlessCI(s.t, "no PgBouncer: install pgbouncer")
	}
	p := &Pooler{port: testutil.FreePort(s.t)}
	config := filepath.Join(s.root, fmt.Sprint("pgbouncer-", p.port, ".ini"))
	text := fmt.Sprintf(`[databases]
* = host=127.0.0.1 port=%d user=test
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = %s
default_pool_size = %d
`, s.port, p.port, mode, connections)
	if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
	cmd := s.commandAsOwner(program, config)
	said := new(bytes.Buffer)
	cmd.Stdout, cmd.Stderr = said, said
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", p.port))
		if err == nil {
			conn.Close()
		}
		cmd.Process.Kill()
		cmd.Wait()
		if err != nil {
			s.t.Errorf("PgBouncer ended during the test:\n%s", said)
		}
	})
	if err := s.waitReady(p.URL()); err != nil {
		s.t.Fatal(err)
	}
	return p
}

// URL returns the URL for clients.
func (p *Pooler) URL() string {
	return fmt.Sprintf("postgres://test@127.0.0.1:%d/postgres?sslmode=disable", p.port)
}

// Open returns a database handle of pgx, in the mode that the manual gives for a pooler. In other modes a statement takes two round
// trips, which may reach different sessions.
func (p *Pooler) Open(t testing.TB) *sql.DB {
	t.Helper()
	db, err := sql.Open("pgx", p.URL()+"&default_query_exec_mode=exec")
	if err != nil {
		t.Fatal(err)
	}
	return db
}
