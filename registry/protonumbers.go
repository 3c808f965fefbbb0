package registry

import (
	"math"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// minInexactDigits returns the number of digits of the first integer that a message may round: 16777217 for a float,
// 9007199254740993 for a double.
func minInexactDigits(d protoreflect.MessageDescriptor, seen map[protoreflect.FullName]bool) int {
	least := math.MaxInt
	if seen[d.FullName()] {
		return least
	}
	seen[d.FullName()] = true
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		switch f.Kind() {
		case protoreflect.FloatKind:
			least = min(least, len("16777217"))
		case protoreflect.DoubleKind:
			least = min(least, len("9007199254740993"))
		case protoreflect.MessageKind, protoreflect.GroupKind:
			least = min(least, minInexactDigits(f.Message(), seen))
		}
	}
	return least
}

// hasLongNumber reports whether an integer has at least the given number of digits. Fractions do not count, because they are
// rounded anyway.
func hasLongNumber(text []byte, digits int) bool {
	inRow := 0
	for i, c := range text {
		switch {
		case c < '0' || c > '9':
			inRow = 0
		case inRow == 0 && i > 0 && text[i-1] == '.':
			inRow = math.MinInt
		default:
			if inRow++; inRow >= digits {
				return true
			}
		}
	}
	return false
}

// checkMessageNumbers returns an error if protojson would round a number in a message's JSON for a float or a double.
func checkMessageNumbers(d protoreflect.MessageDescriptor, v *jsonValue) error {
	switch d.FullName() {
	case "google.protobuf.Struct", "google.protobuf.Value", "google.protobuf.ListValue":
		return checkUntypedNumbers(v)
	case "google.protobuf.FloatValue", "google.protobuf.DoubleValue":
		return checkValueNumbers(d.Fields().ByName("value"), v)
	}
	for _, value := range v.parts() {
		f := findField(d, value.key)
		if f == nil {
			continue
		}
		if err := checkFieldNumbers(f, value); err != nil {
			return prependPath(fieldPathSegment(value.key), err)
		}
	}
	return nil
}

func checkFieldNumbers(f protoreflect.FieldDescriptor, v *jsonValue) error {
	if f.IsMap() {
		for _, value := range v.parts() {
			if err := checkValueNumbers(f.MapValue(), value); err != nil {
				return prependPath(entryPathSegment(value.key), err)
			}
		}
		return nil
	}
	if f.IsList() {
		for i, value := range v.parts() {
			if err := checkValueNumbers(f, value); err != nil {
				return prependPath(itemPathSegment(i), err)
			}
		}
		return nil
	}
	return checkValueNumbers(f, v)
}

func checkValueNumbers(f protoreflect.FieldDescriptor, v *jsonValue) error {
	var err error
	switch {
	case v.isNull():
	case f.Message() != nil:
		err = checkMessageNumbers(f.Message(), v)
	case f.Kind() == protoreflect.FloatKind:
		_, err = floatType.parseFloatValue(v)
	case f.Kind() == protoreflect.DoubleKind:
		_, err = doubleType.parseFloatValue(v)
	}
	return err
}

// Protobuf's floats follow the same rules as Avro's.
var floatType, doubleType = &avroType{kind: "float"}, &avroType{kind: "double"}

// checkUntypedNumbers is checkMessageNumbers for JSON without a type, in which all numbers become doubles.
func checkUntypedNumbers(v *jsonValue) error {
	if v.isNumber() {
		_, err := doubleType.parseFloatValue(v)
		return err
	}
	for i, part := range v.parts() {
		if err := checkUntypedNumbers(part); err != nil && v.isArray() {
			return prependPath(itemPathSegment(i), err)
		} else if err != nil {
			return prependPath(fieldPathSegment(part.key), err)
		}
	}
	return nil
}
