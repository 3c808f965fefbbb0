package mysqltest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// Variable lists further server programs, such as mysqld of MySQL, which cannot be installed beside Debian's MariaDB.
const Variable = "OMNIBUS_TEST_MYSQLD"

// Installation is an installed server.
type Installation struct {
	// Name is like MariaDB-10.11 or MySQL-8.4.
	Name    string
	program string
}

// IsMariaDB reports whether the product is MariaDB.
func (p Installation) IsMariaDB() bool { return strings.HasPrefix(p.Name, "MariaDB") }

// ForEachInstallation runs a parallel subtest for each installed server, and a skipped one for MariaDB or MySQL if that is missing. Without
// MariaDB it fails if the environment has CI=true. The test is skipped with -short.
func ForEachInstallation(t *testing.T, test func(*testing.T, Installation)) {
	t.Helper()
	if testing.Short() {
		t.Skip("MariaDB and MySQL are not started with -short")
	}
	products, err := Installed()
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(products, Installation.IsMariaDB) {
		t.Run("MariaDB", func(t *testing.T) { testutil.SkipUnlessCI(t, "no MariaDB: install mariadb-server") })
	}
	if !slices.ContainsFunc(products, func(p Installation) bool { return !p.IsMariaDB() }) {
		t.Run("MySQL", func(t *testing.T) {
			testutil.Skip(t, "no MySQL: install it, or set "+Variable+" to the path of its mysqld")
		})
	}
	for _, p := range products {
		t.Run(p.Name, func(t *testing.T) {
			t.Parallel()
			test(t, p)
		})
	}
}

// Installed returns the servers on the search path and in Variable.
func Installed() ([]Installation, error) { return installed() }

var installed = sync.OnceValues(func() (products []Installation, err error) {
	var programs []string
	for _, name := range []string{"mariadbd", "/usr/sbin/mariadbd", "mysqld", "/usr/sbin/mysqld"} {
		if path, err := exec.LookPath(name); err == nil {
			programs = append(programs, path)
		}
	}
	for _, program := range append(programs, filepath.SplitList(os.Getenv(Variable))...) {
		out, err := exec.Command(program, "--no-defaults", "--version").Output()
		version := regexp.MustCompile(`Ver (\d+\.\d+)\S*`).FindStringSubmatch(string(out))
		if err != nil || version == nil {
			return nil, fmt.Errorf("%s --version printed %q (%v)", program, out, err)
		}
		p := Installation{"MySQL-" + version[1], program}
		if strings.Contains(version[0], "MariaDB") {
			p.Name = "MariaDB-" + version[1]
		}
		if !slices.ContainsFunc(products, func(other Installation) bool { return other.Name == p.Name }) {
			products = append(products, p)
		}
	}
	return products, nil
})

// programPath returns the path of another program of the product.
func (p Installation) programPath(name string) string {
	if p.IsMariaDB() {
		name = strings.NewReplacer("mysqldump", "mariadb-dump", "mysql", "mariadb").Replace(name)
	}
	if path, err := exec.LookPath(filepath.Join(filepath.Dir(p.program), name)); err == nil {
		return path
	}
	return name
}

// commonOptions keep a server's files small, so that it starts quickly.
func (p Installation) commonOptions(data string) []string {
	options := []string{"--no-defaults", "--datadir=" + data}
	if os.Getuid() == 0 {
		options = append(options, "--user=root")
	}
	if p.IsMariaDB() {
		return append(options, "--innodb-log-file-size=16M")
	}
	return append(options, "--loose-innodb-redo-log-capacity=16M", "--loose-mysqlx=off")
}

var initializing sync.Mutex

// createDataDir creates a data directory. That takes seconds, so the result is kept in the user's cache and copied.
func (p Installation) createDataDir(data string) error {
	program, err := os.Stat(p.program)
	cache, noCache := os.UserCacheDir()
	if errors.Join(err, noCache) != nil {
		return p.initialize(data)
	}
	template := filepath.Join(cache, "omnibus-mysqltest", fmt.Sprint(p.Name, "-", program.Size(), "-", program.ModTime().Unix()))
	initializing.Lock()
	defer initializing.Unlock()
	if _, err := os.Stat(template); err == nil {
		return os.CopyFS(data, os.DirFS(template))
	}
	if err := p.initialize(data); err != nil {
		return err
	}
	partial := fmt.Sprint(template, ".", os.Getpid())
	defer os.RemoveAll(partial)
	if os.CopyFS(partial, os.DirFS(data)) == nil {
		_ = os.Rename(partial, template) // another process may have been first
	}
	return nil
}

func (p Installation) initialize(data string) error {
	cmd := exec.Command(p.program, append(p.commonOptions(data), "--initialize-insecure")...)
	if p.IsMariaDB() {
		cmd = exec.Command(p.programPath("mariadb-install-db"), append(p.commonOptions(data), "--auth-root-authentication-method=normal", "--skip-test-db")...)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
}
