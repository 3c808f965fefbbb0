package registry

import (
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"time"

	"github.com/twmb/avro"
)

// ownAvro returns the schema for Go values. In a union, the avro package writes every value that has a text form as a string,
// even if a later branch has the value's own type: a timestamp for a time.Time, a decimal for a big.Rat. So such strings get a
// logical type here that refuses these values.
func (s *Schema) ownAvro() (*avro.Schema, error) {
	schema, err := s.avro()
	if err != nil {
		return nil, err
	}
	root := schema.Root().ExpandReferences()
	if !markTexts(root) {
		return schema, nil
	}
	return root.Schema(avro.WithLaxNames(nil), refusing[time.Time](noTime), refusing[big.Rat](noNumber),
		refusing[time.Time](noTime+noNumber), refusing[big.Rat](noTime+noNumber))
}

const (
	noTime   = "omnibus-no-time"
	noNumber = "omnibus-no-number"
)

func refusing[T any](logical string) avro.CustomType {
	return avro.CustomType{LogicalType: logical, AvroType: "string", GoType: reflect.TypeFor[T](),
		Encode: func(any, *avro.SchemaNode) (any, error) {
			return nil, fmt.Errorf("a %v is no text in a union that has a type for it", reflect.TypeFor[T]())
		}}
}

// markTexts marks the strings in unions that also have a timestamp or a decimal, and reports whether there are any.
func markTexts(n *avro.SchemaNode) (found bool) {
	if n == nil {
		return false
	}
	for i := range n.Fields {
		found = markTexts(&n.Fields[i].Type) || found
	}
	found = markTexts(n.Items) || found
	found = markTexts(n.Values) || found
	var text *avro.SchemaNode
	mark := ""
	for i := range n.Branches {
		b := &n.Branches[i]
		found = markTexts(b) || found
		switch {
		case b.Type == "string" && b.LogicalType != "uuid":
			text = b
		case b.Type == "long" && strings.Contains(b.LogicalType, "timestamp-"):
			mark = noTime + strings.TrimPrefix(mark, noTime)
		case strings.HasSuffix(b.LogicalType, "decimal"):
			mark = strings.TrimSuffix(mark, noNumber) + noNumber
		}
	}
	if text == nil || mark == "" {
		return found
	}
	text.LogicalType = mark
	return true
}
