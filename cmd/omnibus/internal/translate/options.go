package translate

import (
	"errors"
	"slices"

	"github.com/spf13/pflag"
)

// Options are the user's choices.
type Options struct {
	// Parts is --translate.
	Parts Parts
	// Register is --register: add the schemas that the target lacks.
	Register bool
	// DryRun registers nothing. Records get 7f ff ff ff in place of the id of a schema that Register would add.
	DryRun bool
}

// AddTo registers --translate and --register with a command.
func (o *Options) AddTo(flags *pflag.FlagSet) {
	flags.Var(&o.Parts, "translate", "the `parts` of records whose schema ids are translated: auto, keys, values, both or none")
	flags.BoolVar(&o.Register, "register", false, "register the records' schemas in the target's registry, unless it already has them")
}

// Parts says which parts of records have schema ids. It implements pflag.Value.
type Parts int

// The values of --translate.
const (
	// Auto finds out by the records and the source's registry, and asks if it cannot tell.
	Auto Parts = iota
	Keys
	Values
	Both
	None
)

var partsNames = []string{Auto: "auto", Keys: "keys", Values: "values", Both: "both", None: "none"}

// String returns the flag's value.
func (p Parts) String() string { return partsNames[p] }

// Type returns the name of the value for the help.
func (Parts) Type() string { return "parts" }

// Set parses the flag's value.
func (p *Parts) Set(text string) error {
	index := slices.Index(partsNames, text)
	if index < 0 {
		return errors.New("want auto, keys, values, both or none")
	}
	*p = Parts(index)
	return nil
}

func (p Parts) includes(part part) bool {
	switch p {
	case Keys:
		return part == key
	case Values:
		return part == value
	default:
		return p != None
	}
}
