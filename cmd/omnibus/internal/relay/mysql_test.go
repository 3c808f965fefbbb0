package relay

import (
	"context"
	"database/sql/driver"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/sim/testcert"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// file writes a file, and returns its path.
func file(t *testing.T, text []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestParseMySQLAddress(t *testing.T) {
	t.Setenv("MYSQL_HOST", "")
	t.Setenv("MYSQL_TCP_PORT", "")
	t.Setenv("MYSQL_PWD", "environment")
	ca := "ssl-ca=" + url.QueryEscape(file(t, testcert.NewAuthority(t, "ours").PEM))
	for _, c := range []struct{ address, options, want string }{
		{"mysql://u@db/shop", "", "u:environment tcp db:3306 shop, TLS optional"},
		{"mariadb://u:p%40ss@[::1]:7/shop", "[client]\nuser=x\npassword=x\nhost=x", "u:p@ss tcp [::1]:7 shop, TLS optional"},
		{"mysql://", "\ufeff[mysqld]\r\nport=1\r\n[Client] # a\r\nuser = u\r\npassword=\"a#\\\"\\s\" # b\r\ndatabase=d\r\n; c", "u:a#\"  tcp localhost:3306 d, TLS optional"},
		{"mysql://u@localhost/shop", "[client]\nsocket=/s\npassword", "u:environment unix /s shop"},
		{"mysql://u@localhost:7/shop", "[client]\nsocket=/s\nskip-ssl", "u:environment tcp localhost:7 shop"},
		{"mysql://u@db/shop", "[client]\nloose_ssl_mode=required", "u:environment tcp db:3306 shop, TLS"},
		{"mysql://u@db/shop", "[client-mariadb]\nssl-verify-server-cert", "u:environment tcp db:3306 shop, TLS verified"},
		{"mysql://u@db/shop", "[client]\nenable-ssl-verify-server-cert", "u:environment tcp db:3306 shop, TLS verified"},
		{"mysql://u@db/shop", "[client]\nSSL-MODE=VERIFY_IDENTITY", "u:environment tcp db:3306 shop, TLS verified"},
		{"mysql://u@db/shop", "[client]\nssl-mode=PREFERRED\nssl-verify-server-cert", "u:environment tcp db:3306 shop, TLS verified"},
		{"mysql://u@db/shop?" + ca, "[client]\nskip-ssl", "u:environment tcp db:3306 shop, TLS with CA"},
		{"mysql://u@db/shop?" + ca, "[client]\nssl-mode=PREFERRED", "u:environment tcp db:3306 shop, TLS with CA"},
		{"mysql://u@db/shop?" + ca, "[client]\nssl-mode=VERIFY_IDENTITY", "u:environment tcp db:3306 shop, TLS verified"},
		{"mysql://u@db/shop?ssl-mode=DISABLED", "[client]\nssl-verify-server-cert", "u:environment tcp db:3306 shop"},
	} {
		address, parameters, _ := strings.Cut(c.address, "?")
		config, err := parseMySQLAddress(address + "?defaults-file=" + url.QueryEscape(file(t, []byte(c.options))) + "&" + parameters)
		if err != nil {
			t.Errorf("%s: %v", c.address, err)
			continue
		}
		got := fmt.Sprintf("%s:%s %s %s %s", config.User, config.Passwd, config.Net, config.Addr, config.DBName)
		switch {
		case config.TLS == nil:
		case config.AllowFallbackToPlaintext:
			got += ", TLS optional"
		case config.TLS.VerifyConnection != nil:
			got += ", TLS with CA"
		case config.TLS.InsecureSkipVerify:
			got += ", TLS"
		default:
			got += ", TLS verified"
		}
		if got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.address, c.options, got, c.want)
		}
	}
}

func TestParseMySQLAddress_ErrorsHaveNoPassword(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	with := func(options string) string {
		return "mysql://u@db/shop?defaults-file=" + url.QueryEscape(file(t, []byte(options)))
	}
	for address, want := range map[string]string{
		"mysql://u:1/secret@db/shop":                    "%2F",
		"mysql://u:1?secret@db/shop":                    "%2F",
		"mysql://u:1#secret@db/shop":                    "%2F",
		"mysql://u:se%cret@db/shop":                     "%2F",
		"mysql://u:secret@db1,db2/shop":                 "one host",
		"mysql://u:secret@tcp(db:3306)/shop":            "one host",
		"mysql://u:secret@db:70000/shop":                "port",
		"mysql://u:secret@db":                           "the database name",
		"mysql://u:secret@db/shop?socket=/s":            "socket and a host",
		"mysql://u:secret@db/shop?tls=true":             "want defaults-file, socket, ssl-mode",
		"mysql://u:secret@db/shop?ssl-mode=verify":      "VERIFY_IDENTITY",
		"mysql://u:secret@db/shop?ssl-mode=VERIFY_CA":   "without ssl-ca",
		"mysql://u:secret@db/shop?ssl-ca=missing":       "ssl-ca",
		"mysql://u:secret@db/shop?ssl-cert=missing":     "ssl-cert",
		"mysql://u:secret@db/shop?defaults-file=none":   "option file",
		"mysql://u:secret@db/shop?ssl-ca=":              "without a value",
		with("[client]\nssl=yes"):                       "line 2",
		with("[client]\nserver-public-key-path=secret"): "line 2",
		with("password=secret"):                         "line 1",
		with("[client]\n!include secret"):               "line 2",
		with("[client]\n\nssl-crl=secret"):              "line 3",
	} {
		if _, err := parseMySQLAddress(address); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "cret") {
			t.Errorf("%s: got %v, want an error with %q", address, err, want)
		}
	}
}

