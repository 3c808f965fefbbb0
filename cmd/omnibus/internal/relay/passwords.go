package relay

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/secretcmd"
)

// errIAMNeedsTLS keeps a token off the network. The database gets it as it is, and RDS accepts it only over TLS.
var errIAMNeedsTLS = errors.New("--database-iam needs TLS: DATABASE must name a host, not a socket, and cannot have ssl-mode=DISABLED")

// passwordSource provides passwords that expire. They replace the password of the address, the files and the environment.
type passwordSource struct {
	// get returns the password for one connection. address is host:port.
	get func(ctx context.Context, address, user string) (string, error)
	// reject records that the server has rejected the password. It reports whether get then returns a new one.
	reject func() (renews bool)
	// iam is set if the passwords are tokens of RDS. Only a server whose certificate and name are verified gets them.
	iam bool
}

// passwords returns the source that the flags ask for, or nil.
func (d *Database) passwords(f *cli.Factory) (*passwordSource, error) {
	switch {
	case d.IAM && d.PasswordCommand != "":
		return nil, errors.New("--database-iam and --database-password-command cannot be used together: choose one")

	case d.IAM:
		identity, err := d.cluster.AmazonIdentity(f)
		if err != nil {
			return nil, err
		}
		return &passwordSource{get: identity.DatabaseToken, reject: identity.Reject, iam: true}, nil

	case d.PasswordCommand != "":
		secrets := secretcmd.New("--database-password-command", d.PasswordCommand)
		get := func(ctx context.Context, _, _ string) (string, error) {
			secret, err := secrets.Get(ctx)
			return secret.Reveal(), err
		}
		return &passwordSource{get: get, reject: secrets.Reject}, nil
	}
	return nil, nil
}

// openDB returns a handle for a connector that uses passwords, which may be nil.
func openDB(connector driver.Connector, passwords *passwordSource) *sql.DB {
	if passwords == nil {
		return sql.OpenDB(connector)
	}
	return sql.OpenDB(renewingConnector{connector, passwords})
}

// renewingConnector tries again with a new password if the server rejects the one that was kept.
type renewingConnector struct {
	driver.Connector
	passwords *passwordSource
}

// Connect implements driver.Connector.
func (c renewingConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if !isLoginRejected(err) {
		return conn, err
	}

	if renews := c.passwords.reject(); !renews {
		return nil, err
	}
	return c.Connector.Connect(ctx)
}

// sqlStateClassLogin begins the SQLSTATE of each rejected login.
const sqlStateClassLogin = "28"

var errMySQLAccessDenied = &mysql.MySQLError{Number: 1045}

func isLoginRejected(err error) bool {
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok {
		return strings.HasPrefix(failure.SQLState(), sqlStateClassLogin)
	}
	return errors.Is(err, errMySQLAccessDenied)
}
