package journal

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
		Long: `Show what is in a journal: its files, how many records there are for each topic and how large they are, how
old the oldest one is, and how many were sent and how many wait, for each partition.

Records stay for a while after they were sent. A producer notes once a second how far it has got: what it sent since then
counts as waiting. Nothing is changed, and the producer may be running.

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
	Segments []segment `json:"segments"`
	Records  uint64    `json:"records"`
	Bytes    uint64    `json:"bytes"` // of keys, values and headers
	Topics   []*topic  `json:"topics"`
	// Sent is the number of records that Kafka has or refused. Waiting is the number of the others. Both are according to
	// the marks, and null if the marks do not show them.
	Sent    *uint64 `json:"sent"`
	Waiting *uint64 `json:"waiting"`
	// Oldest is the earliest timestamp, in milliseconds since 1970. It is null if there are no records.
	Oldest *int64   `json:"oldest_timestamp"`
	Notes  int      `json:"notes"` // see omnibus.JournalNote
	Marks  any      `json:"marks"`
	Damage []string `json:"damage,omitempty"`

	noted time.Time // time of the marks for Sent; zero if nothing was sent yet
}

type segment struct {
	File  string `json:"file"`
	First uint64 `json:"first"`
	Last  uint64 `json:"last"` // first - 1 if there are no records
	Bytes int64  `json:"bytes"`
}

type topic struct {
	Topic   string `json:"topic"`
	Records uint64 `json:"records"`
	Bytes   uint64 `json:"bytes"`
	// Waiting is null if the marks do not show it. Partitions are those with waiting records.
	Waiting    *uint64     `json:"waiting"`
	Partitions []partition `json:"partitions,omitempty"`

	waiting map[int32]*partition
}

type partition struct {
	Partition int32  `json:"partition"` // -1 for records whose partition is not chosen yet
	Waiting   uint64 `json:"waiting"`
	First     uint64 `json:"first"` // position of the oldest waiting record
}

// wait counts a waiting record.
func (t *topic) wait(number int32, position uint64) {
	if t.waiting[number] == nil {
		t.waiting[number] = &partition{Partition: number, First: position}
	}
	t.waiting[number].Waiting++
}

// sum fills Waiting and Partitions.
func (t *topic) sum() {
	t.Waiting = new(uint64)
	for _, number := range slices.Sorted(maps.Keys(t.waiting)) {
		t.Partitions = append(t.Partitions, *t.waiting[number])
		*t.Waiting += t.waiting[number].Waiting
	}
}

// show prints the journal's summary.
func show(ctx context.Context, f *cli.Factory, dir string, output cli.Output) error {
	contents, err := journal.Inspect(dir)
	if err != nil {
		return cli.Usage(err)
	}
	s := &summary{}
	topics := make(map[string]*topic)
	marks, marksErr := checkpoint.Parse(contents.Marks)
	known := marksErr == nil && len(contents.Damage) == 0 && (marks.Done > 0 || contents.Marks == nil)
	states := newStates(&marks, contents.Marks == nil)
	var sent uint64
	err = read(ctx, contents, func(position uint64, r *journal.Record) error {
		s.add(topics, r)
		state, number := states.of(position, r)
		if reason, _ := r.Reason(); reason != "" || state == checkpoint.Finished {
			sent++
		} else {
			topics[r.Topic].wait(number, position)
		}
		return nil
	})
	if err != nil && cli.CodeOf(err) != cli.ExitBadInput {
		return err
	}
	if known {
		s.Sent, s.Waiting, s.noted = new(sent), new(s.Records-sent), marks.At
		for _, t := range topics {
			t.sum()
		}
	}
	s.Topics = slices.SortedFunc(maps.Values(topics), func(a, b *topic) int { return cmp.Compare(a.Topic, b.Topic) })
	for _, file := range contents.Segments {
		s.Segments = append(s.Segments, segment{File: file.Path, First: file.First, Last: file.Last, Bytes: file.Bytes})
	}
	s.Marks, s.Notes = asJSON(contents.Marks), contents.Notes()
	if contents.NotesErr != nil {
		fmt.Fprintf(f.IO.Err, "omnibus: %v\n", contents.NotesErr)
		s.Damage, err = append(s.Damage, contents.NotesErr.Error()), cmp.Or(err, cli.Exit(cli.ExitBadInput))
	}
	for _, damage := range contents.Damage {
		s.Damage = append(s.Damage, damage.Error())
	}
	out := bufio.NewWriter(f.IO.Out)
	if output == cli.OutputJSON {
		cli.JSONLine(out, s) // flushed returns any write error
	} else {
		s.print(out)
	}
	return flushed(out, err)
}

func (s *summary) add(topics map[string]*topic, r *journal.Record) {
	t := topics[r.Topic]
	if t == nil {
		t = &topic{Topic: r.Topic, waiting: make(map[int32]*partition)}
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
	fmt.Fprintf(out, "%s records, %s bytes", cli.Count(s.Records), cli.Count(s.Bytes))
	if s.Oldest != nil {
		fmt.Fprintf(out, ", the oldest %s old", cli.Duration(time.Since(time.UnixMilli(*s.Oldest))))
	}
	if s.Notes > 0 {
		fmt.Fprintf(out, "; %s", cli.Plural(s.Notes, "note"))
	}
	fmt.Fprintln(out)
	fmt.Fprintln(out, s.progress())
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if len(s.Topics) > 0 {
		fmt.Fprintln(table, "  TOPIC\tRECORDS\tBYTES\tWAITING")
	}
	for _, t := range s.Topics {
		waiting := "unknown"
		if t.Waiting != nil {
			waiting = cli.Count(*t.Waiting)
		}
		fmt.Fprintf(table, "  %s\t%s\t%s\t%s\n", t.Topic, cli.Count(t.Records), cli.Count(t.Bytes), waiting)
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
			fmt.Fprintf(table, "  %s\t%s\t%s\t%d\n", t.Topic, number, cli.Count(p.Waiting), p.First)
		}
	}
	table.Flush()
	fmt.Fprintln(table, "  FILE\tPOSITIONS\tBYTES")
	for _, file := range s.Segments {
		positions := "none"
		if file.Last >= file.First {
			positions = fmt.Sprintf("%d to %d", file.First, file.Last)
		}
		fmt.Fprintf(table, "  %s\t%s\t%s\n", file.File, positions, cli.Count(uint64(file.Bytes)))
	}
	table.Flush()
}

// progress returns a text with the number of records sent.
func (s *summary) progress() string {
	if s.Sent == nil {
		return "how many of them were sent is not known: the producer's marks do not tell"
	}
	text := fmt.Sprintf("%s sent, %s waiting", cli.Count(*s.Sent), cli.Count(*s.Waiting))
	if *s.Waiting > 0 && !s.noted.IsZero() {
		text += fmt.Sprintf(" or sent in the last %s", cli.Duration(time.Since(s.noted)))
	}
	return text
}
