package journalcmd

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/journal"
)

func newCmdShow(f *cli.Factory) *cobra.Command {
	var output cli.Output
	cmd := &cobra.Command{
		Use:   "show DIR",
		Short: "Show what is in a journal",
		Long: `Show a journal's files, the number and size of its records per topic, the age of the oldest record, and the
number of sent and waiting records per partition.

Records remain for a while after they are sent. A producer saves a checkpoint once per second; records sent since then
count as waiting. Rejected records count as sent, and are in the subfolder refused. Nothing is changed, and the
producer may be running.

` + exitHelp,
		Example: `  omnibus journal show ./journal
  omnibus journal show ./journal -o json`,
		Args:    cobra.ExactArgs(1),
		PreRunE: func(*cobra.Command, []string) error { return output.Check() },
		RunE: func(cmd *cobra.Command, args []string) error {
			return show(cmd.Context(), f, args[0], output)
		},
	}
	output.AddTo(cmd.Flags())
	return cmd
}

// summary is the command's output.
type summary struct {
	Segments []segmentSummary `json:"segments"`
	Records  uint64           `json:"records"`
	Bytes    uint64           `json:"bytes"` // of keys, values and headers
	Topics   []*topicSummary  `json:"topics"`
	// Sent is the number of records that Kafka has or rejected. Waiting is the number of the others. Both are according to
	// the checkpoints, and null if the checkpoints do not show them.
	Sent    *uint64 `json:"sent"`
	Waiting *uint64 `json:"waiting"`
	// Rejected is the number of records in the subfolder refused.
	Rejected int64 `json:"rejected"`
	// Oldest is the earliest timestamp, in milliseconds since 1970. It is null if there are no records.
	Oldest *int64   `json:"oldest_timestamp"`
	Notes  int      `json:"notes"` // see omnibus.JournalNote
	Marks  any      `json:"marks"`
	Damage []string `json:"damage,omitempty"`

	dir          string
	checkpointAt time.Time // time of the checkpoints for Sent; zero if nothing was sent yet
}

type segmentSummary struct {
	File  string `json:"file"`
	First uint64 `json:"first"`
	Last  uint64 `json:"last"` // first - 1 if there are no records
	Bytes int64  `json:"bytes"`
}

type topicSummary struct {
	Topic   string `json:"topic"`
	Records uint64 `json:"records"`
	Bytes   uint64 `json:"bytes"`
	// Waiting is null if the checkpoints do not show it. Partitions are those with waiting records.
	Waiting    *uint64            `json:"waiting"`
	Partitions []partitionSummary `json:"partitions,omitempty"`

	waiting map[int32]*partitionSummary
}

type partitionSummary struct {
	Partition int32  `json:"partition"` // -1 for records whose partition is not chosen yet
	Waiting   uint64 `json:"waiting"`
	First     uint64 `json:"first"` // position of the oldest waiting record
}

// countPendingRecord counts a waiting record.
func (t *topicSummary) countPendingRecord(number int32, position uint64) {
	if t.waiting[number] == nil {
		t.waiting[number] = &partitionSummary{Partition: number, First: position}
	}
	t.waiting[number].Waiting++
}

// computeTotals fills Waiting and Partitions.
func (t *topicSummary) computeTotals() {
	t.Waiting = new(uint64)
	for _, number := range slices.Sorted(maps.Keys(t.waiting)) {
		t.Partitions = append(t.Partitions, *t.waiting[number])
		*t.Waiting += t.waiting[number].Waiting
	}
}

// show prints the journal's summary.
func show(ctx context.Context, f *cli.Factory, dir string, output cli.Output) error {
	contents, err := inspect(f, dir)
	if err != nil {
		return err
	}
	s := &summary{dir: dir}
	topics := make(map[string]*topicSummary)
	checkpoints, marksErr := checkpoint.Parse(contents.Checkpoint)
	known := marksErr == nil && len(contents.Damage) == 0 && (checkpoints.Done > 0 || contents.Checkpoint == nil)
	states := newRecordStates(&checkpoints, contents.Checkpoint == nil)
	var sent uint64
	err = readRecords(ctx, contents, func(position uint64, r *journal.Record) error {
		s.add(topics, r)
		state, number := states.stateOf(position, r)
		if reason, _ := r.RejectReason(); reason != "" || state == checkpoint.Finished {
			sent++
		} else {
			topics[r.Topic].countPendingRecord(number, position)
		}
		return nil
	})
	if err != nil && cli.ExitCodeOf(err) != cli.ExitBadInput {
		return err
	}
	if known {
		s.Sent, s.Waiting, s.checkpointAt = new(sent), new(s.Records-sent), checkpoints.At
		for _, t := range topics {
			t.computeTotals()
		}
	}
	s.Topics = slices.SortedFunc(maps.Values(topics), func(a, b *topicSummary) int { return cmp.Compare(a.Topic, b.Topic) })
	for _, file := range contents.Segments {
		s.Segments = append(s.Segments, segmentSummary{File: file.Path, First: file.First, Last: file.Last, Bytes: file.Bytes})
	}
	s.Marks, s.Notes = asJSON(contents.Checkpoint), contents.NoteCount()
	var countErr error
	s.Rejected, countErr = journal.CountRefused(dir)
	for _, damage := range []error{contents.NotesErr, cmp.Or(countErr, contents.CheckRefused())} {
		if damage != nil {
			fmt.Fprintf(f.IO.Err, "omnibus: %v\n", damage)
			s.Damage, err = append(s.Damage, damage.Error()), cmp.Or(err, cli.Exit(cli.ExitBadInput))
		}
	}
	for _, damage := range contents.Damage {
		s.Damage = append(s.Damage, damage.Error())
	}
	out := bufio.NewWriter(f.IO.Out)
	if output == cli.OutputJSON {
		cli.WriteJSONLine(out, s) // flushed returns any write error
	} else {
		s.print(out)
	}
	return flushOutput(out, err)
}