// Each relay that can log in finds that it has no outbox.
func TestRun_MySQLWithTLS(t *testing.T) {
	t.Parallel()
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		ca := testcert.NewAuthority(t, "ours")
		own := ca.Issue(t, testcert.Request{Name: "db", Hosts: []string{"localhost"}})
		client := ca.Issue(t, testcert.Request{Name: "relay"})
		server := product.Start(t, "--ssl-ca="+file(t, ca.PEM), "--ssl-cert="+file(t, own.CertPEM), "--ssl-key="+file(t, own.KeyPEM))
		name, db := server.NewDatabase(t)
		for _, statement := range []string{
			`create user tls@localhost identified by 'p#ss' require ssl`, `create user x509@localhost identified by 'p#ss' require x509`,
			`create user plain@localhost identified by 'p#ss'`, `grant select on ` + name + `.* to tls@localhost, x509@localhost, plain@localhost`,
		} {
			if _, err := db.Exec(statement); err != nil {
				t.Fatal(err)
			}
		}
		const loggedIn = "omnibus relay init"
		ours, other := "&ssl-ca="+file(t, ca.PEM), "&ssl-ca="+file(t, testcert.NewAuthority(t, "other").PEM)
		byIP, byName := server.Addr(), "localhost:"+server.Port()
		options := file(t, []byte("[client]\npassword='p#ss'\n"))
		for _, c := range []struct{ user, host, parameters, want string }{
			{"plain", byIP, "&ssl-mode=DISABLED", loggedIn},
			{"plain", "localhost", "&socket=" + server.Socket(), loggedIn},
			{"plain:wrong", byIP, "", "Access denied"},
			{"tls", byIP, "", loggedIn},
			{"tls", byIP, "&ssl-mode=DISABLED", "Access denied"},
			{"tls", byIP, ours, loggedIn},
			{"tls", byIP, other, "check ssl-ca"},
			{"tls", byName, ours + "&ssl-mode=VERIFY_IDENTITY", loggedIn},
			{"tls", byIP, ours + "&ssl-mode=VERIFY_IDENTITY", "check ssl-ca"},
			{"x509", byIP, ours, "Access denied"},
			{"x509", byIP, ours + "&ssl-cert=" + file(t, client.CertPEM) + "&ssl-key=" + file(t, client.KeyPEM), loggedIn},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
			defer cancel()
			f := &cli.Factory{IO: &cli.IO{Out: io.Discard, Err: io.Discard}, Getenv: func(string) string { return "" }}
			address := fmt.Sprintf("mysql://%s@%s/%s?defaults-file=%s%s", c.user, c.host, name, options, c.parameters)
			err := Run(ctx, f, &Options{Database: Database{URL: address, Table: "missing"}, Connect: connect.Flags{Brokers: testutil.FreeAddr(t)}})
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: got %v, want an error with %q", address, err, c.want)
			}
		}
	})
}

func TestOpenMySQL_ReadsThePasswordForEachConnection(t *testing.T) {
	t.Parallel()
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		server := product.Start(t)
		name, root := server.NewDatabase(t)
		options := file(t, nil)
		db, err := openMySQL(fmt.Sprintf("mysql://relay@%s/%s?defaults-file=%s", server.Addr(), name, options), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		db.SetMaxIdleConns(0)

		for _, password := range []string{"first", "second"} {
			for _, statement := range []string{
				`drop user if exists relay@localhost`, `create user relay@localhost identified by '` + password + `'`,
				`grant select on ` + name + `.* to relay@localhost`,
			} {
				if _, err := root.Exec(statement); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.WriteFile(options, []byte("[client]\npassword="+password), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := db.Ping(); err != nil {
				t.Errorf("with the %s password: %v", password, err)
			}
		}
	})
}

// silentServer is a connector whose server accepts the connection, and sends nothing.
type silentServer struct{ driver.Connector }

func (silentServer) Connect(ctx context.Context) (driver.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestBoundedConnector_EndsAHandshakeWithoutAResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := boundedConnector{silentServer{}, "db:9092"}.Connect(t.Context())
		if err == nil || !strings.Contains(err.Error(), "db:9092 did not respond as MySQL") {
			t.Errorf("got %v", err)
		}
	})
}
