package test

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// realm is the realm of the KDC.
const realm = "OMNIBUS.TEST"

// kdc is a MIT Kerberos KDC on a loopback port, with its own database. It runs as the user of the test.
type kdc struct {
	t    *testing.T
	dir  string
	root string // directory of unpacked, not installed programs; empty for installed ones
	conf string // krb5.conf
}

// startKDC starts a KDC. It stops when the test ends. It uses the programs of Debian's krb5-kdc and krb5-admin-server,
// either installed or unpacked with dpkg -x below the directory in OMNIBUS_KRB5_ROOT. Without them the test is skipped.
func startKDC(t *testing.T) *kdc {
	t.Helper()
	k := &kdc{t: t, dir: t.TempDir(), root: os.Getenv("OMNIBUS_KRB5_ROOT")}
	for _, program := range []string{"krb5kdc", "kdb5_util", "kadmin.local"} {
		if _, err := exec.LookPath(k.program(program)); err != nil {
			testutil.Skip(t, "no KDC: install krb5-kdc and krb5-admin-server, or unpack them into OMNIBUS_KRB5_ROOT")
		}
	}
	k.conf = k.path("krb5.conf")
	port := testutil.FreePort(t)
	k.write("krb5.conf", fmt.Sprintf("[libdefaults]\n\tdefault_realm = %[1]s\n\tdns_lookup_kdc = false\n\tdns_lookup_realm = false\n"+
		"\tudp_preference_limit = 1\n\trdns = false\n[realms]\n\t%[1]s = {\n\t\tkdc = 127.0.0.1:%[2]d\n\t}\n", realm, port))
	k.write("kdc.conf", fmt.Sprintf("[kdcdefaults]\n\tkdc_listen = 127.0.0.1:%[2]d\n\tkdc_tcp_listen = 127.0.0.1:%[2]d\n[realms]\n\t%[1]s = {\n"+
		"\t\tdatabase_module = local\n\t\tkey_stash_file = %[3]s\n\t\tmax_life = 10h\n"+
		"\t\tsupported_enctypes = aes256-cts-hmac-sha1-96:normal aes128-cts-hmac-sha1-96:normal\n\t}\n"+
		"[dbmodules]\n\tdb_module_dir = %[5]s\n\tlocal = {\n\t\tdb_library = db2\n\t\tdatabase_name = %[4]s\n\t}\n",
		realm, port, k.path("stash"), k.path("principal"), k.modules()))
	k.run("kdb5_util", "create", "-s", "-r", realm, "-P", "master")
	server := k.command("krb5kdc", "-n", "-r", realm, "-P", k.path("pid"))
	var said bytes.Buffer
	server.Stdout, server.Stderr = &said, &said
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Process.Kill()
		server.Wait()
		if t.Failed() {
			t.Logf("krb5kdc: %s", &said)
		}
	})
	testutil.Eventually(t, "the KDC accepts connections", func() bool {
		conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return k
}

func (k *kdc) path(name string) string { return filepath.Join(k.dir, name) }

func (k *kdc) write(name, text string) {
	k.t.Helper()
	if err := os.WriteFile(k.path(name), []byte(text), 0o600); err != nil {
		k.t.Fatal(err)
	}
}

// program returns the path of a program of the KDC.
func (k *kdc) program(name string) string {
	for _, dir := range []string{k.root + "/usr/sbin", k.root + "/usr/bin"} {
		if path := filepath.Join(dir, name); exists(path) {
			return path
		}
	}
	return name
}

// modules returns the directory of the KDC's database modules.
func (k *kdc) modules() string {
	found, _ := filepath.Glob(k.root + "/usr/lib/*/krb5/plugins/kdb")
	if len(found) == 0 {
		return "/usr/lib/krb5/plugins/kdb"
	}
	return found[0]
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// command returns a command that runs a program of the KDC.
func (k *kdc) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(k.program(name), args...)
	cmd.Dir = k.dir
	cmd.Env = append(os.Environ(), "KRB5_CONFIG="+k.conf, "KRB5_KDC_PROFILE="+k.path("kdc.conf"), "KRB5CCNAME=FILE:"+k.path("ccache"))
	if k.root != "" {
		libraries, _ := filepath.Glob(k.root + "/usr/lib/*")
		cmd.Env = append(cmd.Env, "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	}
	return cmd
}

func (k *kdc) run(name string, args ...string) {
	k.t.Helper()
	if out, err := k.command(name, args...).CombinedOutput(); err != nil {
		k.t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}

// keytab creates a principal with a random key, and returns the path of a keytab with it.
func (k *kdc) keytab(principal string) string {
	k.t.Helper()
	file := k.path(strings.NewReplacer("/", "-", "@", "-").Replace(principal) + ".keytab")
	k.run("kadmin.local", "-r", realm, "-q", "addprinc -randkey "+principal)
	k.run("kadmin.local", "-r", realm, "-q", "ktadd -k "+file+" "+principal)
	if !exists(file) {
		k.t.Fatalf("kadmin.local wrote no keytab of %s", principal)
	}
	return file
}
