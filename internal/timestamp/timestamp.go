// Package timestamp parses times in data, and converts them to the timestamps of records. Kafka counts milliseconds since 1970.
// A number in another unit would move the record to another century, where retention deletes it at once or never. So such
// numbers are rejected.
package timestamp

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// UnitError means that a number is a time in another unit than milliseconds.
type UnitError struct {
	// Unit is the unit that the number is in, such as "seconds".
	Unit string
	// ToMillis is the jq expression that converts it to milliseconds, such as "*1000". It is empty for a calendar time.
	ToMillis string
}

// Error returns a text with both units.
func (e *UnitError) Error() string {
	return fmt.Sprintf("it is in %s and should be in milliseconds since 1970", e.Unit)
}

// calendarUnit is the unit of a time without separators.
const calendarUnit = "calendar form (yyyyMMddHHmmss)"

// CheckMillis returns a *UnitError for a number that is a calendar time without separators, or a time from 1973 to 2286 in another
// unit. As milliseconds, that would be in the first months of 1970, or after the year 5000.
func CheckMillis(n float64) error {
	switch n = math.Abs(n); {
	case IsCompactDateWithFraction(n):
		return &UnitError{Unit: calendarUnit}
	case n >= 1e8 && n < 1e10:
		return &UnitError{"seconds", "*1000"}
	case n >= 1e14 && n < 1e17:
		return &UnitError{"microseconds", "/1000"}
	case n >= 1e17:
		return &UnitError{"nanoseconds", "/1000000"}
	}
	return nil
}

// IsCompactDate reports whether a number is a calendar time without separators, such as 20260302 or 20260302061000.
func IsCompactDate(n int64) bool {
	var digits [20]byte
	_, ok := parseCompactDate(string(strconv.AppendInt(digits[:0], n, 10)))
	return ok
}

// IsCompactDateWithFraction is IsCompactDate, but allows a fraction after the seconds, with or without a point.
func IsCompactDateWithFraction(n float64) bool {
	if n < 1e13 {
		return n > 0 && n == math.Trunc(n) && IsCompactDate(int64(n))
	}
	if n >= 1e23 {
		return false
	}
	var digits [24]byte
	_, ok := parseCompactDate(string(strconv.AppendFloat(digits[:0], n, 'f', 0, 64)[:secondsDigits]))
	return ok
}

var unitNames = map[time.Duration]string{
	time.Second: "seconds", time.Millisecond: "milliseconds", time.Microsecond: "microseconds", time.Nanosecond: "nanoseconds",
}

// LikelyUnit returns what a count of units since 1970 probably is instead, or "" if there is no doubt. It is for times in data, which
// unlike a record's timestamp may be far from the present: only a time from 2001 to 2099 in another unit is in doubt.
func LikelyUnit(n int64, unit time.Duration) string {
	const from, to = 1e9, 4.1e9 // seconds
	if IsCompactDate(n) {
		return "a calendar time without separators"
	}
	for other := time.Second; other > 0; other /= 1000 {
		if seconds := n / int64(time.Second/other); other != unit && seconds >= from && seconds < to {
			return "in " + unitNames[other]
		}
	}
	return ""
}

// Layouts of times with and without a time zone, after normalize. Each may have a fraction after the seconds.
var (
	zonedLayouts = []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07", "2006-01-02T15:04Z07:00", "2006-01-02T15:04Z0700",
		"2006-01-02T15:04Z07", "2006/1/2T15:04:05Z07:00", "2006/1/2T15:04:05Z0700", "2006/1/2T15:04Z07:00"}
	localLayouts = []string{"2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly, "2006/1/2T15:04:05", "2006/1/2T15:04", "2006/1/2"}
)

// normalize normalizes a time: a T follows the date, and there is no space before the zone.
func normalize(text string) string {
	date, rest, found := strings.Cut(text, " ")
	if !found {
		return text
	}
	if !strings.Contains(date, "T") {
		date += "T"
	}
	if clock, isUTC := strings.CutSuffix(rest, "UTC"); isUTC {
		rest = clock + "Z"
	}
	return date + strings.Replace(rest, " ", "", 1)
}

// ParseAny parses a time in the forms of databases, programs, logs and spreadsheets, with the year first or the month's name. If it has
// no time zone, UTC is used.
func ParseAny(text string) (at time.Time, zoned, ok bool) {
	if whole, fraction, _ := strings.Cut(text, "."); isDigits(whole) && isDigits(fraction) {
		at, ok = parseCompactTimestamp(text)
		return at, false, ok
	}
	if at, zoned, ok = parseISO(normalize(text)); ok || len(text) > timeTextMax {
		return at, zoned, ok
	}
	return parseISO(toISO(text))
}

// timeTextMax is more than the length of any time, so that long texts are not searched.
const timeTextMax = 128

