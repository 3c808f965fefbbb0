package relay

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/sim/testcert"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// setEnvironment leaves libpq no other settings than variables, which is a list of NAME=value, and the service shop.
func setEnvironment(t *testing.T, variables, service string) {
	for _, variable := range append(os.Environ(), "PGSSLMODE=") { // translateEnvironment may set that
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "PG") {
			t.Setenv(name, "")
			os.Unsetenv(name)
		}
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("PGSERVICEFILE", file(t, []byte("[shop]\n"+strings.ReplaceAll(service, " ", "\n"))))
	for variable := range strings.FieldsSeq(variables) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

func TestOpenPostgres_AcceptsWhatPsqlAccepts(t *testing.T) {
	server := pgtest.Start(t)
	fill := strings.NewReplacer("PORT", server.Port(), "CLOSED", testutil.FreeAddr(t)).Replace
	const url, pairs = "postgres://test@127.0.0.1:PORT/postgres", "host=127.0.0.1 port=PORT user=test dbname=postgres "
	for _, c := range []struct{ address, variables, application string }{
		{address: url + "?keepalives=1&keepalives_interval=5&keepalives_count=3&tcp_user_timeout=9000"},
		{address: url + "?gssencmode=prefer&sslcompression=1&sslpassword=x&requiressl=0&channel_binding=disable"},
		{address: url + "?client_encoding=LATIN1&application_name=a%26b", application: "a&b"},
		{address: "postgres://test:1?#x@CLOSED,127.0.0.1:PORT/postgres?target_session_attrs=read-write"},
		{address: "postgresql:///postgres?user=test&hostaddr=127.0.0.1&port=PORT"},
		{address: pairs + "keepalives_idle = '30' client_encoding=auto password="},
		{address: pairs + `application_name='a\' requiressl=1'`, application: "a' requiressl=1"},
		{address: pairs + `application_name=a\ gsslib=x://`, application: "a gsslib=x://"},
		{address: pairs, variables: "PGCLIENTENCODING=LATIN1 PGGSSENCMODE=prefer PGCHANNELBINDING=prefer PGSSLCOMPRESSION=1"},
		{address: pairs, variables: "PGAPPNAME=mine", application: "mine"},
	} {
		t.Run("", func(t *testing.T) {
			setEnvironment(t, c.variables, "")
			db, err := openPostgres(fill(c.address), nil)
			if err != nil {
				t.Fatalf("%v: %v", c, err)
			}
			defer db.Close()
			if c.application == "" {
				c.application = "omnibus relay"
			}
			application, text := "", ""
			err = db.QueryRow(`select current_setting('application_name'), chr(233)`).Scan(&application, &text)
			if err != nil || application != c.application || text != "é" {
				t.Errorf("%v: got %q and %q (%v)", c, application, text, err)
			}
		})
	}
}

// Each relay that can log in finds that it has no outbox.
func TestRun_PostgresIsAsSafeAsAsked(t *testing.T) {
	ca := testcert.NewAuthority(t, "ours")
	plain, secure := pgtest.Start(t), pgtest.Start(t)
	own := ca.Issue(t, testcert.Request{Name: "db", Hosts: []string{"localhost"}})
	secure.EnableTLS(own.CertPEM, own.KeyPEM)
	fill := strings.NewReplacer("OURS", file(t, ca.PEM), "OTHER", file(t, testcert.NewAuthority(t, "other").PEM)).Replace
	const loggedIn, noTLS, unverified = "omnibus relay init", "give the server a certificate", "check sslrootcert"
	for _, c := range []struct {
		server                            *pgtest.Server
		address, variables, service, want string
	}{
		{plain, "", "", "", loggedIn},
		{plain, "", "PGSERVICE=shop", "sslmode=require", noTLS},
		{plain, "application_name=sslmode", "PGSSLROOTCERT=system", "", noTLS},
		{plain, "requiressl=1", "", "", noTLS},
		{plain, "", "PGREQUIRESSL=1", "", noTLS},
		{plain, "", "PGGSSENCMODE=require", "", "gssencmode"},
		{plain, "service=shop", "", "sslcrl=revoked.pem", "sslcrl"},
		{plain, "", "PGSSLMODE=verify", "", "invalid sslmode"},
		{secure, "service=shop host=localhost", "", "sslmode=verify-full sslrootcert=OURS", loggedIn},
		{secure, "service=shop", "", "sslmode=verify-full sslrootcert=OURS", unverified},
		{secure, "service=shop", "", "sslmode=verify-ca sslrootcert=OURS", loggedIn},
		{secure, "service=shop", "PGSSLMODE=prefer", "sslmode=verify-ca sslrootcert=OTHER", unverified},
		{secure, "host=localhost", "PGSSLROOTCERT=system", "", unverified},
		{secure, "sslmode=verify-ca", "", "", unverified},
		{secure, "channel_binding=require", "", "", "channel binding"}, // the server asks for no password
		{secure, "", "PGREQUIREAUTH=scram-sha-256", "", "require_auth"},
	} {
		t.Run("", func(t *testing.T) {
			setEnvironment(t, c.variables, fill(c.service))
			ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
			defer cancel()
			f := &cli.Factory{IO: &cli.IO{Out: io.Discard, Err: io.Discard}, Getenv: func(string) string { return "" }}
			address := "host=127.0.0.1 user=test dbname=postgres port=" + c.server.Port() + " " + c.address
			err := Run(ctx, f, &Options{Database: Database{URL: address, Table: "missing"}, Connect: connect.Flags{Brokers: testutil.FreeAddr(t)}})
			if cli.ExitCodeOf(err) != cli.ExitUsage || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%q with %q and service %q: got %v, want an error with %q", c.address, c.variables, c.service, err, c.want)
			}
		})
	}
}
