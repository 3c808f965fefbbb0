package relay

import (
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/sim/pgtest"
)

func TestRetry_MovesTheSelectedRowsOfATableWithOtherNames(t *testing.T) {
	server := pgtest.Start(t)
	db := server.Open()
	defer db.Close()
	run := commandRunner(t, server.URL())
	run(newCmdRetry, "", cli.ExitUsage, "omnibus relay init")
	run(newCmdInit, "--key-column k", cli.ExitUsage, "need --layout debezium")
	run(newCmdInit, "--layout debezium --topic-pattern $1", cli.ExitUsage, "the pattern of the topic")
	run(newCmdInit, "--layout debezium --id-column i --route-column r --key-column k --payload-column p --topic-pattern ${routedByValue}.v1", cli.ExitOK, "")
	_, err := db.Exec(`insert into omnibus_outbox (r, k, type, p) values ('a', '', '', '0');
		insert into omnibus_outbox_refused (id, topic, key, headers, created_at, error)
		select n, topic, key::bytea, json_build_object('id', gen_random_uuid()), now(), ''
		from (values (-1, 'a.v1', ''), (-2, 'a.v1', 'x'), (-3, 'b.v1', 'x')) v (n, topic, key)`)
	if err != nil {
		t.Fatal(err)
	}
	run(newCmdRetry, "--key=", cli.ExitNotWritten, "0 rows were moved back; 1 stays")
	run(newCmdRetry, "--topic b.v1", cli.ExitOK, "1 row was moved back\n")
	run(newCmdRetry, "--unordered", cli.ExitOK, "2 rows were moved back\n")
}
