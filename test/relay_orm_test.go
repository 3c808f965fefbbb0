package test

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// orm runs the examples of docs/orms.md for one ORM.
type orm struct {
	name string
	// source is a program in testdata/orm. An example replaces its line that ends with EXAMPLE.
	source string
	// install returns the command that runs such a program.
	install func(t *testing.T) []string
	// The URLs have formats for the port and the database.
	postgres, mysql, mariadb string
}

var orms = []orm{
	{
		name: "SQLAlchemy", source: "writers.py", install: installSQLAlchemy,
		postgres: "postgresql+psycopg://app@127.0.0.1:%s/%s",
		mysql:    "mysql+pymysql://root@127.0.0.1:%s/%s",
		mariadb:  "mariadb+pymysql://root@127.0.0.1:%s/%s",
	},
	{
		name: "Hibernate", source: "Writers.java", install: installHibernate,
		postgres: "jdbc:postgresql://127.0.0.1:%s/%s?user=app",
		mysql:    "jdbc:mysql://127.0.0.1:%s/%s?user=root",
		mariadb:  "jdbc:mariadb://127.0.0.1:%s/%s?user=root",
	},
}

func runInstaller(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

func installSQLAlchemy(t *testing.T) []string {
	testutil.RequireProgram(t, "python3")
	dir := t.TempDir()
	python := filepath.Join(dir, "bin", "python")
	runInstaller(t, "python3", "-m", "venv", dir)
	runInstaller(t, python, "-m", "pip", "install", "-q", "--disable-pip-version-check", "-r", "testdata/orm/requirements.txt")
	return []string{python}
}

func installHibernate(t *testing.T) []string {
	dir := t.TempDir()
	runInstaller(t, "mvn", "-q", "-B", "-f", "testdata/orm/pom.xml", "dependency:copy-dependencies", "-DoutputDirectory="+dir)
	return []string{"java", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8", "-cp", filepath.Join(dir, "*")}
}

// write starts the writers with the manual's example, and returns the function that stops them.
func (o orm) write(t *testing.T, command []string, address string) (stop func()) {
	blocks := documentNamed(t, "docs/orms.md").blocks
	i := slices.IndexFunc(blocks, func(b block) bool { return b.mark == "example: "+o.name })
	if i < 0 {
		t.Fatalf("the manual has no example of %s", o.name)
	}
	template, err := os.ReadFile(filepath.Join("testdata", "orm", o.source))
	if err != nil {
		t.Fatal(err)
	}
	source := filepath.Join(t.TempDir(), o.source)
	if err := os.WriteFile(source, []byte(strings.Replace(string(template), "EXAMPLE", "\n"+blocks[i].body, 1)), 0o600); err != nil {
		t.Fatal(err)
	}

	cmd := exec.Command(command[0], slices.Concat(command[1:], []string{source, address, strconv.Itoa(shopWriters), strconv.Itoa(shopOrders)})...)
	said := new(tailWriter)
	cmd.Stderr = said
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		input.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("the writers: %v\n%s", err, said)
		}
	})
	t.Cleanup(stop)
	return stop
}

func TestRelay_KeepsTheOrderOfTheExamplesForORMs(t *testing.T) {
	t.Parallel()
	newShop := newShops(t)
	for _, o := range orms {
		t.Run(o.name, func(t *testing.T) {
			command := o.install(t)
			inEachShop(t, newShop, func(s *shop) {
				s.init(s.program)
				if s.mysql == nil {
					s.grantAsDocumented("docs/outbox.md", "docs/orms.md")
				}

				stop := o.write(s.T, command, o.address(s))
				s.awaitCommits(1)
				s.killRelays()
				stop()
				s.wantOrderOfCommits()
			})
		})
	}
}

// address returns the ORM's URL for a shop.
func (o orm) address(s *shop) string {
	format := o.postgres
	if s.mysql != nil {
		format = o.mysql
	}
	if s.mysql != nil && s.mysql.IsMariaDB() {
		format = o.mariadb
	}

	at, err := url.Parse(s.url)
	if err != nil {
		s.Fatal(err)
	}
	return fmt.Sprintf(format, at.Port(), strings.TrimPrefix(at.Path, "/"))
}

func TestRelay_TheManualsGrantRejectsAStringForBytes(t *testing.T) {
	t.Parallel()
	server := startShopServer(t)
	s := &shop{T: t, db: server.Open(), url: server.URL()}
	defer s.db.Close()
	s.init(buildCommand(t))
	s.exec(`create role app`)
	s.grantAsDocumented("docs/outbox.md")

	s.exec(`set role app; insert into omnibus_outbox (topic, key_text, value_text) values ('orders', '17', '"C:\\new"')`)
	_, err := s.db.Exec(`set role app; insert into omnibus_outbox (topic, value) values ('orders', '"C:\\new"')`)
	if err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Errorf("got %v, want permission denied", err)
	}
}
