package relay

import (
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

// errAddress does not contain the address, because that may have a password.
var errAddress = errors.New("DATABASE is neither a URL (postgres://user@host/name or mysql://user@host/name, " +
	"with %40 for @ and %2F for / in a password) nor key=value pairs (with quotes around values that contain spaces); " +
	"the command reads only Postgres, MySQL and MariaDB, and the Go package sqloutbox also SQLite")

// openPostgres returns a handle for a database without connecting to it. pgx reads the address, the service file and the
// environment as libpq does, and rejects a demand that it cannot meet.
func openPostgres(address string, passwords *passwordSource) (*sql.DB, error) {
	address, err := translateAddress(address)
	if err != nil {
		return nil, err
	}
	if passwords != nil && passwords.iam {
		address = withVerifiedTLS(address)
	}
	translateEnvironment()
	if err := checkAddress(address); err != nil {
		return nil, err
	}
	// Behind a pooler, the next transaction would not find a named statement.
	options := pgx.ConnectOptions2{DefaultQueryExecMode: new(pgx.QueryExecModeDescribeExec)}
	if passwords != nil {
		options.PasswordProvider = func(ctx context.Context, to pgconn.ConnectionInfo) (string, error) {
			return passwords.get(ctx, net.JoinHostPort(to.Host, strconv.Itoa(int(to.Port))), to.User)
		}
		if passwords.iam {
			options.AfterNetConnect = requireTLS
		}
	}
	return openDB(stdlib.GetConnector2(address, stdlib.Options2{Connection: options}), passwords), nil
}

// withVerifiedTLS gives a translated address sslmode=verify-full. That overrides the service file and the environment too.
func withVerifiedTLS(address string) string {
	const verified = "sslmode=verify-full"
	if postgresURL().MatchString(address) {
		return address + "&" + verified
	}

	// At the end, the pair could become the value of a last key that has none.
	return verified + " " + keywordValue().ReplaceAllStringFunc(address, func(pair string) string {
		if name, _, _ := strings.Cut(pair, "="); strings.TrimSpace(name) == "sslmode" {
			return verified
		}
		return pair
	})
}

// requireTLS ends a connection without TLS before its login. pgx ignores sslmode for a Unix socket.
func requireTLS(_ context.Context, _ pgconn.ConnectionInfo, conn net.Conn) (net.Conn, error) {
	if _, secured := conn.(*tls.Conn); !secured {
		return nil, errIAMNeedsTLS
	}
	return conn, nil
}

var (
	// postgresURL splits a URL into the part up to the user's @, the hosts with the database, and the parameters.
	postgresURL = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?s)^(postgres(?:ql)?://(?:[^@/]*@)?)([^?]*)\??(.*)$`)
	})
	// keywordValue matches one of libpq's key=value pairs.
	keywordValue = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?s)([^\s=]+)\s*=\s*('(?:\\.|[^\\'])*'|(?:\\.|\S)*)`)
	})
)

// translateAddress replaces the parameters of libpq that pgx does not know, and adds the relay's own.
func translateAddress(address string) (string, error) {
	url := postgresURL().FindStringSubmatch(address)
	if url == nil {
		if strings.Contains(address, "://") && !strings.Contains(strings.Split(address, "://")[0], "=") {
			return "", errAddress
		}
		return "client_encoding=UTF8 fallback_application_name='omnibus relay' " + keywordValue().ReplaceAllStringFunc(address, translateParameter), nil
	}
	if strings.Contains(url[2], "@") { // the rest of a password would appear in errors, as a host or a database
		return "", errAddress
	}
	parameters := "?client_encoding=UTF8&fallback_application_name=omnibus%20relay"
	for parameter := range strings.SplitSeq(url[3], "&") {
		if parameter = translateParameter(parameter); parameter != "" {
			parameters += "&" + parameter
		}
	}
	return url[1] + url[2] + parameters, nil
}

// translateParameter returns what pgx needs in place of a name=value of libpq. It drops only what has no effect on safety.
func translateParameter(parameter string) string {
	name, value, _ := strings.Cut(parameter, "=")
	switch value = strings.Trim(value, " '"); strings.TrimSpace(name) {
	case "keepalives_idle", "keepalives_interval", "keepalives_count", "tcp_user_timeout": // the relay's heartbeat is faster
		return ""
	case "client_encoding", "sslcompression", "gsslib":
		return ""
	case "gssencmode":
		if value == "prefer" {
			return "gssencmode=disable"
		}
	case "requiressl":
		switch value {
		case "0":
			return "sslmode=prefer"
		case "1":
			return "sslmode=require"
		}
	}
	return parameter
}

// translateEnvironment is like translateParameter. pgx would ignore PGREQUIRESSL.
func translateEnvironment() {
	if strings.HasPrefix(os.Getenv("PGREQUIRESSL"), "1") && os.Getenv("PGSSLMODE") == "" {
		os.Setenv("PGSSLMODE", "require")
	}
	if os.Getenv("PGGSSENCMODE") == "prefer" {
		os.Unsetenv("PGGSSENCMODE")
	}
	os.Unsetenv("PGSSLCOMPRESSION")
}

// checkAddress lets pgx read all settings. It does that only as it connects, so this connects without a network.
func checkAddress(address string) error {
	var invalid error
	_, err := pgx.Connect2(context.Background(), address, pgx.ConnectOptions2{ConnectOptions2: pgconn.ConnectOptions2{
		DialFunc: func(context.Context, string, string) (net.Conn, error) { return nil, errors.ErrUnsupported },
		LookupFunc: func(_ context.Context, host string) ([]string, error) {
			if !isValidHost(host) {
				invalid = fmt.Errorf("DATABASE has the host %q: want a host name, an IP address or a socket directory, "+
					"with ports given separately: host=db1,db2 port=5432,5432", host)
			}
			return nil, errors.ErrUnsupported
		},
	}})
	failure, ok := errors.AsType[*pgconn.ConnectionError](err)
	switch {
	case !ok || failure.Phase != "input":
		return invalid
	case strings.Contains(failure.Error(), "connection string syntax"):
		return errAddress
	}
	return fmt.Errorf("DATABASE, its service file or a PG variable has a setting that the relay cannot use: %w", failure.Err)
}
