package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
)

// printedBytesMax is the size of a record up to which printBadInput reads dead letters.
const printedBytesMax = 128 << 20

// printBadInput writes the bad input in a dead-letter file as a text that can be read in the same way as its source. The text is for one
// topic and one table. The error names the first dead letter that is skipped for that or another reason.
func printBadInput(ctx context.Context, s input.Sources, out io.Writer) error {
	s.RecordBytesMax = printedBytesMax
	r, err := (&input.Options{Format: "envelope", DLQ: &input.DLQOptions{InDoubt: true, AnyTopic: true}}).Open(s)
	if err != nil {
		return cli.UsageError(err)
	}
	defer r.Close()
	var p badInputPrinter
	for {
		_, err := r.Next(ctx)
		left, isRaw := errors.AsType[*input.SkippedError](err)
		_, isBad := errors.AsType[*input.BadInputError](err)
		switch {
		case errors.Is(err, io.EOF):
			return p.result()
		case isRaw:
			if _, err := out.Write(p.rawInputOf(left)); err != nil {
				return cli.Fatal(err)
			}
		case isBad:
			p.skip(err)
		case err != nil:
			return cli.Fatal(err)
		}
	}
}

// badInputPrinter is the state of printBadInput.
type badInputPrinter struct {
	begun bool
	// These are of the first dead letter. top is the first line of the text.
	topic, top, delimiter string
	named                 bool

	skipped  uint64
	firstErr error // why the first dead letter was skipped
}

// rawInputOf returns what to print for a dead letter.
func (p *badInputPrinter) rawInputOf(left *input.SkippedError) (text []byte) {
	letter := left.Letter
	if !letter.HasRawLine() {
		p.skip(left)
		return nil
	}
	end := cmp.Or(string(letter.Delimiter), "\n")
	if !p.begun {
		p.begun, p.topic, p.delimiter, p.top = true, letter.Record.Topic, end, string(letter.Record.Value)
		if p.named = letter.Names != nil; p.named {
			p.top, text = string(letter.Names), slices.Concat(letter.Names, []byte(end))
		}
	}
	// A row of names that was bad input itself has a dead letter without names.
	if letter.Record.Topic != p.topic || end != p.delimiter || (p.named || letter.Names != nil) && !bytes.Equal(letter.Names, []byte(p.top)) {
		p.skip(fmt.Errorf("%s: it belongs to a different topic or table than the first one: print those from a separate file, "+
			"for example with jq -c 'select(.file == %q)'",
			left.Origin, letter.File))
		return nil
	}
	if letter.SingleValue { // --format json splits the outermost array
		return slices.Concat(text, []byte("["), letter.Record.Value, []byte("]"+end))
	}
	return slices.Concat(text, letter.Record.Value, []byte(end))
}

func (p *badInputPrinter) skip(why error) {
	if p.skipped++; p.firstErr == nil {
		p.firstErr = errors.New(why.Error()) // a dead letter is valid only until the next one is read
	}
}

func (p *badInputPrinter) result() error {
	if p.firstErr == nil {
		return nil
	}
	return &cli.ExitError{Code: cli.ExitBadInput, Err: fmt.Errorf("could not print %s; the first: %w", cli.FormatCountWithNoun(p.skipped, "line"), p.firstErr)}
}
