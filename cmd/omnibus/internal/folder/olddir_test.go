package folder_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

func TestOlddir_AnotherLogOfTheSameNameDoesNotSendItsFiles(t *testing.T) {
	s, old := newSite(t), t.TempDir()
	flags := append([]string{"--olddir", old}, catchUp...)
	s.addNow("web/error.log", "web1\n")
	s.send("**/*.log", flags...)
	s.addNow("web/error.log", "web2\n")
	s.must(os.Rename(s.path("web/error.log"), filepath.Join(old, "error.log.1")))
	s.addNow("web/error.log", "web3\n")
	s.send("**/*.log", flags...)
	s.addNow("db/error.log", "db1\n")
	s.warns("several logs are named error.log", "**/*.log", flags...)
	s.has("web1 web2 web3", "db1")
}

func TestOlddir_ALogThatWasNeverSeenIsNamed(t *testing.T) {
	s, old := newSite(t), t.TempDir()
	flags := append([]string{"--olddir", old}, catchUp...)
	s.add("a.log", "a1\n")
	s.send("*.log", flags...)
	s.clock = time.Now()
	s.add("b.log", "b1\n")
	s.must(os.Rename(s.path("b.log"), filepath.Join(old, "b.log.1")))
	s.warns("create the log as an empty file", "*.log", flags...)
	s.add("b.log", "")
	if result := s.run("*.log", flags...); result.Code != cli.ExitOK || strings.Contains(result.Err, "left out") {
		t.Errorf("%+v", result)
	}
	s.has("a1", "b1")
}
