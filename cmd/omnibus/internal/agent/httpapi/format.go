package httpapi

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
	"github.com/omnibus-kafka/omnibus/registry"
)

// bodyFormat is the way in which a body holds records. The values are part of stored notes.
type bodyFormat string

const (
	formatRaw        bodyFormat = "raw"
	formatJSON       bodyFormat = "json"
	formatNDJSON     bodyFormat = "ndjson"
	formatEnvelope   bodyFormat = "envelope"
	formatRESTJSON   bodyFormat = "rest-json"
	formatRESTBinary bodyFormat = "rest-binary"
	formatRESTText   bodyFormat = "rest-text"

	formatRESTAvro       bodyFormat = "rest-avro"
	formatRESTProtobuf   bodyFormat = "rest-protobuf"
	formatRESTJSONSchema bodyFormat = "rest-jsonschema"
)

const (
	typeEnvelope = "application/vnd.omnibus.envelope+ndjson"
	typeRESTJSON = "application/vnd.kafka.json.v2+json"
)

func formatForContentType(contentType string) (bodyFormat, error) {
	mediaType, _, _ := strings.Cut(contentType, ";")
	switch mediaType = strings.ToLower(strings.TrimSpace(mediaType)); mediaType {
	case "application/json":
		return formatJSON, nil
	case "application/x-ndjson", "application/ndjson", "application/jsonl", "application/jsonlines", "application/x-jsonlines":
		return formatNDJSON, nil
	case typeEnvelope:
		return formatEnvelope, nil
	case typeRESTJSON:
		return formatRESTJSON, nil
	case "application/vnd.kafka.binary.v2+json":
		return formatRESTBinary, nil
	case "application/vnd.kafka.text.v2+json":
		return formatRESTText, nil
	case "application/vnd.kafka.avro.v2+json":
		return formatRESTAvro, nil
	case "application/vnd.kafka.protobuf.v2+json":
		return formatRESTProtobuf, nil
	case "application/vnd.kafka.jsonschema.v2+json":
		return formatRESTJSONSchema, nil
	}
	if strings.HasPrefix(mediaType, "application/vnd.kafka") || strings.HasPrefix(mediaType, "application/vnd.omnibus") ||
		strings.HasPrefix(mediaType, "multipart/") || strings.Contains(mediaType, ",") {
		return "", intake.Unsupported.Errorf("Content-Type is %q, want %s (or binary, text, avro, protobuf or jsonschema in place of json), "+
			"%s, application/x-ndjson, or the type of one value", contentType, typeRESTJSON, typeEnvelope)
	}
	return formatRaw, nil
}

func (f bodyFormat) isREST() bool {
	return f == formatRESTJSON || f == formatRESTBinary || f == formatRESTText || f.schemaType() != ""
}

// schemaType returns the type of schema that a format of REST Proxy has, or "".
func (f bodyFormat) schemaType() registry.Type {
	switch f {
	case formatRESTAvro:
		return registry.TypeAvro
	case formatRESTProtobuf:
		return registry.TypeProtobuf
	case formatRESTJSONSchema:
		return registry.TypeJSONSchema
	}
	return ""
}

// contentForm returns what the format's keys and values are.
func (f bodyFormat) contentForm() intake.ContentForm {
	switch f {
	case formatRaw, formatEnvelope, formatRESTBinary, formatRESTText:
		return intake.Text
	}
	return intake.JSON
}

// decode adds the records of a body to the workspace. They point into the body or the workspace.
func (f bodyFormat) decode(body []byte, defaults omnibus.Record, w *intake.DecodeWorkspace, e *intake.Encoding) error {
	if f != formatRaw {
		body = bytes.TrimPrefix(body, []byte("\uFEFF")) // the byte order mark that programs on Windows write
	}
	switch {
	case f.isREST():
		return decodeREST(body, f, defaults, w, e)
	case f == formatEnvelope:
		return decodeEnvelopes(body, defaults, w)
	case f == formatNDJSON:
		return forEachLine(body, func(line []byte) error {
			if err := checkValue(line, e); err != nil {
				return fmt.Errorf("is not valid JSON: %w", err)
			}
			defaults.Value = line
			return addRecord(w, defaults)
		})
	case f == formatJSON:
		if err := checkValue(body, e); err != nil {
			return intake.Malformed.Errorf("the body is not valid JSON: %v", err)
		}
		if isRESTBody(body) {
			return intake.Unsupported.Errorf("the body has REST Proxy's records, but application/json is one value: "+
				"send Content-Type: %s, or application/octet-stream if it is meant as one value", typeRESTJSON)
		}
	}
	if defaults.Value = body; body == nil {
		defaults.Value = []byte{} // an empty body is not a tombstone
	}
	return addRecord(w, defaults)
}

// forEachLine calls decode for each line that is not blank. The text of a plain error continues a sentence about the line.
func forEachLine(body []byte, decode func(line []byte) error) error {
	number := 0
	for line := range bytes.Lines(body) {
		number++
		if line = bytes.TrimRight(line, "\r\n"); len(bytes.Trim(line, " \t")) == 0 {
			continue
		}
		if err := decode(line); err == intake.ErrTooManyRecords {
			return err
		} else if err != nil {
			return intake.Malformed.Errorf("line %d %v", number, err)
		}
	}
	return nil
}

// anyJSON accepts all that JSON's grammar does. Duplicate names and halves of surrogate pairs are left to a value's consumers. The
// option for the latter also accepts bytes that are not UTF-8, which need a check of their own.
var anyJSON = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

var (
	errNotUTF8      = errors.New("it has bytes that are not UTF-8")
	errTrailingText = errors.New("unexpected text after the value")
)

// checkValue is checkJSON, unless an encoder is going to parse the value anyway.
func checkValue(text []byte, e *intake.Encoding) error {
	if e.ParsesValues() {
		return nil
	}
	return checkJSON(text)
}

func checkJSON(text []byte) error {
	switch {
	case !utf8.Valid(text):
		return errNotUTF8
	case jsontext.Value(text).IsValid(anyJSON...):
		return nil
	}
	_, err := jsontext.NewDecoder(bytes.NewReader(text), anyJSON...).ReadValue()
	return cmp.Or(err, errTrailingText)
}

func addRecord(w *intake.DecodeWorkspace, r omnibus.Record) error {
	if len(w.Records) == intake.RecordsMax {
		return intake.ErrTooManyRecords
	}
	w.Records = append(w.Records, r)
	return nil
}

func addHeader(w *intake.DecodeWorkspace, h omnibus.Header) error {
	if len(w.Headers) == intake.RecordsMax {
		return intake.ErrTooManyRecords
	}
	w.Headers = append(w.Headers, h)
	return nil
}

// respond writes the response to a request that is stored.
func (f bodyFormat) respond(w http.ResponseWriter, records int, repeated bool, e *intake.Encoding) {
	if f.isREST() {
		respondREST(w, records, e.SchemaID(&e.Key), e.SchemaID(&e.Value))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"records":%d,"repeated":%t}`+"\n", records, repeated)
}
