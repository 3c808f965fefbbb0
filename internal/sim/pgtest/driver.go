package pgtest

import (
	"database/sql"
	"database/sql/driver"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

// Open returns a database handle. Its driver is lib/pq if the test imports that, as those of the module test do, and otherwise pgx.
func Open(t testing.TB, url string) *sql.DB {
	t.Helper()
	db, err := open(url)
	if err != nil {
		t.Fatal(err)
	}
	return db
}

func open(url string) (*sql.DB, error) {
	const libPQ = "postgres"
	if slices.Contains(sql.Drivers(), libPQ) {
		return sql.Open(libPQ, url)
	}

	config, err := parseURL(url)
	if err != nil {
		return nil, err
	}
	return stdlib.OpenDB(*config), nil
}

// Connector returns a connector of pgx that makes its connections with dial, if that is not nil.
func (s *Server) Connector(dial pgconn.DialFunc) driver.Connector {
	s.t.Helper()
	config, err := parseURL(s.URL())
	if err != nil {
		s.t.Fatal(err)
	}

	if dial != nil {
		config.DialFunc = dial
	}
	return stdlib.GetConnector(*config)
}

// parseURL chooses statements without names, as the command does.
func parseURL(url string) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeDescribeExec
	return config, nil
}