func parseISO(text string) (at time.Time, zoned, ok bool) {
	clock := strings.IndexByte(text, ':')
	zoned = clock >= 0 && strings.ContainsAny(text[clock:], "+-Z")
	layouts := localLayouts
	if zoned {
		layouts = zonedLayouts
	}
	for _, layout := range layouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at, zoned, true
		}
	}
	return time.Time{}, false, false
}

// Error is the reason why a time is ambiguous or invalid, or cannot be a record's timestamp.
type Error struct {
	// What is the problem, Fix what to do about it.
	What, Fix string
}

// Error returns both in one line.
func (e *Error) Error() string { return e.What + ": " + e.Fix }

// ErrNoTime means that a text is not a time.
var ErrNoTime = errors.New("no time")

// DaysMax is the limit below which a number may count days, as in spreadsheets. As a number of days, it is in the year 4637.
const DaysMax = 1e6

// Parse converts a text to a record's timestamp. The text is a time as for ParseInZone, or a number of milliseconds since 1970.
func Parse(text string, zone *time.Location) (time.Time, error) {
	if err := ambiguousDigitsError(text); err != nil {
		return time.Time{}, err
	}
	millis, notNumber := strconv.ParseInt(text, 10, 64)
	if notNumber == nil && (millis == 0 || millis >= DaysMax) && CheckMillis(float64(millis)) == nil {
		return time.UnixMilli(millis), nil
	}
	at, err := ParseInZone(text, zone)
	if at = at.Truncate(time.Millisecond); err == nil && at.UnixMilli() < 0 {
		err = &Error{strconv.Quote(text) + " is before 1970", "Kafka does not support such timestamps"}
	}
	return at, err
}

// ParseInZone parses a time like ParseAny. zone is the time zone for a time without one. If zone is nil, such a time is rejected, because
// its meaning would depend on the machine. The error is ErrNoTime or an *Error.
func ParseInZone(text string, zone *time.Location) (time.Time, error) {
	switch at, zoned, ok := ParseAny(text); {
	case !ok:
		return parseWithZoneName(text, zone)
	case zoned:
		return at, nil
	case zone == nil:
		return at, &Error{strconv.Quote(text) + " has no time zone", "specify --time-zone, such as UTC or Europe/Berlin"}
	default:
		return localToInstant(zone, at, text)
	}
}

// localToInstant returns the moment at which clocks in the zone show the given time, which was parsed as UTC. text is used in errors.
func localToInstant(zone *time.Location, clock time.Time, text string) (time.Time, error) {
	shows := func(at time.Time) bool {
		_, offset := at.In(zone).Zone()
		return at.Add(time.Duration(offset) * time.Second).Equal(clock)
	}
	at := time.Date(clock.Year(), clock.Month(), clock.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), zone)
	switch {
	case !shows(at):
		return at, &Error{fmt.Sprintf("%q does not exist in %s, because clocks were put forward", text, zone), "correct it"}
	case shows(at.Add(time.Hour)), shows(at.Add(-time.Hour)):
		return at, &Error{fmt.Sprintf("%q occurs twice in %s, because clocks were put back", text, zone), "write it with its offset, such as +01:00"}
	}
	return at, nil
}

// lazyPattern compiles a regular expression when it is first needed, which in most programs is never.
func lazyPattern(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

// zoneName matches the abbreviation of a zone after a time of day.
var zoneName = lazyPattern(`(:\d\d(?:[.,]\d+)?(?: [AP]M)?) ([A-Z]{3,5})( \d{4})?$`)

// parseWithZoneName is ParseInZone for a time such as Java's "Mon Mar 02 06:10:00 CST 2026". CST is one of three zones, so zone decides.
func parseWithZoneName(text string, zone *time.Location) (time.Time, error) {
	match := zoneName().FindStringSubmatch(text[:min(len(text), timeTextMax)])
	if match == nil {
		return time.Time{}, ErrNoTime
	}
	clock, zoned, ok := ParseAny(zoneName().ReplaceAllString(text, "$1$3"))
	if !ok || zoned {
		return time.Time{}, ErrNoTime
	}
	const fix = "specify its region, for example with --time-zone Asia/Shanghai or America/Chicago"
	if zone == nil {
		return clock, &Error{fmt.Sprintf("in %q, %s may stand for several zones", text, match[2]), fix}
	}
	at, err := localToInstant(zone, clock, text)
	for _, candidate := range []time.Time{at, at.Add(-time.Hour), at.Add(time.Hour)} { // the name also settles an hour that came twice
		if name, offset := candidate.In(zone).Zone(); name == match[2] && candidate.Add(time.Duration(offset)*time.Second).Equal(clock) {
			return candidate, nil
		}
	}
	// For many regions Java has names such as SGT, and the database only the offset.
	if name, _ := at.In(zone).Zone(); name != zone.String() && strings.ContainsAny(name, "+-") {
		return at, err
	}
	return clock, &Error{fmt.Sprintf("in %q, %s is not the name of that time in %s", text, match[2], zone), fix}
}
