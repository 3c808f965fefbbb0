package cli

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/spf13/pflag"
)

// variableAnnotation is the annotation of a flag that an environment variable has set. Its value is the variable's name.
const variableAnnotation = "variable"

// MarkSetByVariable records that a flag has its value from an environment variable.
func MarkSetByVariable(flag *pflag.Flag, variable string) {
	if flag.Annotations == nil {
		flag.Annotations = make(map[string][]string)
	}
	flag.Annotations[variableAnnotation] = []string{variable}
}

// VariableOf returns the environment variable that has set a flag, or "" if none has. flag may be nil.
func VariableOf(flag *pflag.Flag) string {
	if flag == nil || len(flag.Annotations[variableAnnotation]) == 0 {
		return ""
	}
	return flag.Annotations[variableAnnotation][0]
}

// VariablesBehind returns a further line for each flag in an error's message that a variable has set, because the user has not typed it.
func VariablesBehind(message string, flags *pflag.FlagSet) (lines string) {
	words := strings.FieldsFunc(message, func(r rune) bool { return r != '-' && !unicode.IsLetter(r) })
	flags.Visit(func(flag *pflag.Flag) {
		variable := VariableOf(flag)
		if variable != "" && slices.Contains(words, "--"+flag.Name) && !strings.Contains(message, variable) {
			lines += fmt.Sprintf("\n--%s is set by %s", flag.Name, variable)
		}
	})
	return lines
}

// SwitchVariable reports whether an environment variable turns something on. It accepts the values of a boolean flag.
func SwitchVariable(getenv func(string) string, name string) (bool, error) {
	text := getenv(name)
	if text == "" {
		return false, nil
	}

	on, err := strconv.ParseBool(text)
	if err != nil {
		return false, fmt.Errorf("%s is not a valid value: want true or false", name)
	}
	return on, nil
}
