// Package sqloutbox sends events from a table in Postgres, MySQL, MariaDB or SQLite to Kafka. Every consumer gets each event
// exactly once. The program imports the driver of its database.
//
// A business transaction writes its rows, and its event into the outbox:
//
//	sqloutbox.Insert(ctx, tx, omnibus.Record{Topic: "orders", Key: []byte(id), Value: event})
//
// [ForTopic] adds serializers and the caller's trace. A [Relay], or the command `omnibus relay`, sends the committed events, in the
// order of each key, and deletes them. If the relay or the database is killed, or Kafka is not reachable, no event is
// lost or written twice.
//
// How it works: before the relay sends rows, it saves the order in which it sends them. That gives each row a position. From
// there on the outbox works like a journal on the disk: package checkpoint asks the leaders how far an earlier relay got.
//
//	outbox          rows, as transactions commit them    [3] [5] [4] [9] …
//	outbox_order    the row at each position, checksums  1: {3,5}  3: {4}  4: {9}
//	outbox_relay    the active relay; the checkpoints of package checkpoint
//	outbox_refused  rows that Kafka rejected permanently, and the reason
//	outbox_backfill how far each [Table.Backfill] has got
//
// Invariants:
//
//  1. A row is sent only after its position was saved in the table.
//  2. A relay that takes over begins a new generation. Statements of an earlier generation change nothing. Records that the
//     earlier relay still sends have the same sequences as those of its successor. So a relay that was frozen does no harm.
//  3. A row is removed only when saved checkpoints show that it is finished, and its position is not removed before the row.
//  4. A position belongs to one row. If the id of that row is used again, in the same table or in another one with the same
//     name, it belongs to another row, without a position (tableIdentity). A row is read and removed only while it has the checksum
//     that was saved with its position. Otherwise it gets a new position (revoke).
//  5. If a row was handed over and then rejected, the rows after it get sequences of a new epoch, whichever relay sends them
//     (sequenceGap).
//  6. A statement for Postgres or MySQL runs in a transaction, or is one. That leaves nothing in its session except the active
//     relay's lock, because a pooler may give each transaction another session.
//  7. A statement that succeeds and changes fewer rows than it should is an error (noRowsAffectedError).
//  8. A row is encoded only with schemas that were saved for its position, so every relay makes the same bytes of it (savedSchemas).
//
// Rows with the same key are sent in the order of their ids. In Postgres, a row's id is a number that it gets as its transaction
// commits. In MySQL it gets its id once it has locked its key. Without these ([OrderInsert]), the order is right if a transaction inserts
// the event after it has locked or written the business row. A transaction may commit small ids late, so a search for new rows does not
// skip ids that may still appear (positionAssigner, idHoles).
//
// The code: a lease runs the statements, a queue has the positions, and a positionAssigner and readers work on the queue. What differs
// between the databases, or if there is a view, is in a dialect. The files:
//
//   - For applications: table.go, topic.go and headers.go insert rows; schema.go and debezium.go create tables; status.go; retry.go;
//     backfill.go, with its transactions in backfill_batch.go and its tables in backfill_tables.go.
//   - A relay's life: relay.go, lease.go (takeover and heartbeat), recovery.go (what the last relay left), errors.go.
//   - A row's way: assigner.go gives it a position in queue.go, reader.go and source.go hand it to the forwarder, checkpoint.go saves
//     how far that got, and sweep.go deletes it. reject.go moves a rejected row, and revoke.go handles one that others have changed.
//     deferred.go keeps the rows of a blocked topic from getting positions. overtaken.go notes which rejected rows must not be retried.
//     encode.go applies [Relay.Schemas], schema_watcher.go asks for them, and pins.go saves which ones a row has.
//   - Databases: statements.go, dialect.go, view.go, and postgres.go, mysql.go and sqlite.go. Their files _server.go have sessions and
//     checks, _view.go Debezium's layout, _order.go the order of commits, and _backfill.go the statements of a backfill.
//
// An alternative that does not work: sending only rows that are older than the oldest running transaction, in the order of transactions.
// The transaction that began first may have waited for a lock of the other one, and a long transaction would delay all events.
package sqloutbox
