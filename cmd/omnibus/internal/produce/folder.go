package produce

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// folderFlags are the flags for folders and patterns.
type folderFlags struct {
	exclude    []string
	fromEnd    bool
	pathKey    bool
	pathHeader string
}

var folderFlagNames = []string{"exclude", "from-end", "path-key", "path-header"}

func (f *folderFlags) addTo(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.exclude, "exclude", nil, "exclude files and folders whose name or path suffix matches this `pattern` (repeatable)")
	flags.BoolVar(&f.fromEnd, "from-end", false, "on the first run, skip the existing content of the files")
	flags.BoolVar(&f.pathKey, "path-key", false, "use the file's path as each record's key, so that a file's lines stay in one partition")
	flags.StringVar(&f.pathHeader, "path-header", "", "add a header with this `name` and the path of the record's file")
	cli.BeginFlagSection(flags, "exclude", "Folders and patterns, with --resume")
}

// needsFolderMode reports whether the files of --resume go through a journal, and not by a bookmark. args are not expanded.
func (w *options) needsFolderMode(args []string, given func(flag string) bool) bool {
	if w.Resume == "" || w.Journal != "" {
		return false
	}
	isPattern := func(name string) bool { // on Windows, a simple pattern has always been a list
		return follow.IsPattern(name) && (runtime.GOOS != "windows" || w.Follow || strings.Contains(name, "**") || follow.IsFolder(w.Resume))
	}
	return slices.ContainsFunc(args, follow.IsFolder) || slices.ContainsFunc(args, isPattern) || slices.ContainsFunc(folderFlagNames, given) ||
		w.Follow && len(args) > 1 || w.Input.RecordStart != "" || follow.HasTable(w.Resume)
}

// flagPosition is a flag's value that records where the flag stands among the arguments.
type flagPosition struct {
	pflag.Value
	flags  *pflag.FlagSet
	before int
}

func (p *flagPosition) Set(value string) error {
	p.before = p.flags.NArg()
	return p.Value.Set(value)
}

// argumentsAfter returns the number of arguments that follow the flag.
func (p *flagPosition) argumentsAfter() int { return p.flags.NArg() - p.before }

// checkFolder returns the mistakes of a command line for folders and patterns.
func (w *options) checkFolder(given func(flag string) bool) error {
	var m cli.UsageErrors
	m.AddIf(len(w.Files) == 0 || slices.Contains(w.Files, "-"), "--resume needs files: standard input cannot be read again; --journal DIR stores it")
	for _, flag := range []string{"repeat", "transaction", "sync", "progress-interval"} {
		m.AddIf(given(flag), "--%s cannot be used when --resume sends folders, patterns or --record-start, because their lines go through a journal", flag)
	}
	m.AddIf(strings.HasPrefix(w.Resume, "~/") && !follow.HasTable(w.Resume), "--resume is %q, because a shell does not expand ~ after =: use $HOME", w.Resume)
	if last := len(w.Files) - 1; w.Resume == defaultBookmarkPath && last > 0 && w.resumeAt.argumentsAfter() == 1 {
		m.Addf("%s follows --resume, and would be sent: write --resume=%[1]s, or put it beside the other inputs", w.Files[last])
	}
	m.AddIf(given("path-header") && w.Folder.pathHeader == "", "--path-header is empty, want a header name")
	if keyed := w.Input; w.Folder.pathKey && w.Input.Validate() == nil {
		m.AddIf(keyed.Key != nil, "--path-key and --fixed-key cannot be used together: a record has one key")
		keyed.Key = []byte{}
		if err := keyed.Validate(); err != nil {
			m.Addf("%s", strings.ReplaceAll(err.Error(), "--fixed-key", "--path-key"))
		}
	}
	m.Add(w.checkJournalLimits("these files"))
	return m.Err()
}

