package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Mistakes collects the errors in a command line, so that the user sees all of them at once.
type Mistakes []error

// Add adds errors. Nil errors are ignored.
func (m *Mistakes) Add(errs ...error) { *m = append(*m, errs...) }

// Addf adds an error with a formatted text.
func (m *Mistakes) Addf(format string, args ...any) { m.Add(fmt.Errorf(format, args...)) }

// If adds an error with a formatted text if wrong is true.
func (m *Mistakes) If(wrong bool, format string, args ...any) {
	if wrong {
		m.Addf(format, args...)
	}
}

// Err returns all errors as one, or nil. As a command's error it means ExitUsage.
func (m Mistakes) Err() error { return errors.Join(m...) }

// RefuseEmpty returns an error for flags with an empty text. A shell passes an empty text for an unset variable: --dlq
// "$LETTERS" would silently keep no letters, and --key "$KEY" would send no keys. Flags for which an empty text has a
// meaning use TextFlag.
func RefuseEmpty(cmd *cobra.Command, _ []string) error {
	var m Mistakes
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		m.If(flag.Value.Type() == "string" && flag.Value.String() == "", "--%s is empty: say what it should be, or leave the flag out", flag.Name)
	})
	return m.Err()
}
