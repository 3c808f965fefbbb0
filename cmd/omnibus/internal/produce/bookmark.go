package produce

import (
	"encoding/json"
	"fmt"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/tail"
)

// bookmarkJob describes the work for its bookmark. The settings for following a file are still to be filled in.
func (w *options) bookmarkJob(f *cli.Factory) bookmark.Job {
	_, stamped := w.inputFlags["--timestamp"]
	work := bookmark.Job{
		Topic: w.Topic, Files: w.Files, Options: w.inputFlags, Delimiter: w.Input.Delimiter, OwnTimestamps: stamped || w.Input.Format != "lines",
		Whole: w.Input.Format == "raw", SelfDelimited: w.Input.HasOwnFraming(), AsIs: w.Input.NoDecompress, DeadLetterPath: w.Flags.DLQ, Resend: w.resendsInDoubt(),
		Notify: func(text string) { fmt.Fprintf(f.IO.Err, "omnibus: %s\n", text) },
	}
	if w.Follow {
		work.Follow = new(bookmark.FollowOptions)
	}
	return work
}

// restoreFixedHeaders makes this run use the headers of --fixed-header that the bookmark keeps.
func (j *job) restoreFixedHeaders() error {
	type header struct{ Key, Value []byte } // JSON would replace bytes of a string that are not UTF-8
	var headers []header
	for _, h := range j.Input.Headers {
		headers = append(headers, header{[]byte(h.Key), h.Value})
	}
	given, err := json.Marshal(headers)
	if err != nil {
		return err
	}
	kept, err := j.resume.PinSetting("--fixed-header", string(given))
	if err != nil || kept == string(given) {
		return err
	}
	if err := json.Unmarshal([]byte(kept), &headers); err != nil {
		return fmt.Errorf("%s: --fixed-header: %w", j.Resume, err)
	}
	j.Input.Headers = nil
	for _, h := range headers {
		j.Input.Headers = append(j.Input.Headers, omnibus.Header{Key: string(h.Key), Value: h.Value})
	}
	fmt.Fprintln(j.factory.IO.Err, "omnibus: --fixed-header keeps its value from the last run, which did not finish cleanly; the new headers apply from the next run")
	return nil
}

// markBadLineDone records that a bad line of a followed file was dead-lettered or skipped. No checkpoint passes it until a later line is sent, so
// each run would report it again. A line among those that are compared with the log is left to the checkpoint.
func (j *job) markBadLineDone(position uint64) {
	if r := j.resume; j.Follow && !j.own.stopped && r.cursor.CaughtUp(position) {
		r.RecordBadLine(position)
	}
}

// warnPartialLines warns of last lines that may have been read while they were being written. It does so also with --quiet, because
// half a line in the topic cannot be taken back.
func (j *job) warnPartialLines() {
	if j.resume == nil {
		return
	}
	for _, name := range j.resume.UnterminatedFiles() {
		fmt.Fprintln(j.factory.IO.Err, "omnibus:", tail.UnterminatedMessage(name))
	}
}

// warnChangedFiles names the files that must not be deleted yet, although the run may succeed.
func (j *job) warnChangedFiles(s *Summary) {
	if j.runsUntilSignal() && (j.source.Discard() || j.own.interrupted || s.Unknown > 0 || j.resume.checkpointer.UnconfirmedRecords() > 0) {
		fmt.Fprintf(j.factory.IO.Err, "omnibus: %s may have lines that were read but not sent: keep it for the next run\n", j.Files[0])
		return
	}
	for _, name := range j.resume.ChangedFiles() {
		fmt.Fprintf(j.factory.IO.Err, "omnibus: %s was changed or moved during this run, and may have unread lines: keep it for the next run\n", name)
	}
}
