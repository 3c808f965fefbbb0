package folder_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/folder"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/logtest"
)

var errKilled = errors.New("killed")

// memoryJournal is a folder.Output. After a kill it accepts nothing, so the state is not saved either.
type memoryJournal struct {
	log *logtest.Log

	mu     sync.Mutex
	notes  map[string][]byte
	killed error
	// storesLeft is the number of stores until a kill, which then comes before the state is saved again. 0 means no limit.
	storesLeft int
}

func (j *memoryJournal) Store(_ context.Context, _ string, records []omnibus.Record, note omnibus.JournalNote) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.killed == nil {
		var lines []string
		for _, record := range records {
			lines = append(lines, string(record.Value))
		}
		j.notes[note.Name] = note.Value
		j.log.Receive(lines)
		if j.storesLeft--; j.storesLeft == 0 {
			j.killed = errKilled
		}
	}
	return j.killed
}

func (j *memoryJournal) Note(_ context.Context, name string) ([]byte, bool, error) {
	value, found := j.notes[name]
	return value, found, nil
}

func (j *memoryJournal) NoteCount() int { return len(j.notes) }

func (j *memoryJournal) Sync(context.Context) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.killed
}

func (j *memoryJournal) Skip(bad *input.BadInputError) error { return bad }

func (j *memoryJournal) setKilled(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.killed = err
}

func (j *memoryJournal) notify(text string) {
	if !clitest.IsFirstRunWarning(text) && j.Sync(context.Background()) == nil {
		j.log.Record("omnibus: " + text)
	}
}

func TestALogMayChangeBetweenAnyTwoSystemCalls(t *testing.T) {
	logtest.RunSeeds(t, "0-71,41504-41504", func(t *testing.T, log *logtest.Log, random *rand.Rand) {
		journal := &memoryJournal{log: log, notes: make(map[string][]byte)}
		pattern := []string{"**", "**/*.log"}[random.IntN(2)]
		config := folder.Config{
			Patterns: []string{filepath.Join(filepath.Dir(log.Path), pattern)}, Dir: t.TempDir(), Started: log.Started, Follow: true,
			Input: &input.Options{}, RecordBytesMax: 10_000, Output: journal, Notify: journal.notify, Recover: func() {},
		}
		run := func(ctx context.Context) {
			log.Record("start " + pattern)
			result, err := folder.Run(ctx, config)
			if journal.Sync(ctx) != nil {
				return
			}
			if err != nil || len(result.Failed) > 0 {
				t.Errorf("%+v, %v", result, err)
			}
			for _, loss := range result.Missing {
				log.ReportLoss(loss)
			}
		}
		for range 3 {
			journal.storesLeft = random.IntN(8)
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() { run(ctx) })
			log.ActForAWhile(random)
			journal.setKilled(errKilled)
			cancel()
			running.Wait()
			journal.setKilled(nil)
			log.ActAtAccess(random.IntN(300))
		}
		log.Finish()
		config.ExitAtEnd, journal.storesLeft = true, 0
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		if run(ctx); ctx.Err() != nil {
			t.Error("the last run does not end")
		}
	})
}

func TestALaterFileAtARotatedNameIsNotReportedAsLost(t *testing.T) {
	t.Parallel()
	for access := range int32(60) {
		synctest.Test(t, func(t *testing.T) {
			s, out, files := &site{T: t, dir: t.TempDir(), clock: time.Now()}, new(transcript), 0
			rotate := func() {
				for i := files; i > 0; i-- {
					s.rename(fmt.Sprint("app.log.", i), fmt.Sprint("app.log.", i+1))
				}
				files++
				s.add("app.log.1", fmt.Sprintln(files))
			}
			rotate()
			var accesses atomic.Int32
			logtest.OnAccess(t, s.dir, func() {
				if accesses.Add(1) == access+1 {
					rotate()
				}
			})
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			folder.Run(ctx, folder.Config{
				Patterns: []string{s.dir}, Dir: t.TempDir(), Started: time.Now(), Follow: true, Input: &input.Options{},
				RecordBytesMax: 100, Output: out, Notify: out.notify, Recover: func() {},
			})
			if len(out.values) != 2 || strings.Contains(strings.Join(out.messages, "\n"), "not sent") {
				t.Errorf("rotated at access %d: stored %q with the messages %q", access, out.values, out.messages)
			}
		})
	}
}
