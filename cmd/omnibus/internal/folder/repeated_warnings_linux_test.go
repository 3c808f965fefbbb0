package folder_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestFollow_WarnsOfEachLineThatARotationSplits(t *testing.T) {
	s := newSite(t)
	s.addNow("app.log", "a\n")
	stop := s.follow("*.log")
	s.await(1)
	const rotations = 2
	for i := range rotations {
		s.addNow("app.log", "begin")
		s.rename("app.log", fmt.Sprintf("app.log-2026010%d", i+1))
		s.addNow("app.log", fmt.Sprintln("end", i))
		s.await(3 + 2*i)
	}
	if result := stop(); strings.Count(result.Err, "was incomplete when the file was rotated") != rotations {
		t.Errorf("%+v, want %d warnings", result, rotations)
	}
}

func TestFollow_WarnsEachTimeThatARawFileIsSentAgain(t *testing.T) {
	s := newSite(t)
	s.add("a", "A")
	stop := s.follow("", "--format", "raw")
	s.await(1)
	for i, text := range []string{"B", "C"} {
		s.add("a", text)
		s.await(2 + i)
	}
	if result := stop(); strings.Count(result.Err, "has grown since") != 2 {
		t.Errorf("%+v, want 2 warnings", result)
	}
}
