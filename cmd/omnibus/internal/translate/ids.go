package translate

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/registry"
)

// The forms in which Confluent's clients name a schema. For Protobuf, the message indexes follow.
const (
	magicNumber = 0 // and four bytes, in front of the content or in a header
	magicGUID   = 1 // and sixteen bytes, in a header
	numberBytes = 5
	guidBytes   = 17
)

// part is the key or the value of a record.
type part int

const (
	key part = iota
	value
)

func (p part) String() string {
	if p == key {
		return "key"
	}
	return "value"
}

func (p part) other() part {
	if p == key {
		return value
	}
	return key
}

// of returns the field of a record.
func (p part) of(r *omnibus.Record) *[]byte {
	if p == key {
		return &r.Key
	}
	return &r.Value
}

func (p part) headerName() string {
	if p == key {
		return "__key_schema_id"
	}
	return "__value_schema_id"
}

// schemaID is what a part of a record names its schema by: a number, or else a GUID.
type schemaID struct {
	part     part
	inHeader bool
	number   uint32
	guid     [guidBytes - 1]byte
}

func (id schemaID) String() string {
	if id.number != 0 {
		return strconv.FormatUint(uint64(id.number), 10)
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", id.guid[:4], id.guid[4:6], id.guid[6:8], id.guid[8:10], id.guid[10:])
}

// size returns the number of bytes that the id takes in a record.
func (id schemaID) size() int {
	if id.number != 0 {
		return numberBytes
	}
	return guidBytes
}

// encodeFor returns the bytes that name s in the same form. A registry without GUIDs gets a number, which headers may have too.
func (id schemaID) encodeFor(s *registry.Schema) []byte {
	guid, err := hex.DecodeString(strings.ReplaceAll(s.GUID, "-", ""))
	hasGUID := err == nil && len(guid) == len(id.guid)
	if id.number == 0 && hasGUID {
		return append([]byte{magicGUID}, guid...)
	}
	return binary.BigEndian.AppendUint32([]byte{magicNumber}, uint32(s.ID))
}

// findID returns the id of a part, and the field of the record that begins with it. That is nil if there is no id. As in Java,
// the last header comes first.
func findID(r *omnibus.Record, p part) (id schemaID, field *[]byte) {
	for i, header := range slices.Backward(r.Headers) {
		if header.Key != p.headerName() {
			continue
		}
		id = schemaID{part: p, inHeader: true, number: numberIn(header.Value)}
		if id.number != 0 {
			return id, &r.Headers[i].Value
		}
		if len(header.Value) >= guidBytes && header.Value[0] == magicGUID {
			copy(id.guid[:], header.Value[1:])
			return id, &r.Headers[i].Value
		}
		break
	}

	field = p.of(r)
	id = schemaID{part: p, number: numberIn(*field)}
	if id.number == 0 {
		return id, nil
	}
	return id, field
}

// numberIn returns the id at the beginning of data, or 0. Registries use positive numbers of 32 bits.
func numberIn(data []byte) uint32 {
	if len(data) < numberBytes || data[0] != magicNumber {
		return 0
	}
	return uint32(max(int32(binary.BigEndian.Uint32(data[1:])), 0))
}
