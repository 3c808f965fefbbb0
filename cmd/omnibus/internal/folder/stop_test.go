package folder_test

import (
	"os"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestStop_SendsOrReportsEachLine(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(s *site){
		"a new file":                 func(s *site) { s.addNow("other.log", "2\n") },
		"a file with a rotated name": func(s *site) { s.addNow("app-20260131.log.gz", gzipped("2\n")) },
		"a rotation without a new log": func(s *site) {
			s.addNow("app.log.1.gz", gzipped("1\n2\n"))
			s.must(os.Remove(s.path("app.log")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.add("app.log", "1\n")
			stop := s.follow("*.log{,.gz}")
			testutil.Eventually(t, "the first line", func() bool { return len(s.values()) == 1 })
			change(s)
			if result := stop(); len(s.values()) == 1 && !strings.Contains(result.Err, "next run") {
				t.Errorf("%+v", result)
			}
		})
	}
}
