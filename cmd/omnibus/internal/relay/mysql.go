package relay

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// errMySQLAddress does not contain the address, because that may have a password.
var errMySQLAddress = errors.New("DATABASE is not mysql://user@host:port/name, with one host, and with %40 for @, %2F for / and so on " +
	"in a password")

// mysqlParameters are the options that an address may have after its question mark.
var mysqlParameters = []string{"defaults-file", "socket", "ssl-mode", "ssl-ca", "ssl-cert", "ssl-key", "enable-cleartext-plugin"}

// isMySQL reports whether an address is one of MySQL or MariaDB.
func isMySQL(address string) bool {
	return strings.HasPrefix(address, "mysql://") || strings.HasPrefix(address, "mariadb://")
}

// openMySQL returns a handle for a database without connecting to it.
func openMySQL(address string, passwords *passwordSource) (*sql.DB, error) {
	if _, err := parseMySQLAddress(address); err != nil {
		return nil, err
	}
	db := openDB(mysqlConnector{address, passwords}, passwords)
	db.SetMaxIdleConns(4) // as many as a relay uses at a time
	return db, nil
}

// mysqlConnector reads the option file and the certificates again for each connection, because they are renewed while a relay runs.
type mysqlConnector struct {
	address   string
	passwords *passwordSource // may be nil
}

// Driver implements driver.Connector.
func (mysqlConnector) Driver() driver.Driver { return mysql.MySQLDriver{} }

// Connect implements driver.Connector.
func (c mysqlConnector) Connect(ctx context.Context) (driver.Conn, error) {
	config, err := parseMySQLAddress(c.address)
	if err != nil {
		return nil, err
	}
	if err := c.setPassword(ctx, config); err != nil {
		return nil, err
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	return boundedConnector{connector, config.Addr}.Connect(ctx)
}

// setPassword takes the password from c.passwords, if there is such a source.
func (c mysqlConnector) setPassword(ctx context.Context, config *mysql.Config) (err error) {
	if c.passwords == nil {
		return nil
	}

	if c.passwords.iam {
		if config.TLS == nil {
			return errIAMNeedsTLS
		}
		config.TLS.InsecureSkipVerify = false
		config.AllowFallbackToPlaintext = false
		config.AllowCleartextPasswords = true // RDS asks for the plugin mysql_clear_password
	}
	config.Passwd, err = c.passwords.get(ctx, config.Addr, config.User)
	return err
}

// boundedConnector limits the time of the handshake. The driver limits only the dial, and waits for ever for a server that does
// not speak first.
type boundedConnector struct {
	driver.Connector
	address string
}

// Connect implements driver.Connector.
func (c boundedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	bounded, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := c.Connector.Connect(bounded)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%s did not respond as MySQL within %v: check the host and the port", c.address, connectTimeout)
	}
	return conn, err
}

// parseMySQLAddress completes an address from the option file, and then from the environment, as the client mysql does.
func parseMySQLAddress(address string) (*mysql.Config, error) {
	own, err := mysqlOptionsFromURL(address)
	if err != nil {
		return nil, err
	}
	o, err := readOptionFile(own["defaults-file"])
	if err != nil {
		return nil, err
	}
	if own["port"] != "" { // it asks for TCP
		delete(o, "socket")
	}
	mode, err := chooseSSLMode(own, o)
	if err != nil {
		return nil, err
	}
	maps.Copy(o, own)
	config := mysql.NewConfig()
	config.User, config.Passwd, config.DBName = o["user"], cmp.Or(o["password"], os.Getenv("MYSQL_PWD")), o["database"]
	host, port := cmp.Or(o["host"], os.Getenv("MYSQL_HOST"), "localhost"), cmp.Or(o["port"], os.Getenv("MYSQL_TCP_PORT"), "3306")
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return nil, errors.New("the port of DATABASE is not a number from 1 to 65535")
	}
	if config.User == "" || config.DBName == "" {
		return nil, errors.New("DATABASE is missing the user or the database name: want mysql://user@host/name")
	}
	config.Net, config.Addr = "tcp", net.JoinHostPort(host, port)
	if o["socket"] != "" && host == "localhost" {
		config.Net, config.Addr = "unix", o["socket"]
	} else if own["socket"] != "" {
		return nil, errors.New("DATABASE specifies both a socket and a host: want mysql://user@localhost/name?socket=PATH")
	}
	config.Timeout, config.ConnectionAttributes = connectTimeout, "program_name:omnibus relay"
	config.Logger = &mysql.NopLogger{} // the relay logs the errors
	config.AllowCleartextPasswords = o.enabled("enable-cleartext-plugin")
	return config, o.setTLS(config, mode, host)
}

