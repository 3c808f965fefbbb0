package follow

import (
	"os"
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

func TestListing_IsRenewedOnlyIfNamesAndInodesAreTheSame(t *testing.T) {
	for name, change := range map[string]func(*site){
		"":                         func(*site) {},
		"created":                  func(s *site) { s.write("other.log", "b\n") },
		"a rotated file has grown": func(s *site) { s.write("app.log.1", "b\n") },
		"replaced": func(s *site) {
			s.write("next", "b\n")
			s.must(os.Rename(s.path("next"), s.path("app.log")))
		},
	} {
		s := newSite(t, "", "*.log")
		s.write("app.log.1", "old\n")
		s.write("app.log", "a\n")
		f, err := newFollower(t.Context(), s.config.Config, table{}, false)
		s.must(err)
		f.refreshListing(time.Now())
		change(s)
		later := time.Now().Add(2 * relistInterval)
		if f.listing.renew(later); f.listing.at.Equal(later) != (name == "") {
			t.Errorf("change %q: the listing is from %v, at %v", name, f.listing.at, later)
		}
	}
}
