package produce

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

const lostByKafkaText = "; Kafka has lost records after it acknowledged them, as logged above"

// sentText returns the summary of records that were sent from memory.
func (s *Summary) sentText() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s on %s: %s of %s records %s", cmp.Or(s.Topic, "replay"), s.Cluster, cli.FormatCount(s.Acked), cli.FormatCount(s.Read),
		ackedLabel(s.sentOnly && s.connsLost == 0))
	fmt.Fprintf(&b, ", %s not written, %s unknown", cli.FormatCount(s.NotWritten), cli.FormatCount(s.Unknown))
	if s.Skipped > 0 {
		fmt.Fprintf(&b, ", %s skipped", cli.FormatCount(s.Skipped))
	}
	if s.Skipped > 0 && s.status.fatal {
		b.WriteString(" (never sent)")
	}
	fmt.Fprintf(&b, " in %s", formatSeconds(s.Seconds))
	switch {
	case s.Acked > 0 && s.sentOnly:
		fmt.Fprintf(&b, " (%s records/s)", cli.FormatCount(uint64(s.RecordsPerSecond)))
	case s.Acked > 0:
		fmt.Fprintf(&b, " (%s records/s, ack p50 %s, p99 %s)", cli.FormatCount(uint64(s.RecordsPerSecond)),
			formatSeconds(s.AckMillis.P50/1000), formatSeconds(s.AckMillis.P99/1000))
	}
	if s.ThrottledSeconds > 0 {
		fmt.Fprintf(&b, "; throttled for %s by the brokers' quotas", formatSeconds(s.ThrottledSeconds))
	} else if s.ReceiveWindowBytes > 0 {
		fmt.Fprintf(&b, "; the brokers accept only %d KiB per connection and round trip: raise their socket.receive.buffer.bytes, or set it to -1",
			s.ReceiveWindowBytes>>10)
	}
	if s.sentOnly && s.connsLost > 0 {
		fmt.Fprintf(&b, "; a connection ended %s, which is how brokers reject records with acks=0: any of them may be lost",
			cli.FormatCountWithNoun(uint64(s.connsLost), "time"))
	}
	if s.status.fatal && s.Acked == 0 && s.Unknown == 0 { // records that were never accepted do not count as not written
		b.WriteString("; this run wrote nothing")
	}
	b.WriteString(createdText(s.Created))
	b.WriteString(s.status.text(s.Acked > 0))
	b.WriteString(formatResent(s.Doubts))
	if s.LostByKafka {
		b.WriteString(lostByKafkaText)
	}
	if len(s.Missing) > 0 {
		b.WriteString("; lines of the log were not sent because they are gone or cannot be read, as reported above")
	}
	return b.String()
}

// createdShownMax is the number of new topics up to which a summary names them.
const createdShownMax = 10

// createdText returns the part of a summary about new topics, which may show that a name was misspelt.
func createdText(topics []string) string {
	switch len(topics) {
	case 0:
		return ""
	case 1:
		return "; created the topic " + topics[0]
	}
	if len(topics) > createdShownMax {
		return "; created " + cli.Plural(len(topics), "topic")
	}
	return "; created the topics " + strings.Join(topics, ", ")
}

// ackedLabel returns the word for finished records. With acks=0 they are only sent.
func ackedLabel(sentOnly bool) string {
	if sentOnly {
		return "sent"
	}
	return "acked"
}

// text returns the part of the summary after the counts. sent reports whether some of the input is in the topic.
func (t *runStatus) text(sent bool) string {
	var b strings.Builder
	if t.leftOut > 0 {
		fmt.Fprintf(&b, "; %s skipped because they may already have been written (--in-doubt sends them too)", cli.FormatCount(t.leftOut))
	}
	if t.foundInLog > 0 {
		fmt.Fprintf(&b, "; %s more not sent because the topic already has identical records at their position", cli.FormatCount(t.foundInLog))
	}
	if t.deadLetters > 0 {
		fmt.Fprintf(&b, "; %s kept in the dead-letter file", cli.FormatCount(t.deadLetters-t.lost))
	}
	if t.lost > 0 {
		fmt.Fprintf(&b, ", %s lost because it could not be written", cli.FormatCount(t.lost))
	}
	if t.aborted > 0 {
		fmt.Fprintf(&b, "; a transaction was aborted, which discards %s of them", cli.FormatCount(t.aborted))
	}
	switch {
	case t.followed:
		b.WriteString("; stopped by a signal, the next run continues from here")
	case t.interrupted:
		b.WriteString("; interrupted, the rest of the input was not read")
		if t.last != "" {
			b.WriteString(": the last record came from " + t.last)
		}
	case t.fatal:
		b.WriteString("; gave up, the rest of the input was not read")
	case t.stopped:
		b.WriteString("; stopped at bad input, the rest was not read: " + t.badInputAdvice(sent))
	case t.unread:
		b.WriteString("; some of the input was not read")
	}
	return b.String()
}

