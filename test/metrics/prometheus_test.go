package metrics

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

const (
	alerts    = "../../docs/monitoring/omnibus-alerts.yml"
	dashboard = "../../docs/monitoring/omnibus-dashboard.json"
)

// server is a Prometheus that runs until the test ends.
type server struct {
	*testing.T
	url string
}

// startPrometheus starts a Prometheus that scrapes one target. The interval is also the timeout of a scrape. flags are
// additional.
func startPrometheus(t *testing.T, target string, interval time.Duration, flags ...string) *server {
	t.Helper()
	path, dir := testutil.RequireProgram(t, "prometheus"), t.TempDir()
	rules, err := filepath.Abs(alerts)
	if err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf(`
global: {scrape_interval: %[1]s, scrape_timeout: %[1]s, evaluation_interval: %[1]s}
rule_files: [%[2]q]
scrape_configs: [{job_name: shop, static_configs: [{targets: [%[3]q]}]}]
`, interval, rules, target)
	file := filepath.Join(dir, "prometheus.yml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	address := testutil.FreeAddr(t) // Prometheus does not report a port that it chooses
	command := exec.CommandContext(t.Context(), path, append(flags, "--config.file="+file, "--storage.tsdb.path="+filepath.Join(dir, "data"),
		"--web.listen-address="+address, "--log.level=warn")...)
	var said bytes.Buffer
	command.Dir, command.Stderr = dir, &said
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // t.Context has ended it already
		if command.Wait(); t.Failed() {
			t.Logf("prometheus said:\n%s", &said)
		}
	})
	s := &server{T: t, url: "http://" + address}
	s.eventually("Prometheus answers", func() error {
		var about struct{ CWD string }
		if err := s.get("/api/v1/status/runtimeinfo", nil, &about); err != nil {
			return err
		}
		if about.CWD != dir {
			t.Fatalf("another Prometheus took %s", address)
		}
		return nil
	})
	return s
}

// eventually calls ask until it returns no error. If the test fails, it logs the last error.
func (s *server) eventually(what string, ask func() error) {
	s.Helper()
	var err error
	defer func() {
		if err != nil {
			s.Log(err)
		}
	}()
	testutil.Eventually(s.T, what, func() bool {
		err = ask()
		return err == nil
	})
}

// get decodes the data of a response.
func (s *server) get(path string, form url.Values, data any) error {
	response, err := http.Get(s.url + path + "?" + form.Encode())
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer := struct {
		Error string
		Data  any
	}{Data: data}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return err
	}
	if answer.Error != "" {
		return fmt.Errorf("%s", answer.Error)
	}
	return nil
}

// query returns the values of an expression. It fails if there are none, or if one is not a number.
func (s *server) query(expression string) (values []float64, err error) {
	var data struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any
		}
	}
	if err := s.get("/api/v1/query", url.Values{"query": {expression}}, &data); err != nil {
		return nil, err
	}
	for _, sample := range data.Result {
		text, _ := sample.Value[1].(string)
		value, err := strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(value) {
			return nil, fmt.Errorf("%s is %q for %v", expression, text, sample.Metric)
		}
		values = append(values, value)
	}
	if len(values) == 0 {
		return nil, fmt.Errorf("%s has no data", expression)
	}
	return values, nil
}
