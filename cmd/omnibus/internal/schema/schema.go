// Package schema converts JSON to records with a schema and back. It implements the flags --value-schema and --key-schema
// of `omnibus produce`, `agent` and `relay`, and --decode of `omnibus consume`. The library's package registry does the encoding. This package
// finds the registry and the schema, and accepts what people type and save instead of JSON.
package schema

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/avrofile"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
	"github.com/omnibus-kafka/omnibus/internal/avroparse"
	"github.com/omnibus-kafka/omnibus/registry"
)

// latest is the name for the newest version of a topic's schema.
const latest = "latest"

// schemaBytesMax is the maximum size of a schema file. No registry accepts a longer schema.
const schemaBytesMax = 1 << 20

// schemaSpec is a schema as given by a flag. It is in the registry or in a file.
type schemaSpec struct {
	flag string // for errors
	id   int
	file string
	kind registry.Type // type of the file's schema
	// message is the name of a message in a Protobuf schema. Empty means the first one.
	message  string
	avroJSON bool
}

// parseSpec parses latest, id:7 or a file name. For Protobuf schemas, #Message may follow.
func parseSpec(flag, text string) (*schemaSpec, error) {
	n := &schemaSpec{flag: flag}
	rest, message, hasMessage := strings.Cut(text, "#")
	if n.message = message; hasMessage && message == "" {
		return nil, fmt.Errorf("%s is %q, want a message name after the #", flag, text)
	}
	if rest == latest {
		return n, nil
	}
	if id, ok := strings.CutPrefix(rest, "id:"); ok {
		number, err := strconv.ParseInt(id, 10, 32)
		if err != nil || number < 1 {
			return nil, fmt.Errorf("%s is %q, want id: and a number from 1, such as id:7", flag, text)
		}
		n.id = int(number)
		return n, nil
	}
	n.file = rest
	switch strings.ToLower(filepath.Ext(rest)) {
	case ".avsc", ".avro":
		n.kind = registry.TypeAvro
	case ".json":
		n.kind = registry.TypeJSONSchema
	case ".proto":
		n.kind = registry.TypeProtobuf
	default:
		return nil, fmt.Errorf("%s is %q, want latest, id:7, or a file: .avsc or .avro for Avro, .json for JSON Schema, .proto for Protobuf", flag, text)
	}
	if hasMessage && n.kind != registry.TypeProtobuf {
		return nil, fmt.Errorf("%s is %q: only a .proto file has messages", flag, text)
	}
	return n, nil
}

// options returns the serializer options that select the schema. If register is true, a file's schema is registered.
// Otherwise it must already be registered.
func (n *schemaSpec) options(own *registry.Schema, register bool) []registry.Option {
	options := []registry.Option{registry.UseLatest()}
	switch {
	case n.id > 0:
		options = []registry.Option{registry.UseID(n.id)}
	case own != nil && register:
		options = []registry.Option{registry.OwnSchema(own), registry.RegisterOwn()}
	case own != nil:
		options = []registry.Option{registry.OwnSchema(own), registry.UseOwn()}
	}
	if n.message != "" {
		options = append(options, registry.Message(n.message))
	}
	if n.avroJSON {
		options = append(options, registry.AvroJSON())
	}
	return options
}

// addHint adds advice to an error of the schema's first lookup.
func (n *schemaSpec) addHint(err error) error {
	missing := errors.Is(err, registry.ErrNotFound)
	switch {
	case missing && n.file != "":
		return fmt.Errorf("%s: the registry does not have the schema of %s: add --register to register it (%w)", n.flag, n.file, err)
	case missing && n.id == 0:
		return fmt.Errorf("%s: the topic has no schema yet: specify a schema file, and add --register (%w)", n.flag, err)
	}
	return fmt.Errorf("%s: %w", n.flag, err)
}

// readFile reads the file of a schema.
func readFile(path string) (string, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("the file %s does not exist", path)
	case err != nil:
		return "", err
	case strings.EqualFold(filepath.Ext(path), ".avro"):
		return avroContainerSchema(path)
	case info.Size() > schemaBytesMax:
		return "", fmt.Errorf("%s is longer than %d bytes: is this the right file?", path, schemaBytesMax)
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	data, err := io.ReadAll(text.NewDecodingReader(file, text.DecodingConfig{Name: path, NoDecompress: true}))
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	text := string(data)
	switch strings.ToLower(filepath.Ext(path)) {
	case ".avsc":
		text = avroparse.StripComments(text)
		if strings.Trim(strings.TrimSpace(text), avroName) == "" { // a bare type name needs no quotes
			return text, nil
		}
	case ".proto":
		return text, nil
	}
	return text, checkJSON(path, text)
}

// avroContainerSchema returns the schema in an Avro container file.
func avroContainerSchema(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	container := avrofile.NewReader(file)
	defer container.Close()
	text, err := container.Schema()
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

const avroName = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_."

// checkJSON returns an error with the position if the file is not JSON.
func checkJSON(path, text string) error {
	d := jsontext.NewDecoder(strings.NewReader(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	_, err := d.ReadValue()
	if err == nil {
		if _, err = d.ReadToken(); errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = errors.New("unexpected data after its end")
		}
	}
	at, why := d.InputOffset(), err
	if wrong, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		at, why = wrong.ByteOffset, wrong.Err
	}
	return fmt.Errorf("%s:%d: invalid JSON: %w", path, 1+strings.Count(text[:at], "\n"), why)
}
