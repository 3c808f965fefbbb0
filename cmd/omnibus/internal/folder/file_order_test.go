package folder_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestKeys_KeepTheirOrderOverFiles(t *testing.T) {
	for name, follow := range map[string]bool{"from cron": false, "followed": true} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			var want strings.Builder
			for i := range 12 {
				name, text := fmt.Sprintf("orders-%x.txt", i*5%12), numbered(fmt.Sprint(i))
				if want.WriteString(text); i%4 == 0 {
					name, text = name+".gz", gzipped(text)
				}
				s.add(name, text)
			}
			if follow {
				defer s.follow("", "--fixed-key", "k")()
				s.await(12 * 600)
			} else {
				s.send("", "--fixed-key", "k")
			}
			s.has(want.String())
		})
	}
}

func TestKeys_ChangedFlagsGetOneWarning(t *testing.T) {
	s := newSite(t)
	s.add("a.txt", "k:1\n")
	s.send("", "-K:")
	s.warns(`the last run had --key-separator=":", and this one has no flag for keys`, "")
	s.send("")
}
