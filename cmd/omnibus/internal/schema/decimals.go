package schema

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/omnibus-kafka/omnibus/registry"
)

// comparedMax is the number of records that a decimalCheck compares. A file in Avro's JSON shows that early.
const comparedMax = 1000

// decimalCheck finds input that may be in Avro's own JSON, in which a decimal in quotes has another value. The zero value finds none.
type decimalCheck struct {
	plain, avroJSON *registry.Codec
	left            int // records to compare
	warn            func(string)
}

func newDecimalCheck(schema *registry.Schema) decimalCheck {
	if schema == nil || cmp.Or(schema.Type, registry.TypeAvro) != registry.TypeAvro || !strings.Contains(schema.Text, `decimal"`) {
		return decimalCheck{}
	}
	unregistered := &registry.Schema{Text: schema.Text, References: schema.References, ID: unknownID}
	plain, err := registry.NewCodec(unregistered)
	if err != nil {
		return decimalCheck{}
	}
	avroJSON, _ := registry.NewCodec(unregistered, registry.AvroJSON())
	return decimalCheck{plain: plain, avroJSON: avroJSON, left: comparedMax}
}

// compare warns once if content is also valid as Avro's JSON, with other values.
func (c *decimalCheck) compare(content []byte) {
	if c.left == 0 || c.warn == nil {
		return
	}
	c.left--
	other, err := c.avroJSON.Encode(content)
	if err != nil {
		return
	}
	if made, err := c.plain.Encode(content); err == nil && !bytes.Equal(made, other) {
		c.left = 0
		c.warn(`decimals in quotes are read as numbers, "12" as 12; in Avro's own JSON, as avro-tools writes it, they are bytes with another value: ` +
			"add --avro-json for that, or write numbers without quotes")
	}
}

// fix returns advice for content that does not fit the schema, or "" unless it fits as Avro's JSON.
func (c *decimalCheck) fix(content []byte) string {
	if c.avroJSON == nil {
		return ""
	}
	if _, err := c.avroJSON.Encode(content); err != nil {
		return ""
	}
	return "correct it, or add --avro-json if the input is Avro's own JSON, as avro-tools writes it"
}
