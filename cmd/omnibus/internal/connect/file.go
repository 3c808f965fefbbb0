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
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/dialect"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// fileBytesMax is the maximum size of a configuration file. A real one has a few kilobytes.
const fileBytesMax = 1 << 20

// kcatNames matches names of files that are probably not for Java's client.
var kcatNames = regexp.MustCompile(`(?i)kcat|kafkacat|rdkafka`)

// configFile is the file of --config.
type configFile struct {
	path    string
	data    []byte
	text    string
	dialect dialect.Dialect
	certain bool // only this dialect's client accepts the file, or the user gave the dialect
	notes   []string
}

// readFile reads a file and detects its dialect, unless one is given.
func readFile(path string, said dialect.Dialect) (*configFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("--config: %w", err)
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
	if said == dialect.Auto {
		if c.dialect, c.certain, err = dialect.Recognize(c.text); err != nil {
			return nil, fmt.Errorf("%s has %w", path, err)
		}
	}
	note := as.Note()
	if c.dialect == dialect.Java {
		note = as.JavaNote()
	}
	if strings.TrimSpace(text) == "" {
		c.certain, note = true, "there is nothing in it"
	}
	if note != "" {
		c.notes = append(c.notes, path+": "+note)
	}
	if c.dialect != dialect.Rpk {
		if err := c.passOver(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// passOver removes the sections that are not for producers, and adds notes about other ignored parts of lines.
func (c *configFile) passOver() error {
	text, passed, err := javaconfig.Sections(c.text)
	if err != nil {
		return fmt.Errorf("%s: %w", c.path, err)
	}
	c.text = text
	for _, n := range passed {
		c.notes = append(c.notes, c.origin(n.Line)+": "+n.Text)
	}
	said, _ := c.dialect.Read(text, c.origin)
	for _, s := range said {
		if note := javaconfig.ValueNote(s.Value); note != "" {
			c.notes = append(c.notes, s.Origin+": "+javaconfig.Shown(s.Name, s.Value)+": "+note)
		}
	}
	if c.dialect != dialect.Java {
		return nil // backslashes have no meaning
	}
	lines, _ := javaconfig.Scan(text)
	for _, line := range lines {
		if line.Dropped {
			c.notes = append(c.notes, c.origin(line.Number)+": "+javaconfig.Shown(line.Name, line.Value)+": "+javaconfig.DroppedNote)
		}
	}
	return nil
}

// origin returns the origin of settings on a line.
func (c *configFile) origin(line int) string { return fmt.Sprintf("%s:%d", c.path, line) }

// value returns the value of the setting that begins on a line of a Java file.
func (c *configFile) value(line int) string {
	lines, _ := javaconfig.Scan(c.text)
	for _, l := range lines {
		if l.Number == line {
			return l.Value
		}
	}
	return ""
}

// guessed returns a warning if the file is also valid for another client, which would use other partitions. Otherwise it
// returns "".
func (c *configFile) guessed() string {
	switch {
	case c.certain:
		return ""
	case c.dialect == dialect.Librdkafka:
		return c.path + " is read as librdkafka's, because it has a login of librdkafka's and no name that only Java's client knows. " +
			"Records with keys go where librdkafka puts them (partitioner consistent_random), and not where Java's client does: " +
			"add --dialect java for that"
	}
	return c.path + " is read as Java's, because it has no name that only another client knows. " +
		"Records with keys go where Java's client puts them: add --dialect librdkafka if the file is for librdkafka or kcat"
}

// surprising returns the warning of guessed if the file name suggests the other client. If the name suggests none, it
// returns the warning only for commands that send.
func (c *configFile) surprising(sends bool) string {
	javas := c.dialect == dialect.Java && strings.HasSuffix(c.path, ".properties")
	if kcatNames.MatchString(filepath.Base(c.path)) || sends && !javas {
		return c.guessed()
	}
	return ""
}

// exposed returns a note for each file with secrets that everybody can read. It checks this file if config has a secret
// from it, and the files from which it takes secrets.
func (c *configFile) exposed(config omnibus.Config) []string {
	if !holdsSecret(config) || runtime.GOOS == "windows" {
		return nil
	}
	exposed := []string{c.path}
	if c.dialect == dialect.Java {
		exposed = c.secretFiles()
	}
	var notes []string
	for _, path := range exposed {
		if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o007 != 0 {
			notes = append(notes, fmt.Sprintf("%s holds a secret and everybody on this machine can read it (mode %04o): chmod o= %[1]s", path, info.Mode().Perm()))
		}
	}
	return notes
}

// secretFiles returns the files with the secrets of a Java file: the file itself, or those that its config providers read.
func (c *configFile) secretFiles() []string {
	lines, _ := javaconfig.Scan(c.text)
	providers, lines, _ := javaconfig.TakeProviders(lines)
	var files []string
	for _, line := range lines {
		if !secret(line.Name) && !dialect.Librdkafka.Secret(line.Name) {
			continue
		}
		named := providers.Files(line.Value)
		if len(named) == 0 && !providers.Names(line.Value) {
			named = []string{c.path}
		}
		files = append(files, named...)
	}
	slices.Sort(files)
	return slices.Compact(files)
}
