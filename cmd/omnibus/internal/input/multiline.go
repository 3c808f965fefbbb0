package input

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// RecordTimeoutDefault is the default of Options.RecordTimeout.
const RecordTimeoutDefault = time.Second

// joinReserve is the part of a record's limit that joined lines leave for its key, headers and framing.
const joinReserve = 8 << 10

// errPaused ends the wait for a further line of a record.
var errPaused = errors.New("timed out waiting for the next line")

// checkRecordStart returns the mistake in --record-start or --record-timeout, or nil.
func (o *Options) checkRecordStart() error {
	switch _, err := regexp.Compile(o.RecordStart); {
	case err != nil:
		return fmt.Errorf("--record-start is %q: %w", o.RecordStart, err)
	case o.RecordTimeout < 0:
		return fmt.Errorf("--record-timeout is %v, want a positive duration such as 5s", o.RecordTimeout)
	case o.RecordTimeout > 0 && o.RecordStart == "":
		return errors.New("--record-timeout requires --record-start")
	}
	return nil
}

// multilineJoiner joins the lines of --record-start. A piece ends before the next line that matches, with its source, or after a pause.
type multilineJoiner struct {
	reader    *Reader
	start     *regexp.Regexp
	delimiter []byte
	bytesMax  int
	timeout   time.Duration // 0 if the input never pauses

	matched bool      // a line has matched start
	piece   text.Line // the lines so far; Seq is 0 if there are none
	end     uint64    // Seq of the last of them
	spare   []byte    // the memory of the piece that was returned last
	delayed text.Line // with err, the result that follows that piece
	err     error
}

// newMultilineJoiner returns the joiner for valid options. pauses reports whether the input may have to be waited for.
func newMultilineJoiner(r *Reader, o *Options, bytesMax int, pauses bool) *multilineJoiner {
	j := &multilineJoiner{reader: r, start: regexp.MustCompile(o.RecordStart), delimiter: o.Delimiter, bytesMax: max(bytesMax-joinReserve, bytesMax/2)}
	if j.delimiter == nil {
		j.delimiter = []byte{'\n'}
	}
	if pauses {
		j.timeout = cmp.Or(o.RecordTimeout, RecordTimeoutDefault)
	}
	return j
}

func (j *multilineJoiner) hasPending() bool { return j.piece.Seq > 0 }

// Next returns the next piece, with the Seq and Number of its first line.
func (j *multilineJoiner) Next(ctx context.Context) (text.Line, error) {
	if err := j.err; err != nil {
		j.err = nil
		return j.delayed, err
	}
	for {
		line, err := j.nextLine(ctx)
		switch {
		case line.Seq > 0 && line.Seq < j.reader.from, j.reader.isSkipped(&line):
		case err == errPaused:
			return j.takeRecord(), nil
		case errors.Is(err, errGrowing) && j.reader.stream.Joining: // the piece stays pending
			return line, err
		case err != nil && j.hasPending() && (line.Seq > 0 || err == io.EOF || ctx.Err() != nil || errors.Is(err, errGrowing)):
			j.delayed = line
			j.err = err
			return j.takeRecord(), nil
		case err != nil: // after a read error the piece may be incomplete, like a line
			j.piece.Seq = 0
			return line, err
		case j.hasPending() && j.startsRecord(line):
			piece := j.takeRecord()
			j.add(line)
			return piece, nil
		default:
			if !j.hasPending() && !j.reader.isFirstLine(&line) && !j.matches(line) {
				j.reader.note(noteSplit, line.Seq, "it came after a pause or the end of a run: raise --record-timeout, and keep --follow running for a file that is being written")
			}
			j.add(line)
		}
	}
}

// nextLine returns the next line, or errPaused.
func (j *multilineJoiner) nextLine(ctx context.Context) (line text.Line, err error) {
	if j.reader.lines.NextBuffered(&line) {
		return line, nil
	}
	if j.timeout > 0 && j.hasPending() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, j.timeout, errPaused)
		defer cancel()
	}
	return j.reader.lines.Next(ctx)
}

// startsRecord reports whether a line begins another piece.
func (j *multilineJoiner) startsRecord(line text.Line) bool {
	if j.reader.isFirstLine(&line) || j.matches(line) {
		return true
	}
	if len(j.piece.Bytes)+len(j.delimiter)+len(line.Bytes) <= j.bytesMax {
		return false
	}
	j.reader.note(noteSplit, line.Seq, "joined lines would exceed max.request.size: check --record-start")
	return true
}

func (j *multilineJoiner) matches(line text.Line) bool {
	return j.start.Match(bytes.TrimSuffix(line.Bytes, []byte{'\r'}))
}

func (j *multilineJoiner) add(line text.Line) {
	j.matched = j.matched || j.matches(line)
	if j.hasPending() {
		j.piece.Bytes = append(j.reader.trimCR(&j.piece).Bytes, j.delimiter...)
	} else {
		j.piece.Seq = line.Seq
		j.piece.Number = line.Number
		j.piece.Bytes = j.piece.Bytes[:0]
		if j.piece.Bytes == nil {
			j.piece.Bytes = []byte{} // nil would be a tombstone
		}
	}
	j.piece.Bytes = append(j.piece.Bytes, line.Bytes...)
	j.end = line.Seq
}

// takeRecord returns the piece, which is valid until the next one is taken.
func (j *multilineJoiner) takeRecord() text.Line {
	piece := j.piece
	if !j.matched && j.end > piece.Seq && j.reader.isFirstLine(&piece) {
		j.reader.note(noteNoStart, piece.Seq)
	}
	j.piece = text.Line{Bytes: j.spare}
	j.spare = piece.Bytes
	return piece
}
