package registry

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/omnibus-kafka/omnibus/serde"
)

// Forms in which Confluent's clients store a record's schema. For Protobuf schemas, the path to the message follows.
//
//	in front of key or value     00  iiiiiiii
//	in a header                  01  gggggggg-gggg-gggg-gggg-gggggggggggg
//	path [0], the usual one      00
//	path [2, 1]                  04  04 02      zigzag: the number of steps, then each step
const (
	magicID     = 0
	magicGUID   = 1
	idBytes     = 5
	guidBytes   = 17
	keyHeader   = "__key_schema_id"
	valueHeader = "__value_schema_id"
	indexesMax  = 64 // nesting of messages
)

func schemaHeaderName(isKey bool) string {
	if isKey {
		return keyHeader
	}
	return valueHeader
}

// wirePrefix returns the bytes that precede a record with this schema.
func (s *Schema) wirePrefix(indexes []int) ([]byte, error) {
	if s.ID <= 0 {
		return nil, fmt.Errorf("registry: %v has no id: use a schema returned by Register, Lookup or another Client method", s)
	}
	return appendMessageIndexes(binary.BigEndian.AppendUint32([]byte{magicID}, uint32(s.ID)), indexes), nil
}

// schemaIDHeader returns the value of the header that is used instead of a frame.
func (s *Schema) schemaIDHeader(indexes []int) ([]byte, error) {
	guid, err := hex.DecodeString(strings.ReplaceAll(s.GUID, "-", ""))
	if err != nil || len(guid) != guidBytes-1 {
		return nil, fmt.Errorf("registry: %v has no GUID for the header (%q): Confluent Platform 8 and newer provide one; "+
			"do not use IDInHeader with other registries", s, s.GUID)
	}
	return appendMessageIndexes(append([]byte{magicGUID}, guid...), indexes), nil
}

// appendMessageIndexes appends the path to a message. It appends nothing if indexes is nil.
func appendMessageIndexes(b []byte, indexes []int) []byte {
	switch {
	case indexes == nil:
		return b
	case len(indexes) == 1 && indexes[0] == 0:
		return append(b, 0)
	}
	b = binary.AppendVarint(b, int64(len(indexes)))
	for _, i := range indexes {
		b = binary.AppendVarint(b, int64(i))
	}
	return b
}

// cutMessageIndexes reads the path that precedes a message.
func cutMessageIndexes(b []byte) (indexes []int, rest []byte, err error) {
	count, n := binary.Varint(b)
	if n <= 0 || count < 0 || count > indexesMax {
		return nil, nil, fmt.Errorf("registry: %w: the Protobuf message indexes are missing after the schema id", ErrFrame)
	}
	b = b[n:]
	if count == 0 {
		return []int{0}, b, nil
	}
	for range count {
		i, n := binary.Varint(b)
		if n <= 0 || i < 0 || i > 1<<20 {
			return nil, nil, fmt.Errorf("registry: %w: the Protobuf message indexes are invalid", ErrFrame)
		}
		indexes, b = append(indexes, int(i)), b[n:]
	}
	return indexes, b, nil
}

// schemaRef identifies a record's schema.
type schemaRef struct {
	id       int
	guid     string // set instead of id
	path     []byte // the path to a Protobuf message and, unless inHeader is set, the message after it
	inHeader bool
	content  []byte // the record's content, without the frame for Avro and JSON
}

// SchemaIDOf returns the id or else the GUID of the schema that a record's key or value names, in front of data or in m.Headers. It does
// not ask the registry. The error matches ErrFrame if data is not null.
func SchemaIDOf(m serde.Meta, data []byte) (id int, guid string, err error) {
	ref, err := parseSchemaRef(m, data)
	return ref.id, ref.guid, err
}

// parseSchemaRef reads the schema's header or, without one, the frame. If there are several headers, the last one counts, as in Java.
func parseSchemaRef(m serde.Meta, data []byte) (schemaRef, error) {
	var header []byte
	if m.Headers.Len() > 0 {
		name := schemaHeaderName(m.IsKey)
		for key, value := range m.Headers.All() {
			if key == name {
				header = value
			}
		}
	}
	switch {
	case len(header) >= guidBytes && header[0] == magicGUID:
		return schemaRef{guid: formatGUID(header[1:guidBytes]), path: header[guidBytes:], inHeader: true, content: data}, nil
	case len(header) >= idBytes && header[0] == magicID:
		return schemaRef{id: int(binary.BigEndian.Uint32(header[1:])), path: header[idBytes:], inHeader: true, content: data}, nil
	case data == nil:
		return schemaRef{}, errors.New("registry: null has no schema: it is a tombstone, so check for it first")
	case len(data) < idBytes || data[0] != magicID:
		return schemaRef{}, fmt.Errorf("registry: %w: want a zero byte and the schema's id, got %d bytes that begin with % x",
			ErrFrame, len(data), data[:min(len(data), idBytes)])
	}
	rest := data[idBytes:]
	return schemaRef{id: int(binary.BigEndian.Uint32(data[1:])), path: rest, content: rest}, nil
}

// cutProtoMessage returns the path to a record's Protobuf message, and the message.
func (k *schemaRef) cutProtoMessage() (indexes []int, content []byte, err error) {
	indexes, rest, err := cutMessageIndexes(k.path)
	if k.inHeader {
		rest = k.content
	}
	return indexes, rest, err
}

// formatGUID returns the text form of a GUID.
func formatGUID(guid []byte) string {
	h := hex.EncodeToString(guid)
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}
