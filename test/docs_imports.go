//go:build docs

package test

// The code in the documents imports these packages. This file keeps them in go.mod, and make test does not compile them.
import (
	_ "github.com/prometheus/client_golang/prometheus"

	_ "github.com/omnibus-kafka/omnibus/keystore"
)
