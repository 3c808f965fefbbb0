package registry

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/registry"
)

// apicurioVersion is the newest version that Maven has. It supports Confluent's API under confluentPath.
const (
	apicurioVersion = "2.3.1.Final"
	confluentPath   = "/apis/ccompat/v6"
	copyArtifact    = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy"
	copyAll         = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"
)

// shared is the registry of all tests that do not stop their registry.
var shared struct {
	sync.Mutex
	server *server
}

func TestMain(m *testing.M) {
	code := m.Run()
	if shared.server != nil {
		shared.server.stop()
	}
	os.Exit(code)
}

// server is an Apicurio registry in a process of its own.
type server struct {
	port  int
	dir   string // its data
	alive io.Closer
	run   *exec.Cmd
	out   string
}

// needs skips a test if a program is missing, or fails it with CI=true.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	if testing.Short() {
		t.Skip("no other processes with -short")
	}
	for _, program := range programs {
		testutil.RequireProgram(t, program)
	}
}

// cached returns a directory in the user's cache. If it does not exist, fill creates its content in another directory,
// which is then renamed, so that the result is always complete.
func cached(t *testing.T, name string, fill func(dir string) error) string {
	t.Helper()
	cache := os.Getenv("OMNIBUS_KAFKA_CACHE")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			t.Fatal(err)
		}
		cache = filepath.Join(user, "omnibus-kafkatest")
	}
	dir := filepath.Join(cache, name)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		t.Fatal(err)
	}
	filling, err := os.MkdirTemp(cache, "filling-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(filling)
	if err := fill(filling); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filling, dir); err != nil && !errors.Is(err, os.ErrExist) {
		if _, there := os.Stat(dir); there != nil { // otherwise another process was faster
			t.Fatal(err)
		}
	}
	return dir
}

func run(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, out)
	}
	return nil
}

// application returns the directory with Apicurio's jars.
func application(t *testing.T) string {
	needs(t, "java", "mvn")
	return cached(t, "apicurio-"+apicurioVersion, func(dir string) error {
		archive := "apicurio-registry-app-" + apicurioVersion + "-all.tar.gz"
		if err := run(dir, "mvn", "-q", "-B", copyArtifact, "-Dartifact=io.apicurio:apicurio-registry-app:"+apicurioVersion+":tar.gz:all",
			"-DoutputDirectory="+dir); err != nil {
			return err
		}
		packed, err := os.ReadFile(filepath.Join(dir, archive))
		if err != nil {
			return err
		}
		return errors.Join(unpack(packed, dir), os.Remove(filepath.Join(dir, archive)))
	})
}

func unpack(packed []byte, dir string) error {
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	for files := tar.NewReader(plain); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(dir, filepath.Clean("/"+header.Name))
		if header.Typeflag != tar.TypeReg {
			continue
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		data, err := io.ReadAll(files)
		if err != nil {
			return err
		}
		if err := os.WriteFile(path, data, 0o644); err != nil {
			return err
		}
	}
}

// apicurio returns the shared registry.
func apicurio(t *testing.T) *server {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.server == nil {
		shared.server = newServer(t)
		shared.server.start(t)
	}
	return shared.server
}

// newServer returns a registry with a port of its own. It keeps its data when it is restarted.
func newServer(t *testing.T) *server {
	t.Helper()
	app := application(t)
	dir, err := os.MkdirTemp("", "omnibus-registry-")
	if err != nil {
		t.Fatal(err)
	}
	s := &server{port: testutil.FreePort(t), dir: dir, out: filepath.Join(dir, "out.txt")}
	// The shell kills the server when its own input ends, that is, when this process ends for whatever reason.
	s.run = exec.Command("sh", "-c", `"$@" </dev/null & server=$!; cat >/dev/null; kill -9 $server; wait $server`, "sh",
		"java", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-Dquarkus.http.host=127.0.0.1", fmt.Sprintf("-Dquarkus.http.port=%d", s.port),
		"-jar", filepath.Join(app, "apicurio-registry-app-"+apicurioVersion+"-runner.jar"))
	return s
}

// start starts the registry and waits until it answers.
func (s *server) start(t *testing.T) {
	t.Helper()
	out, err := os.Create(s.out)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	again := exec.Command(s.run.Path, s.run.Args[1:]...)
	// Without WRITE_DELAY a killed process loses the data of the last half second.
	again.Env = append(os.Environ(), "REGISTRY_DATASOURCE_URL=jdbc:h2:file:"+filepath.Join(s.dir, "data")+";WRITE_DELAY=0")
	again.Stdout, again.Stderr = out, out
	if s.alive, err = again.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := again.Start(); err != nil {
		t.Fatal(err)
	}
	s.run = again
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	ready := false
	defer func() {
		if !ready {
			said, _ := os.ReadFile(s.out)
			t.Logf("Apicurio's output:\n%s", said)
		}
	}()
	testutil.Eventually(t, "Apicurio answers", func() bool { return s.answers(ctx) })
	ready = true
}

// answers reports whether this process is ready. Its output must name the port, so that it cannot be another one.
func (s *server) answers(ctx context.Context) bool {
	said, _ := os.ReadFile(s.out)
	if !bytes.Contains(said, fmt.Appendf(nil, "Listening on: http://127.0.0.1:%d", s.port)) {
		return false
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url()+"/subjects", nil)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func (s *server) url() string { return fmt.Sprintf("http://127.0.0.1:%d%s", s.port, confluentPath) }

// kill kills the process.
func (s *server) kill() {
	s.alive.Close()
	s.run.Wait()
}

func (s *server) stop() {
	s.kill()
	os.RemoveAll(s.dir)
}

func (s *server) client(t *testing.T, config registry.Config) *registry.Client {
	t.Helper()
	config.URLs, config.Timeout = []string{s.url()}, cmp.Or(config.Timeout, testutil.Timeout)
	c, err := registry.New(config)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// compatibility sets the compatibility of a subject in the shared registry to BACKWARD.
func compatibility(t *testing.T, subject string) error {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, apicurio(t).url()+"/config/"+subject,
		strings.NewReader(`{"compatibility":"BACKWARD"}`))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("setting the compatibility: %s", response.Status)
	}
	return nil
}
