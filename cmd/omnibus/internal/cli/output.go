package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// Output is the flag -o of commands that print either text or JSON.
type Output string

// These are the values of Output, and its help.
const (
	// OutputText is for people.
	OutputText Output = "text"
	// OutputJSON is one JSON object on each line.
	OutputJSON Output = "json"
	// OutputUsage is the help of the flag.
	OutputUsage = "`form` of the output: text, or json for a JSON object a line"
)

// AddTo registers the flag with a command.
func (o *Output) AddTo(flags *pflag.FlagSet) {
	flags.StringVarP((*string)(o), "output", "o", string(OutputText), OutputUsage)
}

// Check returns an error if the flag has neither value.
func (o Output) Check() error {
	if o != OutputText && o != OutputJSON {
		return fmt.Errorf("--output is %q, want text or json", o)
	}
	return nil
}

// Print writes text and a newline, or v as a line of JSON.
func (o Output) Print(out io.Writer, text string, v any) error {
	if o == OutputJSON {
		return JSONLine(out, v)
	}
	_, err := fmt.Fprintln(out, text)
	return err
}

// JSONLine writes v as JSON on one line, without escapes for HTML.
func JSONLine(out io.Writer, v any) error {
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(v)
}

// OutputClosed reports whether a write failed because nobody reads any more, as behind `| head`: an end, and no failure.
func OutputClosed(err error) bool {
	return syserr.BrokenPipe(err) || errors.Is(err, io.ErrClosedPipe)
}

// WriteFailure returns the error of a command whose output failed with err. It returns nil for nil, and for a closed output.
func WriteFailure(err error) error {
	if err == nil || OutputClosed(err) {
		return nil
	}
	return Fatal(err)
}
