package folder_test

import (
	"fmt"
	"os"
	"testing"
	"time"
)

func TestSpool_NamesAnUnreadFileThatWasMovedWithTheSentOnes(t *testing.T) {
	for _, format := range []string{"out/%s.txt", "%s.ok", "out/20260131_%s.txt"} {
		t.Run(format, func(t *testing.T) {
			s := newSite(t)
			s.must(os.Mkdir(s.path("out"), 0o700))
			s.add("order1.txt", "1\n")
			s.send("order*.txt")
			s.clock = time.Now().Add(time.Minute)
			s.add("order2.txt", "2\n")
			s.add("incoming/order3.txt", "3\n")
			s.rename("order1.txt", fmt.Sprintf(format, "order1"))
			s.rename("order2.txt", fmt.Sprintf(format, "order2"))
			s.warns(s.path(fmt.Sprintf(format, "order2"))+" may have lines", "order*.txt")
			s.send("order*.txt")
		})
	}
}
