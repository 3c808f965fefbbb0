//go:build unix

package relay

import (
	"cmp"
	"crypto/tls"
	"database/sql"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/internal/sim/awsmock"
	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
	"github.com/omnibus-kafka/omnibus/internal/sim/testcert"
)

// openWithoutPool returns a handle that logs in for each use.
func openWithoutPool(t *testing.T, d *Database) *sql.DB {
	t.Helper()
	d.Table = "outbox"
	d.cluster = cmp.Or(d.cluster, new(connect.Flags))
	db, err := d.open(&cli.Factory{Getenv: func(string) string { return "" }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	db.SetMaxIdleConns(0)
	return db
}

func TestPasswordCommand_RunsAgainWhenMySQLRejectsThePassword(t *testing.T) {
	t.Parallel()
	mysqltest.ForEachInstallation(t, func(t *testing.T, product mysqltest.Installation) {
		server := product.Start(t)
		name, root := server.NewDatabase(t)
		printed := file(t, nil)
		address := fmt.Sprintf("mysql://relay:unused@%s/%s?defaults-file=%s", server.Addr(), name, file(t, nil))
		db := openWithoutPool(t, &Database{URL: address, PasswordCommand: "cat " + printed})

		for _, password := range []string{"first", "second"} {
			for _, statement := range []string{
				`drop user if exists relay@localhost`, `create user relay@localhost identified by '` + password + `'`,
				`grant select on ` + name + `.* to relay@localhost`,
			} {
				if _, err := root.Exec(statement); err != nil {
					t.Fatal(err)
				}
			}
			if err := os.WriteFile(printed, []byte(password+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := db.Ping(); err != nil {
				t.Errorf("with the %s password: %v", password, err)
			}
			time.Sleep(time.Second) // a newer password is not renewed
		}
	})
}

func TestIAM_LogsInToPostgresWithTheRoleOfKafkasLogin(t *testing.T) {
	postgres := pgtest.Start(t)
	mock := awsmock.Start(t, time.Hour)
	mock.Setenv(mock.Container()...)
	rds := mock.StartRDS("127.0.0.1:" + postgres.Port())
	d := &Database{URL: "postgres://test@" + rds.Address + "/postgres?sslmode=verify-full&sslrootcert=" + rds.CAFile, IAM: true}
	d.cluster = new(connect.Flags)
	d.cluster.ConfigFile = file(t, []byte("security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\n"+
		`sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsRoleArn="`+awsmock.Role+`";`))
	db := openWithoutPool(t, d)

	for range 2 {
		if err := db.Ping(); err != nil {
			t.Fatal(err)
		}
		mock.RevokeKeys()
		time.Sleep(time.Second) // a newer key is not renewed
	}
	if requests := mock.Requests(); requests[len(requests)-1].Get("RoleArn") != awsmock.Role {
		t.Errorf("the role was not assumed: %v", requests)
	}
}

func TestIAM_SendsPostgresItsTokenOnlyOverVerifiedTLS(t *testing.T) {
	mock := awsmock.Start(t, time.Hour)
	mock.Setenv(mock.Container()...)
	rds := awsmock.Start(t, time.Hour).StartRDS("") // of another account, so it rejects each token
	host, port, _ := net.SplitHostPort(rds.Address)
	url := "postgres://test@" + rds.Address + "/postgres?"
	pairs := "user=test host=" + host + " port=" + port
	otherCA := file(t, testcert.NewAuthority(t, "other").PEM)

	for address, getsToken := range map[string]bool{
		url:                     false,
		url + "sslmode=require": false,
		url + "sslmode=prefer&sslrootcert=" + otherCA: false,
		pairs + " sslmode = require password=":        false,
		url + "sslrootcert=" + rds.CAFile:             true,
		pairs + " sslrootcert=" + rds.CAFile:          true,
	} {
		db := openWithoutPool(t, &Database{URL: address, IAM: true})
		if err := db.Ping(); isLoginRejected(err) != getsToken {
			t.Errorf("%s: %v", address, err)
		}
		if err := checkHandshake(t.Context(), db); (err == nil) != getsToken {
			t.Errorf("%s: the handshake's error is %v", address, err)
		}
	}
}

func TestIAM_SendsMySQLItsTokenOnlyOverVerifiedTLS(t *testing.T) {
	mock := awsmock.Start(t, time.Hour)
	mock.Setenv(mock.Container()...)
	authority := testcert.NewAuthority(t, "RDS")
	serving := func(host string) *tls.Config {
		return &tls.Config{Certificates: []tls.Certificate{authority.Issue(t, testcert.Request{Name: "db", Hosts: []string{host}}).TLS}}
	}
	trust := "&ssl-ca=" + file(t, authority.PEM)

	for name, test := range map[string]struct {
		tls        *tls.Config
		parameters string
		accepted   bool
	}{
		"TLS":                 {serving("127.0.0.1"), trust, true},
		"an unknown CA":       {serving("127.0.0.1"), "", false},
		"another name":        {serving("other.test"), trust, false},
		"TLS is turned off":   {serving("127.0.0.1"), "&ssl-mode=DISABLED", false},
		"the server has none": {nil, "&ssl-mode=PREFERRED", false},
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		tokens := make(chan string, 1)
		go func() { tokens <- askForClearPassword(listener, test.tls) }()

		address := listener.Addr().String()
		db := openWithoutPool(t, &Database{URL: "mysql://relay@" + address + "/shop?defaults-file=" + file(t, nil) + test.parameters, IAM: true})
		explained := checkHandshake(t.Context(), db)
		listener.Close()
		token := <-tokens
		if _, err := mock.RDSLogin(address, "relay", token); test.accepted && err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if !test.accepted && (token != "" || explained == nil) {
			t.Errorf("%s: the server got %d bytes, and the error is %v", name, len(token), explained)
		}
	}
}

// askForClearPassword does the handshake of MySQL on RDS with one client, and returns the password that it sends.
func askForClearPassword(listener net.Listener, secured *tls.Config) string {
	conn, err := listener.Accept()
	if err != nil {
		return ""
	}
	defer conn.Close()
	var sequence byte
	write := func(packet string) {
		conn.Write(append([]byte{byte(len(packet)), 0, 0, sequence}, packet...))
	}
	read := func() string {
		var header uint32
		binary.Read(conn, binary.LittleEndian, &header)
		packet := make([]byte, header&0xFFFFFF)
		io.ReadFull(conn, packet)
		sequence = byte(header>>24) + 1
		return string(packet)
	}

	capabilities := "\xff\xf7" // the low bits, without CLIENT_SSL
	if secured != nil {
		capabilities = "\xff\xff"
	}
	write("\x0a8.4.0\x00\x01\x00\x00\x0012345678\x00" + capabilities + "\x21\x02\x00\x08\x00\x15" + strings.Repeat("\x00", 10) +
		"123456789012\x00mysql_native_password\x00")
	if read(); secured != nil {
		conn = tls.Server(conn, secured)
		read()
	}
	write("\xfemysql_clear_password\x00")
	return strings.TrimSuffix(read(), "\x00")
}
