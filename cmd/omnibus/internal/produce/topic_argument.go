package produce

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/admin"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// takeTopic sets the topic, and returns the arguments that are files. flag is --topic.
func (w *options) takeTopic(args []string, flag *pflag.Flag) (files []string, err error) {
	if variable := cli.VariableOf(flag); variable != "" {
		return w.filesBesideVariable(args, variable)
	}
	if flag.Changed {
		return args, nil
	}
	if len(args) == 0 {
		return nil, errors.New("no topic: specify it as the first argument, or with -t")
	}

	w.Topic = args[0]
	files = args[1:]
	hasFiles := slices.ContainsFunc(files, func(name string) bool { return name != "-" })
	if hasFiles && isRegularFile(w.Topic) { // as in `produce *.ndjson`
		return nil, fmt.Errorf("the first argument is the topic, but %s is a file: name the topic with --topic", w.Topic)
	}
	return files, nil
}

// filesBesideVariable returns the arguments that are files if a variable has set the topic. The first argument may name a topic too.
func (w *options) filesBesideVariable(args []string, variable string) ([]string, error) {
	needsFile := w.Follow && len(args) == 1 // which may not exist yet
	if len(args) == 0 || needsFile || !mayBeTopic(args[0]) {
		return args, nil
	}

	if args[0] != w.Topic {
		return nil, fmt.Errorf("%s names the topic %s, but the first argument names %s: unset the variable, or write ./%[3]s if that is a folder or a file",
			variable, w.Topic, args[0])
	}
	return args[1:], nil
}

func mayBeTopic(argument string) bool {
	return argument != "-" && admin.CheckTopic(argument) == nil && !isRegularFile(argument)
}

// topicLooksLikeFile reports whether the user probably forgot the topic, so that the only file's name was taken for it.
func (w *options) topicLooksLikeFile() bool {
	return len(w.Files) == 0 && strings.Contains(w.Topic, ".") && isRegularFile(w.Topic)
}

func isRegularFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}
