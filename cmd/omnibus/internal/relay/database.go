package relay

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/sqloutbox"
)

const databaseHelp = `For Postgres, DATABASE is postgres://user@host/name, or the key=value pairs of libpq. Missing values come from PGHOST,
PGUSER, PGPASSWORD, PGPASSFILE and so on. For MySQL and MariaDB it is mysql://user@host/name, with parameters such as
?ssl-mode=VERIFY_IDENTITY&ssl-ca=FILE. Missing values come from ~/.my.cnf or ?defaults-file=FILE, and MYSQL_PWD.`

// connectTimeout is the timeout of a connection to MySQL, and of checkHandshake.
const connectTimeout = 10 * time.Second

// Database is the database with the outbox.
type Database struct {
	// URL is a URL or libpq's key=value pairs. Missing parts come from the environment, or MySQL's option file.
	URL   string
	Table string
	// PasswordCommand is --database-password-command, and IAM is --database-iam.
	PasswordCommand string
	IAM             bool

	cluster *connect.Flags // IAM uses the identity of its login
}

func (d *Database) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&d.Table, "table", string(sqloutbox.DefaultTable), "`name` of the outbox table, optionally with its schema")
	flags.StringVar(&d.PasswordCommand, "database-password-command", "", "get the database's password or token from this shell `command`, "+
		"again when it expires or is rejected")
	flags.BoolVar(&d.IAM, "database-iam", false, "log in to Amazon RDS with the identity of AWS_MSK_IAM, or else that of Amazon's SDK")
}

// addSubcommandFlags is addFlags for a command that needs no cluster.
func (d *Database) addSubcommandFlags(flags *pflag.FlagSet) {
	d.addFlags(flags)
	d.cluster = new(connect.Flags)
	flags.StringVar(&d.cluster.ConfigFile, "config", "", "the relay's settings `file`, if it names the role or the profile for --database-iam")
}

// open returns a handle for the database without connecting to it. Its errors do not contain the password.
func (d *Database) open(f *cli.Factory) (*sql.DB, error) {
	if err := sqloutbox.Table(d.Table).Validate(); err != nil {
		return nil, cli.UsageError(err)
	}
	passwords, err := d.passwords(f)
	if err != nil {
		return nil, cli.UsageError(err)
	}

	open := openPostgres
	if isMySQL(d.URL) {
		open = openMySQL
	}
	db, err := open(d.URL, passwords)
	if err != nil {
		return nil, cli.UsageError(err)
	}
	return db, nil
}

// isValidHost reports whether name can be the name or the IP address of a host.
func isValidHost(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil || !strings.ContainsAny(name, " :/@[]")
}

// wrapError adds the exit code to a database error. It returns nil for nil.
func (d *Database) wrapError(err error) error {
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok && failure.SQLState() == sqlStateNoTable || errors.Is(err, errMySQLNoTable) {
		return cli.UsageError(fmt.Errorf("the outbox %s or one of the relay's tables does not exist: create it with omnibus relay init", d.Table))
	}
	if _, invalid := errors.AsType[*omnibus.ConfigError](err); invalid {
		return cli.UsageError(err)
	}
	return fatal(err)
}

// sqlStateNoTable is the SQLSTATE for a table that does not exist.
const sqlStateNoTable = "42P01"

var errMySQLNoTable = &mysql.MySQLError{Number: 1146}

// fatal adds the exit code to err.
func fatal(err error) error {
	if err == nil || errors.Is(err, os.ErrClosed) || cli.IsOutputClosed(err) {
		return nil
	}
	return cli.Fatal(err)
}

// checkHandshake returns an error if the server and the address disagree about TLS or the kind of login. The relay would retry
// for ever. It handles other errors itself.
func checkHandshake(ctx context.Context, db *sql.DB) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	err := db.PingContext(ctx)
	if errors.Is(err, errIAMNeedsTLS) {
		return errIAMNeedsTLS
	}
	if failure, ok := errors.AsType[*pgconn.ConnectionError](err); ok {
		return explainPostgresHandshake(failure)
	}
	switch {
	case isA[*tls.CertificateVerificationError](err):
		return fmt.Errorf("%w: check ssl-ca and the host of DATABASE", err)
	case errors.Is(err, mysql.ErrNoTLS):
		return fmt.Errorf("%w: give the server a certificate, or set ssl-mode=DISABLED", err)
	case errors.Is(err, mysql.ErrCleartextPassword):
		return errors.New("the account requires cleartext password authentication: add enable-cleartext-plugin=1 and ssl-mode=VERIFY_IDENTITY to DATABASE")
	case errors.Is(err, mysql.ErrUnknownPlugin), errors.Is(err, mysql.ErrOldPassword):
		return fmt.Errorf("%w: use an account with caching_sha2_password, mysql_native_password or ed25519", err)
	}
	return nil
}

// explainPostgresHandshake is checkHandshake for an error of pgx, which has no types for most of these.
func explainPostgresHandshake(err *pgconn.ConnectionError) error {
	switch {
	case err.Phase == "tls-config", isA[x509.UnknownAuthorityError](err), isA[x509.HostnameError](err), isA[x509.CertificateInvalidError](err):
		return fmt.Errorf("%w: check sslrootcert, sslcert and the host of DATABASE", err)
	case strings.Contains(err.Error(), "server refused"):
		return fmt.Errorf("%w: give the server a certificate, or change sslmode", err)
	case strings.Contains(err.Error(), "channel binding required"), strings.Contains(err.Error(), "authentication method requirement"):
		return fmt.Errorf("%w: change the server's pg_hba.conf, or channel_binding or require_auth", err)
	}
	return nil
}

func isA[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
