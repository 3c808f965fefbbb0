package awsmock

import (
	"crypto/tls"
	"io"
	"net"
	"sync"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/omnibus-kafka/omnibus/internal/sim/testcert"
)

// RDS is the login of RDS before a Postgres that trusts every client.
type RDS struct {
	// Address is host:port for clients, and CAFile has the certificate that they must trust.
	Address, CAFile string

	mock     *Mock
	postgres string
	tls      *tls.Config
	clients  sync.Map // of net.Conn
}

// StartRDS starts the login before the Postgres at an address, until the test ends.
func (m *Mock) StartRDS(postgres string) *RDS {
	m.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { listener.Close() })

	authority := testcert.NewAuthority(m.t, "RDS")
	leaf := authority.Issue(m.t, testcert.Request{Name: "db", Hosts: []string{"127.0.0.1"}})
	r := &RDS{
		Address: listener.Addr().String(), CAFile: m.WriteFile("rds-ca.pem", string(authority.PEM)),
		mock: m, postgres: postgres, tls: &tls.Config{Certificates: []tls.Certificate{leaf.TLS}},
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go r.serve(client)
		}
	}()
	return r
}

// Disconnect closes all connections, so that clients must log in again.
func (r *RDS) Disconnect() {
	for client := range r.clients.Range {
		client.(net.Conn).Close()
	}
}

func (r *RDS) serve(client net.Conn) {
	defer client.Close()
	r.clients.Store(client, nil)
	defer r.clients.Delete(client)

	first, _ := pgproto3.NewBackend(client, client).ReceiveStartupMessage()
	if _, wantsTLS := first.(*pgproto3.SSLRequest); !wantsTLS {
		return
	}
	client.Write([]byte("S"))
	secured := tls.Server(client, r.tls)
	startup := r.login(pgproto3.NewBackend(secured, secured))
	if startup == nil {
		return
	}

	server, err := net.Dial("tcp", r.postgres)
	if err != nil {
		return
	}
	defer server.Close()
	server.Write(startup)
	go func() {
		io.Copy(secured, server)
		client.Close()
	}()
	io.Copy(server, secured)
}

// login asks for the token. It returns the client's first message, or nil if the client is rejected.
func (r *RDS) login(backend *pgproto3.Backend) []byte {
	first, _ := backend.ReceiveStartupMessage()
	startup, ok := first.(*pgproto3.StartupMessage)
	if !ok {
		return nil
	}

	backend.Send(&pgproto3.AuthenticationCleartextPassword{})
	backend.Flush()
	message, _ := backend.Receive()
	password, ok := message.(*pgproto3.PasswordMessage)
	if !ok {
		return nil
	}

	if _, err := r.mock.RDSLogin(r.Address, startup.Parameters["user"], password.Password); err != nil {
		backend.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28000", Message: "PAM authentication failed"})
		backend.Flush()
		return nil
	}
	encoded, _ := startup.Encode(nil)
	return encoded
}