func (s *summary) add(topics map[string]*topicSummary, r *journal.Record) {
	t := topics[r.Topic]
	if t == nil {
		t = &topicSummary{Topic: r.Topic, waiting: make(map[int32]*partitionSummary)}
		topics[r.Topic] = t
	}
	bytes := uint64(len(r.Key) + len(r.Value))
	for _, h := range r.Headers {
		bytes += uint64(len(h.Key) + len(h.Value))
	}
	t.Records++
	t.Bytes += bytes
	s.Records++
	s.Bytes += bytes
	if s.Oldest == nil || r.Timestamp < *s.Oldest {
		s.Oldest = new(r.Timestamp)
	}
}

// asJSON returns valid JSON unchanged, and anything else as a string.
func asJSON(saved []byte) any {
	switch {
	case saved == nil:
		return nil
	case json.Valid(saved):
		return json.RawMessage(saved)
	}
	return string(saved)
}

// print writes the summary for people.
func (s *summary) print(out io.Writer) {
	fmt.Fprintf(out, "%s, %s", cli.FormatCountWithNoun(s.Records, "record"), cli.FormatCountWithNoun(s.Bytes, "byte"))
	if s.Oldest != nil {
		fmt.Fprintf(out, ", the oldest %s old", cli.FormatDuration(time.Since(time.UnixMilli(*s.Oldest))))
	}
	if s.Notes > 0 {
		fmt.Fprintf(out, "; %s", cli.Plural(s.Notes, "note"))
	}
	fmt.Fprintln(out)
	fmt.Fprintln(out, s.progressText())
	if s.Rejected > 0 {
		fmt.Fprintf(out, "%s; to export: %s\n", cli.Plural(int(s.Rejected), "rejected record"), cli.ExportRefusedCommand(s.dir))
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if len(s.Topics) > 0 {
		fmt.Fprintln(table, "  TOPIC\tRECORDS\tBYTES\tWAITING")
	}
	for _, t := range s.Topics {
		waiting := "unknown"
		if t.Waiting != nil {
			waiting = cli.FormatCount(*t.Waiting)
		}
		fmt.Fprintf(table, "  %s\t%s\t%s\t%s\n", t.Topic, cli.FormatCount(t.Records), cli.FormatCount(t.Bytes), waiting)
	}
	table.Flush()
	if s.Waiting != nil && *s.Waiting > 0 {
		fmt.Fprintln(table, "  TOPIC\tPARTITION\tWAITING\tFROM POSITION")
	}
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			number := "not chosen"
			if p.Partition >= 0 {
				number = fmt.Sprint(p.Partition)
			}
			fmt.Fprintf(table, "  %s\t%s\t%s\t%d\n", t.Topic, number, cli.FormatCount(p.Waiting), p.First)
		}
	}
	table.Flush()
	fmt.Fprintln(table, "  FILE\tPOSITIONS\tBYTES")
	for _, file := range s.Segments {
		positions := "none"
		if file.Last >= file.First {
			positions = fmt.Sprintf("%d to %d", file.First, file.Last)
		}
		fmt.Fprintf(table, "  %s\t%s\t%s\n", file.File, positions, cli.FormatCount(uint64(file.Bytes)))
	}
	table.Flush()
}

// progressText returns a text with the number of records sent.
func (s *summary) progressText() string {
	if s.Sent == nil {
		return "the number of sent records is unknown: the checkpoint does not have it"
	}
	finished := "sent"
	if s.Rejected > 0 {
		finished = "sent or rejected"
	}
	text := fmt.Sprintf("%s %s, %s waiting", cli.FormatCount(*s.Sent), finished, cli.FormatCount(*s.Waiting))
	if *s.Waiting > 0 && !s.checkpointAt.IsZero() {
		text += fmt.Sprintf(" or sent in the last %s", cli.FormatDuration(time.Since(s.checkpointAt)))
	}
	return text
}
