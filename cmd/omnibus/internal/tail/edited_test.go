package tail

import (
	"bytes"
	"os"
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
