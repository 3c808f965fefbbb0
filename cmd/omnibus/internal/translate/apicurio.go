package translate

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/omnibus-kafka/omnibus"
)

// Apicurio's serializers have ids of their own, with eight bytes. Confluent's API does not know them.
const (
	apicurioPrefix     = "apicurio."
	apicurioFrameBytes = 9
)

// checkNoApicurioID returns an error if a part of a record has such an id, in a header or in front of its content.
func (t *Translator) checkNoApicurioID(r *omnibus.Record, p part) error {
	for _, header := range r.Headers {
		if isApicurioIDHeader(header.Key, p) {
			return apicurioError(p, "in the header "+header.Key)
		}
	}

	mayBeBinaryKey := p == key && t.options.Parts == Auto
	if !mayBeBinaryKey && beginsWithApicurioID(*p.of(r)) {
		return apicurioError(p, "in its first nine bytes")
	}
	return nil
}

func isApicurioIDHeader(name string, p part) bool {
	rest, isApicurios := strings.CutPrefix(name, apicurioPrefix)
	return isApicurios && (rest == p.String()+".globalId" || rest == p.String()+".contentId")
}

// beginsWithApicurioID takes only ids of up to 32 bits, which Confluent's format would read as 0.
func beginsWithApicurioID(data []byte) bool {
	if len(data) < apicurioFrameBytes || data[0] != magicNumber {
		return false
	}
	id := binary.BigEndian.Uint64(data[1:])
	return id > 0 && id>>31 == 0
}

func apicurioError(p part, where string) error {
	return fmt.Errorf("the %v has a schema id in Apicurio's own format, %s, which a copy cannot translate, and in another registry the id means "+
		"another schema: if the target's registry has the same ids, or the %[1]v has no schema, add --translate none", p, where)
}
