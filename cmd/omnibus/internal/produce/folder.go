package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/losses"
)

// folderStallWarning says what it costs that a run with folders waits for Kafka.
const folderStallWarning = "this run waits for Kafka and reads no further lines: those of files that are deleted or truncated meanwhile are missing; " +
	"--follow without --exit-at-end keeps reading"

// folderSource reads the files of folders and patterns. It implements follow.Journal.
type folderSource struct {
	config      follow.JournalConfig
	journal     *positionSink
	to          *destination
	ledger      *ledger
	display     *display
	restore     *restore // nil unless the records are envelopes
	openSchemas func(ctx context.Context) error

	accepted        uint64
	result          follow.Result
	awaitTopicCheck func()
}

func (f *folderSource) open(ctx context.Context) (err error) {
	f.config.OnProgress = f.display.watchFiles()

	if f.awaitTopicCheck, err = f.checkPathKey(&f.to.config); err != nil {
		return cli.UsageError(err)
	}
	if err := f.ledger.openDLQ(); err != nil {
		return err
	}
	if err := f.restore.open(ctx, &input.Sources{Files: f.config.Files}); err != nil {
		return err
	}
	return f.openSchemas(ctx)
}

func (f *folderSource) read(ctx context.Context) {
	factory := f.to.factory
	config := f.config
	config.Notify = f.ledger.errors.printLine
	config.Recover = factory.Recover
	config.RecordBytesMax = int(f.to.setting("max.request.size"))
	config.OnIdle = factory.ReleaseMemory
	config.OnLoss = f.keepLoss
	config.Output, _ = factory.IO.Records().(*os.File)

	var err error
	f.result, err = follow.Run(ctx, config, f)
	if ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx))) {
		err = nil // unlike a failure of the last save
	}
	if err = cmp.Or(err, f.ledger.dlq.Close()); err != nil {
		f.journal.fail("stopped: " + err.Error())
	}
}

func (f *folderSource) keepLoss(loss follow.Loss) {
	f.journal.losses.add(func(l *losses.List) { l.AddFile(loss) })
	f.config.OnLoss(loss)
}

// Store implements follow.Journal.
func (f *folderSource) Store(ctx context.Context, path string, records []omnibus.Record, note omnibus.JournalNote) error {
	origin := func(tag uint64) input.RecordLocation { return input.RecordLocation{File: path, Line: tag} }
	for i := 0; f.restore != nil && i < len(records); i++ {
		if err := f.restore.admit(ctx, &records[i]); err != nil {
			return fmt.Errorf("%s: %w", origin(records[i].Tag), err)
		}
	}

	if _, err := f.journal.store(ctx, records, note, origin); err != nil {
		return err
	}
	f.accepted += uint64(len(records))
	return nil
}

// Note implements follow.Journal.
func (f *folderSource) Note(ctx context.Context, name string) ([]byte, bool, error) {
	return f.journal.note(ctx, name)
}

// Sync implements follow.Journal.
func (f *folderSource) Sync(ctx context.Context) error { return f.journal.sync(ctx) }

// Skip implements follow.Journal.
func (f *folderSource) Skip(bad *input.BadInputError) error {
	l := f.ledger
	l.countBadInput()
	l.errors.print(fmt.Errorf("%w; the file continues, so put a correction in a new one", bad))
	f.journal.losses.add(func(l *losses.List) { l.SkippedInput = true })

	if l.onBadInput == onBadSkip {
		return nil
	}
	return cmp.Or(l.dlq.Write(bad.DeadLetter(f.to.topic, classBadInput)), l.dlq.Flush())
}

func (f *folderSource) finish(s *Summary) error {
	f.awaitTopicCheck()
	s.files = f.result
	s.journal.isPartial = len(f.result.Unsent) > 0 || len(f.result.Failed) > 0
	s.status.badInput = s.status.badInput || len(f.result.Failed) > 0
	return nil
}

func (*folderSource) close() {}

// Count implements inputState. The other methods have nothing to tell, because package follow reports on each file itself.
func (f *folderSource) Count() uint64                        { return f.accepted + f.ledger.skipped }
func (*folderSource) LocationOf(uint64) input.RecordLocation { return input.RecordLocation{} }
func (*folderSource) Progress() (done, total int64)          { return 0, -1 }
func (*folderSource) Warnings() []input.Warning              { return nil }
func (*folderSource) IsTerminal() bool                       { return false }
