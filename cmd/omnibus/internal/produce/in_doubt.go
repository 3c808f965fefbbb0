package produce

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/internal/checkpoint"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
)

// doubtsShownMax is the maximum number of partitions listed for each cause.
const doubtsShownMax = 20

// InDoubtPartition is a partition for which it is unknown how much of the input it holds. Some records may be there twice.
type InDoubtPartition struct {
	Partition int32 `json:"partition"`
	// File and Line are the position from which records were sent again.
	File string `json:"file"`
	Line uint64 `json:"line"`
	// Error is the reason for the doubt.
	Error string `json:"error"`
}

// inDoubtPartitionsOf converts the partitions of err to their positions in the input.
func inDoubtPartitionsOf(err *checkpoint.InDoubtError, origin func(tag uint64) input.RecordLocation) (list []InDoubtPartition) {
	for _, d := range err.Partitions {
		at := origin(d.From)
		list = append(list, InDoubtPartition{d.Partition, at.File, at.Line, d.Err.Error()})
	}
	return list
}

// formatInDoubtPartitions lists the causes, each with its partitions.
func formatInDoubtPartitions(doubts []InDoubtPartition) string {
	var causes []string
	partitions := make(map[string][]string)
	for _, d := range doubts {
		if partitions[d.Error] == nil {
			causes = append(causes, d.Error)
		}
		partitions[d.Error] = append(partitions[d.Error], fmt.Sprintf("%d from %s on", d.Partition, input.RecordLocation{File: d.File, Line: d.Line}))
	}
	for i, cause := range causes {
		list := partitions[cause]
		if more := len(list) - doubtsShownMax; more > 0 {
			list = append(list[:doubtsShownMax], fmt.Sprintf("%d more", more))
		}
		causes[i] = fmt.Sprintf("%s: in doubt: partition %s", cause, strings.Join(list, ", "))
	}
	return strings.Join(causes, "; ")
}

// resendLimitText describes the limit of --on-doubt again.
const resendLimitText = "records before these lines are not sent again, though the topic may have lost them"

// noProducerIDAdvice follows idempotence.ErrNoProducerID.
const noProducerIDAdvice = "send without --resume, which repeats the records that the topic already has"

// resolveInDoubtPartitions returns nil if the partitions in doubt are to continue at their saved positions: --on-doubt again.
func (b *bookmarkSink) resolveInDoubtPartitions(err *checkpoint.InDoubtError) error {
	doubts := inDoubtPartitionsOf(err, b.ledger.locationOf)
	text := cmp.Or(formatInDoubtPartitions(doubts), err.Error()) // on another cluster, no partition need be in doubt
	lacksProducerID := func(d checkpoint.InDoubtPartition) bool { return errors.Is(d.Err, idempotence.ErrNoProducerID) }
	if !b.again && slices.ContainsFunc(err.Partitions, lacksProducerID) {
		return fmt.Errorf("%w; %s; if the log was truncated instead, --on-doubt again continues", idempotence.ErrNoProducerID, noProducerIDAdvice)
	}
	if !b.again {
		return fmt.Errorf("%s; --on-doubt again sends them from that point, which may duplicate some records; %s", text, resendLimitText)
	}
	fmt.Fprintf(b.to.factory.IO.Err, "omnibus: %s; sending them from that point; %s\n", text, resendLimitText)
	b.history.doubts = append(b.history.doubts, doubts...)
	return nil
}

// guessedRuleHint precedes checkpoint.ErrDiffers if a likelier cause is that this run puts lines in other partitions than the earlier run.
const guessedRuleHint = "the bookmark is from an older omnibus, which did not save partitioner.ignore.keys: " +
	"run again with the partitioner settings of the earlier run; if they are unchanged, "

// resendLineInDoubt decides about a line of which it is not known whether its partition has it. With --on-doubt again the partition's lines are
// sent from there on, otherwise the run ends.
func (b *bookmarkSink) resendLineInDoubt(doubt *checkpoint.InDoubtError) bool {
	r := b.resume
	doubts := inDoubtPartitionsOf(doubt, b.ledger.locationOf)
	if b.again {
		fmt.Fprintf(b.to.factory.IO.Err, "omnibus: %s: sending these records\n", formatInDoubtPartitions(doubts))
		b.history.doubts = append(b.history.doubts, doubts...)
		return true
	}
	text := formatInDoubtPartitions(doubts)
	if r.ruleGuessed && errors.Is(doubt, checkpoint.ErrDiffers) {
		text = guessedRuleHint + text
		if b.ledger.lastTag != 0 {
			text += fmt.Sprintf("; if they were changed, lines from %s on may be missing or duplicated", b.ledger.locationOf(r.cursor.StartPosition()))
		}
	}
	r.checkpointer.Stop(fmt.Errorf("%s; --on-doubt again sends these records, which may duplicate some of them", text))
	return false
}

// needsAnotherRun reports whether another run must follow one that ended with err. again is --on-doubt again.
func needsAnotherRun(err error, again bool) bool {
	inDoubt := errors.Is(err, idempotence.ErrRecreated) || errors.Is(err, checkpoint.ErrClusterChanged)
	return errors.Is(err, idempotence.ErrLateRequests) || (again && inDoubt)
}

// formatResent is the summary's text about partitions that were in doubt.
func formatResent(doubts []InDoubtPartition) string {
	if len(doubts) == 0 {
		return ""
	}
	first := slices.MinFunc(doubts, func(a, b InDoubtPartition) int { return cmp.Compare(a.Line, b.Line) })
	return fmt.Sprintf("; resent because they were in doubt, and possibly duplicated: records from %s on, in partitions: %s",
		input.RecordLocation{File: first.File, Line: first.Line}, cli.FormatCount(uint64(len(doubts))))
}
