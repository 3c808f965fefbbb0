package follow

import "testing"

func TestRun_SendsTheSequelsOfADatedLogAfterIt(t *testing.T) {
	const log = "app-2026-01-31.log"
	for _, argument := range []string{"*", "*.log", log} {
		t.Run(argument, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, "", argument)
			s.write(log, "a\n")
			s.expect("a")

			s.write(log, "b\n")
			s.write(log+".1", "c\n")
			s.write(log+".2", "d\n")
			s.expect("b", "c", "d")

			s.write(log+".2", "e\n")
			s.expect("e")

			s.compress(log, log+".gz")
			s.write(log+".2", "f\n")
			s.write(log+".3", "g\n")
			s.expect("f", "g")
		})
	}
}

func TestRun_SendsTheRotatedFilesOfADatedLogBeforeIt(t *testing.T) {
	const log = "app-2026-01-31.log"
	s := newSite(t, "", "*.log")
	s.write(log, "a\n")
	s.expect("a")

	s.write(log, "b\n")
	s.rename(log, log+".2")
	s.write(log+".1", "c\n")
	s.write(log, "d\n")
	s.expect("b", "c", "d")
}
