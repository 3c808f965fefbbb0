package folder_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestFollow_ASignalIsNoNormalEndWhileRecordsWait(t *testing.T) {
	s := newSite(t)
	s.add("app.log", "1\n")
	outage := s.cluster.Swallow(kmsg.Produce, 1000)
	stop := s.follow("*.log")
	testutil.Eventually(t, "the record is sent", func() bool { return outage.Hits() > 0 })
	if result := stop(); result.Code != cli.ExitInterrupted || !strings.Contains(result.Err, "1 not sent yet") {
		t.Errorf("%+v", result)
	}
}
