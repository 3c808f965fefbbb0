package produce

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
)

// runsUntilSignal reports whether a signal is the normal end of the input.
func (w *options) runsUntilSignal() bool { return w.Follow && !w.ExitAtEnd }

// followConfig returns the files of --resume, as far as the flags define them.
func (w *options) followConfig() follow.Config {
	return follow.Config{
		Files: w.Files, Exclude: w.Folder.exclude, State: w.Resume, DeadLetters: w.Flags.DLQ, Follow: w.Follow, ExitAtEnd: w.ExitAtEnd,
		FromEnd: w.Folder.fromEnd, Olddir: w.Olddir, Topic: w.Topic, Input: &w.Input,
		OnLoss: func(l follow.Loss) { w.service.OnFileLost(l.File, l.From, l.Bytes) },
	}
}

// openBookmark opens the bookmark, and looks at the files.
func (j *job) openBookmark(ctx context.Context, requestSize int) (*follow.Bookmark, error) {
	_, stamped := j.inputFlags["--timestamp"]
	c := follow.BookmarkConfig{
		Config: j.followConfig(), Options: j.inputFlags, Again: j.resendsInDoubt(), OwnTimestamps: stamped || j.Input.Format != "lines",
		SyncDeadLetters: func() error { return j.dlq.Sync() },
	}
	c.RecordBytesMax, c.Recover, c.Notify = requestSize, j.factory.Recover, j.errors.printLine
	return follow.OpenBookmark(ctx, c)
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

// olddirFlag rejects a second folder, which would replace the first without a message.
type olddirFlag string

// Set implements pflag.Value, like String and Type.
func (f *olddirFlag) Set(folder string) error {
	if *f != "" && string(*f) != folder {
		return fmt.Errorf("it is already %s: use a separate command for the logs of each folder", string(*f))
	}
	*f = olddirFlag(folder)
	return nil
}

func (f *olddirFlag) String() string { return string(*f) }
func (*olddirFlag) Type() string     { return "string" }