// folderConfig returns the configuration as far as the flags define it.
func (w *options) folderConfig() follow.JournalConfig {
	return follow.JournalConfig{
		Config: w.followConfig(), PathKey: w.Folder.pathKey, PathHeader: w.Folder.pathHeader, StopAtBadInput: w.Flags.OnBadInput == onBadFail,
		Fixed: map[string]string{follow.TopicSetting: w.Topic, "--no-decompress": strconv.FormatBool(w.Input.NoDecompress)},
		Syntax: map[string]string{
			"--format": w.Input.Format, "--delimiter": string(w.Input.Delimiter), "--skip-lines": strconv.FormatUint(w.Input.SkipLines, 10),
			"--field-separator": string(w.Input.FieldSeparator), "--quotes": w.Input.Quotes, "--escapes": strconv.FormatBool(w.Input.Escapes),
			"--encoding": text.DelimiterClass(w.Input.Encoding, cmp.Or(string(w.Input.Delimiter), "\n")),
		},
	}
}

// checkLiteralNames reports an argument that may be a name or a pattern. Files with a bookmark get only a warning, because earlier
// releases accepted them.
func (w *options) checkLiteralNames(f *cli.Factory) error {
	if w.Resume == "" {
		return nil
	}
	switch name, found := follow.FindLiteralName(w.Files); {
	case name.Other != "" && w.inFolder:
		return fmt.Errorf("%s; otherwise write ? in place of each [ and {", name)
	case name.Other != "" || found && w.runsUntilSignal():
		fmt.Fprintln(f.IO.Err, "omnibus:", name)
	}
	return nil
}

// prepareFolder chooses the journal's folder, and checks it and the patterns.
func (w *options) prepareFolder(ctx context.Context) error {
	advice := ""
	if root := follow.SearchRoot(w.Files[0]); w.Resume == defaultBookmarkPath {
		advice = "; to choose the folder for --resume, write --resume=DIR, with an equals sign"
		w.Resume = follow.DefaultDir(root, w.Topic)
		if err := w.checkNoOtherProgress(ctx, root); err != nil {
			return err
		}
	}
	for _, name := range w.Files {
		if !w.Follow && !follow.IsPattern(name) && !exists(name) {
			return fmt.Errorf("the file or folder %s does not exist%s", name, advice)
		}
	}
	config := w.folderConfig()
	return config.Check(ctx)
}

// checkNoOtherProgress returns an error if the default journal in root would send the files of another command again.
func (w *options) checkNoOtherProgress(ctx context.Context, root string) error {
	if w.Folder.fromEnd && !follow.HasTable(w.Resume) {
		return nil
	}
	entries, _ := os.ReadDir(root) // Config.Check reports the error
	if i := slices.IndexFunc(entries, func(entry os.DirEntry) bool { return strings.HasSuffix(entry.Name(), follow.BookmarkSuffix) }); i >= 0 && !follow.HasTable(w.Resume) {
		return fmt.Errorf("%s is the bookmark of an earlier command, but this command needs a journal, which does not know what was already sent: "+
			"add --from-end to skip the text that the files have now, sent or not, or --resume=DIR to send all of it", filepath.Join(root, entries[i].Name()))
	}
	return follow.CheckNoOtherJournal(ctx, w.followConfig())
}

// folderRun is a run with folders or patterns. It implements follow.Journal.
type folderRun struct {
	*journalRun
	last     atomic.Pointer[omnibus.Delivery]
	accepted uint64
	groups   chan unsyncedGroup
}

// unsyncedGroup is a group of records that waits for the disk.
type unsyncedGroup struct {
	delivery omnibus.Delivery
	path     string
	count    int
	lines    []unsyncedLine // only for -o
}

// folderSummary is the output of --summary json.
type folderSummary struct {
	journalSummary
	Files   int           `json:"files"`
	Failed  []string      `json:"failed_files,omitempty"`
	Unsent  []string      `json:"unsent_files,omitempty"`
	Missing []follow.Loss `json:"missing,omitempty"`
	Gone    int           `json:"removed_files,omitempty"`
}

// groupsMax limits the groups that wait for the disk.
const groupsMax = 1024

