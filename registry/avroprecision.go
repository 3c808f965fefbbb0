package registry

import (
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// mayLosePrecision reports whether the avro package changes some values of a Go type when it writes them.
func (t *avroType) mayLosePrecision(g reflect.Type) bool {
	switch {
	case t.logical != "":
		return g == reflect.TypeFor[time.Duration]()
	case t.kind != "float" && t.kind != "double":
		return false
	}
	switch g.Kind() {
	case reflect.Int32, reflect.Uint32, reflect.Float64:
		return t.kind == "float"
	case reflect.Int, reflect.Int64, reflect.Uint, reflect.Uint64:
		return true
	}
	return g == reflect.TypeFor[json.Number]()
}

// checkPrecision returns an error if the avro package would write a number as another one.
func (t *avroType) checkPrecision(v reflect.Value) error {
	switch {
	case !t.mayLosePrecision(v.Type()):
		return nil
	case t.logical != "":
		return t.checkDuration(time.Duration(v.Int()))
	case t.isExactFast(v):
		return nil
	case v.Kind() == reflect.String:
		_, err := t.parseFloatValue(jsonNumber(v.String()))
		return err
	case v.CanFloat():
		_, err := t.parseFloat(numberText(v))
		return err
	}
	text := numberText(v)
	f, _ := strconv.ParseFloat(text, t.floatBits())
	if strconv.FormatFloat(f, 'f', 0, 64) != text { // all digits of the float
		return t.roundingError(text, f)
	}
	return nil
}

// checkDuration returns an error for a time.Duration that is not a time of day, or that is finer than the type.
func (t *avroType) checkDuration(d time.Duration) error {
	unit := map[string]time.Duration{"time-millis": time.Millisecond, "time-micros": time.Microsecond}[t.logical]
	switch {
	case unit == 0:
		return &mismatchError{text: "want " + t.String() + ", such as a time.Time, got the time.Duration " + d.String()}
	case d < 0 || d >= 24*time.Hour:
		return &mismatchError{text: "want " + t.String() + ", a time of day, got " + d.String() +
			": for other durations use a long in the schema, which then holds nanoseconds"}
	case d%unit != 0:
		return &mismatchError{text: "want " + t.String() + ", got " + d.String() + ", which would become " + d.Truncate(unit).String() +
			": round it yourself, or use a more precise type in the schema"}
	}
	return nil
}

// isExactFast is a fast check for numbers that keep all their digits, as most do.
func (t *avroType) isExactFast(v reflect.Value) bool {
	limit := int64(1) << 53
	if t.kind == "float" {
		limit = 1 << 24
	}
	switch {
	case v.CanInt():
		return v.Int() >= -limit && v.Int() <= limit
	case v.CanUint():
		return v.Uint() <= uint64(limit)
	case v.CanFloat():
		f := float32(v.Float())
		return v.Float() == 0 || f != 0 && !math.IsInf(float64(f), 0)
	}
	return false
}

func isGoNumber(v reflect.Value) bool {
	return v.CanInt() || v.CanUint() || v.CanFloat() || v.Type() == reflect.TypeFor[json.Number]()
}

// numberText returns the JSON form of a Go number, or "" if v is not a number.
func numberText(v reflect.Value) string {
	switch {
	case v.CanInt():
		return strconv.FormatInt(v.Int(), 10)
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10)
	case v.CanFloat():
		return string(appendNumber(nil, v.Float(), v.Type().Bits()))
	case v.Type() == reflect.TypeFor[json.Number]():
		return v.String()
	}
	return ""
}

// unionBranchForNumber returns the branch of a union as which the avro package writes a Go number: the one of the number's own kind, or
// else the first one that accepts it.
func (t *avroType) unionBranchForNumber(v reflect.Value) *avroType {
	if null, ok := t.nullBranch(); ok && len(t.branches) == 2 {
		return t.branches[1-null]
	}
	text, own := jsonNumber(numberText(v)), ""
	switch v.Kind() {
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Uint8, reflect.Uint16:
		own = "int"
	case reflect.Int, reflect.Int64, reflect.Uint, reflect.Uint32, reflect.Uint64:
		own = "long"
	case reflect.Float32:
		own = "float"
	case reflect.Float64:
		own = "double"
	}
	var first *avroType
	for _, b := range t.branches {
		switch b.kind {
		case "int", "long":
			if _, ok := b.parseInteger(text); !ok {
				continue
			}
		case "float", "double":
		default:
			continue
		}
		if b.kind == own {
			return b
		}
		if first == nil {
			first = b
		}
	}
	return first
}

// parseFloatValue parses a float or double, and the three values for which JSON has no number. A whole number may be an id, so it must
// keep its digits. A fraction is rounded to the nearest value, as in other JSON parsers.
func (t *avroType) parseFloatValue(v *jsonValue) (float64, error) {
	if v.isString() {
		switch v.text {
		case "NaN":
			return math.Float64frombits(0x7ff8 << 48), nil // Java's NaN; other bytes could mean another partition
		case "Infinity":
			return math.Inf(1), nil
		case "-Infinity":
			return math.Inf(-1), nil
		}
	}
	text, ok := numberString(v)
	if !ok {
		return 0, newMismatchError(t.String(), v)
	}
	f, err := t.parseFloat(text)
	if err != nil || len(text) < len("16777217") || strings.ContainsAny(text, ".eE") {
		return f, err
	}
	// 16777217 is the first integer that a float rounds. The number must be equal only in the digits that the text has:
	// JavaScript writes 2^70 as 1180591620717411300000.
	digits := significantDigits(text)
	if significantDigits(strconv.FormatFloat(f, 'e', max(len(digits), 1)-1, 64)) != digits {
		return 0, t.roundingError(text, f)
	}
	return f, nil
}

// parseFloat returns the float or double nearest to a number, or an error if the number is out of range.
func (t *avroType) parseFloat(text string) (float64, error) {
	f, err := strconv.ParseFloat(text, t.floatBits())
	if err != nil || f == 0 && significantDigits(text) != "" {
		return 0, t.roundingError(text, f)
	}
	return f, nil
}

// significantDigits returns the digits of a number without leading and trailing zeros.
func significantDigits(text string) string {
	if i := strings.IndexAny(text, "eE"); i >= 0 {
		text = text[:i]
	}
	return strings.Trim(strings.Replace(strings.TrimLeft(text, "+-"), ".", "", 1), "0")
}

func (t *avroType) roundingError(text string, f float64) error {
	return &mismatchError{text: "want " + t.String() + ", got " + truncate(text, excerptBytesMax) + ", which would become " +
		string(appendNumber(nil, f, t.floatBits())) + ": round it yourself, or use a more precise type in the schema"}
}

// floatBits returns the size of a float or double.
func (t *avroType) floatBits() int {
	if t.kind == "float" {
		return 32
	}
	return 64
}
