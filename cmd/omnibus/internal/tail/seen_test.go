package tail

import (
	"bytes"
	"compress/gzip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sysfile"
)

// TestLogsThatWereReadAreNotToldAsDeleted has a logger that keeps one old file. All text is read at once, sometimes before
// ObservePath has recorded the file and sometimes after.
func TestLogsThatWereReadAreNotToldAsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1)
		p, err := start(f, nil)
		f.must(err)
		for _, at := range []time.Duration{200, 200, 200, 800, 200, 800} { // milliseconds after a call of ObservePath
			time.Sleep(time.Minute + at*time.Millisecond)
			f.rename()
			f.reopen()
			f.write(1)
			time.Sleep(time.Second - at*time.Millisecond)
		}
		time.Sleep(catchUpTime)
		p.kill(nil, nil)
		if losses := p.follower.Losses(); len(losses) > 0 {
			t.Errorf("told %q", p.told)
		}
	})
}

// TestLogsDeletedBeforeTheFirstIsOpenedAreTold starts the command while Kafka is unavailable.
func TestLogsDeletedBeforeTheFirstIsOpenedAreTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.write(2)
		begun, err := IdentifyByContent(Config{Path: f.path})
		f.must(err)
		var told []string
		follower, err := Follow(Config{Path: f.path, Notify: collect(&told)}, []SavedFile{begun})
		f.must(err)
		go look(follower)
		for range 3 {
			time.Sleep(time.Minute)
			f.must(os.Remove(f.path))
			f.reopen()
			f.write(2)
		}
		time.Sleep(time.Minute)
		text := ""
		time.AfterFunc(10*time.Second, follower.Close)
		for {
			r, err := follower.Open()
			if err != nil {
				break
			}
			for more := make([]byte, 1000); err == nil; {
				var n int
				n, err = r.Read(more)
				text += string(more[:n])
			}
			r.Close()
		}
		losses := follower.Losses()
		if text != "line 0\nline 1\nline 6\nline 7\n" || len(losses) != 2 || len(told) != 3 || told[0] != editedOrDeletedMessage(f.path) {
			t.Errorf("read %q, lost %+v, told %q", text, losses, told)
		}
	})
}

// TestAnArchiveThatIsBeingWrittenAtTheStartIsAwaited starts the command while its partly read log is being compressed under
// another name.
func TestAnArchiveThatIsBeingWrittenAtTheStartIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(5000)
		begun, err := IdentifyByContent(Config{Path: f.path})
		f.must(err)
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		w.Write(f.written.Bytes())
		f.must(w.Close())
		f.must(os.Remove(f.path))
		f.reopen()
		f.write(1)
		size := packed.Len() * 3 / 4
		f.must(os.WriteFile(f.path+".1.gz", packed.Bytes()[:size], 0o600))
		changed := time.Now().Add(time.Minute) // from another clock
		f.must(os.Chtimes(f.path+".1.gz", changed, changed))
		p, err := start(f, []SavedFile{begun})
		f.must(err)
		time.Sleep(archiveQuietTime / 2)
		archive, err := sysfile.OpenFile(f.path+".1.gz", os.O_APPEND|os.O_WRONLY, 0)
		f.must(err)
		_, err = archive.Write(packed.Bytes()[size:])
		f.must(err)
		f.must(archive.Close())
		time.Sleep(10 * time.Second)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) > 0 {
			t.Errorf("read %d bytes, want %d; told %q", len(strings.Join(texts, "")), f.written.Len(), p.told)
		}
	})
}

// TestAnArchiveIsUnpackedOnceToKnowIt reads and compresses a log, and then writes nothing for a while. The archive is
// filled with zeros, which a second read would find.
func TestAnArchiveIsUnpackedOnceToKnowIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write(1000)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second + pollInterval/2) // no check may run while the archive has another time
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		w.Write(f.written.Bytes())
		f.must(w.Close())
		info, err := os.Stat(f.path)
		f.must(err)
		changed := info.ModTime().Add(time.Second)
		f.must(os.Remove(f.path))
		f.reopen()
		for _, text := range [][]byte{packed.Bytes(), make([]byte, packed.Len())} {
			f.must(os.WriteFile(f.path+".1.gz", text, 0o600))
			f.must(os.Chtimes(f.path+".1.gz", changed, changed))
			time.Sleep(time.Minute)
		}
		f.write(1)
		time.Sleep(10 * time.Second)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) > 0 {
			t.Errorf("read %d bytes, want %d; told %q", len(strings.Join(texts, "")), f.written.Len(), p.told)
		}
	})
}

// TestALogThatAnEditorSavesIsNotToldAsDeleted replaces the file by others with more lines, and then rotates it.
func TestALogThatAnEditorSavesIsNotToldAsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.write(1)
		p, err := start(f, nil)
		f.must(err)
		for range 3 {
			time.Sleep(time.Minute + 200*time.Millisecond) // between two calls of ObservePath
			f.must(os.WriteFile(f.path+"~", f.written.Bytes(), 0o600))
			f.must(os.Rename(f.path+"~", f.path))
			f.reopen()
			f.write(1)
			time.Sleep(800 * time.Millisecond)
		}
		time.Sleep(time.Minute + 800*time.Millisecond)
		f.rename()
		f.reopen()
		f.write(1)
		time.Sleep(catchUpTime)
		_, texts := p.kill(nil, nil)
		if losses := p.follower.Losses(); len(losses) > 0 || strings.Join(texts, "") != f.written.String() {
			t.Errorf("read %q, told %q", texts, p.told)
		}
	})
}
