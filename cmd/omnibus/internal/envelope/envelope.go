// Package envelope encodes records as JSON, one on each line. `omnibus consume --format envelope` writes this format, and
// `omnibus produce --format envelope` reads it. The lines of a dead-letter file have the same format, with additional
// fields for the failure.
//
//	{"key":"42","value":"a","partition":3,"timestamp":1700000000000,"headers":[{"key":"trace","value":null}],"topic":"orders","offset":7}
//	{"key":null,"value64":"/w==","topic":"orders","file":"in.ndjson","line":9,"error":"…","class":"…","attempts":1,"in_doubt":true}
//
// Reading an envelope returns the same record that was written, byte for byte, except for the offset, which no producer can
// set. These rules make that possible:
//
//  1. null and "" are different in keys, values and the values of headers. A missing key is null. A missing value is an
//     error, because an accidental omission must not delete anything.
//  2. Bytes that are not valid UTF-8 are written as base64 (RFC 4648 with padding), in a field whose name ends in 64. JSON
//     has no other way to represent them, and a replacement character would change them.
//  3. A value that is not a JSON string is sent as its JSON text, exactly as in the line. So the payload in a line can be a
//     JSON object.
//  4. Headers are an array, because they have an order and may have duplicates.
//  5. Anything that is not understood is an error and never ignored: an unknown field, a repeated field, a number out of
//     range, half of a surrogate pair.
//
// jsontext, Go's coming JSON package, parses the syntax. encoding/json was rejected because it silently accepts "KEY" for
// key, uses the last of two fields with the same name, and replaces invalid UTF-8. The output of kcat -J and kafkactl is read
// too, but never written.
package envelope

import (
	"encoding/base64"
	"strconv"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/omnibus-kafka/omnibus"
)

// formatVersion is the version of the format of envelopes and dead-letter files. Lines of version 1 have no version field.
// Only a line that needs a later version begins with "version":N, so that an old reader can report that it is too old. Version 2
// added single_value, and version 3 auto_timestamp.
//
// testdata has samples: format-1.ndjson from a topic, and format-N-failures.ndjson, dead-letter files.
const formatVersion = 3

// DeadLetter is one line of a dead-letter file: a failed record, or input that could not become a record.
type DeadLetter struct {
	// Record is the record to be sent, without its Tag. Its Topic is set, so that the record can be sent again without
	// naming the topic. If Raw is set, only Topic and Value are set.
	Record omnibus.Record
	// Raw reports whether the input could not become a record. Record.Value is then the line (or the row, or the file) as
	// it was read, or nil if it was too long to keep. The envelope has it as "raw" instead of "value", so that it is not
	// sent by accident.
	Raw bool
	// Names is the row of column names above a Raw row, and Delimiter is the end of a Raw line unless that is a newline. Both
	// are needed to read it again. Nil means none.
	Names, Delimiter []byte
	// SingleValue reports whether the Raw text is a JSON array that is one record, and not a list of records.
	SingleValue bool
	// AutoTimestamp reports whether omnibus chose Record.Timestamp, because the record had none. The record then gets a new one when
	// it is sent again: with the old one, the topic's retention might delete it at once.
	AutoTimestamp bool
	// File is the name of the input. Line is the line in it, from 1, or 0 for a whole file.
	File string
	Line uint64
	// Error is the error message for people. Class is one word for programs.
	Error, Class string
	// Attempts is the number of requests that sent the record to a broker.
	Attempts int
	// InDoubt reports whether the broker may have the record. Sending it again may then duplicate it.
	InDoubt bool
}

// Append appends the record's envelope to dst, without a newline. It omits a zero Topic, Partition and Timestamp. Tag is
// not part of an envelope. It cannot fail.
func Append(dst []byte, r *omnibus.Record) []byte {
	return append(appendRecord(append(dst, '{'), r, "value"), '}')
}

// AppendConsumed is like Append, for a record that was read from a topic. It adds the record's offset as "offset". Decode
// accepts that field and ignores it, because no producer chooses an offset.
//
// key and value report which of them were decoded to JSON. Decoded content is written as JSON, not as a string, and Decode
// returns its text. There are two exceptions that Decode would misinterpret: null, and a string that contains JSON. They are
// written as strings with the JSON text.
func AppendConsumed(dst []byte, r *omnibus.Record, offset int64, key, value bool) []byte {
	dst = appendContent(append(dst, '{'), "key", r.Key, key)
	dst = appendContent(append(dst, ','), "value", r.Value, value)
	dst = append(appendMetadataFields(dst, r), `,"offset":`...)
	return append(strconv.AppendInt(dst, offset, 10), '}')
}

