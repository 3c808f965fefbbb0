package produce

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/follow"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

// folderFlags are the flags for folders and patterns.
type folderFlags struct {
	exclude    []string
	fromEnd    bool
	pathKey    bool
	pathHeader string
}

var folderFlagNames = []string{"exclude", "from-end", "path-key", "path-header"}

func (f *folderFlags) addTo(flags *pflag.FlagSet) {
	flags.StringArrayVar(&f.exclude, "exclude", nil, "exclude files and folders whose name or path suffix matches this `pattern` (repeatable)")
	flags.BoolVar(&f.fromEnd, "from-end", false, "on the first run, skip the existing content of the files")
	flags.BoolVar(&f.pathKey, "path-key", false, "use the file's path as each record's key, so that a file's lines stay in one partition")
	flags.StringVar(&f.pathHeader, "path-header", "", "add a header with this `name` and the path of the record's file")
	cli.BeginFlagSection(flags, "exclude", "Folders and patterns, with --resume")
}

// needsFolderMode reports whether the files of --resume go through a journal, and not by a bookmark. args are not expanded.
func (w *options) needsFolderMode(args []string, given func(flag string) bool) bool {
	if w.Resume == "" || w.Journal != "" {
		return false
	}
	isPattern := func(name string) bool { // on Windows, a simple pattern has always been a list
		return follow.IsPattern(name) && (runtime.GOOS != "windows" || w.Follow || strings.Contains(name, "**") || follow.IsFolder(w.Resume))
	}

	namesOpenSet := slices.ContainsFunc(args, follow.IsFolder) || slices.ContainsFunc(args, isPattern)
	followsSeveral := w.Follow && len(args) > 1
	hasJournalFlag := slices.ContainsFunc(folderFlagNames, given) || w.Input.RecordStart != ""
	return namesOpenSet || followsSeveral || hasJournalFlag || follow.HasTable(w.Resume)
}

// flagPosition is a flag's value that records where the flag stands among the arguments.
type flagPosition struct {
	pflag.Value
	flags  *pflag.FlagSet
	before int
}

func (p *flagPosition) Set(value string) error {
	p.before = p.flags.NArg()
	return p.Value.Set(value)
}

// argumentsAfter returns the number of arguments that follow the flag.
func (p *flagPosition) argumentsAfter() int { return p.flags.NArg() - p.before }

// checkFolder returns the mistakes of a command line for folders and patterns.
func (w *options) checkFolder(given func(flag string) bool) error {
	var m cli.UsageErrors
	m.AddIf(len(w.Files) == 0 || slices.Contains(w.Files, "-"), "--resume needs files: standard input cannot be read again; --journal DIR stores it")
	for _, flag := range []string{"repeat", "transaction", "sync", "progress-interval"} {
		m.AddIf(given(flag), "--%s cannot be used when --resume sends folders, patterns or --record-start, because their lines go through a journal", flag)
	}
	m.AddIf(strings.HasPrefix(w.Resume, "~/") && !follow.HasTable(w.Resume), "--resume is %q, because a shell does not expand ~ after =: use $HOME", w.Resume)
	if last := len(w.Files) - 1; w.Resume == defaultBookmarkPath && last > 0 && w.resumeAt.argumentsAfter() == 1 {
		m.Addf("%s follows --resume, and would be sent: write --resume=%[1]s, or put it beside the other inputs", w.Files[last])
	}
	m.AddIf(given("path-header") && w.Folder.pathHeader == "", "--path-header is empty, want a header name")
	if keyed := w.Input; w.Folder.pathKey && w.Input.Validate() == nil {
		m.AddIf(keyed.Key != nil, "--path-key and --fixed-key cannot be used together: a record has one key")
		keyed.Key = []byte{}
		if err := keyed.Validate(); err != nil {
			m.Addf("%s", strings.ReplaceAll(err.Error(), "--fixed-key", "--path-key"))
		}
	}
	m.Add(w.checkJournalLimits("these files"))
	return m.Err()
}

// folderConfig returns the configuration as far as the flags define it.
func (w *options) folderConfig() follow.JournalConfig {
	return follow.JournalConfig{
		Config: w.followConfig(), PathKey: w.Folder.pathKey, PathHeader: w.Folder.pathHeader, StopAtBadInput: w.Flags.OnBadInput == onBadFail,
		Fixed: map[string]string{follow.TopicSetting: w.Topic, "--no-decompress": strconv.FormatBool(w.Input.NoDecompress)},
		Syntax: map[string]string{
			"--format": w.Input.Format, "--delimiter": string(w.Input.Delimiter), "--skip-lines": strconv.FormatUint(w.Input.SkipLines, 10),
			"--field-separator": string(w.Input.FieldSeparator), "--quotes": w.Input.Quotes, "--escapes": strconv.FormatBool(w.Input.Escapes),
			"--encoding": text.DelimiterClass(w.Input.Encoding, cmp.Or(string(w.Input.Delimiter), "\n")),
		},
	}
}

// checkLiteralNames reports an argument that may be a name or a pattern. Files with a bookmark get only a warning, because earlier
// releases accepted them.
func (w *options) checkLiteralNames(f *cli.Factory) error {
	if w.Resume == "" {
		return nil
	}
	switch name, found := follow.FindLiteralName(w.Files); {
	case name.Other != "" && w.inFolder:
		return fmt.Errorf("%s; otherwise write ? in place of each [ and {", name)
	case name.Other != "" || found && w.runsUntilSignal():
		fmt.Fprintln(f.IO.Err, "omnibus:", name)
	}
	return nil
}

// prepareFolder chooses the journal's folder, and checks it and the patterns.
func (w *options) prepareFolder(ctx context.Context) error {
	advice := ""
	if root := follow.SearchRoot(w.Files[0]); w.Resume == defaultBookmarkPath {
		advice = "; to choose the folder for --resume, write --resume=DIR, with an equals sign"
		w.Resume = follow.DefaultDir(root, w.Topic)
		if err := w.checkNoOtherProgress(ctx, root); err != nil {
			return err
		}
	}
	for _, name := range w.Files {
		if !w.Follow && !follow.IsPattern(name) && !exists(name) {
			return fmt.Errorf("the file or folder %s does not exist%s", name, advice)
		}
	}
	config := w.folderConfig()
	return config.Check(ctx)
}

// checkNoOtherProgress returns an error if the default journal in root would send the files of another command again.
func (w *options) checkNoOtherProgress(ctx context.Context, root string) error {
	if w.Folder.fromEnd && !follow.HasTable(w.Resume) {
		return nil
	}
	entries, _ := os.ReadDir(root) // Config.Check reports the error
	if i := slices.IndexFunc(entries, func(entry os.DirEntry) bool { return strings.HasSuffix(entry.Name(), follow.BookmarkSuffix) }); i >= 0 && !follow.HasTable(w.Resume) {
		return fmt.Errorf("%s is the bookmark of an earlier command, but this command needs a journal, which does not know what was already sent: "+
			"add --from-end to skip the text that the files have now, sent or not, or --resume=DIR to send all of it", filepath.Join(root, entries[i].Name()))
	}
	return follow.CheckNoOtherJournal(ctx, w.followConfig())
}
