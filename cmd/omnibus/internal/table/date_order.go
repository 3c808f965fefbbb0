package table

import (
	"fmt"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/timestamp"
)

// DateOrder is the order of day and month in a date that ends with its year. Empty means that it was not given.
type DateOrder string

// These are the orders.
const (
	DayFirst   DateOrder = "dmy"
	MonthFirst DateOrder = "mdy"
)

// yearLast matches such a date, and the time of day after it.
var yearLast = lazyRegexp(`^(\d\d?)[./-] ?(\d\d?)[./-] ?(\d{4})(?:,?([ T].*))?$`)

// YearFirst returns a time such as "25/11/2026 09:00" as "2026-11-25 09:00", and any other text as it is. The error is a
// *timestamp.Error.
func (o DateOrder) YearFirst(text string) (string, error) {
	if !strings.ContainsAny(text[:min(len(text), len("25/"))], "./-") { // spares most times the expression
		return text, nil
	}
	match := yearLast().FindStringSubmatch(text)
	if match == nil {
		return text, nil
	}

	dayFirst, isDayFirst := isoDate(match[3], match[2], match[1])
	monthFirst, isMonthFirst := isoDate(match[3], match[1], match[2])
	clock := match[4]
	switch {
	case o == DayFirst && isDayFirst:
		return dayFirst + clock, nil
	case o == MonthFirst && isMonthFirst:
		return monthFirst + clock, nil
	case o != "":
		return text, &timestamp.Error{What: fmt.Sprintf("%q is not a date in the order %s", text, o), Fix: "correct it, or check --date-order"}
	case isDayFirst && isMonthFirst:
		return text, &timestamp.Error{What: fmt.Sprintf("%q can be read as day and month, or month and day", text), Fix: "add --date-order dmy or --date-order mdy"}
	case isDayFirst:
		return text, errYearLast(text, DayFirst)
	case isMonthFirst:
		return text, errYearLast(text, MonthFirst)
	}
	return text, nil
}

func isoDate(year, month, day string) (date string, exists bool) {
	date = fmt.Sprintf("%s-%02s-%02s", year, month, day)
	_, err := time.Parse(time.DateOnly, date)
	return date, err == nil
}

func errYearLast(text string, order DateOrder) error {
	return &timestamp.Error{What: fmt.Sprintf("%q is not in the order year, month, day", text), Fix: "add --date-order " + string(order)}
}
