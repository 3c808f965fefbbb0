//go:build unix

package operators

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/sim/mysqltest"
)

// inMySQL has the statements of an outbox that differ in MySQL and MariaDB.
type inMySQL struct{ *outbox }

func openMySQLOutbox(r *run) source {
	config := r.mysql.Config("")
	config.MultiStatements, config.Params = true, map[string]string{"sql_mode": "'ANSI_QUOTES,PIPES_AS_CONCAT,STRICT_ALL_TABLES'"}
	o := &outbox{run: r, db: mysqltest.Open(config), layout: pick(r,
		layout{"record", "id", "topic", `"key"`, "value", "%s", "%s", "%s", "value"},
		layout{"debezium", "omnibus_id", "aggregatetype", "aggregateid", "payload", debeziumLayout.toTopic, "%s", "json_quote(%s)", "payload"},
	)}
	return o.open(inMySQL{o}, `create user {role}@localhost`)
}

func (o inMySQL) url(user string, at *site) string {
	return strings.Replace(o.mysql.URL(at.name), "//root@", "//"+user+"@", 1)
}

func (o inMySQL) administrator() string { return "root" }

func (o inMySQL) grant(at *site) {
	for _, ending := range []string{"", "_relay", "_order", "_refused", "_keys"} {
		o.exec(`grant select, insert, update, delete on ` + at.name + `.outbox` + ending + ` to {role}@localhost`)
	}
	if o.hasView() {
		o.exec(`grant select on ` + at.name + `.outbox_rows to {role}@localhost`)
	}
}

func (o inMySQL) view(key string) string {
	return key + ` as "key", json_unquote(payload) as value, json_object('id', id) as headers, null as "partition", null as created_at`
}

func (o inMySQL) insert(columns string, values func(topic, key, value string) string, records []*record) {
	var rows []string
	for _, r := range records {
		rows = append(rows, "("+values("'"+r.topic+"'", "'"+r.key+"'", "'"+r.value+"'")+")")
	}
	_, err := o.db.Exec(o.sql(`insert into {outbox} (`+columns+`) values `) + strings.Join(rows, ","))
	o.must(err)
}

func (o inMySQL) copyTables(from, to *site, tables []string, withIDs bool) {
	conn, err := o.db.Conn(context.Background())
	o.must(err)
	defer conn.Close()
	exec := func(statement string) {
		_, err := conn.ExecContext(context.Background(), statement)
		o.must(err)
	}
	var locks []string
	for _, table := range tables {
		locks = append(locks, fmt.Sprintf(`%s.%s read, %s.%[2]s write`, from.name, table, to.name))
	}
	if withIDs {
		locks = append(locks, fmt.Sprintf(`%s.outbox_numbers read, %s.outbox_numbers write`, from.name, to.name))
	}
	exec(`lock tables ` + strings.Join(locks, ", "))
	defer exec(`unlock tables`)
	for _, table := range tables {
		into, columns := "", "*"
		if table == "outbox" && o.hasView() {
			columns = "omnibus_id, id, aggregatetype, aggregateid, type, payload"
			into = "(" + columns + ")"
		}
		exec(fmt.Sprintf(`delete from %s.%s; insert into %[1]s.%[2]s %s select %s from %s.%[2]s`, to.name, table, into, columns, from.name))
	}
	if !withIDs {
		return
	}
	for _, table := range []string{"outbox", "outbox_numbers"} {
		definition, next := "", "AUTO_INCREMENT=1"
		o.must(conn.QueryRowContext(context.Background(), `show create table `+from.name+`.`+table).Scan(new(string), &definition))
		if found := regexp.MustCompile(`AUTO_INCREMENT=\d+`).FindString(definition); found != "" {
			next = found
		}
		exec(`alter table ` + to.name + `.` + table + ` ` + next)
	}
}

func (o inMySQL) changed(statement, where string) []byte {
	if o.hasView() { // without its row -1, rows may be sent again
		where = `{id} > 0 and ` + where
	}
	for {
		tx, err := o.db.BeginTx(context.Background(), &sql.TxOptions{Isolation: sql.LevelReadCommitted})
		o.must(err)
		text, err := texts(tx, o.sql(`select substr({text}, 1, 20) from {outbox} where `+where+` for update`))
		if err == nil {
			_, err = tx.Exec(o.sql(statement + ` where ` + where))
		}
		if err == nil {
			o.must(tx.Commit())
			return text
		}
		if tx.Rollback(); !strings.Contains(err.Error(), "Deadlock") {
			o.must(err)
		}
	}
}

func (o inMySQL) prohibitions() []prohibition {
	return []prohibition{{
		`create trigger {outbox}_keep before delete on {outbox} for each row signal sqlstate '45000'`,
		`drop trigger {outbox}_keep`,
	}, {
		`revoke delete on {outbox} from {role}@localhost`,
		`grant delete on {outbox} to {role}@localhost`,
	}}
}

// truncate gives the ids of waiting rows to new ones.
func (o inMySQL) truncate() {
	text, err := texts(o.db, o.sql(`select substr({text}, 1, 20) from {outbox}`))
	o.must(err)
	o.step("truncate")
	o.exec(`truncate {outbox}`)
	for _, record := range o.recordsIn(text) {
		record.optional, record.unordered = true, true
	}
	o.run.changed("the table was truncated")
}
