package table

import (
	"fmt"
	"regexp"
)

// Doubt is a note about a cell that a schema accepts, but probably with another meaning than its writer's.
type Doubt struct {
	// Class is the class of the note. Format has a %s for the place.
	Class, Format string
}

var (
	hexBytes     = regexp.MustCompile(`^\\x([0-9a-f]{2})+$`)
	compactClock = regexp.MustCompile(`^([01]\d|2[0-3])[0-5]\d([0-5]\d)?$`)
	localNumber  = regexp.MustCompile(`^-?\d[\d.]*,\d[\d.,]*$`)
	anyFraction  = regexp.MustCompile(`^-?\d+[.,][\d.,]*\d$`)
)

// checkMeaning records the first doubt of each class about the cells of a schema's fields.
func (r *RowMapper) checkMeaning(form CellType, cell []byte) {
	if len(cell) == 0 || cell[0] != '\\' && cell[0] != '-' && (cell[0] < '0' || cell[0] > '9') {
		return
	}
	switch sign := r.numbers.decimalSign; {
	case cell[0] == '\\' && hexBytes.Match(cell):
		r.addDoubt(noteHex, "%.20s at %%s was sent as this text: if it is a bytea of Postgres, export it with encode(…, 'base64') for Protobuf, "+
			"or convert_from(…, 'LATIN1') for Avro", cell)
	case form == TimeOfDay && compactClock.Match(cell):
		r.addDoubt(noteClock, "%s at %%s counts as milliseconds or microseconds since midnight: if it has hours and minutes, write colons between them", cell)
	case (form == Any || form.has(OrNumber)) && sign == "" && localNumber.Match(cell):
		r.addDoubt(noteNumberText, "%.20s at %%s was sent as text, which the schema allows: --decimal-sign , or --decimal-sign . makes it a number", cell)
	case form == Text && sign == "," && anyFraction.Match(cell):
		r.addDoubt(noteNumberText, "%.20s at %%s was sent as it is, because the schema wants text: --decimal-sign applies only to numbers", cell)
	}
}

func (r *RowMapper) addDoubt(class, format string, cell []byte) {
	if !r.doubted[class] {
		if r.doubted == nil {
			r.doubted = make(map[string]bool)
		}
		r.doubted[class], r.doubts = true, append(r.doubts, Doubt{class, fmt.Sprintf(format, cell)})
	}
}

// TakeDoubts returns the doubts since the last call.
func (r *RowMapper) TakeDoubts() (doubts []Doubt) {
	doubts, r.doubts = r.doubts, nil
	return doubts
}
