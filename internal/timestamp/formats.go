package timestamp

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// digitLayouts has the layouts of calendar times without separators, by their number of digits.
var digitLayouts = map[int]string{8: "20060102", 10: "2006010215", 12: "200601021504", 14: "20060102150405", 17: "20060102150405.000"}

// parseCompactDate parses digits such as 20260302061000 as a time from 1900 to 2199 in UTC. As counts since 1970, such numbers are
// far from the present in every unit.
func parseCompactDate(digits string) (time.Time, bool) {
	if digits < "19" || digits >= "22" {
		return time.Time{}, false
	}
	layout, ok := digitLayouts[len(digits)]
	if len(digits) == 17 {
		digits = digits[:14] + "." + digits[14:]
	}
	at, err := time.Parse(layout, digits)
	return at, ok && err == nil
}

// secondsDigits is the number of digits of a calendar time up to its seconds.
const secondsDigits = 14

func isDigits(text string) bool { return strings.Trim(text, "0123456789") == "" }

// looksLikeEpoch reports whether so many digits may also be microseconds or nanoseconds of this century.
func looksLikeEpoch(digits string) bool { return len(digits) == 16 || len(digits) == 19 }

// parseCompactTimestamp is parseCompactDate, but allows any fraction after the seconds that leaves no doubt.
func parseCompactTimestamp(text string) (time.Time, bool) {
	if len(text) <= secondsDigits || len(text) > secondsDigits+10 {
		return parseCompactDate(text)
	}
	fraction, hasPoint := strings.CutPrefix(text[secondsDigits:], ".")
	at, ok := parseCompactDate(text[:secondsDigits])
	nanos, err := strconv.Atoi((fraction + "000000000")[:9])
	return at.Add(time.Duration(nanos)), ok && err == nil && (hasPoint || !looksLikeEpoch(text))
}

// ambiguousDigitsError returns an *Error for digits that may be a calendar time which parseCompactTimestamp does not read.
func ambiguousDigitsError(text string) error {
	if len(text) < 8 || text[0] != '0' && len(text) < secondsDigits || !isDigits(text) {
		return nil
	}
	if _, ok := parseCompactDate(text[:min(len(text), secondsDigits)]); ok && looksLikeEpoch(text) {
		return &Error{text + " may be a calendar time, or a count of fractions of a second since 1970",
			fmt.Sprintf("write %q for the first, or milliseconds for the second", text[:secondsDigits]+"."+text[secondsDigits:])}
	}
	_, dayFirst := parseCompactDate(text[4:8] + text[2:4] + text[:2])
	_, monthFirst := parseCompactDate(text[4:8] + text[:4])
	if (dayFirst || monthFirst) && (text[0] == '0' || !looksLikeEpoch(text)) {
		if _, yearFirst := parseCompactTimestamp(text); !yearFirst {
			return &Error{text + " is probably a time, but not in the order year, month, day", "write the year first, as in 20260302061000"}
		}
	}
	return nil
}

const (
	weekday   = `(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? +)?`
	monthName = `(?P<month>[a-z]{3,9})\.?`
)

// datePatterns match the dates in which day and month cannot be confused, and the text after them.
var datePatterns = []func() *regexp.Regexp{
	lazyPattern(`^(?P<year>\d{4}) ?[-/.年년] ?(?P<month>\d\d?) ?[-/.月월] ?(?P<day>\d\d?)(?:(?: ?[日일]|\.?[t _-]|\.?$)(?P<rest>.*))$`),
	lazyPattern(`^(?P<year>\d{4})(?P<month>\d\d)(?P<day>\d\d)[t _-](?P<rest>.+)$`),
	lazyPattern(`^` + weekday + `(?P<day>\d\d?)[ /-]` + monthName + `[ /-](?P<year>\d{4})(?:,?[ :](?P<rest>.+))?$`),
	lazyPattern(`^` + weekday + monthName + ` +(?P<day>\d\d?),? (?P<year>\d{4})(?:,? (?P<rest>.+))?$`),
	lazyPattern(`^` + weekday + monthName + ` +(?P<day>\d\d?) (?P<rest>.+) (?P<year>\d{4})$`), // as date(1) prints it
}

