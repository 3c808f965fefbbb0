package relay

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// checkHandshake returns an error if the server and the address disagree about TLS or the kind of login. The relay would retry
// for ever. It handles other errors itself.
func checkHandshake(ctx context.Context, db *sql.DB) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	err := db.PingContext(ctx)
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
