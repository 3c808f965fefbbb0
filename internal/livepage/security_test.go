package livepage

import (
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

func request(path string) *http.Request {
	return httptest.NewRequest("GET", "http://127.0.0.1:6060/debug/omnibus/"+path, nil)
}

// closed returns the handler of a closed producer.
func closed(t *testing.T, hosts ...string) http.Handler {
	t.Helper()
	p, err := omnibus.Open(t.Context(), omnibus.Config{Brokers: []string{"127.0.0.1:1"}, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	p.Close()
	return New(Config{Producer: func() *omnibus.Producer { return p }, Hosts: hosts})
}

func TestOnlyNamesOfTheLoopbackAndThoseAllowedAreServed(t *testing.T) {
	h := closed(t, "kafka-tools.example.com", "10.0.0.5", "2001:db8::5")
	for host, want := range map[string]int{
		"localhost": 200, "LOCALHOST:6060": 200, "127.0.0.1": 200, "127.8.9.10:80": 200, "[::1]:6060": 200, "[::1]": 200, "[::ffff:127.0.0.1]:1": 200,
		"kafka-tools.example.com": 200, "Kafka-Tools.example.com:8080": 200, "10.0.0.5:6060": 200,
		"[2001:db8::5]:6060": 200, "[2001:db8::5]": 200,
		"": 403, "evil.example.com": 403, "localhost.example.com:6060": 403, "127.0.0.1.example.com": 403, "10.0.0.6": 403, "0.0.0.0:6060": 403,
		"kafka-tools.example.com.": 403, "[::2]:6060": 403, "<script>": 403,
	} {
		for _, path := range []string{"", "state", "live.js"} {
			r, w := request(path), httptest.NewRecorder()
			r.Host = host
			if h.ServeHTTP(w, r); w.Code != want {
				t.Errorf("host %q, %q: %d, want %d", host, path, w.Code, want)
			}
			if want == 403 && !strings.Contains(w.Body.String(), "live.Hosts") {
				t.Errorf("%q does not say what to do", w.Body)
			}
		}
	}
}

func TestEachAnswerIsGuarded(t *testing.T) {
	inBubble(t, 1, omnibus.Config{}, func(r *rig) {
		for _, path := range []string{"", "state", "advice", "live.js", "live.css", "nothing"} {
			w := httptest.NewRecorder()
			r.handler.ServeHTTP(w, request(path))
			policy := w.Header().Get("Content-Security-Policy")
			if !strings.Contains(policy, "default-src 'none'") || !strings.Contains(policy, "frame-ancestors 'none'") || strings.Contains(policy, "unsafe") {
				t.Errorf("%q: policy %q", path, policy)
			}
			if w.Header().Get("X-Content-Type-Options") != "nosniff" || w.Header().Get("Cache-Control") != "no-store" {
				t.Errorf("%q: %v", path, w.Header())
			}
		}
	})
}

func TestNothingButGetIsServed(t *testing.T) {
	h := closed(t)
	for _, method := range []string{"POST", "PUT", "DELETE", "OPTIONS", "CONNECT", "get"} {
		w, r := httptest.NewRecorder(), request("state")
		r.Method = method
		if h.ServeHTTP(w, r); w.Code != http.StatusMethodNotAllowed || w.Header().Get("Allow") != "GET, HEAD" {
			t.Errorf("%s: %d %v", method, w.Code, w.Header())
		}
	}
}

func TestThePageIsSmallAndWhole(t *testing.T) {
	h := closed(t)
	types := map[string]string{".html": "html", ".css": "css", ".js": "javascript", ".svg": "svg+xml"}
	size := 0
	err := fs.WalkDir(pages, "page", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, request(strings.TrimPrefix(path, "page/")))
		if w.Code != 200 || !strings.HasSuffix(w.Header().Get("Content-Type"), "/"+types[filepath.Ext(path)]+"; charset=utf-8") {
			t.Errorf("%s: %d %v", path, w.Code, w.Header())
		}
		size += w.Body.Len()
		return nil
	})
	if err != nil || size > 70_000 || size < 10_000 {
		t.Errorf("%d bytes, %v", size, err)
	}
}

func TestWhatIsNotThereIsToldSo(t *testing.T) {
	h := closed(t)
	for _, path := range []string{"nothing", "state.d.ts", "..", "%2e%2e%2flive.go", "a/../../live.go", "state/x", "favicon.ico"} {
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, request(path)); w.Code != http.StatusNotFound {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
}
