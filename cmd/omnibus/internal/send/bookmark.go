package send

import (
	"encoding/json"
	"fmt"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// bookmarkWork describes the work for its bookmark. The settings for following a file are still to be filled in.
func (w *work) bookmarkWork(f *cli.Factory) bookmark.Work {
	_, stamped := w.shape["--timestamp"]
	work := bookmark.Work{
		Topic: w.Topic, Files: w.Files, Options: w.shape, Delimiter: w.Input.Delimiter, OwnTimestamps: stamped || w.Input.Format != "lines",
		Whole: w.Input.Format == "raw", Unlined: w.Input.Unlined(), AsIs: w.Input.NoDecompress, Letters: w.Flags.DLQ, Again: w.again(),
		Tell: func(text string) { fmt.Fprintf(f.IO.Err, "omnibus: %s\n", text) },
	}
	if w.Follow {
		work.Follow = new(bookmark.Following)
	}
	return work
}

// keepHeaders makes this run use the headers of --fixed-header that the bookmark keeps.
func (j *job) keepHeaders() error {
	type header struct{ Key, Value []byte } // JSON would replace bytes of a string that are not UTF-8
	var headers []header
	for _, h := range j.Input.Headers {
		headers = append(headers, header{[]byte(h.Key), h.Value})
	}
	given, err := json.Marshal(headers)
	if err != nil {
		return err
	}
	kept, err := j.resumption.Keep("--fixed-header", string(given))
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
	fmt.Fprintln(j.factory.IO.Err, "omnibus: --fixed-header stays as in the last run, which did not end in order; the new headers apply from the next run on")
	return nil
}

// passBadLine records that a bad line of a followed file was kept or skipped. No mark passes it until a later line is sent, so
// each run would report it again. A line among those that are compared with the log is left to the marks.
func (j *job) passBadLine(position uint64) {
	if r := j.resumption; j.Follow && !j.own.stopped && r.left.CaughtUp(position) {
		r.PassBadLine(position)
	}
}

// warnUnended warns of last lines that may have been read while they were being written. It does so also with --quiet, because
// half a line in the topic cannot be taken back.
func (j *job) warnUnended() {
	if j.resumption == nil {
		return
	}
	for _, name := range j.resumption.Unended() {
		fmt.Fprintf(j.factory.IO.Err, "omnibus: %s has just been written, and its last line has no end: it counts as a record, but may be incomplete; "+
			"--follow --exit-at-end sends only complete lines\n", name)
	}
}
