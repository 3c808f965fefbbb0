package registry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// protoEncoder returns an encoder that converts Protobuf's JSON form to one of the schema's messages.
func (s *Schema) protoEncoder(o *options) (encoder[[]byte], []int, error) {
	file, err := s.protoFileDescriptor()
	if err != nil {
		return nil, nil, err
	}
	name := o.message
	if name != "" && file.FindDescriptorByName(protoreflect.FullName(name)) == nil { // the name may lack the package
		if full := file.Package().Append(protoreflect.Name(name)); file.FindDescriptorByName(full) != nil {
			name = string(full)
		}
	}
	message, indexes, err := s.findMessage(name)
	if err != nil {
		return nil, nil, err
	}
	from := protojson.UnmarshalOptions{Resolver: linker.ResolverFromFile(file.File)}
	digits := minInexactDigits(message, make(map[protoreflect.FullName]bool))
	writer := newProtoWriter(message, from, make(map[protoreflect.FullName]*protoWriter))
	return func(dst, text []byte) ([]byte, error) {
		p := newJSONParser()
		defer p.release()
		v := p.parse(text)
		if v != nil {
			if out, ok := writer.appendMessage(dst, v); ok {
				return out, nil
			}
		}
		out, err := writer.appendWithProtoJSON(dst, text)
		if err != nil && v != nil {
			normalizeMessageTimes(message, v)
			if again, errAgain := writer.appendWithProtoJSON(dst, appendJSON(nil, v)); errAgain == nil {
				out, err = again, nil
			}
		}
		if err != nil {
			err = mismatchFromProtoJSON(text, err)
		} else if v != nil && hasLongNumber(text, digits) {
			err = checkMessageNumbers(message, v)
		}
		if err != nil {
			return nil, withPackagePrefix(err)
		}
		return out, nil
	}, indexes, nil
}

// appendWithProtoJSON encodes a message's JSON with the protojson package.
func (w *protoWriter) appendWithProtoJSON(dst, text []byte) ([]byte, error) {
	m := dynamicpb.NewMessage(w.descriptor)
	if err := w.options.Unmarshal(text, m); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, m)
}

// protoToJSON converts a record's message to JSON, with the field names of the schema.
func (s *Schema) protoToJSON(k *schemaRef) ([]byte, error) {
	indexes, content, err := k.cutProtoMessage()
	if err != nil {
		return nil, err
	}
	message, err := s.messageAt(indexes)
	if err != nil {
		return nil, err
	}
	file, err := s.protoFileDescriptor()
	if err != nil {
		return nil, err
	}
	resolver := linker.ResolverFromFile(file.File)
	m := dynamicpb.NewMessage(message)
	if err := (proto.UnmarshalOptions{Resolver: resolver}).Unmarshal(content, m); err != nil {
		return nil, err
	}
	out, err := protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true, Resolver: resolver}.Marshal(m)
	if err != nil {
		return nil, err
	}
	compact := bytes.NewBuffer(make([]byte, 0, len(out)))
	err = json.Compact(compact, out) // protojson inserts random spaces
	return compact.Bytes(), err
}

// protoErrorPosition matches the position in an error of protojson.
var protoErrorPosition = regexp.MustCompile(`^(?:proto:)?\s*(?:syntax error )?\(line (\d+):(\d+)\):\s*`)

// mismatchFromProtoJSON converts an error of protojson to one with a path instead of a line number.
func mismatchFromProtoJSON(text []byte, err error) error {
	words := strings.ReplaceAll(err.Error(), "\u00a0", " ")
	words = strings.TrimSpace(strings.TrimPrefix(words, "proto:"))
	at := protoErrorPosition.FindStringSubmatch(words)
	if at == nil {
		return &mismatchError{text: words}
	}
	line, _ := strconv.Atoi(at[1])
	column, _ := strconv.Atoi(at[2])
	return &mismatchError{pathAt(text, line, column), words[len(at[0]):]}
}

// pathAt returns the path to the value at a line and column of JSON.
func pathAt(text []byte, line, column int) string {
	offset := 0
	for ; line > 1; line-- {
		offset += bytes.IndexByte(text[offset:], '\n') + 1
	}
	for ; column > 1; column-- { // columns count characters
		_, size := utf8.DecodeRune(text[offset:])
		offset += size
	}
	path, _ := findPath(json.NewDecoder(bytes.NewReader(text)), int64(offset))
	return path
}

// findPath reads a value up to an offset. If the offset is in the value, found is set and path is the path from the value to the
// offset.
func findPath(d *json.Decoder, offset int64) (path string, found bool) {
	token, err := d.Token()
	if err != nil || d.InputOffset() > offset {
		return "", true
	}
	switch token {
	case json.Delim('{'):
		for d.More() {
			key, err := d.Token()
			if err != nil {
				return "", true
			}
			inside, found := "", d.InputOffset() > offset
			if !found {
				inside, found = findPath(d, offset)
			}
			if found {
				return fieldPathSegment(fmt.Sprint(key)) + inside, true
			}
		}
		d.Token()
	case json.Delim('['):
		for i := 0; d.More(); i++ {
			if inside, found := findPath(d, offset); found {
				return itemPathSegment(i) + inside, true
			}
		}
		d.Token()
	}
	return "", d.InputOffset() > offset
}
