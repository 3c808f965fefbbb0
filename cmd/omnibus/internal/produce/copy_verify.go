package produce

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/topiccopy"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	stored "github.com/omnibus-kafka/omnibus/internal/journal"
)

// verify compares the targets with their sources: copy --verify. The error carries the exit code.
func (w *options) verify(ctx context.Context, f *cli.Factory) (err error) {
	b, err := newBuilder(w, f)
	if err != nil {
		return cli.UsageError(err)
	}
	target, err := w.Connect.Open(ctx, f, b.to.settings...)
	if err != nil {
		return err
	}
	defer target.CloseAndJoinError(&err)
	b.to.use(target)

	source := b.newTopicSource(&unsavedCopy{stateDir: w.Resume})
	defer source.close()
	if err := source.openJob(ctx); err != nil {
		return exitIfInterrupted(ctx, err)
	}
	if err := source.output.open(ctx); err != nil {
		return err
	}

	verdicts, err := source.job.Verify(ctx)
	if err != nil {
		return exitIfInterrupted(ctx, err)
	}
	return newVerifySummary(verdicts).report(f.IO, &w.Flags)
}

func exitIfInterrupted(ctx context.Context, err error) error {
	if cli.Interrupted(ctx) {
		return cli.Exit(cli.ExitInterrupted)
	}
	return err
}

// inspectedStates has the states in a journal that another process may be using. A nil one has none.
type inspectedStates struct {
	contents *stored.Contents
	lastRun  time.Time
}

// inspectStates changes nothing. The error carries the exit code.
func inspectStates(dir string) (*inspectedStates, error) {
	if files, _ := os.ReadDir(dir); len(files) == 0 { // no copy has begun there
		return nil, nil
	}

	contents, err := stored.Inspect(dir)
	if err == nil {
		err = contents.Read(func(uint64, *stored.Record) error { return nil })
	}
	if err != nil {
		return nil, cli.Fatal(err)
	}
	if contents.NotesErr != nil {
		return nil, cli.Fatal(contents.NotesErr)
	}
	return &inspectedStates{contents: contents, lastRun: lastRunOf(contents.Checkpoint)}, nil
}

func (s *inspectedStates) load(name string) (*topiccopy.State, error) {
	if s == nil {
		return nil, nil
	}
	note, found := s.contents.Note(name)
	if !found {
		return nil, nil
	}
	return topiccopy.ParseState([]byte(note), s.lastRun)
}

// lastRunOf returns when a journal's checkpoint was saved, or the zero time.
func lastRunOf(encoded []byte) time.Time {
	saved, _ := checkpoint.Parse(encoded) // the producer reports the error
	return saved.At
}

// verifySummary is the result of --verify. The counts are the sums of those in topiccopy.PartitionVerdict.
type verifySummary struct {
	Equal   int64 `json:"equal"`
	Deleted int64 `json:"deleted"`
	Expired int64 `json:"expired"`
	Later   int64 `json:"later"`
	// Different counts partitions, and Failed the topics that could not be compared.
	Different int                 `json:"different"`
	Failed    int                 `json:"failed"`
	Topics    []topiccopy.Verdict `json:"topics"`

	partitions int
}

func newVerifySummary(verdicts []topiccopy.Verdict) *verifySummary {
	s := &verifySummary{Topics: verdicts}
	for _, topic := range verdicts {
		if topic.Error != "" {
			s.Failed++
			continue
		}

		for _, p := range topic.Partitions {
			s.partitions++
			s.Equal += p.Equal
			s.Deleted += p.Deleted
			s.Expired += p.Expired
			s.Later += p.Later
			if p.Difference != "" {
				s.Different++
			}
		}
	}
	return s
}

// report prints the verdicts, and returns the exit code as an error.
func (s *verifySummary) report(streams *cli.IO, flags *Flags) error {
	code := cli.MostSevere(cli.ExitCodeIf(s.Failed > 0, cli.ExitFatal), cli.ExitCodeIf(s.Different > 0, cli.ExitNotWritten))

	var err error
	if flags.Summary == summaryJSON {
		err = json.NewEncoder(streams.Out).Encode(s)
	} else if !flags.Quiet {
		err = s.printTable(streams.Out)
	}
	if err != nil && !cli.IsOutputClosed(err) {
		return cli.Fatal(fmt.Errorf("write the verdicts: %w", err))
	}

	for _, topic := range s.Topics {
		if problem := firstProblem(&topic); problem != "" {
			fmt.Fprintln(streams.Err, "omnibus:", problem)
		}
	}
	if !flags.Quiet || code != cli.ExitOK {
		fmt.Fprintln(summaryOutput(streams, code), "omnibus:", s.text())
	}
	return cli.Exit(code)
}

func firstProblem(topic *topiccopy.Verdict) string {
	if topic.Error != "" {
		return topic.Topic + " was not compared: " + topic.Error
	}
	for _, p := range topic.Partitions {
		if p.Difference != "" {
			return fmt.Sprintf("%s, partition %d: %s", topic.Topic, p.Partition, p.Difference)
		}
	}
	return ""
}

func (s *verifySummary) printTable(out io.Writer) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "TOPIC\tPARTITION\tBY\tEQUAL\tDELETED\tEXPIRED\tLATER\tDIFFERENCE")
	for _, topic := range s.Topics {
		if topic.Error != "" {
			continue
		}
		for _, p := range topic.Partitions {
			fmt.Fprintf(table, "%s\t%d\t%s\t%d\t%d\t%d\t%d\t%s\n", topic.Topic, p.Partition, topic.By, p.Equal, p.Deleted, p.Expired, p.Later, cmp.Or(p.Difference, "none"))
		}
	}
	return table.Flush()
}

func (s *verifySummary) text() string {
	var b strings.Builder
	partitions := fmt.Sprintf("%s of %s", cli.Plural(s.partitions, "partition"), cli.Plural(len(s.Topics)-s.Failed, "topic"))
	if s.Different > 0 {
		fmt.Fprintf(&b, "differences in %d of %s", s.Different, partitions)
	} else {
		fmt.Fprintf(&b, "no difference in %s, with %s", partitions, cli.FormatCountWithNoun(uint64(s.Equal), "record"))
	}

	for _, apart := range []struct {
		count int64
		what  string
	}{
		{int64(s.Failed), "topics that were not compared"},
		{s.Deleted, "records that only the target still has"},
		{s.Expired, "records past the target's retention"},
		{s.Later, "records that the source has got after the copy's position"},
	} {
		if apart.count > 0 {
			fmt.Fprintf(&b, "; %s: %s", apart.what, cli.FormatCount(uint64(apart.count)))
		}
	}
	return b.String()
}