// clockPattern matches a time of day and its zone. The name of a zone counts only after an offset: CST is one of three zones.
var clockPattern = lazyPattern(`^(?:(?P<before>[上下]午|午[前後]|오[전후]) ?)?` +
	`(?:(?P<hour>\d\d?)(?:[:时時시] ?(?:(?P<minute>\d\d?)(?:[:分분] ?(?P<second>\d\d?)?)?)?)|(?P<hour>\d\d)(?P<minute>\d\d)(?P<second>\d\d)?)` +
	`(?P<fraction>[.,]\d+)?[秒초]? ?(?P<half>[ap]m)? ?` +
	`(?:(?P<utc>z|utc|gmt)|(?:utc|gmt)?(?P<offset>[+-]\d\d(?::?\d\d)?)(?: [a-z]{2,5}| [+-]\d+| \(.+\))?)?(?P<region>\[.+\])?(?: m=[+-][\d.]+)?$`)

// namedGroups returns the named groups that match in a text, or nil.
func namedGroups(pattern *regexp.Regexp, text string) map[string]string {
	match := pattern.FindStringSubmatch(text)
	if match == nil {
		return nil
	}
	found := make(map[string]string)
	for i, name := range pattern.SubexpNames() {
		found[name] += match[i]
	}
	return found
}

// toISO returns a time in the form of ISO 8601, or "" if its spelling is unknown. It does not check the ranges of the numbers.
func toISO(text string) string {
	text = strings.ReplaceAll(strings.ToLower(text), "\u202f", " ")                    // Java and JavaScript put a narrow space before PM
	if n := len(time.DateOnly); len(text) > n && (text[n] == '+' || text[n:] == "z") { // a date with a zone, as in XML
		text = text[:n] + "t00:00" + text[n:]
	}
	for _, pattern := range datePatterns {
		if date := namedGroups(pattern(), text); date != nil {
			if rest, ok := timeOfDayToISO(strings.TrimSpace(date["rest"])); ok {
				return fmt.Sprintf("%s-%02s-%02s%s", date["year"], monthNumber(date["month"]), date["day"], rest)
			}
		}
	}
	return ""
}

// monthNumber returns the number of a month that has an English name. It returns any other text unchanged.
func monthNumber(name string) string {
	for month := time.January; month <= time.December; month++ {
		if len(name) >= 3 && strings.HasPrefix(strings.ToLower(month.String()), name) {
			return fmt.Sprint(int(month))
		}
	}
	return name
}

var (
	// meridiems has the words for am and pm that stand before the hour in China, Japan and Korea.
	meridiems = map[string]string{"上午": "am", "下午": "pm", "午前": "am", "午後": "pm", "오전": "am", "오후": "pm"}
	// shortOffset matches an offset with one digit for the hours, as in GMT+8.
	shortOffset = lazyPattern(`((?:utc|gmt)[+-])(\d)\b`)
	// wordAfterOffset matches words that change the time, and must not be ignored like the name of a zone.
	wordAfterOffset = lazyPattern(`[+-][\d:]+ (bce?|[ap]m)$`)
	// dottedClock matches a time of day as DB2 and Oracle write it. colonFraction matches one with a colon before the fraction, as
	// SQL Server writes it; two digits there would be the frames of a video.
	dottedClock   = lazyPattern(`^(\d\d?)\.(\d\d)\.(\d\d)`)
	colonFraction = lazyPattern(`^(\d\d?:\d\d:\d\d):((?:\d{3})+(?:\D|$))`)
)

func timeOfDayToISO(text string) (_ string, ok bool) {
	if wordAfterOffset().MatchString(text) {
		return "", false
	}
	text = shortOffset().ReplaceAllString(text, "${1}0$2")
	c := namedGroups(clockPattern(), text)
	if c == nil && text != "" {
		c = namedGroups(clockPattern(), colonFraction().ReplaceAllString(dottedClock().ReplaceAllString(text, "$1:$2:$3"), "$1.$2"))
	}
	if c == nil {
		return "", text == ""
	}
	zone := c["offset"]
	if c["utc"] != "" {
		zone = "Z"
	}
	if c["region"] != "" && zone == "" || c["fraction"] != "" && c["second"] == "" {
		return "", false
	}
	hour := c["hour"]
	if half := meridiems[c["before"]] + c["half"]; half != "" {
		at, err := time.Parse("3pm", hour+half)
		if err != nil {
			return "", false
		}
		hour = at.Format("15")
	}
	return fmt.Sprintf("T%02s:%02s:%02s%s%s", hour, cmp.Or(c["minute"], "0"), cmp.Or(c["second"], "0"), c["fraction"], zone), true
}
