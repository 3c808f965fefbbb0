package produce

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

// dryRunSummary is the result of --dry-run. Its JSON form is the output of --summary json. Read is Valid + Skipped.
type dryRunSummary struct {
	Read     uint64          `json:"read"`
	Skipped  uint64          `json:"skipped"`
	Valid    uint64          `json:"valid"`
	Complete bool            `json:"complete"`
	Notes    []input.Warning `json:"notes,omitempty"`
}

// dryRun makes the records of the whole input, and prints each piece of bad input. It asks no broker, and writes no bookmark, journal
// or dead letter. The error carries the exit code.
func (w *options) dryRun(ctx context.Context, f *cli.Factory) error {
	j := newJob(w, f)
	j.errors = &errorPrinter{out: f.IO.Err}
	settings, err := j.configure()
	if err := errors.Join(admin.CheckTopic(w.Topic), err); err != nil {
		return cli.UsageError(err)
	}
	config, err := w.Connect.ProducerConfig(f, settings...)
	if err != nil {
		return cli.UsageError(err)
	}
	requestBytes := int(admin.IntSetting(config, "max.request.size"))
	w.Schema.InstallEncoders(f, &w.Connect, &w.Input)
	reader, err := w.Input.Open(input.Sources{Files: w.Files, Stdin: f.IO.In, RecordBytesMax: requestBytes})
	if err != nil {
		return cli.UsageError(err)
	}
	defer reader.Close()
	if w.Schema.HasSchema() {
		if err := w.Schema.OpenForDryRun(ctx, f, &w.Connect, w.Topic, &w.Input); err != nil {
			return err
		}
	}
	s, code := checkAll(ctx, reader, accumulator.RecordBytesMax(requestBytes, admin.IntSetting(config, "buffer.memory")), j.errors.printLine)
	for _, note := range s.Notes {
		j.errors.printLine(note.Text)
	}
	if !w.Flags.Quiet || code != cli.ExitOK {
		j.errors.printLine(s.text(w.Topic))
	}
	if w.Flags.Summary == summaryJSON {
		if err := json.NewEncoder(f.IO.Out).Encode(s); err != nil {
			j.errors.printLine("write the summary: " + err.Error())
		}
	}
	return cli.Exit(code)
}

// checkAll reads all records, and returns the summary and the exit code. sizeMax is the producer's limit for a record.
func checkAll(ctx context.Context, reader *input.Reader, sizeMax int, report func(string)) (s dryRunSummary, code int) {
	var headers []byte
	var ended string // the file whose remaining rows are all bad for a reason that was reported
	for s.Complete = true; ctx.Err() == nil; {
		record, err := reader.Next(ctx)
		if err == nil {
			if size := recordSizeMax(record, &headers); size <= sizeMax {
				s.Valid++
			} else {
				code = cli.ExitBadInput
				report(fmt.Sprintf("%s: the record needs up to %d bytes, but max.request.size and buffer.memory allow %d", reader.LocationOf(record.Tag), size, sizeMax))
			}
			continue
		}
		if err == io.EOF || ctx.Err() != nil {
			break
		}
		bad, isBad := errors.AsType[*input.BadInputError](err)
		if !isBad || !bad.EndsFile || bad.Origin.File != ended {
			report(err.Error())
		}
		if code = cli.ExitBadInput; isBad && bad.EndsFile {
			ended = bad.Origin.File
		}
		if s.Complete = s.Complete && isBad; !isBad && !errors.As(err, new(*text.ReadError)) { // the registry has failed
			code = cli.ExitFatal
			break
		}
	}
	if ctx.Err() != nil {
		s.Complete, code = false, cli.ExitInterrupted
	}
	s.Read, s.Skipped, s.Notes = reader.Count(), reader.Count()-s.Valid, reader.Warnings()
	return s, code
}

// recordSizeMax returns the size that the producer compares with its limit. headers is memory that it may use.
func recordSizeMax(r *omnibus.Record, headers *[]byte) int {
	*headers = (*headers)[:0]
	for _, h := range r.Headers {
		*headers = recordbatch.AppendHeader(*headers, h.Key, h.Value)
	}
	var entry recordbatch.Entry
	entry.Record.Key, entry.Record.Value, entry.Record.Headers, entry.Record.HeaderCount = r.Key, r.Value, *headers, int32(len(r.Headers))
	return entry.SizeMax()
}

func (s *dryRunSummary) text(topic string) string {
	text := fmt.Sprintf("dry run for %s: %s of %s records are valid, %s would be skipped; nothing was sent",
		topic, cli.FormatCount(s.Valid), cli.FormatCount(s.Read), cli.FormatCount(s.Skipped))
	if !s.Complete {
		text += "; some of the input was not read"
	}
	return text
}