// appendContent appends a field whose content is JSON or any bytes.
func appendContent(dst []byte, name string, content []byte, json bool) []byte {
	if !json || string(content) == "null" || isQuotedJSON(content) {
		return appendBytes(dst, name, content)
	}
	return append(append(append(append(dst, '"'), name...), `":`...), content...)
}

// isQuotedJSON reports whether content is a JSON string whose text is JSON.
func isQuotedJSON(content []byte) bool {
	if len(content) == 0 || content[0] != '"' {
		return false
	}
	said, err := jsontext.AppendUnquote(nil, content)
	return err == nil && jsontext.Value(said).IsValid()
}

// AppendDeadLetter appends a line of a dead-letter file to dst, without a newline. It cannot fail.
func AppendDeadLetter(dst []byte, f *DeadLetter) []byte {
	content := "value"
	if f.Raw {
		content = "raw"
	}
	dst = append(dst, '{')
	switch {
	case f.Raw && f.SingleValue:
		dst = append(dst, `"version":2,"single_value":true,`...)
	case !f.Raw && f.AutoTimestamp:
		dst = append(dst, `"version":3,"auto_timestamp":true,`...)
	}
	dst = appendRecord(dst, &f.Record, content)
	if f.Raw && f.Names != nil {
		dst = appendBytes(append(dst, ','), "names", f.Names)
	}
	if f.Raw && f.Delimiter != nil {
		dst = appendBytes(append(dst, ','), "delimiter", f.Delimiter)
	}
	dst = appendText(append(dst, `,"file":`...), f.File)
	dst = strconv.AppendUint(append(dst, `,"line":`...), f.Line, 10)
	dst = appendText(append(dst, `,"error":`...), f.Error)
	dst = appendText(append(dst, `,"class":`...), f.Class)
	dst = strconv.AppendInt(append(dst, `,"attempts":`...), int64(f.Attempts), 10)
	dst = strconv.AppendBool(append(dst, `,"in_doubt":`...), f.InDoubt)
	return append(dst, '}')
}

// appendRecord appends everything except the braces. content is the name of the value's field.
func appendRecord(dst []byte, r *omnibus.Record, content string) []byte {
	dst = appendBytes(dst, "key", r.Key)
	dst = appendBytes(append(dst, ','), content, r.Value)
	return appendMetadataFields(dst, r)
}

// appendMetadataFields appends the fields of a record other than key and value.
func appendMetadataFields(dst []byte, r *omnibus.Record) []byte {
	if partition, ok := r.Partition.Explicit(); ok {
		dst = strconv.AppendInt(append(dst, `,"partition":`...), int64(partition), 10)
	}
	if !r.Timestamp.IsZero() {
		dst = strconv.AppendInt(append(dst, `,"timestamp":`...), r.Timestamp.UnixMilli(), 10)
	}
	if len(r.Headers) > 0 {
		dst = AppendHeaders(append(dst, `,"headers":`...), r.Headers)
	}
	if r.Topic != "" {
		dst = appendText(append(dst, `,"topic":`...), r.Topic)
	}
	return dst
}

// AppendHeaders appends the array that envelopes have as "headers".
func AppendHeaders(dst []byte, headers []omnibus.Header) []byte {
	dst = append(dst, '[')
	for i, header := range headers {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendBytes(append(dst, '{'), "key", []byte(header.Key))
		dst = append(appendBytes(append(dst, ','), "value", header.Value), '}')
	}
	return append(dst, ']')
}

// appendBytes appends a field with its name. The content is null, a string, or base64 with 64 added to the name.
func appendBytes(dst []byte, name string, value []byte) []byte {
	dst = append(append(dst, '"'), name...)
	switch {
	case value == nil:
		return append(dst, `":null`...)
	case utf8.Valid(value):
		return appendText(append(dst, `":`...), value)
	}
	dst = base64.StdEncoding.AppendEncode(append(dst, `64":"`...), value)
	return append(dst, '"')
}

// appendText appends a JSON string. It replaces invalid UTF-8, which only file names and messages can have here.
func appendText[text string | []byte](dst []byte, s text) []byte {
	dst, _ = jsontext.AppendQuote(dst, s)
	return dst
}
