package main

import (
	"testing"

	"github.com/omnibus-kafka/omnibus/bench/internal/clienttest"
	"github.com/omnibus-kafka/omnibus/bench/internal/drive"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestLibrdkafkaDelivers(t *testing.T) {
	if testing.Short() {
		t.Skip("other people's code")
	}
	c := contender()
	if c.Missing != "" {
		testutil.Skip(t, c.Missing)
	}
	clienttest.Test(t, []drive.Contender{c})
}
