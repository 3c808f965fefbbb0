package live

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/health"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// service is a process of the command, with a log in JSON, --metrics and --live.
type service struct {
	name, topic string
	program     string
	args        []string
	// feed gives it a record.
	feed func(key, value string)

	address string
	log     string // the path
	cmd     *exec.Cmd
}

func buildCommand(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "omnibus")
	build := exec.Command("go", "build", "-o", path, "./cmd/omnibus")
	build.Dir = "../.."
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

// start starts the process with a new log. It is killed when the test ends.
func (s *service) start(t *testing.T, moreArgs ...string) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()

	s.address = testutil.FreeAddr(t)
	s.log = log.Name()
	cmd := exec.Command(s.program, slices.Concat(s.args, moreArgs, []string{"--log-format=json", "--metrics", s.address, "--live", s.address})...)
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.cmd = cmd

	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("the log of %s:\n%s", s.name, text)
		}
	})
}

func (s *service) restart(t *testing.T, moreArgs ...string) {
	s.cmd.Process.Kill()
	s.cmd.Wait()
	s.start(t, moreArgs...)
}

func (s *service) get(path string) string {
	response, err := http.Get("http://" + s.address + path)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

// report returns the zero Report while /health does not respond.
func (s *service) report() (r health.Report) {
	_ = json.Unmarshal([]byte(s.get("/health")), &r)
	return r
}

type logLine struct{ Level, Msg, Trouble, Event, Topic, File, Broker string }

func (s *service) lines() (all []logLine) {
	text, _ := os.ReadFile(s.log)
	for encoded := range strings.Lines(string(text)) {
		var line logLine
		_ = json.Unmarshal([]byte(encoded), &line) // other lines have a number as their broker
		all = append(all, line)
	}
	return all
}

// A troubleSet has each trouble as its kind and its subject.
type troubleSet map[[2]string]bool

func (set troubleSet) kinds() []string {
	kinds := make(map[string]bool)
	for trouble := range set {
		kinds[trouble[0]] = true
	}
	return slices.Sorted(maps.Keys(kinds))
}

func (s *service) troublesOfLog() troubleSet {
	set := make(troubleSet)
	for _, line := range s.lines() {
		trouble := [2]string{line.Trouble, line.Topic + line.File + line.Broker}
		if line.Event == "began" {
			set[trouble] = true
		} else {
			delete(set, trouble)
		}
	}
	return set
}

func troublesOfReport(r health.Report) troubleSet {
	set := make(troubleSet)
	for _, t := range r.Troubles {
		set[[2]string{string(t.Kind), t.Name()}] = true
	}
	return set
}

var troubleSeries = regexp.MustCompile(`(?m)^omnibus_service_trouble_seconds\{broker="(.*)",file="(.*)",kind="(.*)",topic="(.*)"\} `)

func (s *service) troublesOfMetrics() (troubleSet, error) {
	metrics := s.get("/metrics")
	if !strings.Contains(metrics, "omnibus_service_losses_total") {
		return nil, errors.New("there are no metrics of a service")
	}

	set := make(troubleSet)
	for _, labels := range troubleSeries.FindAllStringSubmatch(metrics, -1) {
		broker, file, kind, topic := labels[1], labels[2], labels[3], labels[4]
		set[[2]string{kind, topic + file + broker}] = true
	}
	return set, nil
}