// badInputAdvice returns how to continue after a stop at bad input.
func (t *runStatus) badInputAdvice(sent bool) string {
	switch {
	case t.resumes && t.bad.endsFile:
		return "fix it, keep the lines that were sent as they are, and run the command again"
	case t.resumes:
		return "fix that line and run the command again, or continue past it with " + t.skipBadInputHint()
	case t.bad.endsFile && sent:
		return "these counts cover the records before it, so fix it and send only the rest"
	case t.bad.endsFile:
		return "fix it and run the command again"
	case !sent:
		return t.skipBadInputHint() + " continues past it"
	}
	rest := "the input starting at that line"
	if t.bad.belowHeader {
		rest = "the header row and " + rest
	}
	if t.skipsLines {
		rest += ", without --skip-lines"
	}
	return "these counts cover the records before it, so fix it and send " + rest + " (" + t.skipBadInputHint() + " would have continued)"
}

// skipBadInputHint returns the flags that continue after bad input.
func (t *runStatus) skipBadInputHint() string {
	if t.transactions { // --dlq and --transaction exclude each other
		return "--on-bad-input skip"
	}
	return "--on-bad-input skip or dlq"
}

// formatSeconds formats a time of the summary.
func formatSeconds(n float64) string {
	return cli.FormatDuration(time.Duration(n * float64(time.Second)))
}

// storedText returns the summary of records that went through a journal.
func (s *Summary) storedText() string {
	text := fmt.Sprintf("%s: %s of %s records stored in %s", s.Topic, cli.FormatCount(s.journal.stored), cli.FormatCount(s.Read), s.journal.dir)
	if s.journal.earlier > 0 {
		text += fmt.Sprintf(", after %s from earlier runs", cli.FormatCount(uint64(s.journal.earlier)))
	}
	text += createdText(s.Created)
	if s.journal.rejected > 0 {
		text += fmt.Sprintf("; Kafka rejected %s (to export: %s)", cli.FormatCount(s.journal.rejected), cli.ExportRefusedCommand(s.journal.dir))
	}
	isAcked := !s.status.fatal && s.journal.rejected == 0 && !s.status.lostByJournal && !s.LostByKafka
	switch {
	case s.journal.waiting > 0:
		text += fmt.Sprintf("; %s not sent yet: they stay for the next run", cli.FormatCount(uint64(s.journal.waiting)))
	case isAcked && s.journal.isPartial:
		text += "; Kafka has acknowledged these"
	case isAcked:
		text += "; Kafka has acknowledged all"
	}
	if s.LostByKafka {
		text += lostByKafkaText
	}
	if s.status.lostByJournal {
		text += "; records of earlier runs are missing from the journal"
	}
	if s.status.skippedEarlier {
		text += "; an earlier run has skipped bad input"
	}
	if s.status.stopped {
		text += "; stopped at bad input, and the rest was not read: these records are stored, so send only the rest"
		if !s.status.bad.endsFile {
			text += " (--on-bad-input skip would have continued)"
		}
	}
	return text
}

// failedFilesShownMax is the number of failed files that the summary names.
const failedFilesShownMax = 5

// folderText adds the files to storedText.
func (s *Summary) folderText() string {
	text := s.storedText() + "; matching files: " + cli.FormatCount(uint64(s.files.Files))
	if failed := s.files.Failed; len(failed) > 0 {
		text += "; not read to the end: " + strings.Join(failed[:min(len(failed), failedFilesShownMax)], ", ")
		if len(failed) > failedFilesShownMax {
			text += fmt.Sprintf(" and %s more", cli.FormatCount(uint64(len(failed)-failedFilesShownMax)))
		}
	}
	if len(s.files.Unsent) > 0 {
		text += "; files with lines that are left to the next run: " + cli.FormatCount(uint64(len(s.files.Unsent)))
	}
	if s.files.Gone > 0 {
		text += "; files that were removed after they were last read: " + cli.FormatCount(uint64(s.files.Gone))
	}
	if len(s.Missing) > 0 {
		text += "; files with lines that were lost before they were read: " + cli.FormatCount(uint64(len(s.Missing)))
	}
	return text
}

// checkedText returns the summary of a dry run.
func (s *Summary) checkedText() string {
	text := fmt.Sprintf("dry run for %s: %s of %s records are valid, %s would be skipped; nothing was sent",
		s.Topic, cli.FormatCount(s.Accepted), cli.FormatCount(s.Read), cli.FormatCount(s.Skipped))
	if !s.Complete {
		text += "; some of the input was not read"
	}
	return text
}
