package connect

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/awsiam"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/rpkprofile"
	"github.com/omnibus-kafka/omnibus/internal/clientconfig"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// fileBytesMax is the maximum size of a configuration file. A real one has a few kilobytes.
const fileBytesMax = 1 << 20

// kcatNames matches names of files that are probably not for Java's client.
var kcatNames = regexp.MustCompile(`(?i)kcat|kafkacat|rdkafka`)

// javaNames returns the names of the library's settings.
func javaNames() clientconfig.JavaNames {
	names := make(clientconfig.JavaNames)
	for _, p := range knownSettings() {
		names[p.Name] = p.Field
	}
	return names
}

// configFile is the file of --config.
type configFile struct {
	path    string
	data    []byte
	text    string
	dialect clientconfig.Dialect
	certain bool // the file shows whose partitioner applies, or the user gave the dialect
	notes   []string
}

// readFile reads a file and detects its dialect, unless one is given.
func readFile(path string, said clientconfig.Dialect) (*configFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("--config: %w", javaconfig.WithShownPath(err))
	}
	defer file.Close()
	c := &configFile{path: path, dialect: said, certain: true}
	if c.data, err = io.ReadAll(io.LimitReader(file, fileBytesMax+1)); err != nil {
		return nil, fmt.Errorf("--config: %w", err)
	}
	if len(c.data) > fileBytesMax {
		return nil, fmt.Errorf("--config: %s is longer than %d bytes: is this the right file?", path, fileBytesMax)
	}
	text, as, err := javaconfig.Decode(c.data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	c.text = text
	if said == clientconfig.Auto {
		if c.dialect, c.certain, err = javaNames().Detect(c.text); err != nil {
			return nil, fmt.Errorf("%s has %w", path, err)
		}
	}
	note := as.Note()
	if c.dialect == clientconfig.Java {
		note = as.JavaNote()
	}
	if strings.TrimSpace(text) == "" {
		c.certain, note = true, "it is empty"
	}
	if note != "" {
		c.notes = append(c.notes, path+": "+note)
	}
	if c.dialect != clientconfig.Rpk {
		if err := c.dropIgnored(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// dropIgnored removes the sections that are not for producers, and adds notes about other ignored parts of lines.
func (c *configFile) dropIgnored() error {
	text, passed, err := javaconfig.FilterProducerSections(c.text)
	if err != nil {
		return fmt.Errorf("%s: %w", c.path, err)
	}
	c.text = text
	for _, n := range passed {
		c.notes = append(c.notes, c.origin(n.Line)+": "+n.Text)
	}
	said, _ := c.dialect.Read(text, c.origin)
	for _, s := range said {
		if note := javaconfig.ValueSyntaxNote(s.Value); note != "" {
			c.notes = append(c.notes, s.Origin+": "+javaconfig.DisplayName(s.Name, s.Value)+": "+note)
		}
	}
	if c.dialect != clientconfig.Java {
		return nil // backslashes have no meaning
	}
	lines, _ := javaconfig.ScanProperties(text)
	for _, line := range lines {
		if line.DroppedBackslash {
			c.notes = append(c.notes, c.origin(line.Number)+": "+javaconfig.DisplayName(line.Name, line.Value)+": "+javaconfig.DroppedBackslashNote)
		}
	}
	return nil
}

// settings returns the settings of the file, with the names of its dialect.
func (c *configFile) settings() (said []Setting, mistakes []error) {
	if c.dialect == clientconfig.Rpk {
		return rpkprofile.Read(c.text, c.origin)
	}
	return c.dialect.Read(c.text, c.origin)
}

// origin returns the origin of settings on a line.
func (c *configFile) origin(line int) string { return fmt.Sprintf("%s:%d", c.path, line) }

// valueAtLine returns the value of the setting that begins on a line of a Java file.
func (c *configFile) valueAtLine(line int) string {
	lines, _ := javaconfig.ScanProperties(c.text)
	for _, l := range lines {
		if l.Number == line {
			return l.Value
		}
	}
	return ""
}

// partitionerQuestion asks for the partitioner, for a file that does not show whose applies.
func (c *configFile) partitionerQuestion() string {
	if c.dialect == clientconfig.Librdkafka {
		return c.path + " does not show which partitioner records with keys need: add -X partitioner.class=default for that of Java's client " +
			"and of the omnibus library, or -X partitioner.class=consistent_random for that of librdkafka and kcat"
	}
	return c.path + " is read as a Java file, because it has no setting that is specific to another client. " +
		"Records with keys are partitioned as by Java's client: add --dialect librdkafka if the file is for librdkafka or kcat"
}

// nameRaisesDoubt reports whether a file that is valid for both clients is named like kcat's. With keys, it is enough that it is not
// named like Java's.
func (c *configFile) nameRaisesDoubt(keys bool) bool {
	return kcatNames.MatchString(filepath.Base(c.path)) || keys && !strings.HasSuffix(c.path, ".properties")
}

// permissionWarnings returns a note for each file with secrets that everybody can read. It checks this file if config has a secret
// from it, and the files from which it takes secrets.
func (c *configFile) permissionWarnings(config omnibus.Config) []string {
	if !holdsSecret(config) || runtime.GOOS == "windows" {
		return nil
	}
	exposed := []string{c.path}
	if c.dialect == clientconfig.Java {
		exposed = c.secretFiles()
	}
	var notes []string
	for _, path := range exposed {
		if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o007 != 0 {
			notes = append(notes, fmt.Sprintf("%s contains a secret and is readable by all users of this machine (mode "+
				"%04o): chmod o= %[1]s", path, info.Mode().Perm()))
		}
	}
	return notes
}

// secretFiles returns the files with the secrets of a Java file: the file itself, or those that its config providers read.
func (c *configFile) secretFiles() []string {
	lines, _ := javaconfig.ScanProperties(c.text)
	providers, lines, _ := javaconfig.ExtractProviders(lines)
	var files []string
	for _, line := range lines {
		if !isSecret(line.Name) && !clientconfig.Librdkafka.IsSecret(line.Name) {
			continue
		}
		if line.Name == loginSetting && awsiam.IsPublicLogin(line.Value) {
			continue
		}
		named := providers.Files(line.Value)
		if len(named) == 0 && !providers.HasReference(line.Value) {
			named = []string{c.path}
		}
		files = append(files, named...)
	}
	slices.Sort(files)
	return slices.Compact(files)
}
