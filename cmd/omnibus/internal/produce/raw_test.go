package produce_test

import (
	"os"
	"regexp"
	"testing"
	"time"
)

// keepsBytes matches what the state of 556e8186 lacks.
var keepsBytes = regexp.MustCompile(`,\s*"raw_keeps_bytes":\s*"?true"?`)

// complete writes a file that nobody waits for, and expects a value.
func (l *logs) complete(name, content, value string) {
	l.write(name, content, value)
	l.must(os.Chtimes(l.path(name), time.Time{}, time.Now().Add(-time.Hour)))
}

func TestResume_RawIsTheBytesOfEachFile(t *testing.T) {
	t.Parallel()
	story := func(words string) func(l *logs) {
		return func(l *logs) {
			for name, content := range map[string]string{
				"f":      "plain",
				"f.1.gz": gzipped(l.t, "like a rotated log"),
				"f.zst":  zstandard(l.t, "zstd"),
				"f2.xz":  "not what its name says",
			} {
				l.complete(name, content, content)
			}
			l.send(words, 0)
			l.send(words, 0)
		}
	}
	runLogs(t, map[string]func(l *logs){
		"list":   story("f* --format raw --resume={d}/.mark"),
		"folder": story("{d} --format raw"),
	})
}

func TestResume_RawGoesOnDecompressingIfItBeganSo(t *testing.T) {
	t.Parallel()
	story := func(words, state string) func(l *logs) {
		return func(l *logs) {
			l.complete("f1", "plain", "plain")
			l.send(words, 0)
			if !keepsBytes.MatchString(l.read(state)) {
				l.t.Fatalf("the state does not say how it began: %s", l.read(state))
			}
			l.must(os.WriteFile(l.path(state), []byte(keepsBytes.ReplaceAllString(l.read(state), "")), 0o600))

			l.complete("f2.gz", gzipped(l.t, "packed"), "packed")
			l.send(words, 0)
			l.send(words, 0)
		}
	}
	runLogs(t, map[string]func(l *logs){
		"list":   story("f* --format raw --resume={d}/.mark", ".mark"),
		"folder": story("{d} --format raw --resume={d}/.journal", ".journal/files.json"),
	})
}
