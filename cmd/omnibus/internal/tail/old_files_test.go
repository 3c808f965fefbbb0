package tail

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
)

func TestFollow_DoesNotSendACopyOfTheLogAfterItsRotation(t *testing.T) {
	for _, ending := range []string{".20261229", ".1", "-20261229"} {
		t.Run(ending, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				f.needs("creation times, to tell a copy from a truncated log", !creationTime(f.path).IsZero())
				f.write(3)
				job := newCron(f)
				job.run()
				f.tick()
				f.must(os.WriteFile(f.path+ending, f.written.Bytes(), 0o600))
				f.tick()
				f.write(3)
				job.run()
				f.write(3)
				f.nextLog()
				for range 2 {
					if job.run(); job.text.String() != f.written.String() {
						t.Fatalf("read %q, want %q", &job.text, &f.written)
					}
					f.nextLog()
				}
			})
		})
	}
}

func TestFollow_ReportsAnEditedRotatedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(3)
		job := newCron(f)
		job.run()
		f.nextLog()
		job.run()
		f.tick()
		f.must(os.WriteFile(f.path+".new", []byte("edited\n"), 0o600))
		f.must(os.Rename(f.path+".new", f.path+".1"))
		f.tick()
		f.write(2)
		f.nextLog()
		_, told := job.run()
		text, edited := strings.Replace(job.text.String(), "edited\n", "", 1), strings.Contains(job.text.String(), "edited")
		if text != f.written.String() || edited && !strings.Contains(strings.Join(told, ""), "if it was edited") {
			t.Errorf("read %q, told %q", &job.text, told)
		}
	})
}

func TestFollow_NamesTheCopyOfALogThatWasAlwaysEmpty(t *testing.T) {
	for _, truncated := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			job := newCron(f)
			job.run()
			f.tick()
			f.write(3)
			if f.must(os.WriteFile(f.path+".bak", f.written.Bytes(), 0o600)); truncated {
				f.must(os.Truncate(f.path, 0))
			}
			f.write(3)
			if _, told := job.run(); strings.Contains(strings.Join(told, ""), "app.log.bak") != truncated {
				t.Errorf("truncated %v: told %q", truncated, told)
			}
		})
	}
}

func TestFollow_WarnsOfAGuessedOrderInACopiedFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		job := newCron(f)
		job.run()
		f.copyFolder(false)
		for _, hour := range []string{".00", ".01"} {
			f.reopen()
			f.tick()
			f.write(2)
			f.must(os.Rename(f.path, f.path+hour))
		}
		f.reopen()
		if _, told := job.run(); job.text.String() != f.written.String() && !strings.Contains(strings.Join(told, ""), "out of order") {
			t.Errorf("read %q, told %q", &job.text, told)
		}
	})
}

func TestFollow_WarnsOfARestoredFileThatIsSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		job := newCron(f)
		for _, number := range []string{".1", ".2"} {
			f.tick()
			f.write(2)
			job.run()
			f.must(os.Rename(f.path, f.path+number))
			f.reopen()
		}
		job.run()
		f.copyTo(f.path+".1", f.path+".new")
		f.must(os.Rename(f.path+".new", f.path+".1"))
		f.write(2)
		if _, told := job.run(); job.text.String() != f.written.String() && !strings.Contains(strings.Join(told, ""), "sent twice") {
			t.Errorf("read %q, told %q", &job.text, told)
		}
	})
}

func TestFollow_WarnsOfAnEmptyLogThatIsGoneWhileThePathHasNoFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.needs("creation times", !creationTime(f.path).IsZero())
		job := newCron(f)
		job.run()
		f.write(2)
		f.nextLog()
		f.rename() // it replaces the first file
		if _, told := job.run(); !strings.Contains(strings.Join(told, ""), "may be missing") {
			t.Errorf("read %q, told %q", &job.text, told)
		}
	})
}
