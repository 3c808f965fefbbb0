package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// folderStallWarning says what it costs that a run with folders waits for Kafka.
const folderStallWarning = "this run waits for Kafka and reads no further lines: those of files that are deleted or truncated meanwhile are missing; " +
	"--follow without --exit-at-end keeps reading"

// folderSource reads the files of folders and patterns. It stores their records in groups, each with a note of its file's position.
// It implements follow.Journal.
type folderSource struct {
	*run
	journal         *journalSink
	accepted        uint64
	result          follow.Result
	awaitTopicCheck func()
}

func (f *folderSource) open(ctx context.Context) (err error) {
	if f.awaitTopicCheck, err = f.checkPathKey(&f.config); err != nil {
		return cli.UsageError(err)
	}
	if err := f.openDLQ(); err != nil {
		return cli.UsageError(err)
	}
	return f.openSchemasForSending(ctx)
}

func (f *folderSource) read(ctx context.Context) {
	config := f.folderConfig()
	config.Notify = f.errors.printLine
	config.Recover = f.factory.Recover
	config.RecordBytesMax = int(admin.IntSetting(f.config, "max.request.size"))
	config.GroupMax = f.limiter.maxBurstRecords()
	config.OnIdle = f.factory.ReleaseMemory
	config.Output, _ = f.factory.IO.Records().(*os.File)

	var err error
	f.result, err = follow.Run(ctx, config, f)
	if ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx))) {
		err = nil // unlike a failure of the last save
	}
	if err = cmp.Or(err, f.dlq.Close()); err != nil {
		f.errors.printLine("stopped: " + err.Error())
		f.tally.fatal = true
		f.journal.hurry() // the same error may keep the journal from being sent
	}
}

// Store implements follow.Journal.
func (f *folderSource) Store(ctx context.Context, path string, records []omnibus.Record, note omnibus.JournalNote) error {
	for i := range records {
		if err := f.throttle(ctx, &records[i]); err != nil {
			return err
		}
	}

	origin := func(tag uint64) input.RecordLocation { return input.RecordLocation{File: path, Line: tag} }
	if err := f.journal.storeGroup(ctx, records, note, origin); err != nil {
		return err
	}
	f.accepted += uint64(len(records))
	return nil
}

// Note implements follow.Journal.
func (f *folderSource) Note(ctx context.Context, name string) ([]byte, bool, error) {
	return f.journal.producer.Note(ctx, name)
}

// Sync implements follow.Journal.
func (f *folderSource) Sync(ctx context.Context) error {
	if err := f.journal.awaitGroups(ctx); err != nil {
		return err
	}
	return f.dlq.Sync()
}

// Skip implements follow.Journal.
func (f *folderSource) Skip(bad *input.BadInputError) error {
	f.tally.skipped++
	f.tally.badInput = true
	f.errors.print(fmt.Errorf("%w; the file continues, so put a correction in a new one", bad))
	if f.Flags.OnBadInput == onBadSkip {
		return nil
	}
	return cmp.Or(f.dlq.Write(bad.DeadLetter(f.Topic, classBadInput)), f.dlq.Flush())
}

func (f *folderSource) finish(s *Summary) error {
	f.awaitTopicCheck()
	s.files = f.result
	s.Missing = f.result.Missing
	s.journal.isPartial = len(f.result.Unsent) > 0 || len(f.result.Failed) > 0
	s.status.badInput = s.status.badInput || len(f.result.Failed) > 0
	s.status.lostByJournal = false // the summary's text reports it, but the exit code of folders does not
	return nil
}

func (*folderSource) close() {}

// Count implements inputState. The other methods have nothing to tell, because package follow reports on each file itself.
func (f *folderSource) Count() uint64                        { return f.accepted + f.tally.skipped }
func (*folderSource) LocationOf(uint64) input.RecordLocation { return input.RecordLocation{} }
func (*folderSource) Progress() (done, total int64)          { return 0, -1 }
func (*folderSource) Warnings() []input.Warning              { return nil }
func (*folderSource) IsTerminal() bool                       { return false }