func mysqlOptionsFromURL(address string) (mysqlOptions, error) {
	u, err := url.Parse(address)
	if err != nil || strings.Contains(address, "#") || strings.Contains(u.Path+u.RawQuery, "@") || !isValidHost(u.Hostname()) ||
		strings.ContainsAny(u.Host, ",()") {
		return nil, errMySQLAddress
	}
	parameters, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, errMySQLAddress
	}
	password, _ := u.User.Password()
	o := mysqlOptions{
		"user": u.User.Username(), "password": password, "host": u.Hostname(), "port": u.Port(), "database": strings.TrimPrefix(u.Path, "/"),
	}
	maps.DeleteFunc(o, func(_, value string) bool { return value == "" })
	for name, values := range parameters {
		if !slices.Contains(mysqlParameters, name) {
			return nil, fmt.Errorf("DATABASE has the parameter %q: want %s", name, strings.Join(mysqlParameters, ", "))
		}
		if o[name] = values[len(values)-1]; o[name] == "" { // as from a shell variable that is not set
			return nil, fmt.Errorf("DATABASE has the parameter %s without a value: give it one, or remove it", name)
		}
	}
	return o, nil
}

// sslModes are the values of ssl-mode, from the least to the most safe. "" means that nothing was asked for.
var sslModes = []string{"", "DISABLED", "PREFERRED", "REQUIRED", "VERIFY_CA", "VERIFY_IDENTITY"}

// chooseSSLMode returns the ssl-mode of the address, or else the safer one of what the address and the option file ask for.
func chooseSSLMode(address, file mysqlOptions) (string, error) {
	asked := []string{address.sslMode()}
	if address["ssl-mode"] == "" {
		asked = append(asked, file.sslMode())
	}
	safest := 0
	for _, mode := range asked {
		if !slices.Contains(sslModes, mode) {
			return "", fmt.Errorf("ssl-mode is %q: want DISABLED, PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY", mode)
		}
		safest = max(safest, slices.Index(sslModes, mode))
	}
	return sslModes[safest], nil
}

// sslMode returns the option ssl-mode, or what other options imply. MariaDB's client has only those.
func (o mysqlOptions) sslMode() string {
	switch {
	case o.enabled("ssl-verify-server-cert"):
		return "VERIFY_IDENTITY"
	case o["ssl-mode"] != "":
		return strings.ToUpper(o["ssl-mode"])
	case o["ssl-ca"] != "":
		return "VERIFY_CA"
	case o.enabled("ssl") || o["ssl-cert"] != "" || o["ssl-key"] != "":
		return "REQUIRED"
	case o["ssl"] != "":
		return "DISABLED"
	}
	return ""
}

func (o mysqlOptions) setTLS(config *mysql.Config, mode, host string) error {
	if mode == "" && config.Net == "unix" {
		return nil
	}
	c := &tls.Config{ServerName: host, InsecureSkipVerify: true}
	switch mode {
	case "DISABLED":
		return nil
	case "", "PREFERRED":
		config.AllowFallbackToPlaintext = true
	case "REQUIRED":
	case "VERIFY_CA":
		if o["ssl-ca"] == "" { // anybody can get some certificate from a public CA
			return errors.New("ssl-mode is VERIFY_CA without ssl-ca: specify the CA's file, or use VERIFY_IDENTITY")
		}
		c.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(s.PeerCertificates, c.RootCAs) }
	case "VERIFY_IDENTITY":
		c.InsecureSkipVerify = false
	}
	if path := o["ssl-ca"]; path != "" {
		text, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("ssl-ca: %w", err)
		}
		if c.RootCAs = x509.NewCertPool(); !c.RootCAs.AppendCertsFromPEM(text) {
			return fmt.Errorf("ssl-ca: %s contains no PEM certificate", path)
		}
	}
	if cert, key := o["ssl-cert"], o["ssl-key"]; cert != "" || key != "" {
		pair, err := tls.LoadX509KeyPair(cmp.Or(cert, key), cmp.Or(key, cert))
		if err != nil {
			return fmt.Errorf("ssl-cert and ssl-key: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	config.TLS = c
	return nil
}

// verifyChain verifies a server's certificates, except for its name.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates}); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}
