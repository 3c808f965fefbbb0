package follow

import (
	"testing"
	"time"
)

func TestLook_FailsIfAFileHasVanishedSinceItsFolderWasRead(t *testing.T) {
	s := newSite(t, "", "*.log")
	s.write("app.log", "a\n")
	f, err := newFollower(t.Context(), s.config.Config, table{}, false)
	s.must(err)
	f.refreshListing(time.Now())
	f.listing.add(s.dir, "app.log.1")
	if k, err := f.look(f.logs[s.path("app.log")], time.Now()); err != errChanged {
		k.close()
		t.Errorf("got %v, want %v", err, errChanged)
	}
}
