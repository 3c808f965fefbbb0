package send

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/recovery"
)

// doubtsShown is the maximum number of partitions listed for each cause.
const doubtsShown = 20

// Doubt is a partition for which it is unknown how much of the input it holds. Some records may be there twice.
type Doubt struct {
	Partition int32 `json:"partition"`
	// File and Line are the position from which records were sent again.
	File string `json:"file"`
	Line uint64 `json:"line"`
	// Error is the reason for the doubt.
	Error string `json:"error"`
}

// doubtsOf converts the partitions of err to their positions in the input.
func doubtsOf(err *checkpoint.DoubtError, origin func(tag uint64) input.Origin) (list []Doubt) {
	for _, d := range err.Partitions {
		at := origin(d.From)
		list = append(list, Doubt{d.Partition, at.File, at.Line, d.Err.Error()})
	}
	return list
}

// textOf lists the causes, each with its partitions.
func textOf(doubts []Doubt) string {
	var causes []string
	partitions := make(map[string][]string)
	for _, d := range doubts {
		if partitions[d.Error] == nil {
			causes = append(causes, d.Error)
		}
		partitions[d.Error] = append(partitions[d.Error], fmt.Sprintf("%d from %s on", d.Partition, input.Origin{File: d.File, Line: d.Line}))
	}
	for i, cause := range causes {
		list := partitions[cause]
		if more := len(list) - doubtsShown; more > 0 {
			list = append(list[:doubtsShown], fmt.Sprintf("%d more", more))
		}
		causes[i] = fmt.Sprintf("%s: in doubt is partition %s", cause, strings.Join(list, ", "))
	}
	return strings.Join(causes, "; ")
}

// notSentAgain describes the limit of --on-doubt again.
const notSentAgain = "records before these lines are not sent again, though the topic may have lost them"

// settleDoubt lets the partitions in doubt continue at their saved positions if --on-doubt again was given. Otherwise it
// returns an error.
func (j *job) settleDoubt(err *checkpoint.DoubtError) error {
	doubts := doubtsOf(err, j.source.Origin)
	if !j.again() {
		return fmt.Errorf("%s; --on-doubt again sends them from there on, and some records may then be there twice; %s", textOf(doubts), notSentAgain)
	}
	fmt.Fprintf(j.factory.IO.Err, "omnibus: %s; sending them from there on; %s\n", textOf(doubts), notSentAgain)
	j.doubts = append(j.doubts, doubts...)
	j.resumption.checkpointer.Topic(j.Topic).ResendFromCheckpoint(err)
	return nil
}

// guessedRule precedes checkpoint.ErrDiffers if a likelier cause is that this run puts lines in other partitions than the earlier run.
const guessedRule = "the bookmark is from an older omnibus, which did not save partitioner.ignore.keys: " +
	"start once more with the partitioner settings of the earlier run; if they are unchanged, "

// inDoubt handles a line of which it is not known whether its partition has it. With --on-doubt again the partition's lines are
// sent from there on, otherwise the run ends.
func (j *job) inDoubt(partition int32, err error) {
	r := j.resumption
	doubt, _ := errors.AsType[*checkpoint.DoubtError](err)
	doubts := doubtsOf(doubt, j.source.Origin)
	if j.again() {
		fmt.Fprintf(j.factory.IO.Err, "omnibus: %s: sending these records\n", textOf(doubts))
		j.doubts = append(j.doubts, doubts...)
		r.left.Again(partition)
		return
	}
	text := textOf(doubts)
	if r.guessed && errors.Is(err, checkpoint.ErrDiffers) {
		text = guessedRule + text
		if j.own.last != 0 {
			text += fmt.Sprintf("; if they were changed, lines from %s on may be missing or there twice", j.source.Origin(r.left.Begin()))
		}
	}
	r.checkpointer.Stop(fmt.Errorf("%s; --on-doubt again sends these records, and some may then be there twice", text))
}

// again reports whether records in doubt are sent again: --on-doubt again.
func (w *work) again() bool { return w.OnDoubt == onDoubtAgain }

// goesOn reports whether another run must follow one that ended with err.
func (w *work) goesOn(err error) bool {
	return w.Resume != "" && (errors.Is(err, recovery.ErrOvertaken) || w.again() && errors.Is(err, recovery.ErrRecreated))
}

// textAgain is the summary's text about partitions that were in doubt.
func textAgain(doubts []Doubt) string {
	if len(doubts) == 0 {
		return ""
	}
	first := slices.MinFunc(doubts, func(a, b Doubt) int { return cmp.Compare(a.Line, b.Line) })
	return fmt.Sprintf("; sent again because of doubt, and maybe there twice: records from %s on, of partitions: %s",
		input.Origin{File: first.File, Line: first.Line}, cli.Count(uint64(len(doubts))))
}