// runFolder stores the lines of the files, and waits until the journal is empty. The error carries the exit code.
func (j *job) runFolder(ctx context.Context, target *connect.Target) (err error) {
	r := &folderRun{journalRun: &journalRun{job: j, dir: j.Resume}, groups: make(chan unsyncedGroup, groupsMax)}
	awaitTopicCheck, err := j.checkPathKey(&target.Config)
	if err != nil {
		return cli.UsageError(err)
	}
	if err := j.openDLQ(); err != nil {
		return cli.UsageError(err)
	}
	if err := r.open(ctx, target); err != nil {
		return err
	}
	defer j.startExitDeadline(ctx)()
	stopping, stop := context.WithCancel(ctx)
	defer stop()
	grace, giveUp := withGracePeriod(stopping)
	defer giveUp()
	var confirming sync.WaitGroup
	confirming.Go(func() {
		defer j.factory.Recover()
		r.awaitSyncLoop(grace)
	})
	config := j.folderConfig()
	config.Notify, config.Recover = j.errors.printLine, j.factory.Recover
	config.RecordBytesMax, config.GroupMax = int(admin.IntSetting(j.config, "max.request.size")), j.limiter.maxBurstRecords()
	config.OnIdle = j.factory.ReleaseMemory
	config.Output, _ = j.factory.IO.Records().(*os.File)
	result, err := follow.Run(ctx, config, r)
	if ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx))) {
		err = nil // unlike a failure of the last save
	}
	if err = cmp.Or(err, j.dlq.Close()); err != nil {
		j.errors.printLine("stopped: " + err.Error())
		j.own.fatal = true
		stop() // the same error may keep the journal from being sent
	}
	close(r.groups)
	confirming.Wait()
	closed := make(chan error, 1)
	go func() { closed <- j.producer.Shutdown(grace) }()
	err = awaitShutdown(closed, func() int64 { return j.producer.Stats().JournalRecords }, j.errors.printLine)
	awaitTopicCheck()
	return r.finish(ctx, result, err)
}

// stallWarningAfter is how long a run that has read its files may wait without progress before it says so.
const stallWarningAfter = 10 * time.Second

// awaitShutdown returns the result of the producer's Shutdown. It warns once if the number of waiting records stops falling.
func awaitShutdown(closed <-chan error, waiting func() int64, notify func(string)) error {
	for {
		before := waiting()
		select {
		case err := <-closed:
			return err
		case <-time.After(stallWarningAfter):
		}
		if before > 0 && waiting() >= before {
			notify("this run waits for Kafka and reads no further lines: those of files that are deleted or truncated meanwhile are missing; " +
				"--follow without --exit-at-end keeps reading")
			return <-closed
		}
	}
}

// Store implements follow.Journal.
func (r *folderRun) Store(ctx context.Context, path string, records []omnibus.Record, note omnibus.JournalNote) error {
	if err := r.dlq.Sync(); err != nil { // the note passes them
		return err
	}
	group := unsyncedGroup{path: path, count: len(records)}
	for i := 0; i < len(records) && (r.limiter != nil || r.acks != nil); i++ {
		if record := &records[i]; r.limiter != nil {
			if err := r.limiter.wait(ctx, len(record.Key)+len(record.Value)); err != nil {
				return err
			}
		}
		if r.acks != nil {
			group.lines = append(group.lines, unsyncedLine{tag: records[i].Tag, key: bytes.Clone(records[i].Key)})
		}
	}
	delivery, err := r.retryUntilAccepted(ctx, func() (omnibus.Delivery, error) { return r.producer.EnqueueAll(ctx, records, note) })
	if err != nil {
		return err
	}
	r.last.Store(&delivery)
	group.delivery, r.accepted = delivery, r.accepted+uint64(len(records))
	r.groups <- group
	return nil
}

// Note implements follow.Journal.
func (r *folderRun) Note(ctx context.Context, name string) ([]byte, bool, error) {
	return r.producer.Note(ctx, name)
}

