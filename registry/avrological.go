package registry

import (
	"encoding/binary"
	"encoding/hex"
	"math/big"
	"math/bits"
	"strconv"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// Layouts of times without a zone.
const (
	localTimeLayout = "2006-01-02T15:04:05.999999999"
	timeOfDayLayout = "15:04:05.999999999"
)

// appendLogical writes a value of a logical type. Times may be text or Avro's number, decimals are numbers.
func (t *avroType) appendLogical(dst []byte, v *jsonValue) ([]byte, error) {
	switch t.logical {
	case "decimal":
		return t.appendDecimal(dst, v)
	case "big-decimal":
		return t.appendBigDecimal(dst, v)
	case "uuid":
		return t.appendUUID(dst, v)
	}
	if v.isString() {
		if n, ok := t.parseTime(v.text); ok {
			return binary.AppendVarint(dst, n), nil
		}
	}
	n, ok := t.parseInteger(v)
	if !ok || t.logical == "date" && timestamp.IsCompactDate(n) {
		return nil, t.timeMismatchError(v)
	}
	if _, unit, isTimestamp := strings.Cut(t.logical, "timestamp-"); isTimestamp {
		if other := timestamp.LikelyUnit(n, timestampUnits[unit]); other != "" {
			return nil, &mismatchError{text: "want " + t.logical + ", got " + excerpt(v) + ", which is probably " + other +
				": write the time as a string such as " + strconv.Quote(t.formatTime(int64(exampleTime/timestampUnits[unit])))}
		}
	}
	return binary.AppendVarint(dst, n), nil
}

var timestampUnits = map[string]time.Duration{"millis": time.Millisecond, "micros": time.Microsecond, "nanos": time.Nanosecond}

// exampleTime is a time since 1970 for errors.
const exampleTime = 1_767_323_045 * time.Second

func (t *avroType) timeMismatchError(got *jsonValue) error {
	example := int64(1e9)
	if t.logical == "date" {
		example = 20_000 // days
	}
	want := t.String() + " such as " + strconv.Quote(t.formatTime(example))
	if got.isString() && strings.HasPrefix(t.logical, "timestamp-") {
		if _, zoned, ok := timestamp.ParseAny(got.text); ok && !zoned {
			want += ", with its time zone"
		}
	}
	return newMismatchError(want, got)
}

// parseTime parses a time and converts it to the type's unit. It truncates finer parts, as Java does.
func (t *avroType) parseTime(s string) (n int64, ok bool) {
	at, ok := t.parseTimeText(s)
	if !ok {
		return 0, false
	}
	switch {
	case t.logical == "date":
		return at.Unix() / 86400, true
	case strings.HasSuffix(t.logical, "millis"):
		return at.UnixMilli(), true
	case strings.HasSuffix(t.logical, "micros"):
		return at.UnixMicro(), true
	default:
		n = at.UnixNano()
		return n, time.Unix(0, n).Equal(at)
	}
}

// parseTimeText parses a time, also in the forms that are usual in tables and JSON lines. A timestamp must have a zone, and the
// other types must not.
func (t *avroType) parseTimeText(s string) (at time.Time, ok bool) {
	switch {
	case strings.HasPrefix(t.logical, "time-"):
		at, err := time.Parse(timeOfDayLayout, s)
		if err != nil {
			at, err = time.Parse("15:04", s)
		}
		return at.AddDate(1970, 0, 0), err == nil // the parsed time is in the year 0
	case strings.HasPrefix(t.logical, "local-"):
		s = strings.TrimSuffix(s, "Z")
	}
	at, zoned, ok := timestamp.ParseAny(s)
	isDay := at.Equal(at.Truncate(24 * time.Hour))
	return at, ok && zoned == strings.HasPrefix(t.logical, "timestamp-") && (t.logical != "date" || isDay)
}

// formatTime returns the text form of a time.
func (t *avroType) formatTime(n int64) string {
	var at time.Time
	switch {
	case t.logical == "date":
		return time.Unix(0, 0).UTC().AddDate(0, 0, int(n)).Format(time.DateOnly)
	case strings.HasSuffix(t.logical, "millis"):
		at = time.UnixMilli(n).UTC()
	case strings.HasSuffix(t.logical, "micros"):
		at = time.UnixMicro(n).UTC()
	default:
		at = time.Unix(0, n).UTC()
	}
	switch {
	case strings.HasPrefix(t.logical, "time-"):
		return at.Format(timeOfDayLayout)
	case strings.HasPrefix(t.logical, "local-"):
		return at.Format(localTimeLayout)
	default:
		return at.Format(time.RFC3339Nano)
	}
}

func (t *avroType) appendUUID(dst []byte, v *jsonValue) ([]byte, error) {
	s := v.text
	if !v.isString() || !isUUID(s) {
		return nil, t.uuidMismatchError(v)
	}
	if t.kind == "string" {
		return appendAvroString(dst, s), nil
	}
	raw, err := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	return append(dst, raw...), err
}

// isUUID reports whether a text has the form of a UUID.
func isUUID[T string | []byte](text T) bool {
	for i := range len(text) {
		c := text[i]
		isHex := c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'f'
		if hyphen := i == 8 || i == 13 || i == 18 || i == 23; hyphen && c != '-' || !hyphen && !isHex {
			return false
		}
	}
	return len(text) == 36
}

func (t *avroType) uuidMismatchError(got any) error {
	return newMismatchError(t.String()+` such as "cafe0000-0000-4000-8000-000000000001"`, got)
}

// appendDecimal writes a decimal number. It must not have more digits than the type.
func (t *avroType) appendDecimal(dst []byte, v *jsonValue) ([]byte, error) {
	text, ok := numberString(v)
	if !ok {
		return nil, newMismatchError(t.String(), v)
	}
	var raw []byte
	unscaled, ok := t.unscaledDecimal(text)
	if ok {
		raw, ok = appendTwosComplement(make([]byte, 0, 16), unscaled, t.size)
	}
	if !ok {
		return nil, newMismatchError(t.String()+": "+strconv.Itoa(t.precision)+" digits, "+strconv.Itoa(t.scale)+" of them after the decimal point", v)
	}
	switch {
	case t.kind == "bytes":
		return appendAvroString(dst, raw), nil
	case len(raw) != t.size:
		return nil, newMismatchError(t.String(), v)
	default:
		return append(dst, raw...), nil
	}
}

// appendBigDecimal writes a decimal number of any length, together with its scale.
func (t *avroType) appendBigDecimal(dst []byte, v *jsonValue) ([]byte, error) {
	text, ok := numberString(v)
	mantissa, exponent := text, 0
	if i := strings.IndexAny(text, "eE"); ok && i >= 0 {
		e, err := strconv.Atoi(text[i+1:])
		ok = err == nil && e <= exponentMax && e >= -exponentMax
		mantissa, exponent = text[:i], e
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	unscaled, isNumber := appendTwosComplement(nil, whole+fraction, 1)
	if !ok || !isNumber {
		return nil, newMismatchError(t.String(), v)
	}
	inner := binary.AppendVarint(appendAvroString(nil, unscaled), int64(len(fraction)-exponent))
	return appendAvroString(dst, inner), nil
}

// formatBigDecimal returns the text form of the output of appendBigDecimal.
func formatBigDecimal(raw []byte) (string, error) {
	r := avroReader{rest: raw}
	unscaled, err := r.readBytes()
	if err != nil {
		return "", err
	}
	scale, err := r.readLong()
	switch {
	case err != nil:
		return "", err
	case scale >= 0 && scale <= exponentMax:
		return formatDecimal(unscaled, int(scale)), nil
	}
	return formatDecimal(unscaled, 0) + "e" + strconv.FormatInt(-scale, 10), nil
}

// exponentMax bounds the number of zeros that an exponent can stand for.
const exponentMax = 1000

// unscaledDecimal returns the number without its decimal point: with a scale of 2, 12.3 is 1230. The caller must check that these are digits.
func (t *avroType) unscaledDecimal(text string) (string, bool) {
	mantissa, exponent := text, 0
	if i := strings.IndexAny(text, "eE"); i >= 0 {
		e, err := strconv.Atoi(text[i+1:])
		if err != nil || e > exponentMax || e < -exponentMax {
			return "", false
		}
		mantissa, exponent = text[:i], e
	}
	if strings.LastIndexByte(mantissa, '-') > 0 { // some programs write -5.00 as 5.00-, which must not become 5.00
		return "", false
	}
	whole, fraction, _ := strings.Cut(mantissa, ".")
	all := whole + fraction
	if strings.TrimLeft(all, "-") == "" { // "-" is not a number, but would become 0 with the zeros for the scale
		return "", false
	}
	zeros := t.scale - len(fraction) + exponent
	if zeros < 0 {
		cut := max(len(all)+zeros, 0)
		if strings.Trim(all[cut:], "-0") != "" {
			return "", false
		}
		if all = all[:cut]; all == "" || all == "-" {
			all = "0"
		}
	} else {
		all += strings.Repeat("0", zeros)
	}
	if len(strings.TrimLeft(all, "-0")) > t.precision {
		return "", false
	}
	return all, true
}

// appendTwosComplement appends an integer in two's complement, big endian, in at least size bytes.
func appendTwosComplement(dst []byte, digits string, size int) (_ []byte, ok bool) {
	if n, err := strconv.ParseInt(digits, 10, 64); err == nil { // a big.Int would take several allocations
		for i := max(bits.Len64(uint64(n^n>>63))/8+1, size) - 1; i >= 0; i-- {
			dst = append(dst, byte(n>>(8*i)))
		}
		return dst, true
	}
	n, ok := new(big.Int).SetString(digits, 10)
	if !ok {
		return nil, false
	}
	length := n.BitLen()/8 + 1
	if n.Sign() < 0 {
		length = new(big.Int).Not(n).BitLen()/8 + 1
	}
	length = max(length, size)
	if n.Sign() < 0 {
		n = new(big.Int).Add(n, new(big.Int).Lsh(big.NewInt(1), uint(8*length)))
	}
	return append(dst, n.FillBytes(make([]byte, length))...), true
}

// formatDecimal returns the text form of a decimal's bytes.
func formatDecimal(raw []byte, scale int) string {
	n := new(big.Int).SetBytes(raw)
	if len(raw) > 0 && raw[0]&0x80 != 0 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(raw))))
	}
	sign := ""
	if n.Sign() < 0 {
		sign = "-"
	}
	text := new(big.Int).Abs(n).String()
	if scale <= 0 {
		return sign + text
	}
	if len(text) <= scale {
		text = strings.Repeat("0", scale-len(text)+1) + text
	}
	return sign + text[:len(text)-scale] + "." + text[len(text)-scale:]
}
