package folder_test

import (
	"os"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

func TestCorrections_ALoggerThatKeepsTheOriginalIsReported(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "k:1\nbad\n")
	logger, err := os.OpenFile(s.path("app.log"), os.O_WRONLY|os.O_APPEND, 0)
	s.must(err)
	defer logger.Close()
	stop := s.follow("", "-K", ":")
	s.awaitStop()
	s.editAsSed("app.log", "k:1\nk:2\n")
	_, err = logger.WriteString("k:3\n")
	s.must(err)
	s.await(2)
	if result := stop(); result.Code != cli.ExitBadInput || !strings.Contains(result.Err, "a program still writes") {
		t.Errorf("%+v", result)
	}
}
