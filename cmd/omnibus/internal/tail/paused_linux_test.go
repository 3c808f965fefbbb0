package tail

import (
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/logtest"
)

// resumer keeps what a bookmark keeps between its runs.
type resumer struct {
	*testing.T
	log    *logtest.Log
	config Config
	files  []SavedFile
	sent   []int // the number of lines of each
}

// start is like a start with --on-doubt again. It returns nil if there is nothing to follow.
func (r *resumer) start() *Follower {
	r.log.Record("start")
	f, err := Follow(r.config, r.files)
	if gone, ok := errors.AsType[*FileGoneError](err); ok && r.log.Deletes {
		r.log.Record("gone")
		var first SavedFile
		if f, first, err = FollowAfterGone(r.config, r.files[gone.Part]); err == nil {
			r.files, r.sent = []SavedFile{first}, []int{0}
		}
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			r.Error(err)
		}
		return nil
	}
	go look(f)
	return f
}

func (r *resumer) readAll(f *Follower) {
	for i := 0; r.readFile(f, i) == io.EOF; i++ {
	}
	f.CloseFromReader()
	r.config.Finished, r.config.Inventory = f.FinishedFiles(), f.InventoryState()
	for _, loss := range f.Losses() {
		r.log.ReportLoss(loss)
	}
}

func (r *resumer) readFile(f *Follower, i int) error {
	file, err := f.OpenFile()
	if err != nil {
		return err
	}
	defer file.Close()
	var text []byte
	for buffer := make([]byte, 3000); ; {
		n, err := file.Read(buffer)
		if err != nil {
			if err == io.EOF && i < len(r.files) {
				r.files[i].End = r.files[i].Bytes
			}
			return err
		}
		if i == len(r.files) {
			r.files, r.sent = append(r.files, SavedFile{}), append(r.sent, 0)
		}
		if now := file.Position(); now.Bytes >= r.files[i].Bytes && r.files[i].End == 0 {
			r.files[i] = now.SavedFile
		}
		text = append(text, buffer[:n]...)
		if lines := strings.Split(string(text), "\n"); len(lines)-1 > r.sent[i] {
			r.log.Receive(lines[r.sent[i] : len(lines)-1])
			r.sent[i] = len(lines) - 1
		}
	}
}

func TestFollow_ALogMayChangeBetweenAnyTwoSystemCalls(t *testing.T) {
	logtest.RunSeeds(t, "0-53", func(t *testing.T, log *logtest.Log, random *rand.Rand) {
		r := &resumer{T: t, log: log, config: Config{Path: log.Path, Notify: func(text string) { log.Record("omnibus: " + text) }}}
		if err := os.WriteFile(log.Path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		first, err := IdentifyByContent(r.config)
		if err != nil {
			t.Fatal(err)
		}
		r.files, r.sent = []SavedFile{first}, []int{0}
		for range 4 {
			log.ActAtAccess(random.IntN(200))
			if f := r.start(); f != nil {
				go func() {
					log.ActForAWhile(random)
					f.Close()
				}()
				r.readAll(f)
			}
			finished := random.IntN(len(r.files))
			if log.Deletes {
				finished = len(r.files) - 1
				r.files[finished].End = 0
			}
			r.files, r.sent = r.files[finished:], r.sent[finished:]
			log.Act()
		}
		log.Finish()
		r.config.ExitAtEnd = true
		f := r.start()
		defer time.AfterFunc(5*time.Minute, f.Close).Stop()
		if r.readAll(f); f.cause != ErrEnd {
			t.Errorf("the last run: %v", f.cause)
		}
	})
}