// Sync implements follow.Journal.
func (r *folderRun) Sync(ctx context.Context) error {
	if last := r.last.Load(); last != nil {
		if err := last.Stored(ctx); err != nil {
			return err
		}
	}
	return r.dlq.Sync()
}

// Skip implements follow.Journal.
func (r *folderRun) Skip(bad *input.BadInputError) error {
	r.own.skipped++
	r.errors.print(fmt.Errorf("%w; the file continues, so put a correction in a new one", bad))
	if r.Flags.OnBadInput == onBadSkip {
		return nil
	}
	return cmp.Or(r.dlq.Write(bad.DeadLetter(r.Topic, classBadInput)), r.dlq.Flush())
}

// awaitSyncLoop counts the records that are on the disk, and prints -o for them.
func (r *folderRun) awaitSyncLoop(ctx context.Context) {
	for group := range r.groups {
		if err := group.delivery.Stored(ctx); err != nil {
			r.errors.print(fmt.Errorf("lines of %s may not have been stored; if so, they will be read again: %w", group.path, err))
			continue
		}
		r.stored += uint64(group.count)
		origin := func(tag uint64) input.RecordLocation { return input.RecordLocation{File: group.path, Line: tag} }
		for _, line := range group.lines {
			r.acks.print(&omnibus.Ack{Topic: r.Topic, Tag: line.tag}, line.key, origin)
		}
		r.flushAckOutput()
	}
}

// finish prints the summary. closed is the error of closing the producer.
func (r *folderRun) finish(ctx context.Context, result follow.Result, closed error) error {
	s := folderSummary{r.summary(r.accepted+r.own.skipped, closed), result.Files, result.Failed, result.Unsent, result.Missing, result.Gone}
	s.isPartial = len(s.Unsent) > 0 || len(s.Failed) > 0
	signaled := cli.Interrupted(ctx)
	code := cli.MostSevere(
		cli.ExitCodeIf(signaled && (s.Waiting > 0 || !r.runsUntilSignal()), cli.ExitInterrupted), // a signal is the normal end of a followed input
		cli.ExitCodeIf(r.own.fatal || s.Waiting > 0 && !signaled, cli.ExitFatal),
		cli.ExitCodeIf(s.LostByKafka, cli.ExitUnknown),
		cli.ExitCodeIf(s.Rejected > 0, cli.ExitNotWritten),
		cli.ExitCodeIf(s.Skipped > 0 || len(s.Failed) > 0 || len(s.Missing) > 0, cli.ExitBadInput),
	)
	if !r.Flags.Quiet || code != cli.ExitOK {
		r.errors.printTo(summaryOutput(r.factory.IO, code), s.text(r.journalRun)+s.filesText())
	}
	if r.Flags.Summary == summaryJSON {
		if err := json.NewEncoder(r.factory.IO.Out).Encode(s); err != nil {
			r.errors.printLine(fmt.Sprintf("write the summary: %v", err))
		}
	}
	return cli.Exit(code)
}

// failedFilesShownMax is the number of failed files that the summary names.
const failedFilesShownMax = 5

func (s *folderSummary) filesText() string {
	text := "; matching files: " + cli.FormatCount(uint64(s.Files))
	if failed := s.Failed; len(failed) > 0 {
		text += "; not read to the end: " + strings.Join(failed[:min(len(failed), failedFilesShownMax)], ", ")
		if len(failed) > failedFilesShownMax {
			text += fmt.Sprintf(" and %s more", cli.FormatCount(uint64(len(failed)-failedFilesShownMax)))
		}
	}
	if len(s.Unsent) > 0 {
		text += "; files with lines that are left to the next run: " + cli.FormatCount(uint64(len(s.Unsent)))
	}
	if s.Gone > 0 {
		text += "; files that were removed after they were last read: " + cli.FormatCount(uint64(s.Gone))
	}
	if len(s.Missing) > 0 {
		text += "; files with lines that were lost before they were read: " + cli.FormatCount(uint64(len(s.Missing)))
	}
	return text
}
