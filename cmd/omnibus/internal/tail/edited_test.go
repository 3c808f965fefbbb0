package tail

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

func TestFollower_RereadsALogThatWasEditedInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(600)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(5 * time.Second)
		file, err := sysfile.OpenFile(f.path, os.O_WRONLY, 0)
		f.must(err)
		_, err = file.WriteAt([]byte("LINE"), int64(bytes.Index(f.written.Bytes(), []byte("line 500"))))
		f.must(err)
		f.must(file.Close())
		f.write(1)
		time.Sleep(5 * time.Second)
		_, texts := p.kill(nil, nil)
		if want := strings.Replace(f.written.String(), "line 500", "LINE 500", 1); len(texts) != 2 || texts[1] != want {
			t.Errorf("read %d files, want the log twice", len(texts))
		}
		if !slices.Equal(p.told, []string{editedMessage(f.path)}) {
			t.Errorf("got the messages %q", p.told)
		}
	})
}

func TestFollower_WarnsOfALogThatWasOverwrittenWithItsText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(5 * time.Second)
		f.must(os.Chtimes(f.path, time.Time{}, time.Now().Add(time.Minute)))
		time.Sleep(5 * time.Second)
		if _, texts := p.kill(nil, nil); len(texts) != 1 || !slices.Equal(p.told, []string{TouchedMessage(f.path)}) {
			t.Errorf("read %d files, with the messages %q", len(texts), p.told)
		}
	})
}

func TestFollower_WarnsOfALogThatWasOverwrittenAndRotatedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(5 * time.Second)
		info, err := f.file.Stat()
		f.must(err)
		f.must(os.Chtimes(f.path, time.Time{}, info.ModTime().Add(time.Microsecond)))
		f.rename()
		f.reopen()
		f.write(1)
		time.Sleep(5 * time.Second)
		if _, texts := p.kill(nil, nil); len(texts) != 2 || !slices.Equal(p.told, []string{TouchedMessage(f.path)}) {
			t.Errorf("read %d files, with the messages %q", len(texts), p.told)
		}
	})
}

func TestFollower_ReportsLinesInALogThatAnEditorReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.write(2)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		f.must(os.WriteFile(f.path+"-new", f.written.Bytes(), 0o600))
		f.must(os.Rename(f.path+"-new", f.path))
		time.Sleep(10 * lateWatchDuration)
		f.write(1)
		time.Sleep(time.Second)
		p.kill(nil, nil)
		if losses := p.follower.Losses(); len(losses) != 1 || losses[0].Bytes != int64(len("line 2\n")) {
			t.Errorf("got the losses %+v and the messages %q", losses, p.told)
		}
	})
}

func TestFollower_FindsACopyThatHasTheTimeOfTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needs("creation times", !creationTime(f.path).IsZero())
		const output = "started\nok\n"
		f.appendTo(f.path, output)
		job := newCron(f)
		job.run()
		f.tick()
		f.copyAndCut()
		f.must(os.Chtimes(f.path+".1", time.Time{}, job.part.Since))
		f.appendTo(f.path, output)
		if _, told := job.run(); job.text.String() != output+output || len(told) != 1 {
			t.Errorf("read %q, with the messages %q", job.text.String(), told)
		}
	})
}

func TestFollower_WarnsOfANewLogThatIsMovedAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.write(2)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		f.must(os.Rename(f.path, f.path+".1"))
		f.must(os.WriteFile(f.path, nil, 0o600))
		time.Sleep(5 * time.Second)
		away := filepath.Join(t.TempDir(), "away")
		f.must(os.Rename(f.path, away))
		f.must(os.WriteFile(away, []byte("unread\n"), 0o600))
		time.Sleep(5 * time.Second)
		if p.kill(nil, nil); !strings.Contains(strings.Join(p.told, "\n"), "was moved to another folder before its first lines were read") {
			t.Errorf("got the messages %q", p.told)
		}
	})
}

// A pattern of logrotate that also matches the rotated files leaves such names.
func TestFollower_SendsOrNamesFilesThatWereRotatedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(2)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		parts, _ := p.kill(nil, nil)
		f.must(os.Rename(f.path, f.path+".3"))
		first, err := os.Stat(f.path + ".3")
		f.must(err)
		for i, file := range [][2]string{{".1.2", "second\n"}, {".2.1", ""}, {".1.1.1", "third\n"}, {".1", ""}, {".1.1", ""}, {".2", ""}, {"", "last\n"}} {
			f.must(os.WriteFile(f.path+file[0], []byte(file[1]), 0o600))
			f.must(os.Chtimes(f.path+file[0], time.Time{}, first.ModTime().Add(time.Duration(i+1)*time.Second)))
		}
		p, err = start(f, parts)
		f.must(err)
		time.Sleep(10 * time.Second)
		if _, texts := p.kill(nil, nil); !slices.Contains(texts, "second\n") && !strings.Contains(strings.Join(p.told, "\n"), ".1.2 may be left out") {
			t.Errorf("read %q, with the messages %q", texts, p.told)
		}
	})
}

func TestFollower_WarnsOfALogThatAnEditorReplacedWithOtherText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.write(3)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		_, edited, _ := bytes.Cut(f.written.Bytes(), []byte("\n"))
		f.must(os.WriteFile(f.path+"-new", edited, 0o600))
		f.must(os.Rename(f.path+"-new", f.path))
		time.Sleep(2 * errorGracePeriod)
		if _, texts := p.kill(nil, nil); len(texts) != 2 || !slices.Equal(p.told, []string{editedOrDeletedMessage(f.path)}) {
			t.Errorf("read %q, with the messages %q", texts, p.told)
		}
	})
}

// toldBesidesEdits returns the messages without the one for an edited log. A log that was deleted and created again gets that too.
func (p *process) toldBesidesEdits() []string {
	return slices.DeleteFunc(slices.Clone(p.told), func(text string) bool { return text == editedOrDeletedMessage(p.follower.Path) })
}

func TestFollower_WarnsOfAnEditJustBeforeARotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(600)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(5*time.Second + time.Millisecond)
		f.must(os.WriteFile(f.path, bytes.Replace(f.written.Bytes(), []byte("line 500"), []byte("LINE 500"), 1), 0o600))
		f.write(1)
		f.rename()
		f.reopen()
		f.write(1)
		time.Sleep(5 * time.Second)
		if p.kill(nil, nil); !strings.Contains(strings.Join(p.told, "\n"), "was edited after it was read") {
			t.Errorf("got the messages %q", p.told)
		}
	})
}

func TestFollow_ContinuesInAReplacementThatWasRotatedUnseen(t *testing.T) {
	for _, lines := range []int{1000, 10_000} {
		synctest.Test(t, func(t *testing.T) {
			f := newFolder(t)
			f.needsUnixRemoval()
			f.write(lines)
			p, err := start(f, nil)
			f.must(err)
			time.Sleep(time.Second)
			f.tick()
			f.copyTo(f.path, f.path+"~")
			f.must(os.Rename(f.path+"~", f.path))
			f.reopen()
			f.write(2)
			f.nextLog()
			time.Sleep(2 * errorGracePeriod)
			if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() {
				t.Errorf("%d lines: read %d files, and told %q", lines, len(texts), p.told)
			}
		})
	}
}
